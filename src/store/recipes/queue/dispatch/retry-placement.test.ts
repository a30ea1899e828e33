// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever, numbersBelow } from '../../../../../test/support/values.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { withOwnDispatcher } from './placement.fixture.ts';

const OPTIONS = { attempts: 2, backoffMs: 500 };
const PLACEMENTS = { 'one dispatcher': (store) => store, 'a dispatcher for each process': withOwnDispatcher };

for (const [placement, place] of Object.entries(PLACEMENTS)) {
  const startWorker = ({ connect }, host, pid, handler) => {
    const own = place(connect(`${host}-${pid}`));
    Object.assign(own.clock, { process: { host, pid } });
    own.queue('q', OPTIONS).work(handler, { concurrency: 10, onError: () => {} });
  };

  /** Fails the first attempt of each job. Resolves with the hosts and processes on which its two attempts ran. */
  const placesOfAttempts = (processes) =>
    calm(async (world) => {
      const queue = world.store.queue('q');
      const places = numbersBelow(30).map(() => []);
      for (const [host, pid] of processes)
        startWorker(
          world,
          host,
          pid,
          ({ value, attempt }) => places[value].push({ host, pid }) && assert.ok(attempt > 1),
        );
      await world.store.clock.wait(500);
      for (const value of places.keys()) await Promise.all([queue.add(value), world.store.clock.wait(70)]);
      await world.store.clock.wait(2_000);
      return places;
    });

  test(`a retry goes to another host, with ${placement}`, async () => {
    const processes = [...numbersBelow(4).map((pid) => ['a', pid]), ['b', 1]];
    for (const [first, second] of await placesOfAttempts(processes)) assert.notEqual(first.host, second.host);
  });

  test(`on a single host a retry goes to another process, with ${placement}`, async () => {
    for (const [first, second] of await placesOfAttempts(numbersBelow(2).map((pid) => ['a', pid])))
      assert.notEqual(first.pid, second.pid);
  });

  test(`a retry does not wait for a worker on another host that has no free slot, with ${placement}`, () =>
    calm(async (world) => {
      const queue = world.store.queue('q');
      startWorker(world, 'full', 1, forever);
      await queue.addMany(numbersBelow(10).map((value) => ({ value })));
      await world.store.clock.wait(500);
      startWorker(world, 'free', 1, ({ attempt }) => assert.ok(attempt > 1));
      const id = await queue.add(null);
      await world.store.clock.wait(OPTIONS.backoffMs + 500);
      assert.equal((await queue.get(id)).state, 'completed');
    }));
}
