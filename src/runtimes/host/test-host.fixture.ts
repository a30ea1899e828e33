import assert from 'node:assert/strict';
import { Process } from '../../kernel/process.ts';
import { DataDirectory, ownerOf } from './directory/directory.ts';
import { Host } from './host.ts';
import type { HostOptions } from './host-options.ts';

export type Count = { readonly type: 'count' };

/** Persists and outputs the number of messages that it has received over all incarnations. */
export class Counter extends Process<Count, never, number, number> {
  count = 0;

  override onRecord(count: number): void {
    if (count !== this.count + 1) throw new Error(`record ${count} follows record ${this.count}`);
    this.count = count;
  }

  override onMessage(): void {
    this.count += 1;
    this.persist(this.count);
    this.output(this.count);
  }
}

/** Opens a host without peers and with small segments. An unexpected error fails the test. */
export function openHost(
  directory: string,
  options: Partial<HostOptions> & Pick<HostOptions, 'definition'>,
): Promise<Host> {
  return Host.open({
    node: 'a',
    cluster: 'test',
    directory,
    listen: null,
    peers: new Map(),
    onOutput: () => undefined,
    onFatal: (error) => {
      throw error;
    },
    segmentBytes: 65_536,
    ...options,
  });
}

/** Adds incarnations to a directory, as if its node had crashed at each start before it reached a peer. */
export async function addIncarnations(path: string, starts: number, walBatches = 0): Promise<void> {
  const owner = (await ownerOf(path)) ?? assert.fail(`${path} has no owner`);
  for (let start = 0; start < starts; start += 1) {
    const directory = await DataDirectory.open(path, owner);
    await directory.beginIncarnation(walBatches);
    await directory.close();
  }
}

async function countUntilKilled(directory: string): Promise<void> {
  const counter = new Counter();
  const host = await openHost(directory, {
    definition: () => new Map([['counter', counter]]),
    onOutput: (_process, output) => {
      process.stdout.write(`acknowledged ${output}\n`);
      host.deliver('counter', { type: 'count' });
    },
  });
  process.stdout.write(`recovered ${counter.count}\n`);
  for (let index = 0; index < 64; index += 1) host.deliver('counter', { type: 'count' });
}

async function holdUntilKilled(directory: string): Promise<void> {
  await DataDirectory.open(directory, { node: 'a', cluster: 'test' });
  process.stdout.write('held\n');
  setInterval(() => undefined, 60_000);
}

/** This file also runs as a program: `count DIRECTORY` or `hold DIRECTORY`. */
export const TEST_HOST: string = import.meta.filename;
const [, program, verb, directory] = process.argv;
if (program === TEST_HOST && directory !== undefined) {
  await (verb === 'count' ? countUntilKilled(directory) : holdUntilKilled(directory));
}
