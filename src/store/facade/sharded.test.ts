// Slow: the quick run omits this file.
import { after, before, describe } from 'node:test';
import { connect, type Store } from '../../exports/coterie.ts';
import { lockSuite } from '../recipes/lock/lock.suite.ts';
import { transactionCases } from '../recipes/queue/producer/transactions.suite.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember } from '../server/served.fixture.ts';
import { storeSuite } from './store.suite.ts';

/**
 * The shard boundaries fall among the keys of the store's suite. Recipes use random keys, which only hash partitioning
 * reliably spreads over shards.
 */
const STORES = [
  { name: 'a range-sharded store', into: ['a050', 'b', 'b050', 'c', 'k1', 'k5', 'w/b'], recipes: [] },
  { name: 'a hash-partitioned store', into: 3, recipes: [lockSuite, jobTransactions] },
];

/** The part of the queue's suite that checks atomicity. `sharded.long.test.ts` runs all of it, and the other recipes. */
function jobTransactions(name, setUp): void {
  describe(`${name}: jobs in transactions`, () => {
    let store: Store;
    before(async () => {
      store = (await setUp()).connect();
    });
    after(() => store.close());
    transactionCases(() => store);
  });
}

for (const { name, into, recipes } of STORES) {
  describe(name, () => {
    let served: Served;
    after(() => served[Symbol.asyncDispose]());
    before(async () => {
      served = await serveMember();
      await enableSharding([served], into);
    });

    const connectTo = () => connect(served.address, LONG_TIMEOUT);
    for (const suite of recipes) suite(name, async () => ({ connect: connectTo, tearDown: async () => {} }));
    storeSuite(name, async () => {
      const store = connectTo();
      await store.delete({ all: true });
      return { store, hasGaps: true, tearDown: () => store.close() };
    });
  });
}
