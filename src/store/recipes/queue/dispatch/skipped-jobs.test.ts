/** A job that cannot start yet does not delay the jobs that can. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever } from '../../../../../test/support/values.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { JobKeys } from '../records/job-keys.ts';

const keys = new JobKeys('queue/q/');

/** Adds a job to a queue without other waiting jobs, and rewrites it as if it had been through two crashes. */
async function addSuspect(store, value): Promise<string> {
  const id = await store.queue('q').add(value);
  const [kv] = await Array.fromAsync(store.range(keys.stateKeys('waiting')));
  const { ownerOrTime, progress } = keys.read(kv);
  const crashed = { ...progress, attempts: 2, stalls: 2, uncharged: 2 };
  await store.commit({ success: [keys.put('waiting', ownerOrTime, id, crashed)] });
  return id;
}

test('a worker starts its next job in the step that completes a suspect', () =>
  calm(async ({ store }) => {
    await addSuspect(store, 'suspect');
    const queue = store.queue('q');
    await queue.add('next');
    const times = [];
    const handler = async ({ value }) => {
      if (value === 'suspect') await store.clock.wait(5_000);
      times.push(store.clock.now());
    };
    await using _worker = queue.work(handler, { concurrency: 2 });
    await store.clock.wait(10_000);
    assert.ok(times[1] - times[0] < 100, `${times[1] - times[0]} ms`);
  }));

test('a worker stops making room for a suspect that is cancelled', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    await queue.pause();
    const suspect = await addSuspect(store, 'suspect');
    await queue.addMany([{ value: 'long', priority: 1 }, { value: 'next' }]);
    await queue.resume();
    const started = [];
    const worker = queue.work(({ value }) => started.push(value) && forever(), { concurrency: 2 });
    await store.clock.wait(2_000);
    await queue.cancel(suspect);
    await store.clock.wait(1_500);
    assert.deepEqual(started, ['long', 'next']);
    await worker.close({ timeoutMs: 0 });
  }));
