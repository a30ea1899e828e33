import { after, before, describe } from 'node:test';
import { connect } from '../../exports/coterie.ts';
import { queueSuite } from '../recipes/queue/queue.suite.ts';
import { recipesSuite } from '../recipes/recipes.suite.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember } from '../server/served.fixture.ts';

describe('recipes', () => {
  // Recipes use random keys, which only hash partitioning reliably spreads over shards.
  let served: Served;
  after(() => served[Symbol.asyncDispose]());
  before(async () => {
    served = await serveMember();
    await enableSharding([served], 3);
  });

  const connectTo = () => connect(served.address, LONG_TIMEOUT);
  for (const suite of [queueSuite, recipesSuite])
    suite('a hash-partitioned store', async () => ({ connect: connectTo, tearDown: async () => {} }));
});
