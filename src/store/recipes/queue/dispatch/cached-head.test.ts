/** The read-ahead of a queue's only dispatcher. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyValue } from '../../../../exports/coterie.ts';
import { simulate } from '../../../../exports/testing.ts';
import { withOwnDispatcher } from './placement.fixture.ts';

const URGENT_JOBS = 5;
const HANDLERS = { returns: () => {}, 'calls job.done': (job) => job.done() };

for (const [what, end] of Object.entries(HANDLERS)) {
  test(`a group's jobs do not wait behind prefetched lower-priority jobs, if the handler ${what}`, () =>
    simulate({ seed: 1, members: 1, faults: [] }, async ({ store }) => {
      const queue = store.queue('q');
      await queue.addMany(Array.from({ length: 200 }, () => ({ value: 'ordinary', priority: -1 })));
      for (let count = 0; count < URGENT_JOBS; count += 1) await queue.add('urgent', { group: 'g' });
      const started = { urgent: 0, ordinary: 0 };
      const ordinaryCount = Promise.withResolvers();
      const worker = queue.work(async (job) => {
        started[job.value] += 1;
        if (started.urgent === URGENT_JOBS) ordinaryCount.resolve(started.ordinary);
        await end(job);
      });
      const count = await ordinaryCount.promise;
      await worker.close();
      assert.ok(count <= 2 * URGENT_JOBS, `${count} ordinary jobs started first`);
    }));
}

const BACKLOG = 200;
const numbers = Array.from({ length: BACKLOG }, (_, number) => number);

/** Processes a backlog, and resolves with the job values in the order in which they started. */
async function workBacklog(store, queue, onJob = () => {}) {
  await queue.addMany(numbers.map((value) => ({ value, id: `job-${value}` })));
  const started = [];
  const ended = Promise.withResolvers();
  const handler = async ({ value }) => {
    started.push(value);
    await Promise.all([onJob(value), store.clock.wait(150)]);
    if (value === BACKLOG - 1) ended.resolve();
  };
  await using _worker = queue.work(handler, { concurrency: 10 });
  await ended.promise;
  return started;
}

function waitingKeysIn({ results = [], kvs = [] }) {
  return [...kvs.filter(({ keyText }) => keyText.includes('/waiting/')), ...results.flatMap(waitingKeysIn)];
}

const BACKLOGS = {
  'a backlog': {},
  'a backlog with dead letters': { options: { deadLetter: 'dead' } },
};

for (const [what, { options }] of Object.entries(BACKLOGS)) {
  test(`each job is read about once from ${what}`, (t) =>
    simulate({ seed: 1, members: 1, faults: [] }, async ({ store }) => {
      const { mock } = t.mock.method(store, 'commit');
      assert.deepEqual(await workBacklog(store, withOwnDispatcher(store).queue('q', options)), numbers);
      const { length } = (await Promise.all(mock.calls.map(({ result }) => result))).flatMap(waitingKeysIn);
      assert.ok(length >= BACKLOG && length <= 1.25 * BACKLOG, `${length} keys were read`);
    }));
}

test('a job inserted among prefetched jobs starts in order, and a cancelled prefetched job does not start', () =>
  simulate({ seed: 1, members: 1, faults: [] }, async ({ store }) => {
    const queue = store.queue('q');
    let late: KeyValue;
    const started = await workBacklog(store, queue, async (value) => {
      if (value === 0) {
        const waiting = await Array.fromAsync(store.range({ prefix: 'queue/q/waiting/' }));
        late = waiting.find(({ keyText }) => keyText.endsWith('/job-95'));
        await store.delete(late.key);
      }
      // This simulates a slow producer whose commit arrives late.
      if (value === 80) await store.put(late.key, late.value);
      if (value === 120) await queue.cancel('job-150');
    });
    assert.deepEqual(started, numbers.toSpliced(150, 1));
  }));
