import { equal } from '../../kernel/data/equal.ts';
import type { Operation } from './history.ts';
import type { SearchResult } from './search.ts';

/** Returned by `SequentialModel.apply` when the operation cannot produce the given output in the given state. */
export const ILLEGAL: unique symbol = Symbol('illegal');

/** Passed to a model as the output of an indeterminate operation. The model must accept any output in its place. */
export const UNKNOWN: unique symbol = Symbol('unknown');

/** Used as `Effect.writes` when the operation writes a value that cannot be determined. */
export const ANY: unique symbol = Symbol('any');

/** What an operation reveals about an object whose state is a single value. */
export interface Effect {
  /** The value that the object held at the operation's linearization point. Omit it if unknown. */
  readonly sees?: unknown;
  /**
   * The value that the object holds after the operation, if the operation took effect. Omit it if nothing is written.
   */
  readonly writes?: unknown;
}

/**
 * The sequential specification of an object, against which a concurrent history is checked. `S` is the state, and `I`
 * and `O` are an operation's input and output.
 *
 * States are immutable: an operation returns a new state, or the same state if it changes nothing.
 */
export interface SequentialModel<S, I, O> {
  readonly name: string;
  init(): S;
  /** Returns the state after the operation, or `ILLEGAL` if the operation cannot produce `output` in this state. */
  apply(state: S, input: I, output: O | typeof UNKNOWN): S | typeof ILLEGAL;
  /**
   * Returns whether an operation with this output is read-only in every state, such as a read or a failed
   * compare-and-set. The search never branches on such operations. Default: false.
   */
  changesNothing?(input: I, output: O | typeof UNKNOWN): boolean;
  /**
   * A hint that lets the search prune: could an operation with `input` turn a state in which the operation `other` is
   * illegal into one in which it is legal? Return false only if it is never needed for that. Default: true.
   */
  mightEnable?(input: I, other: I, otherOutput: O): boolean;
  /**
   * Describes the value that the operation observes and writes, for objects whose state is a single value. It lets the
   * checker find many violations in O(n log n) time, without a search.
   */
  effect?(input: I, output: O | typeof UNKNOWN): Effect;
  /**
   * An optional decision procedure that replaces the search. It receives one partition's operations, sorted by
   * invocation time. Return null to fall back to the search.
   */
  decide?(operations: readonly Operation<I, O>[]): SearchResult<S> | null;
  /**
   * Returns the partition, such as the key, that an operation touches. Partitions must be independent, and each starts
   * at `init()`. Default: a single partition.
   */
  partition?(input: I): string;
  /** Compares two states. Default: deep equality of plain data. */
  equal?(a: S, b: S): boolean;
  /**
   * Returns an integer hash of a state. Equal states must have equal hashes. Default: a structural hash of plain data.
   */
  hash?(state: S): number;
  /** Formats an operation for a report. */
  describe?(operation: Operation<I, O>): string;
}

/** Builds a model from a `run` function, for objects whose output is determined by the state and the input. */
export function deterministic<S, I, O>(
  model: Omit<SequentialModel<S, I, O>, 'apply'> & {
    /** Returns the next state and the expected output. An expected output of `undefined` matches any output. */
    run(state: S, input: I): readonly [state: S, output: O | undefined];
  },
): SequentialModel<S, I, O> {
  const { run, ...rest } = model;
  return {
    ...rest,
    apply(state, input, output) {
      const [next, expected] = run(state, input);
      return output === UNKNOWN || expected === undefined || equal(expected, output) ? next : ILLEGAL;
    },
  };
}
