/**
 * Loads data into a fresh sharded store of five members, which starts as one range and must split and move under the
 * load. It runs once with random keys and once with ascending keys, each on a new cluster.
 *
 * The data is deleted after each run, also after an error or Ctrl-C.
 */

import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtempDisposable, statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, type Store } from 'coterie';
import { Shards } from '../src/store/admin/shards.ts';
import type { Overview } from '../src/store/sharding/placement/messages.ts';
import { DEFAULT_SETTINGS } from '../src/store/sharding/placement/settings.ts';
import { builtPackage, coterieIn } from './built-package.ts';
import { Cluster } from './etcd/cluster.ts';
import { parseFlags, positiveInteger, usageError } from './flags.ts';
import { figure, printTable } from './markdown.ts';

/** A split copies rows before its source deletes them, and a database file keeps the pages that it has freed. */
const DISK_BYTES_PER_REPLICATED_BYTE = 2.5;
/** A run stops when less disk space than this is left. */
const DISK_RESERVE_BYTES = 1e9;
const POLL_MS = 1_000;
/** The placer acts on reports, so the store counts as settled only after this many polls without a change. */
const QUIET_POLLS = 5;
/** A run stops if no put has succeeded for this long. */
const STALL_MS_MAX = 300_000;

const KEY_ORDERS: Readonly<Record<string, (index: number) => string>> = {
  random: () => randomUUID(),
  ascending: (index) => String(index).padStart(36, '0'),
};

const flags = parseFlags({
  usage: `bulk-load [--megabytes 5000] [--keys random|ascending] [--writers 18] [--value-bytes 100000]
  [--split-megabytes N] [--settle-seconds 300] [--directory PATH]`,
  quick: '--megabytes 3 --split-megabytes 2 --keys random --settle-seconds 1',
  options: {
    megabytes: { type: 'string', default: '5000' },
    keys: { type: 'string' },
    writers: { type: 'string', default: '18' },
    'value-bytes': { type: 'string', default: '100000' },
    'split-megabytes': { type: 'string' },
    'settle-seconds': { type: 'string', default: '300' },
    directory: { type: 'string', default: tmpdir() },
  },
});
const MEMBERS = flags.quick ? 1 : 5;
const totalBytes = 1e6 * positiveInteger('--megabytes', flags.megabytes);
const writers = positiveInteger('--writers', flags.writers);
const value = randomBytes(positiveInteger('--value-bytes', flags['value-bytes']));
const settleMs = 1_000 * positiveInteger('--settle-seconds', flags['settle-seconds']);
const splitFlag = flags['split-megabytes'];
const splitBytes =
  splitFlag === undefined ? DEFAULT_SETTINGS.splitBytes : 1e6 * positiveInteger('--split-megabytes', splitFlag);
const orders = Object.entries(KEY_ORDERS).filter(([name]) => name === (flags.keys ?? name));
if (orders.length === 0) usageError(`--keys must be "random" or "ascending" (got "${flags.keys}")`);

interface Load {
  /** Number of keys written. */
  keys: number;
  elapsedMs: number;
  /** Longest time in which no put succeeded. */
  pauseMs: number;
  /** Longest time to write one key, including retries. It bounds the pause of a single range. */
  slowestPutMs: number;
  /** Number of failed puts by error code. */
  readonly failures: Map<string, number>;
}

const stopping = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stopping.abort(new Error(`got ${signal}`)));

await requireFreeSpace(totalBytes * DEFAULT_SETTINGS.replicas * DISK_BYTES_PER_REPLICATED_BYTE + DISK_RESERVE_BYTES);
for (const [name, keyAt] of orders) await measure(name, keyAt);

async function measure(name: string, keyAt: (index: number) => string): Promise<void> {
  await using started = new AsyncDisposableStack();
  const directory = started.use(await mkdtempDisposable(join(flags.directory, 'coterie-bench-'))).path;
  const cluster = started.adopt(await Cluster.start(coterieIn(builtPackage()), directory, MEMBERS), (running) =>
    running.kill(),
  );
  const { leader, others } = await cluster.roles();
  const endpoints = [leader, ...others].map(({ address }) => address);
  const shards = started.use(new Shards(endpoints, {}, { onProgress: () => {}, onObstacle: console.error }));
  await shards.change({ type: 'grow', settings: { splitBytes } });
  await shards.waitFor(({ groups }) => (groups.some(({ shard }) => shard !== null) ? null : 'enabling sharding'));
  const clients = endpoints.map((address) => started.use(connect(address)));

  const load = await write(clients, keyAt);
  const megabytes = (load.keys * value.length) / 1e6;
  const seconds = load.elapsedMs / 1_000;
  const failures = [...load.failures].map(([code, count]) => `${count} ${code}`);
  console.log(`${name} keys: ${megabytes.toFixed(0)} MB in ${seconds.toFixed(1)} s, by ${writers} writers\n`);
  const figures = [megabytes / seconds, load.keys / seconds, load.pauseMs, load.slowestPutMs].map(figure);
  printTable(['Keys', 'MB/s', 'Puts/s', 'Longest pause, ms', 'Slowest put, ms'], [[name, ...figures]]);
  printRow('failed puts', failures.join(', ') || '0');
  printBalance('after the last put', await shards.show());
  const { overview, settledAfterMs } = await settle(shards);
  const settled = settledAfterMs === null ? 'not settled' : 'settled';
  printBalance(`${settled} after ${((settledAfterMs ?? settleMs) / 1_000).toFixed(0)} s`, overview);
  const stored = await clients[0]?.count({ prefix: '' });
  if (stored !== load.keys)
    throw new Error(`the store must hold the ${load.keys} keys that were written (got ${stored})`);
}

