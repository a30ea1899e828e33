import { NondeterminismError } from '../../kernel/determinism/error.ts';
import { errorMessage } from '../../kernel/realms.ts';
import { describeReason } from '../../kernel/spec.ts';
import { framesOf } from '../../kernel/thrown.ts';
import { DeclarationError } from './declaration-error.ts';
import { lastState, type Model, type Run } from './model.ts';
import type { Options } from './options.ts';
import type { Cut, Result, Verdict, Violation } from './result.ts';
import type { Coverage } from './scope.ts';
import { shorten } from './shorten.ts';

/**
 * The reasons for an incomplete search that are bounds chosen by the user. If a search was incomplete only for these
 * reasons, its verdict can still be `holdsWithinBound`.
 */
const BOUNDS: readonly Cut['by'][] = ['bound', 'depth', 'states', 'prune'];

type PropertyFailure =
  { readonly property: string; readonly reason: string } | { readonly property: string; readonly error: unknown };

/**
 * Checks properties during a search and collects the results. Each property is checked until its first violation. Each
 * goal (a condition that some reachable state must satisfy) is checked until a state satisfies it.
 */
export class Findings<S, A> {
  readonly #model: Model<S, A>;
  readonly #runTo: (number: number) => Run<S, A>;
  readonly #invariants: Map<string, (state: S) => string | null>;
  readonly #steps: Map<string, (before: S, action: A, after: S) => string | null>;
  readonly #openGoals: Map<string, (state: S) => boolean>;
  readonly #observations: readonly (readonly [string, (state: S) => string])[];
  readonly #violations: Violation<S, A>[] = [];
  readonly #goals: Record<string, Run<S, A> | null>;
  readonly #outcomes: Record<string, Map<string, Run<S, A>>>;
  readonly #cuts = new Map<Cut['by'], number>();
  readonly #coverage: Coverage<S> | undefined;
  readonly #stopsAtFirst: boolean;
  readonly #isBreadthFirst: boolean;

  /** @param runTo  reconstructs the run that reached a state, given the number that the search assigned to the state */
  constructor(
    model: Model<S, A>,
    { violations = 'first', search = 'bfs' }: Options<S, A>,
    runTo: (number: number) => Run<S, A>,
  ) {
    const { invariants = {}, steps = {}, goals = {}, outcomes = {} } = model.properties ?? {};
    this.#model = model;
    this.#runTo = runTo;
    this.#invariants = new Map(Object.entries(invariants));
    this.#steps = new Map(Object.entries(steps));
    this.#openGoals = new Map(Object.entries(goals));
    this.#observations = Object.entries(outcomes);
    this.#goals = Object.fromEntries(Object.keys(goals).map((name) => [name, null]));
    this.#outcomes = Object.fromEntries(Object.keys(outcomes).map((name) => [name, new Map()]));
    this.#coverage = model.coverage?.();
    this.#stopsAtFirst = violations === 'first';
    this.#isBreadthFirst = search === 'bfs';
  }

  get isOver(): boolean {
    return this.#stopsAtFirst && this.#violations.length > 0;
  }

  /**
   * Whether any step property (a check on transitions) remains to be checked. If not, the search saves time by not
   * calling `checkStep` for every transition.
   */
  get hasStepProperties(): boolean {
    return this.#steps.size > 0;
  }

  report(violation: Violation<S, A>): void {
    this.#violations.push(violation);
  }

  /** Records that the action `attempted` threw in the state with the given number. */
  reportError(error: unknown, number: number, attempted: A): void {
    this.#reportError(error, '', this.#runTo(number), attempted);
  }

