import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../src/exports/testing.ts';
import { calm } from '../../src/store/client/calm.fixture.ts';
import { collectWarnings } from '../../src/store/client/kv/warnings.fixture.ts';
import { seedCount } from '../support/seeds.ts';
import { forever } from '../support/values.ts';
import { checkDeliveries, churn, exampleWith, startFanOut, subscribe } from './fan-out.ts';

const SUBSCRIBERS = 160;
const EVENTS = ['first', 'second', 'third'];

/** Publishes as the guide does, from a process that runs no worker. */
async function publisherOn(store) {
  const { publish, fanningOut } = await startFanOut(store);
  await fanningOut.close();
  return publish;
}

/** Calls `onBatch` whenever a transaction's function has run, before its commit. */
function beforeCommits(store, onBatch) {
  const transact = (body, options) =>
    store.transact(async (tx) => {
      const result = await body(tx);
      await onBatch();
      return result;
    }, options);
  return { queue: (...given) => store.queue(...given), transact };
}

const fanOutUnder = (options, wrap) =>
  simulate({ members: 1, shrink: false, ...options }, async ({ store, run, simulation }) => {
    const lasting = await subscribe(store, SUBSCRIBERS);
    const publish = await publisherOn(store);
    const ids = [];
    for (const event of EVENTS) ids.push(await publish(event));
    for (const machine of ['one', 'two'])
      void run(machine, (own) => startFanOut(wrap(own, machine, simulation)).then(forever));
    let isDone = false;
    const churning = async () => {
      for (let step = 0; !isDone; step += 1) {
        await churn(store, SUBSCRIBERS, step);
        await store.clock.wait(step < 100 ? 5 : 500);
      }
    };
    await Promise.all([
      churning(),
      store
        .queue('fan-out')
        .result(ids.at(-1))
        .then(() => (isDone = true)),
    ]);
    await store.clock.wait(60_000); // for a stalled worker to go on
    await checkDeliveries(store, lasting, EVENTS);
  });

const FAULTS = {
  'is killed': (simulation, machine) => {
    simulation.crash(machine);
    simulation.after(1_000, () => simulation.restart(machine));
  },
  'stalls for longer than its lease': (simulation, machine) => simulation.pause(machine, 40_000),
};

for (const [name, strike] of Object.entries(FAULTS)) {
  test(`the fan-out adds each delivery once and in order, if its worker ${name} around every other commit`, async (t) => {
    collectWarnings(t);
    let [batches, faults] = [0, 0];
    await fanOutUnder({ seed: 1, seeds: seedCount(1, 20), faults: [] }, (store, machine, simulation) =>
      beforeCommits(store, () => {
        batches += 1;
        if (batches % 2 === 1) return;
        faults += 1;
        // The fault comes before the commit is sent, or before its response arrives.
        simulation.after(faults % 3, () => simulation.isUp(machine) && strike(simulation, machine));
        if (faults % 3 === 0) return store.clock.wait(1);
      }),
    );
    assert.ok(faults > 5, `only ${faults} faults`);
  });
}

test('the fan-out does not fail for good, and a worker that has lost its job adds nothing afterwards', async (t) => {
  collectWarnings(t);
  let batches = 0;
  await fanOutUnder({ seed: 1, faults: [] }, (store, machine, simulation) => {
    const { queue, transact } = beforeCommits(store, () => {
      batches += 1;
      if (batches > 2 && batches < 30) throw new Error('refused');
      if (batches === 31) simulation.pause(machine, 40_000);
      return store.clock.wait(1);
    });
    // Without the signal, the stalled worker goes on as if it had not yet noticed the loss of its lease.
    return { queue, transact: (body) => transact(body) };
  });
});

test('the rate limit for each group keeps the order, uses up no attempt, and holds up no other group', () =>
  calm(async ({ store }) => {
    const deliveries = store.queue('deliveries', { attempts: 1 });
    const values = Array.from({ length: 35 }, (_, index) => index);
    const ids = await deliveries.addMany([
      ...values.map((value) => ({ value, group: 'busy' })),
      { value: 0, group: 'calm' },
    ]);
    const sent = [];
    const log = (group, value) => sent.push({ group, value, atMs: store.clock.now() });
    const [start] = exampleWith('perGroup').split('await new Promise');
    const worker = new Function('store', 'deliveries', 'console', `${start}; return sending;`)(store, deliveries, {
      log,
    });
    await Promise.all(ids.map((id) => deliveries.result(id)));
    await worker.close();
    const busy = sent.filter(({ group }) => group === 'busy');
    assert.deepEqual(
      busy.map(({ value }) => value),
      values,
    );
    for (const [index, { atMs }] of busy.slice(10).entries()) assert.ok(atMs - busy[index].atMs > 950);
    assert.ok(sent.findIndex(({ group }) => group === 'calm') <= 10);
  }));
