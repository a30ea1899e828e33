import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shipped } from './shipped.ts';

/**
 * The first and the last seed of each scenario. `npm run coverage:sim` measures what they execute, and `npm run hunt`
 * runs more. Lower seeds run in `store.test.ts` and `shards.long.test.ts`.
 */
const SEEDS = {
  everything: [31, 80],
  'native-clients': [1, 20],
  shards: [6, 45],
  'link-cut': [1, 20],
  partitions: [6, 20],
  failover: [1, 20],
  'large-values': [1, 5],
};

for (const [name, [first, last]] of Object.entries(SEEDS)) {
  test(`the store holds in seeds ${first} to ${last} of ${name}`, () => {
    const trial = shipped(name);
    for (let seed = first; seed <= last; seed += 1)
      assert.equal(trial.run(trial.plan(seed)).failure, null, `npm run -s coterie -- sim ${name} --seed ${seed}`);
  });
}
