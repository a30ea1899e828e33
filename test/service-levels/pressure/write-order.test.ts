/**
 * Flow control keeps concurrent writes of one key in their order. A write that is retried at another member can still
 * overtake, which happens on shards in about one seed of ten. So the manual promises no order.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TOPOLOGIES } from '../deployment.ts';
import { Regions } from './regions.ts';

const LINKS = { roundTripsMs: [80, 150, 220], megabits: 10 } as const;

for (const topology of TOPOLOGIES) {
  for (const isOwnLoad of [true, false]) {
    test(`a delete does not overtake a put that is queued behind ${isOwnLoad ? 'its own' : 'another'} client's load: ${topology}`, () =>
      Regions.run(
        { topology, protocol: 'native', seed: 2, leader: 'a', links: LINKS },
        async ({ deployment, stores }) => {
          const others = [deployment.addInstance(), deployment.addInstance(), deployment.addInstance()];
          const loaders = isOwnLoad ? [stores.a] : others.map(({ store }) => store);
          await Promise.all(loaders.map((store) => store.put('a/first', '')));
          const value = new Uint8Array(100_000);
          const load = Array.from({ length: 15 }, (_, at) => loaders[at % loaders.length].put(`a/load/${at}`, value));
          await deployment.sleep(400);
          await Promise.all([...load, stores.a.put('a/key', value), stores.a.delete('a/key')]);
          assert(!(await stores.a.get('a/key')), 'the put came last');
        },
      ));
  }
}
