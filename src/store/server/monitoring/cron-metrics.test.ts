// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { connect, op, type Store } from '../../../exports/coterie.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { CRONS, cronMetrics } from './cron-metrics.ts';
import { Sampler } from './sampler.ts';
import { scrapeUntil } from './scrape.fixture.ts';

const DAY_SECONDS = 86_400;

/** Stores a daily cron that has been due for some days, as its workers would leave it. */
async function storeCron(store: Store, name: string, { dueDaysAgo, isAlive = false, state = 'delayed' }) {
  const dueMs = Date.now() - dueDaysAgo * DAY_SECONDS * 1_000;
  const due = new Date(dueMs);
  const id = `${due.getUTCMinutes()} ${due.getUTCHours()} * * * UTC`;
  const lastRun = { atMs: dueMs, finishedAtMs: dueMs, outcome: 'failed', error: '', attempt: 1, isTriggered: false };
  await store.commit({
    success: [
      op.put(`cron/${name}/body/${id}`, JSON.stringify(due)),
      ...(state === 'active' ? [op.put(`cron/${name}/active/w/${id}`, '{"attempts":1}')] : []),
      ...(state === 'delayedRetry' ? [op.put(`cron/${name}/delayed/2199-01-01T00:00Z/${id}`, '{"attempts":9}')] : []),
      ...(state === 'retried' ? [op.put(`cron/${name}/_last-run`, JSON.stringify(lastRun))] : []),
    ],
  });
  if (isAlive) await store.put(`cron/${name}/workers/w`, id, { ttlMs: 600_000 });
}

for (const partitions of [0, 2]) {
  test(`/metrics shows the last outcome of each cron of a store with ${partitions} partitions`, async () => {
    await using served = await serveMember({ monitoredNamespaces: ['t1/'] });
    if (partitions > 0) await enableSharding([served], partitions);
    await using store = connect(served.address, LONG_TIMEOUT);
    const fail = () => Promise.reject(new Error('no'));
    await using _good = await store.cron('report', '0 0 1 1 *', () => {});
    await using _bad = await store.namespace('t1/').cron('report', '0 0 1 1 *', fail, { onError() {} });
    await using _hidden = await store.namespace('t2/').cron('report', '0 0 1 1 *', () => {});
    await store.put('cron/not-a-cron/body/x', 'y');
    const startSeconds = Date.now() / 1_000;
    await store.triggerCron('report');
    await store.namespace('t1/').triggerCron('report');

    const [own, tenant] = ['{cron="report"}', '{key_namespace="t1/",cron="report"}'];
    const values = await scrapeUntil(
      served.address,
      (each) =>
        each.get('coterie_cron_metrics_complete') === 1 &&
        [own, tenant].every((labels) => each.get(`coterie_cron_last_run_timestamp_seconds${labels}`) >= startSeconds),
    );
    assert.deepEqual(
      [...values].filter(([name]) => /^coterie_cron_(last_run_failed|overdue)/.test(name)),
      [
        [`coterie_cron_last_run_failed${own}`, 0],
        [`coterie_cron_last_run_failed${tenant}`, 1],
        [`coterie_cron_overdue_seconds${own}`, 0],
        [`coterie_cron_overdue_seconds${tenant}`, 0],
      ],
    );
  });
}

test('a cron is overdue without a worker or when a run outlasts the next due time, and names can be hidden', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  await storeCron(store, 'stopped', { dueDaysAgo: 0.5 });
  await storeCron(store, 'died-in-run', { dueDaysAgo: 0.5, state: 'active' });
  await storeCron(store, 'died-before-retry', { dueDaysAgo: 0.5, state: 'retried' });
  await storeCron(store, 'running', { dueDaysAgo: 0.5, state: 'active', isAlive: true });
  await storeCron(store, 'retrying', { dueDaysAgo: 0.5, state: 'retried', isAlive: true });
  await storeCron(store, 'retrying-after-trigger', { dueDaysAgo: 0.5, state: 'delayedRetry', isAlive: true });
  await storeCron(store, 'hung', { dueDaysAgo: 3, state: 'active', isAlive: true });
  const sampler = new Sampler(CRONS, served.member);
  const sample = await until(
    () => sampler.sample().then((each) => (each.isComplete ? each : undefined)),
    () => 'a complete sample',
  );
  const days = sample.crons.map(({ name, overdueMs }) => [name, Math.round(overdueMs / DAY_SECONDS / 100) / 10]);
  assert.deepEqual(Object.fromEntries(days), {
    ...{ stopped: 0.5, 'died-in-run': 0.5, 'died-before-retry': 0.5 },
    ...{ running: 0, retrying: 0, 'retrying-after-trigger': 0, hung: 2 },
  });
  const anonymous = new Map(cronMetrics(sample, false).map(([name, , series]) => [name, series]));
  assert.deepEqual(anonymous.get('coterie_cron_last_run_failed'), [[{}, 2]]);
  assert.doesNotMatch(JSON.stringify([...anonymous]), /stopped|hung/);
});
