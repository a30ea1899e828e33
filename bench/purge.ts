/**
 * Fills a store with scattered keys, deletes a tenth of them, and purges, while a writer puts one small key after another.
 * Reports how long the purge takes, and the slowest put.
 */
import { hash } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, op, open, type Store } from '../src/exports/coterie.ts';
import { TestCluster } from '../test/support/servers/cluster.ts';
import { parseFlags, positiveInteger } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const VALUE = 'x'.repeat(1_000);
const BATCH = 100;
const PATIENT = { timeoutMs: 60_000 };
const flags = parseFlags({
  usage: `purge [flags]

  --keys 300000   each with a value of 1 kB`,
  quick: '--keys 1000',
  options: { keys: { type: 'string', default: '300000' } },
});
const keys = positiveInteger('--keys', flags.keys);

async function measure(name: string, store: Store): Promise<string[]> {
  const batchFrom = (first: number) => Array.from({ length: BATCH }, (_, at) => hash('md5', String(first + at)));
  for (let first = 0; first < keys; first += BATCH)
    await store
      .txn()
      .then(...batchFrom(first).map((key) => op.put(key, VALUE)))
      .commit();
  for (let first = 0; first < keys / 10; first += BATCH)
    await store
      .txn()
      .then(...batchFrom(first).map((key) => op.delete(key)))
      .commit();
  const { storageBytes } = await store.status();
  const startedAtMs = performance.now();
  let purgeMs: number | null = null;
  let slowestMs = 0;
  const purge = store.purge('all').finally(() => {
    purgeMs = performance.now() - startedAtMs;
  });
  while (purgeMs === null) {
    const putAtMs = performance.now();
    await store.put('other', '');
    slowestMs = Math.max(slowestMs, performance.now() - putAtMs);
  }
  await purge;
  return [name, figure(storageBytes / 1e6), figure(purgeMs / 1000), figure(slowestMs)];
}

const rows: string[][] = [];
const directory = await mkdtemp(join(tmpdir(), 'coterie-bench-'));
try {
  await using store = await open(directory, PATIENT);
  rows.push(await measure('Embedded', store));
} finally {
  await rm(directory, { recursive: true });
}
const cluster = await TestCluster.start(3);
try {
  await using store = connect(cluster.endpoints, PATIENT);
  rows.push(await measure('Three members', store));
} finally {
  await cluster.close();
}
printTable(['Store', 'Data file (MB)', 'Purge (s)', 'Slowest put (ms)'], rows);
