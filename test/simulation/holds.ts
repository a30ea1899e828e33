import assert from 'node:assert/strict';
import { shipped } from './shipped.ts';

/** Upper bound of the seed search, with a wide margin for code changes that alter what each seed does. */
const SEEDS_MAX = 100;

/**
 * Asserts that all invariants hold in the first `count` seeds of a shipped scenario. With `mustReachAll`, it continues
 * until the seeds have covered every event that the scenario targets, because they prove nothing about an event that
 * never occurs.
 */
export function assertHolds(name: string, count: number, mustReachAll = false): void {
  const trial = shipped(name);
  const missing = new Set(mustReachAll ? trial.reaches : []);
  for (let seed = 1; seed <= count || (missing.size > 0 && seed <= SEEDS_MAX); seed += 1) {
    const { failure, reached, answered } = trial.run(trial.plan(seed));
    assert.equal(failure, null, `npm run -s coterie -- sim ${name} --seed ${seed}`);
    assert.ok(answered > 0, `seed ${seed} of ${name} answered no operation`);
    for (const what of reached) missing.delete(what);
  }
  assert.deepEqual([...missing], [], 'what no seed led to');
}
