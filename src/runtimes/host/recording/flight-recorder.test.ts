// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { type Address, address } from '../../../kernel/address.ts';
import { type AnyProcess, type Boot, type NodeDefinition, Process } from '../../../kernel/process.ts';
import type { Storage } from '../../../kernel/storage/storage.ts';
import { RecordingReplay } from '../../../kernel/traces/recording.ts';
import { replayTrace } from '../../../kernel/traces/replay.ts';
import { formatTrace, parseTrace, type TraceStep } from '../../../kernel/traces/trace.ts';
import { openHost } from '../test-host.fixture.ts';
import { readRecording } from './recording-ring.ts';

type Add = { readonly type: 'add'; readonly amount: number };
type Sum = { readonly type: 'sum'; readonly of: string; readonly sum: number };
type Flushed = { readonly type: 'flushed' };

class Account {
  balance = 0;
  readonly storage: Storage;

  constructor(storage: Storage) {
    this.storage = storage;
  }
}

/**
 * Adds to account balances, and has another process check each sum. Only the last-used account is in memory, and the
 * rest are in storage.
 */
class Bank extends Process<Add | Sum | Flushed, 'save', number, string> {
  private readonly account: Account;
  private name = 'nobody';
  /** Test hook, called on each addition. */
  private readonly onAdd: () => void;

  constructor(storage: Storage, onAdd: () => void) {
    super();
    this.account = new Account(storage);
    this.onAdd = onAdd;
  }

  override onMessage(from: Address, message: Add | Sum | Flushed): void {
    if (message.type === 'flushed') {
      const pinned = this.account.storage.pinned('before')?.entries('', 'z') ?? [];
      return this.output(`${from} flushed ${[...pinned].length}`);
    }
    if (message.type === 'sum') return this.output(`${message.of} has ${message.sum} at ${this.now()}`);
    this.onAdd();
    const { account } = this;
    account.storage.set(this.name, new Uint8Array([account.balance]));
    this.name = this.choose(['ann', 'bob', 'cyd']);
    account.balance = ((account.storage.get(this.name)?.[0] ?? 0) + message.amount) % 256;
    this.persist(account.balance);
    this.send(address('a', 'auditor'), { type: 'sum', of: this.name, sum: account.balance });
    this.setTimer('save', 1);
  }

  override onTimer(): void {
    this.account.storage.pin('before');
    this.flush({ type: 'flushed' });
  }
}

class Auditor extends Process<Sum, never, never, string> {
  override onMessage(from: Address, message: Sum): void {
    if (message.sum < 0) throw new Error('a bank has no debts');
    this.send(from, message);
  }
}

/** Replaces the bank `branch` by a new one. */
class Founder extends Process<Add> {
  override onMessage(_from: Address, add: Add): void {
    this.retire('branch');
    this.spawn('branch', null);
    for (let index = 0; index < 3; index += 1) this.send(address('a', 'branch'), { ...add });
  }
}

const definition: NodeDefinition = Object.assign(
  ({ storage }: Boot) =>
    new Map<string, AnyProcess>([
      ['bank', new Bank(storage('bank'), () => undefined)],
      ['auditor', new Auditor()],
      ['founder', new Founder()],
    ]),
  { spawn: ({ storage }: Boot) => new Bank(storage(), () => undefined) },
);

const definitions = new Map([['a', definition]]);

async function stepsIn(directory: string): Promise<TraceStep[]> {
  const steps: TraceStep[] = [];
  const replay = new RecordingReplay(definitions);
  for await (const recorded of readRecording(directory)) {
    const { step, divergence } = replay.next(recorded);
    assert.equal(divergence, null, `step ${steps.length + 1}`);
    steps.push(step);
  }
  return steps;
}

function outputsIn(steps: readonly TraceStep[]): unknown[] {
  const effects = steps.flatMap((step) => ('process' in step ? step.effects : []));
  return effects.flatMap((effect) => (effect.type === 'output' ? [effect.output] : []));
}

