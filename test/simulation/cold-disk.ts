import assert from 'node:assert/strict';
import { shipped } from './shipped.ts';

/** With 1, every loop pauses as early as it can, which shows one that makes no progress. */
const WAIT_CHANCES = [0.1, 0.5, 1];

/** Returns a seed's plan, in which steps end early at random, as they do when rows are not in memory. */
export function withColdDisk<Plan extends { readonly disk?: object }>(plan: Plan, seed: number): Plan {
  return { ...plan, disk: { ...plan.disk, waitChance: WAIT_CHANCES[seed % WAIT_CHANCES.length] } };
}

export function assertHoldsWithColdDisk(name: string, seeds: readonly number[]): void {
  const trial = shipped(name);
  for (const seed of seeds) {
    const { failure, answered } = trial.run(withColdDisk(trial.plan(seed), seed));
    assert.equal(failure, null, `seed ${seed} of ${name}: ${JSON.stringify(failure)}`);
    assert.ok(answered > 0, `seed ${seed} of ${name} answered no operation`);
  }
}
