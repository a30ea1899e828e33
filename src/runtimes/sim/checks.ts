import { describeReason } from '../../kernel/spec.ts';
import type { DeterminismCheck } from './determinism.ts';
import type { SimulationOptions } from './options.ts';
import type { SimulatedWorld, WorldBefore } from './world.ts';

/** Aborts the run with a violation. `cause` is the error if the check itself threw. */
type Violated = (invariant: string, what: string, cause?: unknown) => never;

/** Checks invariants and step properties during a simulation, and records which goals were reached. */
export class Checks {
  /** Names of the goals reached so far. */
  readonly reached: Set<string> = new Set();
  readonly #invariants: readonly (readonly [name: string, check: (world: SimulatedWorld) => string | null])[];
  readonly #steps: readonly (readonly [
    name: string,
    check: (before: WorldBefore, after: SimulatedWorld) => string | null,
  ])[];
  #goals: readonly (readonly [name: string, isReached: (world: SimulatedWorld) => boolean])[];
  readonly #determinism: DeterminismCheck;

  constructor({ spec = {}, invariants = {} }: SimulationOptions, determinism: DeterminismCheck) {
    this.#determinism = determinism;
    this.#invariants = [...Object.entries(spec.invariants ?? {}), ...Object.entries(invariants)];
    this.#steps = Object.entries(spec.steps ?? {});
    this.#goals = Object.entries(spec.goals ?? {});
  }

  get hasStateProperties(): boolean {
    return this.#invariants.length + this.#goals.length > 0;
  }

  get hasSteps(): boolean {
    return this.#steps.length > 0;
  }

  /** Checks the invariants in declaration order, and calls `violated` for the first that fails. */
  onWorld(world: SimulatedWorld, violated: Violated): void {
    this.#determinism.call(() => {
      for (const [name, check] of this.#invariants) checkProperty(name, () => check(world), violated);
    });
  }

  onStep(before: WorldBefore, after: SimulatedWorld, violated: Violated): void {
    this.#determinism.call(() => {
      for (const [name, check] of this.#steps) checkProperty(name, () => check(before, after), violated);
    });
  }

  noteGoals(world: SimulatedWorld, violated: Violated): void {
    if (this.#goals.length === 0) return;
    this.#goals = this.#goals.filter(([name, isReached]) => {
      if (!this.#determinism.call(() => evaluate(name, () => isReached(world), violated))) return true;
      this.reached.add(name);
      return false;
    });
  }
}

function checkProperty(name: string, check: () => string | null, violated: Violated): void {
  const what = evaluate(name, check, violated);
  if (what !== null) violated(name, describeReason(what));
}

function evaluate<T>(name: string, property: () => T, violated: Violated): T {
  try {
    return property();
  } catch (error) {
    return violated(name, `'${name}' could not be evaluated because it threw: ${String(error)}`, error);
  }
}