/** Runs a bank process until it has produced `count` outputs. */
async function run(directory: string, bytesMax: number, count: number): Promise<string[]> {
  const outputs: string[] = [];
  const { promise, resolve } = Promise.withResolvers<void>();
  const host = await openHost(directory, {
    definition,
    recording: { directory: join(directory, 'recording'), bytesMax, subject: 'bank' },
    onOutput: (_process, output) => {
      outputs.push(String(output));
      if (outputs.length === count) resolve();
      if (String(output).includes('has')) host.deliver('bank', { type: 'add', amount: 1 });
    },
  });
  for (let index = 0; index < 3; index += 1) host.deliver('bank', { type: 'add', amount: 10 });
  await promise;
  await host.close();
  return outputs;
}

test('a recording replays every step of two incarnations, on a storage that was filled before it', async (t) => {
  const directory = temporaryDirectory(t);
  const before = await openHost(directory, { definition });
  for (let index = 0; index < 9; index += 1) before.deliver('bank', { type: 'add', amount: 100 });
  await before.close();
  const outputs = [...(await run(directory, 1 << 20, 300)), ...(await run(directory, 1 << 20, 300))];
  const steps = await stepsIn(join(directory, 'recording'));
  // Outputs wait for the disk, so those still waiting when an incarnation ended were never emitted.
  const repeated = outputsIn(steps);
  assert.ok(repeated.length >= outputs.length);
  assert.deepEqual(repeated.slice(0, 300), outputs.slice(0, 300));
  assert.equal(steps.filter((step) => 'node' in step && step.type === 'boot').length, 2);
});

test('a recording replays spawned and retired processes, over two incarnations', async (t) => {
  const directory = temporaryDirectory(t);
  const recording = { directory: join(directory, 'recording'), bytesMax: 1 << 20, subject: 'bank' };
  for (const receivers of [
    ['founder', 'founder', 'branch'],
    ['branch', 'founder', 'branch'],
  ]) {
    let flushed = Promise.withResolvers<void>();
    const onOutput = (_: string, output: unknown) => String(output).includes('flushed') && flushed.resolve();
    const host = await openHost(directory, { definition, recording, onOutput });
    for (const receiver of receivers) {
      flushed = Promise.withResolvers();
      host.deliver(receiver, { type: 'add', amount: 1 });
      await flushed.promise;
      if (receiver === 'branch') host.record();
    }
    await host.close();
  }
  const steps = await stepsIn(recording.directory);
  assert.equal(steps.filter((step) => 'node' in step && step.type === 'spawn').length, 3);
  assert.ok(outputsIn(steps).filter((output) => String(output).startsWith('a/branch flushed')).length >= 6);
});

test('a recording stays within its size limit, and the retained part yields a trace', async (t) => {
  const directory = temporaryDirectory(t);
  const bytesMax = 32_768;
  await run(directory, bytesMax, 1_000);
  const recording = join(directory, 'recording');
  const files = await Promise.all((await readdir(recording)).map((name) => stat(join(recording, name))));
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  assert.ok(files.length > 1 && bytes <= bytesMax && bytes > bytesMax / 2, `${files.length} files of ${bytes} bytes`);

  const steps: TraceStep[] = [];
  let count = 0;
  const replay = new RecordingReplay(definitions);
  for await (const recorded of readRecording(recording)) {
    const { step, divergence } = replay.next(recorded);
    assert.equal(divergence, null);
    count += 1;
    if (count > 100) steps.push(step);
    if (count === 100) steps.push(replay.begin('a'));
  }
  const header = { format: 'coterie-trace', version: 1, origin: 'host', subject: 'bank' } as const;
  const trace = parseTrace(formatTrace({ header, steps }));
  assert.deepEqual(replayTrace(trace, definitions), { type: 'same', steps: count - 99 });
});
