import type { OptionTypes } from '../../kernel/options.ts';
import { requireOptions } from '../../kernel/require-options.ts';
import type { Operation } from './history.ts';
import { Search, type SearchResult } from './search.ts';
import type { SequentialModel } from './sequential-model.ts';
import { findContradiction } from './zones.ts';

/** Limits of `checkLinearizability`. */
export interface SearchLimits {
  /**
   * Search budget per partition: the number of attempts to linearize an operation, rounded up to a multiple of 1,000.
   * Default: 1,000,000.
   */
  readonly placements?: number;
  /**
   * Called after every 1,000 attempts to linearize an operation. Return true to stop the check with the result
   * `'unknown'`.
   */
  readonly shouldStop?: (progress: SearchProgress) => boolean;
}

const LIMITS: OptionTypes<SearchLimits> = { placements: 'number', shouldStop: 'function' };

/** The progress of a linearizability check, as passed to `shouldStop`. */
export interface SearchProgress {
  /** Number of operations currently linearized, out of the total in `operations`. */
  readonly placed: number;
  readonly operations: number;
}

const PLACEMENTS_DEFAULT = 1_000_000;
const PLACEMENTS_PER_SLICE = 1000;

/**
 * The result of `checkLinearizability`. `linearizable` is one of:
 *
 * - `true`: every operation has a linearization point between its invocation and its completion, such that executing
 *   the operations in that order produces the observed results. `orders` holds one such order per partition.
 * - `false`: no such order exists. The result includes a counterexample.
 * - `'unknown'`: the search reached a limit while checking `partition`.
 */
export type LinearizabilityResult<S, I, O> = { readonly model: SequentialModel<S, I, O> } & (
  | { readonly linearizable: true; readonly orders: ReadonlyMap<string, readonly Operation<I, O>[]> }
  | ({ readonly linearizable: false } & Counterexample<S, I, O>)
  | { readonly linearizable: 'unknown'; readonly partition: string }
);

/** Evidence that a history is not linearizable: a legal prefix, and the operation that cannot follow it. */
export interface Counterexample<S, I, O> {
  /** The partition (usually a key) that is not linearizable. Empty if the model has no partitions. */
  readonly partition: string;
  /** The longest linearizable prefix that the search found, in linearization order. */
  readonly longestPrefix: readonly Operation<I, O>[];
  /** The model's state after `longestPrefix`. */
  readonly state: S;
  /** The operation that must be linearized next, because it completed first, but is illegal in `state`. */
  readonly cannotPlace: Operation<I, O>;
  /** Operations that are concurrent with `cannotPlace` and not in the prefix. No order of them makes it legal. */
  readonly concurrent: readonly Operation<I, O>[];
}

/**
 * Checks whether a history is linearizable with respect to `model` (Herlihy and Wing, 1990). Throws `RangeError` if an
 * operation completes before it is invoked.
 *
 * Each partition of the model, such as a key, is checked independently. Partitions are searched round-robin with a
 * budget that doubles each round, so a hard partition does not delay finding a violation in an easy one.
 */
export function checkLinearizability<S, I, O>(
  operations: readonly Operation<I, O>[],
  model: SequentialModel<S, I, O>,
  limits: SearchLimits = {},
): LinearizabilityResult<S, I, O> {
  requireOptions('checkLinearizability()', limits, LIMITS);
  const { placements = PLACEMENTS_DEFAULT, shouldStop } = limits;
  const orders = new Map<string, readonly Operation<I, O>[]>();
  const parts = partitionHistory(operations, model);
  let done = 0;
  let slicesLeft = Math.ceil(placements / PLACEMENTS_PER_SLICE);
  for (let slices = 1; orders.size < parts.length && slices > 0; slices = Math.min(2 * slices, slicesLeft)) {
    slicesLeft -= slices;
    for (const part of parts) {
      if (orders.has(part.name)) continue;
      for (let slice = 0; slice < slices; slice += 1) {
        if (shouldStop?.({ placed: done + part.placed, operations: operations.length }) === true) {
          return { model, linearizable: 'unknown', partition: part.name };
        }
        const result = part.search(PLACEMENTS_PER_SLICE);
        if (result.type === 'cut') continue;
        if (result.type === 'none') return { model, linearizable: false, ...part.counterexample(result) };
        orders.set(part.name, part.inOrder(result.order));
        done += part.operations.length;
        break;
      }
    }
  }
  const cut = parts.find(({ name }) => !orders.has(name));
  return cut === undefined
    ? { model, linearizable: true, orders }
    : { model, linearizable: 'unknown', partition: cut.name };
}

