import type { StackFrame } from '../../kernel/index.ts';
import type { Run, Step } from './model.ts';

/**
 * `holdsWithinBound`: everything was searched up to a bound that was asked for (of timers, depth, states, or by
 * `prune`), nothing is wrong with it, and every goal was reached. `cut`: the search ended for another reason, and shows
 * nothing.
 */
export type Verdict = 'holds' | 'holdsWithinBound' | 'violated' | 'cut';

/** Something must hold and does not, as a run shows. */
export type Violation<S, A> =
  | { readonly type: 'invariant' | 'step'; readonly property: string; readonly reason: string; readonly run: Run<S, A> }
  /** The action throws, or a property throws where the run ends. */
  | {
      readonly type: 'error';
      readonly reason: string;
      /** These calls led to it, innermost first: the first is in the file of who wrote the protocol. */
      readonly frames: readonly StackFrame[];
      readonly run: Run<S, A>;
      readonly attempted: A | null;
    }
  /** No reachable state meets the goal. */
  | { readonly type: 'goal'; readonly property: string }
  /** After the run, the cycle can repeat for ever, fairly; if it is empty, the run can simply end there. */
  | {
      readonly type: 'eventually';
      readonly property: string;
      readonly run: Run<S, A>;
      readonly cycle: readonly Step<S, A>[];
    };

/** Says why the search did not see everything, and how many states it left without searching on from them. */
export interface Cut {
  readonly by: 'prune' | 'depth' | 'states' | 'time' | 'caller' | 'sampling' | 'bound';
  readonly states: number;
}

export interface Counts {
  /** Counts the distinct states found, without pruned ones. */
  readonly states: number;
  /** Counts initial states and results of steps, equal ones each time. */
  readonly generated: number;
  /** Counts the steps that would have changed nothing, and so were none. */
  readonly unchanged: number;
  readonly terminal: number;
  /** Counts the steps of the longest run by which a state was first reached: the diameter, if breadth first. */
  readonly depth: number;
}

export interface Progress extends Counts {
  /** Counts the states found and not yet searched on from. */
  readonly waiting: number;
}

export interface Result<S, A> extends Counts {
  readonly verdict: Verdict;
  readonly violations: readonly Violation<S, A>[];
  /** Holds the first run to each goal, a shortest one if breadth first; null if the goal was not reached. */
  readonly goals: Readonly<Record<string, Run<S, A> | null>>;
  /** Holds each outcome's values at the ends of runs, each with the first run to it. */
  readonly outcomes: Readonly<Record<string, ReadonlyMap<string, Run<S, A>>>>;
  readonly cuts: readonly Cut[];
  /** Estimates the chance that two states shared a fingerprint, so that one was overlooked. */
  readonly collisionProbability: number;
  readonly bytes: number;
}
