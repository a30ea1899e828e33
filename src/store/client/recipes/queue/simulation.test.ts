/** Job control under every fault. Each check also runs against a broken variant, which it must catch. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedCount } from '../../../../../test/seeds.ts';
import { simulate } from '../../../simulated/index.ts';
import { compare, op } from '../../index.ts';
import { Permits } from '../rate-limiter/permits.ts';
import { retryTransient } from '../retry.ts';
import { HeldJob } from './held-job.ts';
import { JobOutcomes } from './job-outcomes.ts';

const SEEDS = seedCount(2, 10);
/** The search for a planted bug ends at the first seed that catches it. */
const SEARCH_SEEDS = 10;
const JOBS = 24;
const SERVICES = ['ann', 'bob', 'cyd'];
const QUIET = { ttlSeconds: 2, concurrency: 2, onError: () => {} };

const underFaults = (seed, program) => simulate({ seed, faultsUntilMs: 15_000, withinMs: 300_000 }, program);
const insist = (store, call) => retryTransient(store.clock, undefined, call);

async function isDrained(store) {
  const counts = await insist(store, () => store.queue('q').counts());
  return Object.values(counts).every((count) => count === 0);
}

/** Jobs time out, are cancelled and are handed back while the queue is paused and resumed. Returns what is wrong. */
function controlJobs(seed) {
  return underFaults(seed, async ({ connect, run, store }) => {
    const shop = connect('shop');
    const queue = shop.queue('q');
    const jobs = Array.from({ length: JOBS }, (_, value) => ({ value, id: `job-${value}`, priority: (value % 3) - 1 }));
    await insist(shop, () => queue.addMany(jobs));
    const results = jobs.map(({ id }) => queue.result(id).catch(({ code }) => code));
    const cancelled = new Set();
    const control = async () => {
      for (const { id } of jobs.filter(({ value }) => value % 4 === 1)) {
        await shop.clock.wait(shop.clock.random() * 1_000);
        await insist(shop, () => queue.pause());
        if (await insist(shop, () => queue.cancel(id))) cancelled.add(id);
        await insist(shop, () => queue.resume());
      }
    };
    const service = async (own) => {
      const handler = async (job) => {
        void job.progress(job.attempt);
        await own.clock.wait(own.clock.random() * 1_500); // ignores the signal
        await job.doneWith(job.value, op.put(`results/${job.id}`, ''));
      };
      while (!(await isDrained(own))) {
        const worker = own.queue('q', { attempts: 100, backoffMs: 10, timeoutMs: 1_200 }).work(handler, QUIET);
        await own.clock.wait(1_000 + own.clock.random() * 2_000);
        await worker.close({ timeoutMs: 200 });
      }
    };
    await Promise.all([control(), ...SERVICES.map((name) => run(name, service))]);
    for (const { id, value } of jobs) {
      const writes = (await insist(store, () => store.get(`results/${id}`)))?.version ?? 0;
      const { state } = (await insist(shop, () => queue.get(id))) ?? {};
      const isCancelled = cancelled.has(id) || (value % 4 === 1 && state === 'cancelled');
      if (writes !== (isCancelled ? 0 : 1)) return `${id} is ${state}, and wrote its result ${writes} times`;
      const result = await results[value];
      if (result !== (isCancelled ? 'jobCancelled' : value)) return `${id} is ${state}, but its result is ${result}`;
    }
    return null;
  });
}

const RATE = { limit: 3, windowMs: 2_000 };
/** A handler may start this long after its permit. */
const START_DELAY_MS = 500;

/** Returns what is wrong: a window in which too many handlers started, or a job that never ran. */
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

const BACKLOG = 600;
const BACKLOG_SEEDS = seedCount(1, 4);

/** Workers drain more jobs than one poll reads, and complete them in batches. Returns what is wrong. */
function drainBacklog(seed) {
  return underFaults(seed, async ({ run, store }) => {
    const jobs = Array.from({ length: BACKLOG }, (_, value) => ({ value, id: `job-${value}` }));
    await insist(store, () => store.queue('q').addMany(jobs));
    const tokens = new Set();
    let wrong = null;
    const service = async (own) => {
      let tick = null;
      const handler = async ({ id, token, value }) => {
        if (tokens.has(`${id} ${token}`)) wrong ??= `${id} started twice under one claim`;
        tokens.add(`${id} ${token}`);
        tick ??= own.clock.wait(200).finally(() => (tick = null));
        await tick;
        return value;
      };
      await using _worker = own.queue('q', { attempts: 100 }).work(handler, { ...QUIET, concurrency: 8 });
      while (!(await isDrained(own))) await own.clock.wait(500);
    };
    await Promise.all(SERVICES.map((name) => run(name, service)));
    const outcomes = await insist(store, () => Array.fromAsync(store.range({ prefix: 'queue/q/completed/' })));
    const once = outcomes.filter((kv) => kv.version === 1 && kv.keyText.endsWith(`/job-${kv.json().result}`));
    return wrong ?? (once.length === BACKLOG ? null : `only ${once.length} jobs completed exactly once`);
  });
}

async function firstViolation(check, seeds = SEARCH_SEEDS) {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const wrong = await check(seed);
    if (wrong !== null) return `seed ${seed}: ${wrong}`;
  }
  return null;
}

test(`no job is lost, and each is cancelled or has one result, in ${SEEDS} seeds`, async () => {
  assert.equal(await firstViolation(controlJobs, SEEDS), null);
});

test('simulation catches a worker that completes a job that it should hand back', async (t) => {
  const { interrupt } = HeldJob.prototype;
  t.mock.method(HeldJob.prototype, 'interrupt', function (reason) {
    if (reason.code === 'workerClosed') this.done().catch(() => {});
    else interrupt.call(this, reason);
  });
  assert.match(await firstViolation(controlJobs), /wrote its result 0 times/);
});

test(`no rate limit is exceeded in ${SEEDS} seeds`, async () => {
  assert.equal(await firstViolation(limitRate, SEEDS), null);
});

test('simulation catches a claim that does not check for permits that others took', async (t) => {
  const { reserve } = Permits.prototype;
  t.mock.method(Permits.prototype, 'reserve', function (wanted) {
    const permits = reserve.call(this, wanted);
    return permits && { ...permits, compare: compare.version('no such key').equals(0) };
  });
  assert.match(await firstViolation(limitRate), /jobs started within/);
});

test(`each job of a backlog completes once, in ${BACKLOG_SEEDS} seeds`, async () => {
  assert.equal(await firstViolation(drainBacklog, BACKLOG_SEEDS), null);
});

test('simulation catches a batch that drops the result of a job', async (t) => {
  const { complete } = JobOutcomes.prototype;
  t.mock.method(JobOutcomes.prototype, 'complete', function (job, result) {
    return complete.call(this, job, result).slice(0, 1);
  });
  assert.match(await firstViolation(drainBacklog), /completed exactly once/);
});
