import assert from 'node:assert/strict';
import { print } from '../../src/kernel/data/print.ts';
import { acting } from '../../src/kernel/process.ts';
import { Learner } from '../../src/replication/learner.ts';
import { CoreMachine } from '../../src/store/sharding/core/machine.ts';
import { findStore, GroupMachine } from '../../src/store/sharding/shard/machine.ts';
import { shipped } from './shipped.ts';

/**
 * Probabilities of a simulated disk wait. With 1, every loop yields as early as it can, which exposes a loop that makes
 * no progress.
 */
const WAIT_CHANCES = [0.1, 0.5, 1];

/** The kinds of work during which a replica can yield. */
type Pause = 'sweep of a command' | 'background sweep' | 'purge';

/** Returns a seed's plan, in which steps end early at random, as they do when rows are not in memory. */
export function withColdDisk<Plan extends { readonly disk?: object }>(plan: Plan, seed: number): Plan {
  return { ...plan, disk: { ...plan.disk, waitChance: WAIT_CHANCES[seed % WAIT_CHANCES.length] } };
}

/** Asserts that all invariants hold in these seeds with a cold disk. Returns the kinds of pause that occurred. */
export function assertHoldsWithColdDisk(name: string, seeds: readonly number[]): Set<Pause> {
  const trial = shipped(name);
  const pauses = new Set<Pause>();
  for (const seed of seeds) {
    using observer = observeSlots(pauses);
    const { failure, answered } = trial.run(withColdDisk(trial.plan(seed), seed));
    assert.equal(failure, null, `seed ${seed} of ${name}: ${JSON.stringify(failure)}`);
    assert.deepEqual(observer.differences.slice(0, 1), [], `seed ${seed} of ${name}`);
    assert.ok(answered > 0, `seed ${seed} of ${name} answered no operation`);
  }
  return pauses;
}

/**
 * Compares the replicas' progress after every slot. The scenarios compare rows only at the end of a run, when all sweeps
 * and purges have finished, so they would miss a pause that changes how far a step gets.
 */
function observeSlots(pauses: Set<Pause>): Disposable & { readonly differences: string[] } {
  const known = new Map<string, string>();
  const differences: string[] = [];
  const execute = Reflect.get(Learner.prototype, 'execute');
  Reflect.set(Learner.prototype, 'execute', function (this: Learner, ...parameters: unknown[]): void {
    Reflect.apply(execute, this, parameters);
    const { machine, chosen } = this;
    const store = findStore(machine);
    if (store === null) return;
    const split = machine instanceof GroupMachine || machine instanceof CoreMachine ? machine.splitState : null;
    if (split?.pausedPurge) pauses.add('purge');
    if (store.compaction.isMidStep) pauses.add(store.isMidWake ? 'background sweep' : 'sweep of a command');
    if (this.commandsExecuted !== null) return;
    const slot = `slot ${chosen} of group ${split?.shard.group}`;
    const sweep = ['cursor', 'owedBytes'].map((field) => Reflect.get(store.compaction, field));
    const progress = print([store.stats(), sweep, split?.phase, split?.cursor]);
    const other = known.get(slot) ?? progress;
    known.set(slot, other);
    if (other !== progress) differences.push(`after ${slot}, ${acting()} has ${progress}, but a peer had ${other}`);
  });
  return { differences, [Symbol.dispose]: () => void Reflect.set(Learner.prototype, 'execute', execute) };
}
