import { after, before, describe } from 'node:test';
import { connect } from '../../exports/coterie.ts';
import { queueSuite } from '../recipes/queue/queue.suite.ts';
import { recipesSuite } from '../recipes/recipes.suite.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember } from '../server/served.fixture.ts';

describe('recipes', () => {
  // Recipes draw their keys, which only hashing is certain to part.
  let served: Served;
  after(() => served[Symbol.asyncDispose]());
  before(async () => {
    served = await serveMember();
    await enableSharding([served], 3);
  });

  const connectTo = () => connect(served.address, LONG_TIMEOUT);
  for (const suite of [queueSuite, recipesSuite])
    suite('a store of partitions', async () => ({ connect: connectTo, tearDown: async () => {} }));
});
