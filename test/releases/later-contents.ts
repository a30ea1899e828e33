/**
 * Fixture data that releases from 0.3 on write in addition to `contents.ts`: keys with a TTL, and jobs and crons in
 * every state.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Store } from '../../src/exports/coterie.ts';
import type { Backend } from '../../src/store/client/backends/backend.ts';
import { execute } from '../support/command.ts';
import { until } from '../support/until.ts';
import type { Release } from './archives.ts';

export const MONTH_MS: number = 30 * 86_400_000;
/** A cron that runs only when it is triggered. */
export const AUDIT = { name: 'audit', pattern: '0 0 0 1 1 * 2099', timeZone: 'Europe/Paris' } as const;

const YEARS_MS = 50 * 365 * 86_400_000;
const VIDEO = { keepResultsMs: MONTH_MS, backoffMs: 1, attempts: 3 };
/** The jobs of the queue `video`, whose values are their ids, as `get` describes them. */
const JOBS = {
  completed: { state: 'completed', result: { frames: 24 } },
  dead: { state: 'failed', attempts: 3, error: 'no codec' },
  cancelled: { state: 'cancelled' },
  active: { state: 'active', attempts: 1, progress: { percent: 40 } },
  retrying: { state: 'delayed', attempts: 1, error: 'disk full' },
  due: { state: 'delayed', attempts: 0 },
  delayed: { state: 'delayed', attempts: 0, priority: 7 },
  low: { state: 'waiting', priority: -5 },
  normal: { state: 'waiting', attempts: 0 },
  high: { state: 'waiting', priority: 5 },
};

/** Writes keys whose TTLs outlast any test, and the jobs and crons. Authentication must be off. */
export async function writeLaterContents(release: Release, endpoints: readonly string[]): Promise<void> {
  await using store = release.connect(endpoints, { timeoutMs: 60_000 });
  for (const key of ['codes/1', 'tokens/1']) await store.put(key, 'expiring', { ttlMs: MONTH_MS });
  await store.increment('views/today', 10, { ttlMs: MONTH_MS });

  const video = store.queue<string>('video', VIDEO);
  const add = (id: string, options = {}) => video.add(id, { id, ...options });
  const handler = async ({ id }: { id: string }) => {
    if (id === 'completed') return JOBS.completed.result;
    if (id === 'dead') throw new Error(JOBS.dead.error);
    await video.pause(); // so that the retry is due and has not started
    throw new Error(JOBS.retrying.error);
  };
  const workUntil = async (id: keyof typeof JOBS): Promise<void> => {
    await add(id);
    await using _worker = video.work(handler, { onError: () => {} });
    await until(
      async () => (await video.get(id))?.state === JOBS[id].state || undefined,
      () => `the job ${id} does not reach its state`,
    );
  };
  await workUntil('completed');
  await workUntil('dead');
  await video.cancel(await add('cancelled'));

  await add('active');
  const program = join(import.meta.dirname, 'crash-at-work.ts');
  const crashed = await execute(process.execPath, [program, release.checkout, endpoints.join()]);
  assert.equal(crashed.code, null, crashed.stderr);
  await store.triggerCron(AUDIT.name);

  await workUntil('retrying');
  await add('due', { delayMs: 1 });
  await add('delayed', { delayMs: YEARS_MS, priority: 7 });
  await add('low', { priority: -5 });
  await add('normal', { timeoutMs: MONTH_MS });
  await add('high', { priority: 5 });
  await verifyStates(store);
}

async function verifyStates(store: Store): Promise<void> {
  const video = store.queue('video');
  for (const [id, job] of Object.entries(JOBS)) assert.partialDeepStrictEqual(await video.get(id), { id, ...job });
  assert.equal(await video.isPaused(), true);
  assert.partialDeepStrictEqual(await store.crons({ prefix: AUDIT.name }), [
    { ...AUDIT, instances: 1, lastRun: { outcome: 'completed', isTriggered: true } },
  ]);
}

/** Verifies the data that `writeLaterContents` wrote, and processes the jobs and the cron's trigger. */
export async function verifyLaterContents(store: Store, leases: Backend): Promise<void> {
  await verifyTtls(store, leases);
  await verifyStates(store);
  // Simulates the expiry of the crashed program's leases.
  for (const prefix of ['queue/video/workers/', `cron/${AUDIT.name}/workers/`]) {
    for (const { lease } of await Array.fromAsync(store.range({ prefix })))
      await leases.call({ type: 'leaseRevoke', id: lease }, undefined);
  }
  await verifyJobsRun(store);

  const run = Promise.withResolvers<void>();
  const { name, pattern, timeZone } = AUDIT;
  await using _cron = await store.cron(name, pattern, async () => run.resolve(), { timeZone });
  await run.promise;
}

async function verifyTtls(store: Store, leases: Backend): Promise<void> {
  assert.equal(await store.increment('views/today'), 11);
  for (const key of ['codes/1', 'tokens/1', 'views/today']) {
    const id = (await store.get(key))?.lease ?? assert.fail(`${key} is gone`);
    const { ttlSeconds } = await leases.call({ type: 'leaseTimeToLive', id, keys: false }, undefined);
    const share = (ttlSeconds * 1_000) / MONTH_MS;
    assert(share > 0.99 && share < 1.11, `${key} has ${ttlSeconds} seconds left`);
  }
}

async function verifyJobsRun(store: Store): Promise<void> {
  const video = store.queue<string, unknown>('video', VIDEO);
  assert.deepEqual(await video.result('completed'), JOBS.completed.result);
  await assert.rejects(video.result('dead'), { code: 'jobFailed', message: /no codec/ });
  await assert.rejects(video.result('cancelled'), { code: 'jobCancelled' });
  await video.add('a duplicate', { id: 'completed' });
  assert.equal(await video.retry('dead'), 1);

  const started: string[] = [];
  await using _worker = video.work(async ({ value, attempt }) => {
    started.push(value);
    return attempt;
  });
  await video.resume();
  const attempts = { high: 1, retrying: 2, due: 1, normal: 1, dead: 1, active: 2, low: 1 };
  for (const [id, attempt] of Object.entries(attempts)) assert.equal(await video.result(id), attempt, id);
  assert.deepEqual(started.toSorted(), Object.keys(attempts).toSorted());
  const byPriority = ['high', 'normal', 'low'];
  assert.deepEqual(
    started.filter((id) => byPriority.includes(id)),
    byPriority,
  );
  assert.deepEqual(await video.counts(), { waiting: 0, delayed: 1, active: 0, failed: 0 });
}
