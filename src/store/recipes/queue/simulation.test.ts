// Slow: the quick run omits this file.
/** A queue's rate limit under every fault. test/simulation/queue checks the rest of the queue. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedCount } from '../../../../test/support/seeds.ts';
import { compare } from '../../../exports/coterie.ts';
import { simulate } from '../../../exports/testing.ts';
import { BackedKeyValueStore } from '../../client/kv/backed-key-value-store.ts';
import { Permits } from '../rate-limiter/permits.ts';
import { retryTransient } from '../retry.ts';
import { Peers } from './dispatch/peers.ts';
import { QueueReader } from './dispatch/queue-reader.ts';

const SEEDS = seedCount(2, 10);
/** Maximum number of seeds to search for an injected bug. The search stops at the first seed that catches it. */
const SEARCH_SEEDS = 10;
const JOBS = 24;
const SERVICES = ['ann', 'bob', 'cyd'];
const QUIET = { ttlSeconds: 2, concurrency: 2, onError: () => {} };

const underFaults = (seed, program) =>
  simulate({ seed, faultsUntilMs: 15_000, withinMs: 300_000, shrink: false }, program);
const insist = (store, call) => retryTransient(store.clock, undefined, call);

async function isDrained(store) {
  const counts = await insist(store, () => store.queue('q').counts());
  return Object.values(counts).every((count) => count === 0);
}

const RATE = { limit: 3, windowMs: 2_000 };
/** A handler may start this long after its permit. */
const START_DELAY_MS = 500;

/** Runs one seed, and returns any violation: a window in which too many handlers started, or a job that never ran. */
function limitRate(seed) {
  return underFaults(seed, async ({ run, store, simulation }) => {
    const jobs = Array.from({ length: JOBS }, (_, value) => ({ value, id: `job-${value}` }));
    await insist(store, () => store.queue('q').addMany(jobs));
    const starts = [];
    const ran = new Set();
    const service = async (own) => {
      const handler = async ({ value }) => {
        starts.push(simulation.nowMs);
        ran.add(value);
      };
      await using _worker = own.queue('q', { attempts: 100, rateLimit: RATE }).work(handler, QUIET);
      while (!(await isDrained(own))) await own.clock.wait(500);
    };
    await Promise.all(SERVICES.map((name) => run(name, service)));
    assert.ok(starts.every(Number.isFinite));
    const spans = starts.slice(RATE.limit).map((atMs, index) => atMs - starts[index]);
    const shortest = Math.min(...spans);
    if (shortest < RATE.windowMs - START_DELAY_MS) return `${RATE.limit + 1} jobs started within ${shortest} ms`;
    return ran.size === JOBS ? null : `only ${ran.size} jobs ran`;
  });
}

async function firstViolation(check, seeds = SEARCH_SEEDS) {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const wrong = await check(seed);
    if (wrong !== null) return `seed ${seed}: ${wrong}`;
  }
  return null;
}

/**
 * Gives each worker its own dispatcher, and makes the dispatchers claim different jobs at the same time, which taking
 * turns normally makes rare.
 */
function raceForPermits(t) {
  const { read } = QueueReader.prototype;
  let calls = 0;
  t.mock.method(BackedKeyValueStore.prototype, 'openQueue', () => null);
  t.mock.method(Peers.prototype, 'set', () => {});
  t.mock.method(QueueReader.prototype, 'read', async function (...given) {
    const found = await read.apply(this, given);
    if (found === null || calls++ % 2 === 0) return found;
    return { ...found, head: { ...found.head, waiting: found.head.waiting.toReversed() } };
  });
}

test(`no rate limit is exceeded in ${SEEDS} seeds`, async (t) => {
  assert.equal(await limitRate(1), null);
  raceForPermits(t);
  assert.equal(await firstViolation(limitRate, SEEDS), null);
});

test('simulation catches a claim that does not check for permits that others took', async (t) => {
  raceForPermits(t);
  const { reserve } = Permits.prototype;
  t.mock.method(Permits.prototype, 'reserve', function (wanted) {
    const permits = reserve.call(this, wanted);
    return permits && { ...permits, compare: compare.version('no such key').equals(0) };
  });
  assert.match(await firstViolation(limitRate), /jobs started within/);
});
