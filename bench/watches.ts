/**
 * Resumes many watches on a member that has just started, after writes to other keys. Reports the member's CPU time until
 * every watch has delivered its one change, which comes after those writes. Another client goes on writing meanwhile.
 */
import { connect, type Store } from '../src/exports/coterie.ts';
import { coterie } from '../test/support/command.ts';
import { cpuSecondsOf } from '../test/support/process-usage.ts';
import { TestCluster } from '../test/support/servers/cluster.ts';
import { parseFlags, positiveInteger } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const WRITES_PER_WATCH = 20;
const WRITES_PER_COMMIT = 100;
const OTHER_WRITER_PAUSE_MS = 10;
/** Each range has this many versions from before the watches' revision, and this many watches. */
const RANGES = { small: { versions: 0, watches: 1 }, large: { versions: 500, watches: 10 } };

const flags = parseFlags({
  usage: `watches [flags]

  --watches 500   in the smaller run. The larger one has ten times the watches and the writes`,
  quick: '--watches 10',
  options: { watches: { type: 'string', default: '500' } },
});

async function write(store: Store, count: number, keyOf: (index: number) => string): Promise<void> {
  for (let first = 0; first < count; first += WRITES_PER_COMMIT)
    await store.transact((tx) => {
      for (let index = first; index < Math.min(count, first + WRITES_PER_COMMIT); index += 1) tx.put(keyOf(index), 'x');
    });
}

async function resume(store: Store, prefixes: readonly string[], revision: number): Promise<void> {
  let isResumed = false;
  const writing = (async () => {
    for (; !isResumed; await store.clock.wait(OTHER_WRITER_PAUSE_MS)) await store.put('other/live', 'x');
  })();
  await Promise.all(prefixes.map((prefix) => store.watch({ prefix }, { revision })[Symbol.asyncIterator]().next()));
  isResumed = true;
  await writing;
}

async function measureCpuSeconds(watches: number, size: keyof typeof RANGES, isSharded: boolean): Promise<number> {
  const cluster = await TestCluster.start(1);
  const member = cluster.node('a');
  try {
    if (isSharded) await coterie(['shards', 'grow', '--at', 'z', '--endpoints', member.client]);
    const ranges = Math.ceil(watches / RANGES[size].watches);
    const prefixOf = (index: number): string => `watched/${index % ranges}/`;
    await using writer = connect(member.client, { timeoutMs: 60_000 });
    await write(writer, ranges * RANGES[size].versions, (index) => `${prefixOf(index)}${index}`);
    const { revision } = await writer.put('start', '');
    await write(writer, watches * WRITES_PER_WATCH, (index) => `other/${index}`);
    await write(writer, ranges, (index) => `${prefixOf(index)}changed`);
    await writer.close();
    await member.stop();
    await member.start();
    await using store = connect(member.client, { timeoutMs: 60_000 });
    await store.put('started', '');
    const before = cpuSecondsOf(member.pid);
    const prefixes = Array.from({ length: watches }, (_, index) => prefixOf(index));
    await resume(store, prefixes, revision);
    return cpuSecondsOf(member.pid) - before;
  } finally {
    await cluster.close();
  }
}

const watches = positiveInteger('--watches', flags.watches);
const rows: string[][] = [];
for (const isSharded of [false, true]) {
  for (const size of ['small', 'large'] as const) {
    const few = await measureCpuSeconds(watches, size, isSharded);
    const many = await measureCpuSeconds(10 * watches, size, isSharded);
    rows.push([isSharded ? 'Shards' : 'One group', size, figure(few), figure(many), figure(many / few)]);
  }
}
printTable(['Store', 'Ranges', `${watches} watches, CPU s`, `${10 * watches} watches, CPU s`, 'Ratio'], rows);
