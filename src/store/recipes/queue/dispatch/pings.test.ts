/** A dispatcher whose workers take longer than the ping timeout to reply. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numbersBelow } from '../../../../../test/support/values.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { attachWorker } from './dispatchers.ts';

/** Starts a worker for each round trip time, on a dispatcher of `store`. Returns a count of the pings. */
function startDistantWorkers({ store, connect }, roundTripsMs: readonly number[], handler): { pings: number } {
  const sent = { pings: 0 };
  for (const [index, roundTripMs] of roundTripsMs.entries()) {
    const client = connect(`worker-${index}`);
    const later = (deliver) => void store.clock.after(roundTripMs / 2, deliver);
    client.openQueue = (prefix, hello, receive) => {
      const send = (message) => {
        if (message.type === 'ping') sent.pings += 1;
        later(() => receive(message));
      };
      const stream = attachWorker(store, prefix, hello, { isLocal: false, send });
      return { send: (message) => later(() => stream.send(message)), close: () => later(() => stream.close()) };
    };
    client.queue('q').work(handler);
  }
  return sent;
}

const ROUND_TRIPS_MS = {
  'one distant worker': [2_000],
  'three equally distant workers': [150, 150, 150],
  'workers at many distances': numbersBelow(80).map((index) => 150 + 5 * index),
};

for (const [what, roundTripsMs] of Object.entries(ROUND_TRIPS_MS)) {
  test(`all jobs run, and the dispatcher then stops pinging, with ${what}`, () =>
    calm(async (world) => {
      const { clock } = world.store;
      const started = [];
      const sent = startDistantWorkers(world, roundTripsMs, ({ value }) => void started.push(value));
      await clock.wait(5_000);
      for (const value of numbersBelow(5)) await Promise.all([world.store.queue('q').add(value), clock.wait(430)]);
      await clock.wait(15_000);
      assert.deepEqual(started.toSorted(), numbersBelow(5));
      sent.pings = 0;
      await clock.wait(5_000);
      assert.equal(sent.pings, 0);
    }));
}

test('the ping timeouts of several unresponsive workers do not add up', () =>
  calm(async (world) => {
    const { clock } = world.store;
    const started = [];
    startDistantWorkers(world, [...Array(10).fill(5_000), 2], ({ value }) => void started.push(value));
    await clock.wait(10_000);
    await world.store.queue('q').add('job');
    await clock.wait(300);
    assert.deepEqual(started, ['job']);
  }));
