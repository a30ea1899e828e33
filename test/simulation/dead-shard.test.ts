import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shipped } from './shipped.ts';

const SEEDS_MIN = 2;
/** Upper bound of the seed search, with a wide margin for code changes that alter what each seed does. */
const SEEDS_MAX = 30;

/** `seeds.long.test.ts` runs more seeds. */
test('a dead shard blocks no other shard, even during a split or merge with a transaction in doubt', () => {
  const trial = shipped('dead-shard');
  let isReached = false;
  for (let seed = 1; seed <= SEEDS_MIN || (!isReached && seed <= SEEDS_MAX); seed += 1) {
    const { failure, reached } = trial.run(trial.plan(seed));
    assert.equal(failure, null, `npm run -s coterie -- sim dead-shard --seed ${seed}`);
    isReached ||= reached.has('transfer while in doubt');
  }
  assert(isReached, 'no seed had a split or merge while a transaction was in doubt');
});
