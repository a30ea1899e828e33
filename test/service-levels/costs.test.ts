import assert from 'node:assert/strict';
import { test } from 'node:test';
import { coterieShop } from '../../bench/checkout/coterie-shop.ts';
import { newOrder } from '../../bench/checkout/shop.ts';
import { Random } from '../../src/kernel/random.ts';
import { median } from '../support/quantile.ts';
import {
  CONFIRMATION_BYTES,
  COSTS,
  ORDER_COST,
  ORDERS_PEER_MESSAGES_MAX,
  OVERHEAD_BYTES,
  VALUE_COPIES,
} from './budgets.ts';
import { Deployment, TOPOLOGIES } from './deployment.ts';
import type { Cost } from './meter.ts';
import { LARGE_VALUE, OPERATIONS } from './operations.ts';

const CALLS = 10;
const REPLICAS = 3;
/** Pause between calls. It outlasts the work that follows a response, so that no two calls share a batch. */
const PAUSE_MS = 20;

for (const topology of TOPOLOGIES) {
  test(`${topology}: each operation stays within its budget of requests, writes and bytes, heartbeats included`, (t) =>
    Deployment.run(topology, 2, async (deployment) => {
      const instance = deployment.addInstance();
      for (const [name, { run }] of Object.entries(OPERATIONS)) {
        await run(instance, 0);
        await deployment.sleep(500);
        const total = await deployment.meter.count(async () => {
          for (let turn = 1; turn <= CALLS; turn += 1) await run(instance, turn).then(() => deployment.sleep(PAUSE_MS));
        });
        const [requests, writes, bytes] = [total.requests / CALLS, total.writes / CALLS, total.bytes / CALLS];
        const found = `${name}: ${requests} requests, ${writes} writes, ${bytes} bytes`;
        t.diagnostic(found);
        const rounds = COSTS[name].rounds[topology];
        const valueBytes = name === 'large put' ? LARGE_VALUE.length : 0;
        // Rounding down leaves out the occasional entry of a background task.
        assert.deepEqual([requests, Math.floor(writes / REPLICAS)], [COSTS[name].requests, rounds], found);
        const overheadBytes = (requests + rounds) * OVERHEAD_BYTES + (rounds === 0 ? CONFIRMATION_BYTES[topology] : 0);
        assert(bytes > valueBytes && bytes <= VALUE_COPIES * valueBytes + overheadBytes, found);
      }
    }));
}

test('sharded: a checkout inside one shard stays within its budget of queries and peer messages', (t) =>
  Deployment.run('sharded', 1, async (deployment) => {
    const random = new Random(1);
    let peerMessages = 0;
    for (const { name } of deployment.members) {
      const store = deployment.addInstance().connectOverGrpc(5_000, name);
      const shop = coterieShop(store.namespace(`shops/${name}/`));
      let paid = Promise.withResolvers<void>();
      const order = async () => {
        paid = Promise.withResolvers();
        await shop.checkout(newOrder(random, 0, 0));
        await paid.promise;
        await deployment.sleep(PAUSE_MS);
      };
      await shop.create([0]);
      await shop.work(1, () => paid.resolve());
      await order(); // creates the indexes
      await deployment.sleep(500);
      const costs: Cost[] = [];
      for (let turn = 0; turn < CALLS; turn += 1) costs.push(await deployment.meter.count(order));
      // The median leaves out the occasional messages of a background task.
      const medianOf = (of: keyof Cost) => median(costs.map((cost) => cost[of]));
      assert.deepEqual(
        { requests: medianOf('requests'), commands: medianOf('commands'), queries: medianOf('queries') },
        ORDER_COST,
      );
      peerMessages += medianOf('peerMessages');
      await store.close();
    }
    const found = `an order through each member took ${peerMessages} peer messages in all`;
    t.diagnostic(found);
    assert(peerMessages > 0 && peerMessages <= ORDERS_PEER_MESSAGES_MAX, found);
  }));
