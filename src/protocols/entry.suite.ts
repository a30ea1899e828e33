import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { loadCheckable } from '../cli/modules/checkable.ts';
import { protocolNamed } from '../cli/modules/protocol-named.ts';
import { explore, processModel, type Result } from '../exports/check.ts';
import type { FaultKind } from '../exports/sim.ts';
import { neverReached, protocolTrial, runSeeds, settingOf, type Trial } from '../lab/scenarios/index.ts';
import { finish } from '../lab/scenarios/trial.ts';
import { MANY_STATES } from './many-states.fixture.ts';

/** The results that the standard tests expect of a catalogue entry. */
export interface Shown {
  /**
   * Number of distinct states that the default check explores. An entry with many states says 'many', and has
   * its number in `MANY_STATES`.
   */
  readonly states: number | 'many';
  /** The property that the entry's mistake violates, and the length of the shortest counterexample. */
  readonly mistake: { readonly violates: string; readonly steps: number };
  /** A fault that the entry does not tolerate, and the property that it violates. Null if the simulator finds none. */
  readonly breaksUnder: { readonly fault: FaultKind; readonly violates: string } | null;
}

/** Number of states that the short test of an entry with many states explores. */
const FIRST_STATES = 5_000;
const SEEDS = { short: 1, long: 10 };
/** Number of seeds within which a fault that is not tolerated must cause a violation. */
const SEEDS_TO_BREAK = 100;

/**
 * Registers the standard tests of a catalogue entry. Its properties must hold in the model checker, and in the
 * simulator under the faults that it tolerates. Its mistake, and a fault that it does not tolerate, must violate one.
 */
export function showsItself(name: string, { states, mistake, breaksUnder }: Shown): void {
  describe(name, () => {
    if (states === 'many') holdsInFirstStates(name);
    else holdsInAllStates(name, states);

    test(`with its mistake violates ${mistake.violates} in ${mistake.steps} steps`, async () => {
      const [violation] = (await checked(`${name}/mistake`)).violations;
      assert.ok(violation !== undefined && 'property' in violation && 'run' in violation);
      assert.deepEqual([violation.property, violation.run.steps.length], [mistake.violates, mistake.steps]);
    });

    test('holds at its larger size, under the faults that it tolerates', async () => {
      await assertHolds(name, SEEDS.short);
    });

    if (breaksUnder === null) return;
    const { fault, violates } = breaksUnder;
    test(`does not tolerate ${fault}, which violate ${violates}`, async () => {
      const { end } = finish(runSeeds(await simulation(name, fault), { first: 1, count: SEEDS_TO_BREAK }));
      assert.ok(end.type === 'violated', `${SEEDS_TO_BREAK} seeds hold`);
      assert.equal(end.failing.failure.property, violates);
    });
  });
}

export function holdsInAllStates(name: string, states: number): void {
  test(`${name} holds in each of its ${states} states, and reaches its goals`, async () => {
    const result = await checked(name);
    assert.deepEqual(result.violations, []);
    assert.equal(result.states, states);
  });
}

function holdsInFirstStates(name: string): void {
  test(`${name} holds in its first ${FIRST_STATES} states`, async () => {
    assert.ok(name in MANY_STATES, 'MANY_STATES must list the entry, so that the hunt checks all its states');
    assert.deepEqual((await checked(name, { limits: { states: FIRST_STATES } })).violations, []);
  });
}

/** Registers the long form of an entry's simulation, which has enough seeds to reach all that the entry aims at. */
export function holdsInAllSeeds(name: string): void {
  test(`${name} holds in ${SEEDS.long} seeds at its larger size, and reaches its goals`, async () => {
    assert.deepEqual(await assertHolds(name, SEEDS.long), []);
  });
}

/** Simulates the entry under the faults that it tolerates, and returns what no seed reached. */
export async function assertHolds(name: string, seeds: number): Promise<readonly string[]> {
  const larger = await simulation(name, null);
  const { end, tally } = finish(runSeeds(larger, { first: 1, count: seeds }));
  assert.equal(end.type, 'holds', end.type === 'violated' ? JSON.stringify(end.failing.failure) : end.type);
  return neverReached(larger, tally);
}

/** Runs the default check of an entry or a variant, such as `paxos` or `paxos/mistake`. */
export async function checked(
  subject: string,
  options: { readonly limits?: { readonly states: number } } = {},
): Promise<Result<unknown, unknown>> {
  const checkable = await loadCheckable(subject);
  return checkable.type === 'model'
    ? explore(checkable.model, options)
    : explore(processModel(checkable.options), options);
}

/** Returns the entry's default simulation, with `fault` added to the faults that the entry tolerates. */
async function simulation(name: string, fault: FaultKind | null): Promise<Trial> {
  const protocol = await protocolNamed(name);
  assert.ok(fault === null || protocol.without.includes(fault), `${name} claims to tolerate ${fault}`);
  const { scenario } = protocol;
  const without = protocol.without.filter((kind) => kind !== fault);
  return protocolTrial({ ...protocol, without }, scenario === null ? null : settingOf(scenario, name));
}