type Refutation<S> = SearchResult<S> & { readonly type: 'none' };

/** The operations of one partition, sorted by invocation time, and the resumable search over them. */
class Partition<S, I, O> {
  readonly name: string;
  readonly operations: readonly Operation<I, O>[];
  readonly #model: SequentialModel<S, I, O>;
  #search: Search<S, I, O> | null = null;

  constructor(name: string, operations: readonly Operation<I, O>[], model: SequentialModel<S, I, O>) {
    this.name = name;
    this.operations = operations;
    this.#model = model;
  }

  get placed(): number {
    return this.#search?.placed ?? 0;
  }

  /**
   * Continues the search for at most `placements` attempts to linearize an operation. The first call begins with the
   * fast checks that need no search.
   */
  search(placements: number): SearchResult<S> {
    if (this.#search === null) {
      const contradiction = findContradiction(this.operations, this.#model);
      if (contradiction !== null) return buildRefutation(contradiction, this.operations, this.#model);
      const decided = this.#model.decide?.(this.operations) ?? null;
      if (decided !== null) return decided;
      this.#search = new Search(this.#model, this.operations);
    }
    return this.#search.run(placements);
  }

  inOrder(order: readonly number[]): Operation<I, O>[] {
    return order.map((index) => this.operations[index] as Operation<I, O>);
  }

  counterexample({ order, state, stuck }: Refutation<S>): Counterexample<S, I, O> {
    const longestPrefix = this.inOrder(order);
    const cannotPlace = this.operations[stuck] as Operation<I, O>;
    const concurrent = concurrentWith(cannotPlace, this.operations, new Set(longestPrefix));
    return { partition: this.name, longestPrefix, state, cannotPlace, concurrent };
  }
}

/**
 * Builds a counterexample for a violation that `findContradiction` detected without a search. `contradiction` is the
 * index of the offending operation. The legal prefix is found by searching the history up to that operation's
 * invocation.
 */
function buildRefutation<S, I, O>(
  contradiction: number,
  operations: readonly Operation<I, O>[],
  model: SequentialModel<S, I, O>,
): Refutation<S> {
  const before = truncateHistory((operations[contradiction] as Operation<I, O>).invokeAt, operations);
  const earlier = findContradiction(before, model);
  if (earlier !== null) return buildRefutation(earlier, before, model);
  const result = new Search(model, before).run(PLACEMENTS_DEFAULT);
  switch (result.type) {
    case 'found':
      return { ...result, type: 'none', stuck: contradiction };
    case 'none':
      return result;
    case 'cut':
      return { type: 'none', order: [], state: model.init(), stuck: contradiction };
    default:
      return result satisfies never;
  }
}

/**
 * Returns the history as of `time`: later invocations are dropped, and operations still pending become indeterminate.
 */
function truncateHistory<I, O>(time: number, operations: readonly Operation<I, O>[]): Operation<I, O>[] {
  return operations
    .filter(({ invokeAt }) => invokeAt < time)
    .map((operation) =>
      operation.completeAt === null || operation.completeAt < time
        ? operation
        : { ...operation, completeAt: null, output: undefined },
    );
}

function partitionHistory<S, I, O>(
  operations: readonly Operation<I, O>[],
  model: SequentialModel<S, I, O>,
): Partition<S, I, O>[] {
  for (const { completeAt, invokeAt, client } of operations) {
    if (completeAt !== null && completeAt < invokeAt) {
      throw new RangeError(
        `an operation of client ${client} has completeAt ${completeAt}, which must not be before its invokeAt ${invokeAt}`,
      );
    }
  }
  const partitions = Map.groupBy(operations, ({ input }) => model.partition?.(input) ?? '');
  return Array.from(partitions, ([name, part]) => {
    part.sort((a, b) => a.invokeAt - b.invokeAt);
    return new Partition(name, part, model);
  });
}

function concurrentWith<I, O>(
  stuck: Operation<I, O>,
  part: readonly Operation<I, O>[],
  placed: ReadonlySet<Operation<I, O>>,
): Operation<I, O>[] {
  const endsAt = stuck.completeAt ?? Number.POSITIVE_INFINITY;
  return part.filter((other) => other !== stuck && !placed.has(other) && other.invokeAt <= endsAt);
}
