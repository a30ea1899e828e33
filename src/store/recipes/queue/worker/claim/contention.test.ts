// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample } from '../../../../../../test/support/seeds.ts';
import { calm } from '../../../../client/calm.fixture.ts';
import { Peers } from './peers.ts';

const JOBS = 100;
const times = (length, make) => Array.from({ length }, (_, index) => make(index));

/** Has three workers work a backlog beside `full` others. */
function workBacklog(t, full, optionsOf, viewOf = (store) => store) {
  return calm(async ({ store, connect }) => {
    const [queue, own] = [viewOf(store).queue('q'), viewOf(connect('free'))];
    await queue.addMany(times(full, (value) => ({ value })));
    const workers = times(full, () => queue.work(() => new Promise(() => {})));
    while ((await queue.counts()).waiting > 0) await store.clock.wait(100);
    let started = 0;
    const handler = () => {
      started += 1;
      return own.clock.wait(10 * own.clock.random());
    };
    workers.push(...times(3, () => own.queue('q').work(handler)));
    await store.clock.wait(200);

    const [commit, startMs] = [t.mock.method(own, 'commit'), store.clock.now()];
    await queue.addMany(times(JOBS, (value) => ({ value, ...optionsOf(value) })));
    while (started < JOBS) await store.clock.wait(10);
    const cost = { ms: store.clock.now() - startMs, requests: commit.mock.callCount() / JOBS };
    await Promise.all(workers.map((worker) => worker.close({ timeoutMs: 0 })));
    return cost;
  });
}

async function checkBacklog(t, optionsOf) {
  const [alone, beside] = [await workBacklog(t, 0, optionsOf), await workBacklog(t, 17, optionsOf)];
  assert.ok(beside.ms <= 1.5 * alone.ms, `${alone.ms} ms alone, and ${beside.ms} ms beside full workers`);
  for (const { requests } of [alone, beside]) assert.ok(requests <= 3.5, `${requests} requests for a job`);
}

const BACKLOGS = { plain: () => ({}), prioritized: (n) => ({ priority: n % 3 }), delayed: () => ({ delayMs: 50 }) };
for (const [kind, optionsOf] of sample(Object.entries(BACKLOGS), ([kind]) => kind === 'plain'))
  test(`full workers do not slow the free ones on a backlog of ${kind} jobs`, (t) => checkBacklog(t, optionsOf));

test('full workers do not slow the free ones if the store does not filter by share, like etcd', (t) => {
  t.mock.getter(Peers.prototype, 'share', () => ({ workerIndex: 0, workerCount: 1 }));
  return checkBacklog(t, BACKLOGS.plain);
});

test('a backlog in a namespace costs as many requests as outside', async (t) => {
  const outside = await workBacklog(t, 5, BACKLOGS.plain);
  for (const prefix of ['t/', 'a/b/c/d/é/'])
    assert.deepEqual(await workBacklog(t, 5, BACKLOGS.plain, (store) => store.namespace(prefix)), outside);
});
