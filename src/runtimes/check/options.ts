import { unguarded } from '../../kernel/determinism/guard.ts';
import type { OptionTypes } from '../../kernel/options.ts';
import { invalidArgument, requireOptions } from '../../kernel/require-options.ts';
import { describe } from '../../kernel/text/describe-value.ts';
import type { Run } from './model.ts';
import type { Progress } from './result.ts';

/** Bounds on a search. */
export interface Limits {
  /** Maximum number of distinct states. Default: unlimited. */
  readonly states?: number;
  /** Maximum number of steps from the start of the search. Default: unlimited, or 1,000 for a random walk. */
  readonly depth?: number;
  /** Time limit in milliseconds. Requires the `clock` option. Default: unlimited. */
  readonly ms?: number;
}

/** Best-first search: always expands the queued state with the highest score. */
export interface BestFirstSearch<S> {
  readonly type: 'best';
  readonly score: (state: S) => number;
}

/** Random walks, like TLC's simulation mode. Each walk ends in a terminal state or at the depth limit. */
export interface WalkSearch {
  readonly type: 'walk';
  readonly seed: number | string;
  /** Number of walks. */
  readonly walks: number;
}

/** Options of `explore` and `exploration`. */
export interface Options<S, A> {
  /**
   * Search strategy. Breadth-first finds shortest counterexamples; depth-first reaches deep states sooner. Default:
   * `bfs`.
   */
  readonly search?: 'bfs' | 'dfs' | BestFirstSearch<S> | WalkSearch;
  /**
   * Starts the search in the final state of this run. Reported runs include it as a prefix. Default: the initial
   * states.
   */
  readonly from?: Run<S, A>;
  /** Bounds on states, depth and time. Default: none. */
  readonly limits?: Limits;
  /**
   * Returns the current time in milliseconds. Required by `limits.ms`, because the checker has no clock. Default: none.
   */
  readonly clock?: () => number;
  /** Whether to stop at the first violation or to report every violated property. Default: `first`. */
  readonly violations?: 'first' | 'all';
  /** Called periodically by `explore`. Return false to stop the search. Default: none. */
  readonly onProgress?: (progress: Progress) => boolean;
}

const OPTIONS: OptionTypes<Options<never, never>> = {
  search: 'custom',
  from: 'object',
  limits: 'object',
  clock: 'function',
  violations: ['first', 'all'],
  onProgress: 'function',
};
const LIMITS: OptionTypes<Limits> = { states: 'number', depth: 'number', ms: 'number' };
const WALK: OptionTypes<WalkSearch> = { type: ['walk'], seed: 'custom', walks: 'number' };
const BEST_FIRST: OptionTypes<BestFirstSearch<never>> = { type: ['best'], score: 'function' };

export function checkSearchOptions<S, A>(subject: string, options: Options<S, A>): void {
  requireOptions(subject, options, OPTIONS);
  requireOptions('"limits"', options.limits, LIMITS);
  const { search = 'bfs' } = options;
  if (search === 'bfs' || search === 'dfs') return;
  if (search?.type !== 'walk' && search?.type !== 'best')
    throw invalidArgument(
      `search must be 'bfs', 'dfs', or an object whose type is 'best' or 'walk': got ${describe(search)}`,
    );
  if (search.type === 'walk' && typeof search.seed !== 'number' && typeof search.seed !== 'string')
    throw invalidArgument(`search.seed must be a number or a string: got ${describe(search.seed)}`);
  requireOptions('"search"', search, search.type === 'walk' ? WALK : BEST_FIRST);
}

/** The time limit of a search, measured with the `clock` option. Throws if `limits.ms` is set without a clock. */
export class Deadline {
  readonly #clock: () => number;
  readonly #at: number;

  constructor({ limits, clock }: Pick<Options<never, never>, 'limits' | 'clock'>) {
    if (limits?.ms !== undefined && clock === undefined) {
      throw invalidArgument('limits.ms requires a clock: pass clock: () => performance.now()');
    }
    this.#clock = clock === undefined ? () => 0 : () => unguarded(clock);
    this.#at = this.#clock() + (limits?.ms ?? Number.POSITIVE_INFINITY);
  }

  get isOver(): boolean {
    return this.#clock() >= this.#at;
  }
}
