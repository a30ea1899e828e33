/**
 * During a deploy, members and consoles of the previous release read the queue totals that this version's workers
 * write.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { open } from '../../src/exports/coterie.ts';
import { queueKeys } from '../../src/store/console/job-links.ts';
import { reader } from '../../src/store/recipes/listing.ts';
import { LIMITS } from '../../src/store/recipes/queue/limits.ts';
import { STRIPES, ThroughputCounter } from '../../src/store/recipes/queue/records/throughput.ts';
import { ROOT } from '../support/paths.ts';
import { unpackRelease } from './archives.ts';

const JOBS = 2 * STRIPES;
const READERS = [
  ['today', null, 'recipes/queue/records/throughput.ts'],
  ['0.10', '822f9756', 'client/recipes/queue/records/throughput.ts'],
];

test('a queue whose totals are spread over every counter key', async (t) => {
  await using store = await open(':memory:');
  const [queue, keys] = [store.queue('q'), queueKeys('q')];
  const ids = await queue.addMany(Array.from({ length: JOBS }, (_, value) => ({ value })));
  const allStarted = Promise.withResolvers();
  let started = 0;
  const pay = async (job) => {
    if (++started === JOBS) allStarted.resolve();
    await allStarted.promise;
    await job.transact((tx) => tx.put(`paid/${job.value}`, ''));
  };
  await using _worker = queue.work(pay, { concurrency: JOBS });
  await Promise.all(ids.map((id) => queue.result(id)));
  assert.equal(await store.count({ prefix: `${keys.totals}completed/1/` }), STRIPES);
  const paid = await Array.fromAsync(store.range({ prefix: 'paid/' }));
  assert.equal(new Set(paid.map(({ modRevision }) => modRevision)).size, JOBS, 'each completion has its own revision');

  const expected = { completed: JOBS, failed: 0 };
  const counter = new ThroughputCounter(keys, 'worker');
  for (const kind of ['completed', 'failed']) {
    for (let jobs = 1; jobs <= LIMITS.batchJobs; jobs += 1) {
      await store.commit({ success: counter.count(kind, jobs, Date.now()) });
      expected[kind] += jobs;
    }
  }

  for (const [name, commit, throughputPath] of READERS) {
    await t.test(`the queue's totals are summed over all counter keys by the code of ${name}`, async () => {
      const checkout = commit === null ? ROOT : (await unpackRelease(commit)).checkout;
      const load = (path) => import(pathToFileURL(join(checkout, 'src/store', path)).href);
      const { readQueue } = await load('api/calls/queue-stats.ts');
      assert.deepEqual((await readQueue(reader(store, {}), 'q', Date.now)).totals, { name: 'q', ...expected });

      const { readThroughput } = await load(throughputPath);
      const { minutes } = await readThroughput(store, keys, 60, 5_000);
      const sum = (kind) => minutes.reduce((all, minute) => all + (minute?.[kind] ?? 0), 0);
      assert.deepEqual({ completed: sum('completed'), failed: sum('failed') }, expected);
    });
  }
});
