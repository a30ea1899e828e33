import type { StackFrame } from '../../kernel/thrown.ts';
import type { Run, Step } from './model.ts';
import type { Scope } from './scope.ts';

/**
 * The conclusion of a search.
 * - `holds`: the search was complete and found no violation.
 * - `holdsWithinBound`: the search was complete up to a requested bound (timers, depth, states or `prune`), found no
 *   violation, and reached every goal.
 * - `violated`: at least one property is violated.
 * - `cut`: inconclusive. The search stopped early for another reason, or did not reach a goal within the bound.
 */
export type Verdict = 'holds' | 'holdsWithinBound' | 'violated' | 'cut';

/** A violated property. `run` is the counterexample. */
export type Violation<S, A> =
  | { readonly type: 'invariant' | 'step'; readonly property: string; readonly reason: string; readonly run: Run<S, A> }
  /**
   * An exception. Either the action `attempted` threw, or a property threw in the final state of the run, in which case
   * `attempted` is null.
   */
  | {
      readonly type: 'error';
      readonly reason: string;
      /** Stack frames of the error, innermost first. The first frame is in the protocol's own code. */
      readonly frames: readonly StackFrame[];
      readonly run: Run<S, A>;
      readonly attempted: A | null;
    }
  /** No reachable state satisfies the goal. */
  | { readonly type: 'goal'; readonly property: string }
  /**
   * A liveness violation: after `run`, the steps of `cycle` can repeat forever without breaking fairness. An empty
   * cycle means that the system can stay in the final state of `run` forever.
   */
  | {
      readonly type: 'eventually';
      readonly property: string;
      readonly run: Run<S, A>;
      readonly cycle: readonly Step<S, A>[];
    };

/** A reason why the search was incomplete, with the number of states that it affected. */
export interface Cut {
  readonly by: 'prune' | 'depth' | 'states' | 'time' | 'caller' | 'sampling' | 'bound';
  readonly states: number;
}

/** Statistics of a search. */
export interface Counts {
  /** Number of distinct states found, excluding pruned states. */
  readonly states: number;
  /** Number of initial and successor states generated, including duplicates. */
  readonly generated: number;
  /** Number of actions that were skipped because they changed nothing. */
  readonly unchanged: number;
  /** Number of states without a successor. */
  readonly terminal: number;
  /**
   * Greatest depth at which a new state was found. For breadth-first search, this is the diameter of the state graph.
   */
  readonly depth: number;
}

/** Statistics of a search that is still running. */
export interface Progress extends Counts {
  /** Number of states left on the queue. */
  readonly waiting: number;
}

/** The result of a search. Format it with `describeResult`. */
export interface Result<S, A> extends Counts {
  readonly verdict: Verdict;
  readonly violations: readonly Violation<S, A>[];
  /** For each goal, the first run that reached it (a shortest run under breadth-first search), or null if none did. */
  readonly goals: Readonly<Record<string, Run<S, A> | null>>;
  /**
   * For each function in `Properties.outcomes`, the values that it returned in terminal states, each with the first run
   * that produced it.
   */
  readonly outcomes: Readonly<Record<string, ReadonlyMap<string, Run<S, A>>>>;
  /** The reasons why the search was incomplete. Empty if it hit no limit. */
  readonly cuts: readonly Cut[];
  /** The model's scope, with only the faults that this search has explored. Absent if the model has no scope. */
  readonly scope?: Scope;
  /** Estimated probability that a fingerprint collision made the search skip a state. */
  readonly collisionProbability: number;
  /** Memory used by the fingerprint sets. */
  readonly bytes: number;
}
