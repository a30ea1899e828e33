/** The read-ahead of a queue's only worker. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../../../../../exports/testing.ts';

const URGENT_JOBS = 5;
const HANDLERS = { returns: () => {}, 'calls job.done': (job) => job.done() };

for (const [what, end] of Object.entries(HANDLERS)) {
  test(`a group does not wait for lower priorities that were read ahead, if the handler ${what}`, () =>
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