/** A failed put is retried under the same key, so the store ends with the whole amount of data. */
async function write(clients: readonly Store[], keyAt: (index: number) => string): Promise<Load> {
  const load: Load = { keys: 0, elapsedMs: 0, pauseMs: 0, slowestPutMs: 0, failures: new Map() };
  const keyCount = Math.ceil(totalBytes / value.length);
  const beganAtMs = performance.now();
  let succeededAtMs = beganAtMs;
  let nextIndex = 0;

  const putUntilWritten = async (client: Store, key: string): Promise<void> => {
    for (;;) {
      stopping.signal.throwIfAborted();
      try {
        await client.put(key, value, { signal: stopping.signal });
        return;
      } catch (error) {
        const code = error instanceof Error && 'code' in error ? String(error.code) : 'other';
        if (code !== 'unavailable' && code !== 'unknownOutcome') throw error;
        if (performance.now() - succeededAtMs > STALL_MS_MAX)
          throw new Error(`no put has succeeded for ${STALL_MS_MAX / 1_000} s`, { cause: error });
        load.failures.set(code, (load.failures.get(code) ?? 0) + 1);
      }
    }
  };
  const writer = async (client: Store): Promise<void> => {
    while (nextIndex < keyCount) {
      const key = keyAt(nextIndex);
      nextIndex += 1;
      const sentAtMs = performance.now();
      await putUntilWritten(client, key);
      const nowMs = performance.now();
      load.keys += 1;
      load.slowestPutMs = Math.max(load.slowestPutMs, nowMs - sentAtMs);
      load.pauseMs = Math.max(load.pauseMs, nowMs - succeededAtMs);
      succeededAtMs = nowMs;
    }
  };

  const diskCheck = setInterval(
    () => requireFreeSpace(DISK_RESERVE_BYTES).catch((error) => stopping.abort(error)),
    POLL_MS,
  );
  try {
    await Promise.all(
      Array.from({ length: writers }, (_, index) => clients[index % clients.length] ?? [])
        .flat()
        .map(writer),
    );
  } finally {
    clearInterval(diskCheck);
  }
  return { ...load, elapsedMs: succeededAtMs - beganAtMs };
}

/** Waits until the splits, merges and moves have ended. `settledAfterMs` is null if they have not within the limit. */
async function settle(shards: Shards): Promise<{ overview: Overview; settledAfterMs: number | null }> {
  const beganAtMs = performance.now();
  let overview = await shards.show();
  let changedAtMs = beganAtMs;
  for (let quietPolls = 0; quietPolls < QUIET_POLLS;) {
    if (changedAtMs - beganAtMs > settleMs) return { overview, settledAfterMs: null };
    await delay(POLL_MS, undefined, { signal: stopping.signal });
    await requireFreeSpace(DISK_RESERVE_BYTES);
    const { version } = overview;
    overview = await shards.show();
    quietPolls = overview.version === version && countChanges(overview) === 0 ? quietPolls + 1 : 0;
    if (quietPolls === 0) changedAtMs = performance.now();
  }
  return { overview, settledAfterMs: changedAtMs - beganAtMs };
}

function countChanges({ splits, merges = [], groups }: Overview): number {
  return splits.length + merges.length + groups.filter(({ move }) => move !== null).length;
}

function printBalance(when: string, overview: Overview): void {
  const ranges = overview.groups.filter(({ shard }) => shard !== null);
  const sizes = ranges.map(({ bytes }) => bytes / 1e6);
  const nodeSizes = overview.nodes.map(({ node }) =>
    ranges.reduce((sum, { replicas, bytes }) => sum + (replicas.includes(node) ? bytes / 1e6 : 0), 0),
  );
  const mean = nodeSizes.reduce((sum, size) => sum + size, 0) / nodeSizes.length;
  const spread = `${Math.min(...sizes).toFixed(0)} to ${Math.max(...sizes).toFixed(0)} MB`;
  printRow(when, `${ranges.length} ranges of ${spread}, ${countChanges(overview)} splits, merges or moves in progress`);
  const imbalance = mean === 0 ? '' : `; the largest has ${(Math.max(...nodeSizes) / mean).toFixed(2)}× the mean`;
  printRow('', `nodes hold ${nodeSizes.map((size) => size.toFixed(0)).join(', ')} MB${imbalance}`);
}

function printRow(name: string, text: string): void {
  console.log(`  ${name.padEnd(26)}${text}`);
}

async function requireFreeSpace(bytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(flags.directory);
  if (bavail * bsize >= bytes) return;
  const gigabytes = (count: number): string => `${(count / 1e9).toFixed(1)} GB`;
  throw new Error(
    `${flags.directory} must have ${gigabytes(bytes)} free (got ${gigabytes(bavail * bsize)}): lower --megabytes, or choose another --directory`,
  );
}
