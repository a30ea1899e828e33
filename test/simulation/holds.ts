import assert from 'node:assert/strict';
import { shipped } from './shipped.ts';

/** A search ends long before this seed, however a change has shifted the seeds. */
const SEEDS_MAX = 100;

/**
 * Asserts that the store holds in the first `count` seeds of a shipped scenario. With `mustReachAll` it goes on until
 * the seeds have led to every event that the scenario aims at: seeds that never lead to one prove nothing about it.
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
