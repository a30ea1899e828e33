// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../../../exports/testing.ts';
import { JobKeys } from '../records/job-keys.ts';
import { GroupRepair } from './group-repair.ts';

const keys = new JobKeys('queue/q/');

/** Runs `program` with a blocked job whose group has no request to check it. */
const withUncheckedGroup = (program) =>
  simulate({ seed: 1, members: 1, faults: [], shrink: false }, async ({ store }) => {
    const id = await store.queue('q').add(null, { group: 'g' });
    await store.delete({ prefix: keys.groupRequests() });
    await program(store, id);
  });

test('of three workers that start together, only one requests a recheck of a group whose job is stuck', () =>
  withUncheckedGroup(async (store) => {
    const workers = ['a', 'b', 'c'];
    for (const worker of workers) await store.put(keys.worker(worker), '');
    await Promise.all(workers.map((worker) => new GroupRepair(store, keys).run([worker])));
    assert.equal((await store.get(keys.groupRequests('g'))).version, 1);
  }));

for (const [how, isAlive, withinMs] of [
  ['has died', false, 1_000],
  ['never finishes', true, 11_000],
]) {
  test(`a worker takes over the repair of groups from a worker that ${how}`, () =>
    withUncheckedGroup(async (store, id) => {
      await store.put(keys.groupsChecked, 'other');
      if (isAlive) await store.put(keys.worker('other'), '');
      await using _worker = store.queue('q').work(() => {});
      await store.clock.wait(withinMs);
      assert.equal((await store.queue('q').get(id)).state, 'completed');
    }));
}
