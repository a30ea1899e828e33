/**
 * Commits transactions that read and rewrite thousands of keys on three members, while another process puts one small key
 * after another. Reports the slowest of those puts, and whether an election took place.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from '../src/exports/coterie.ts';
import { median } from '../test/support/quantile.ts';
import { TestCluster } from '../test/support/servers/cluster.ts';
import { parseFlags, positiveInteger } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const VALUE = 'x'.repeat(100);
const flags = parseFlags({
  usage: `large-commit [flags]

  --writes 1000,5000,20000   sizes of the transactions
  --commits 7                of each size`,
  quick: '--writes 2000 --commits 1',
  options: {
    writes: { type: 'string', default: '1000,5000,20000' },
    commits: { type: 'string', default: '7' },
    'other-writer': { type: 'string' },
  },
});

/** Runs in a process of its own, so that building a transaction does not delay it. Each message asks for the slowest put. */
async function writeForever(endpoints: string[]): Promise<never> {
  const store = connect(endpoints, { timeoutMs: 60_000 });
  let isAsked = false;
  process.on('message', () => {
    isAsked = true;
  });
  process.on('disconnect', () => process.exit());
  for (let slowestMs = 0; ;) {
    const isLast: boolean = isAsked;
    const startedAtMs = performance.now();
    await store.put('other', '');
    slowestMs = Math.max(slowestMs, performance.now() - startedAtMs);
    if (isLast) {
      process.send?.(slowestMs);
      [isAsked, slowestMs] = [false, 0];
    }
    await store.clock.wait(10);
  }
}

if (flags['other-writer'] !== undefined) await writeForever(flags['other-writer'].split(','));

const commits = positiveInteger('--commits', flags.commits);
const sizes = flags.writes.split(',').map((writes) => positiveInteger('--writes', writes));
const cluster = await TestCluster.start(3, ['--max-request-bytes', '16MiB']);
const writer = fork(import.meta.filename, ['--other-writer', cluster.endpoints.join()]);
try {
  await using store = connect(cluster.endpoints, { timeoutMs: 60_000 });
  const takeSlowestMs = async (): Promise<number> => {
    await store.clock.wait(1_000); // the followers execute a commit after the leader has
    writer.send('slowest');
    return Number((await once(writer, 'message'))[0]);
  };
  await takeSlowestMs();
  const rows: string[][] = [];
  for (const writes of sizes) {
    const keys = Array.from({ length: writes }, () => `members/${crypto.randomUUID()}`);
    const { round } = await store.status();
    const delaysMs: number[] = [];
    while (delaysMs.length < commits) {
      await store.transact(async (tx) => {
        await Promise.all(keys.map((key) => tx.get(key)));
        for (const key of keys) tx.put(key, VALUE);
      });
      delaysMs.push(await takeSlowestMs());
    }
    const elections = (await store.status()).round - round;
    rows.push([`${writes}`, figure(median(delaysMs)), figure(Math.max(...delaysMs)), `${elections}`]);
  }
  printTable(['Reads, and as many writes', 'Slowest other put, median ms', 'Worst, ms', 'Elections'], rows);
} finally {
  writer.kill();
  await cluster.close();
}