  /** Checks invariants and goals in a newly found state. */
  checkState(state: S, number: number): void {
    const failing = firstFailing(this.#invariants, state);
    if (failing !== null) this.#reportFailing('invariant', failing, this.#runTo(number));
    if (this.#openGoals.size > 0) this.#checkGoals(state, number);
  }

  /** Checks the step properties on a transition from the state with the given number. */
  checkStep(before: S, action: A, after: S, number: number): void {
    const failing = firstFailing(this.#steps, before, action, after);
    if (failing === null) return;
    const { start, steps } = this.#runTo(number);
    this.#reportFailing('step', failing, { start, steps: [...steps, { action, state: after }] });
  }

  /**
   * Evaluates each function of `Properties.outcomes` on a terminal state. A value not seen before is recorded with the
   * run that reached the state.
   */
  recordOutcomes(state: S, number: number): void {
    for (const [name, observe] of this.#observations) {
      const value = observe(state);
      const values = this.#outcomes[name];
      if (values?.has(value) === false) values.set(value, this.#runTo(number));
    }
  }

  #checkGoals(state: S, number: number): void {
    for (const [name, isReached] of this.#openGoals) {
      if (!isReached(state)) continue;
      this.#openGoals.delete(name);
      this.#goals[name] = this.#runTo(number);
    }
  }

  #reportFailing(type: 'invariant' | 'step', failing: PropertyFailure, run: Run<S, A>): void {
    const { property } = failing;
    if ('error' in failing) {
      this.#reportError(failing.error, `'${property}' throws: `, run, null);
      return;
    }
    // A counterexample from breadth-first search is already as short as possible. Other search strategies can find
    // needlessly long counterexamples, so those are shrunk.
    const shortest = this.#isBreadthFirst ? run : shorten(this.#model, run, property);
    this.report({ type, property, reason: failing.reason, run: shortest });
  }

  #reportError(error: unknown, what: string, run: Run<S, A>, attempted: A | null): void {
    if (error instanceof DeclarationError || error instanceof NondeterminismError) throw error;
    this.report({ type: 'error', reason: `${what}${errorMessage(error)}`, frames: framesOf(error), run, attempted });
  }

  /** Records that the search has reached a state, and has not pruned it. */
  cover(state: S): void {
    this.#coverage?.add(state);
  }

  cut(by: Cut['by'], states: number): void {
    this.#cuts.set(by, (this.#cuts.get(by) ?? 0) + states);
  }

  /** Computes the verdict. After a complete search, a goal that was not reached is reported as unreachable. */
  conclude(): Pick<Result<S, A>, 'verdict' | 'violations' | 'goals' | 'outcomes' | 'cuts' | 'scope'> {
    if (!this.isOver && this.#cuts.size === 0) {
      for (const property of this.#openGoals.keys()) this.report({ type: 'goal', property });
    }
    const cuts = [...this.#cuts].map(([by, states]) => ({ by, states }));
    const isComplete = !this.isOver && cuts.every(({ by }) => by === 'bound');
    const violating = this.#violations.flatMap((each) => (each.type === 'goal' ? [] : [lastState(each.run)]));
    const scope = this.#coverage?.scope(isComplete, violating) ?? this.#model.scope;
    return {
      verdict: this.#verdict(),
      violations: this.#violations,
      goals: this.#goals,
      outcomes: this.#outcomes,
      cuts,
      ...(scope && { scope }),
    };
  }

  #verdict(): Verdict {
    if (this.#violations.length > 0) return 'violated';
    if (this.#cuts.size === 0) return 'holds';
    const isBounded = [...this.#cuts.keys()].every((by) => BOUNDS.includes(by));
    return isBounded && this.#openGoals.size === 0 ? 'holdsWithinBound' : 'cut';
  }
}

/** Returns the first failing check and removes it from `checks`, so that each property is reported once. */
function firstFailing<About extends readonly unknown[]>(
  checks: Map<string, (...about: About) => string | null>,
  ...about: About
): PropertyFailure | null {
  for (const [property, check] of checks) {
    try {
      const reason = check(...about);
      if (reason === null) continue;
      checks.delete(property);
      return { property, reason: describeReason(reason) };
    } catch (error) {
      checks.delete(property);
      return { property, error };
    }
  }
  return null;
}
