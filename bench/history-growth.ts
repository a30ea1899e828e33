/**
 * Measures whether history slows an embedded store down: an uncontended lock after many past holders, and a range over a
 * prefix whose keys were mostly deleted. Each is compared, in alternating rounds, with a second store that has no
 * history. Neither ratio should grow with --history. The range may cost a little more, because each of its keys is in its own
 * leaf of the index.
 *
 *     node bench/history-growth.ts [--history 20000] [--rounds 5]
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { op, open, type Store } from '../src/store/client/index.ts';
import { median } from './etcd/quantile.ts';
import { positiveInteger } from './flags.ts';

const { values: flags } = parseArgs({
  options: { history: { type: 'string', default: '20000' }, rounds: { type: 'string', default: '5' } },
});
const history = positiveInteger('--history', flags.history);
const rounds = positiveInteger('--rounds', flags.rounds);

const LOCKS_PER_ROUND = 50;
const RANGES_PER_ROUND = 500;
const LIVE_KEYS = 10;
/** Writes that are in flight at once while the history is made. */
const BATCH = 100;

const directory = await mkdtemp(join(tmpdir(), 'coterie-bench-'));
try {
  await using fresh = await open(join(directory, 'fresh'));
  await using used = await open(join(directory, 'used'));
  console.log(`${''.padEnd(44)}${['fresh', 'history', 'ratio'].map((title) => title.padStart(9)).join('')}`);
  await measureLock(fresh, used);
  await measureRange(fresh, used);
} finally {
  await rm(directory, { recursive: true, force: true });
}

async function measureLock(fresh: Store, used: Store): Promise<void> {
  // A past holder makes the same writes as a lock but does not wait for its turn, so that a batch shares its syncs.
  const pastHolder = async (): Promise<void> => {
    await using lease = await used.lease(60);
    await used.put(`lock/${lease.id.toString(16)}`, '', { lease });
  };
  for (const batch of batches()) await Promise.all(batch.map(pastHolder));
  const lock = async (store: Store, name: string): Promise<void> => (await store.lock(name)).release();
  await compare(
    `lock after ${history.toLocaleString('en')} holders`,
    LOCKS_PER_ROUND,
    (round) => lock(fresh, `lock-${round}`),
    () => lock(used, 'lock'),
  );
}

async function measureRange(fresh: Store, used: Store): Promise<void> {
  const suffix = (number: number): string => String(number).padStart(10, '0');
  for (const batch of batches())
    await used.commit({ success: batch.map((number) => op.put(`keys/${suffix(number)}`, 'value')) });
  await used.delete({ prefix: 'keys/' });
  for (let live = 0; live < LIVE_KEYS; live += 1) {
    const key = `${suffix(Math.floor((live * history) / LIVE_KEYS))}-${live}`;
    for (const store of [fresh, used]) await store.put(`keys/${key}`, 'value');
  }
  const range = async (store: Store): Promise<void> => {
    let keys = 0;
    for await (const _ of store.range({ prefix: 'keys/' })) keys += 1;
    if (keys !== LIVE_KEYS) throw new Error(`the range must have ${LIVE_KEYS} keys (got ${keys})`);
  };
  await compare(
    `${LIVE_KEYS} keys among ${history.toLocaleString('en')} deleted`,
    RANGES_PER_ROUND,
    () => range(fresh),
    () => range(used),
  );
}

function* batches(): Iterable<number[]> {
  for (let from = 0; from < history; from += BATCH)
    yield Array.from({ length: Math.min(BATCH, history - from) }, (_, at) => from + at);
}

type Call = (round: number) => Promise<void>;

interface Cost {
  readonly wallMs: number;
  readonly cpuMs: number;
}

/** Prints the median cost of both calls over all rounds except the first, which warms up the JIT. */
async function compare(label: string, calls: number, fresh: Call, used: Call): Promise<void> {
  const costs: (readonly [Cost, Cost])[] = [];
  for (let round = 0; round <= rounds; round += 1)
    costs.push([await costOf(fresh, round, calls), await costOf(used, round, calls)]);
  costs.shift();
  for (const [field, unit] of [
    ['wallMs', 'ms'],
    ['cpuMs', 'ms of CPU'],
  ] as const) {
    const freshMs = median(costs.map(([cost]) => cost[field]));
    const usedMs = median(costs.map(([, cost]) => cost[field]));
    const cells = [freshMs.toFixed(3), usedMs.toFixed(3), (usedMs / freshMs).toFixed(2)];
    console.log(`${label}, ${unit}`.padEnd(44) + cells.map((cell) => cell.padStart(9)).join(''));
  }
}

async function costOf(call: Call, round: number, calls: number): Promise<Cost> {
  const [beganAt, cpuBefore] = [performance.now(), process.cpuUsage()];
  for (let done = 0; done < calls; done += 1) await call(round);
  const { user, system } = process.cpuUsage(cpuBefore);
  return { wallMs: (performance.now() - beganAt) / calls, cpuMs: (user + system) / 1_000 / calls };
}
