import { equal } from '../../kernel/data/equal.ts';
import { toJson } from '../../kernel/data/json.ts';
import { Cache } from './cache.ts';
import type { Operation } from './history.ts';
import { Pending } from './pending.ts';
import { ILLEGAL, type SequentialModel, UNKNOWN } from './sequential-model.ts';

/** The outcome of a search for a linearization of one partition. `order` holds indexes into its operations. */
export type SearchResult<S> =
  | { readonly type: 'found'; readonly order: readonly number[]; readonly state: S }
  | {
      readonly type: 'none';
      /** The longest linearizable prefix found, as operation indexes. `state` is the state after it. */
      readonly order: readonly number[];
      readonly state: S;
      /** Index of the operation that had to be linearized next but was illegal. */
      readonly stuck: number;
    }
  /** The budget ran out. The search can be resumed. */
  | { readonly type: 'cut' };

interface Choice<S> {
  readonly operation: number;
  readonly state: S;
}

const NONE = -1;

/**
 * Searches for a linearization: a total order of the operations that respects real-time order and is legal for the
 * sequential model. This is Wing and Gong's algorithm ("Testing and Verifying Concurrent Objects", 1993) with Lowe's
 * memoization ("Testing for linearizability", 2017), as in Knossos:
 *
 *     a  |--- write 1 ---|                   "write 1" and "read 1" are candidates: both were invoked before
 *     b      |- read 1 -|                    any operation returned. Only "write 1" is legal, so it is lifted
 *     c                     |- write 2 -|    from the history, and the search continues with the rest.
 *
 * When no candidate leads to a linearization, the search backtracks. `run` implements that loop, and the other methods
 * prune and order the candidates:
 *
 * - A legal read-only operation is linearized immediately. Moving it earlier never invalidates an order, so reads never
 *   branch.
 * - The operation that returned first is tried first, then the operations that would make it legal. Operations are thus
 *   linearized only when the history forces them (Lowe's just-in-time linearization).
 * - Among candidates with equal input and output, only the one that returned first is tried, since they are
 *   interchangeable.
 * - Indeterminate operations are tried last: unlike completed operations, they can still be used at any later point.
 * - An indeterminate write is never overwritten before it is observed, because omitting the write gives the same state.
 * - If a read is illegal because a later write overwrote its value, the search backjumps and tries that write earlier.
 *   Each such pair is learnt once. After that, ordinary backtracking keeps the search complete.
 */
export class Search<S, I, O> {
  readonly #model: SequentialModel<S, I, O>;
  readonly #operations: readonly Operation<I, O>[];
  readonly #pending: Pending;
  readonly #cache: Cache<S>;
  /** The linearized prefix: each operation, with the state before it. */
  readonly #order: { readonly operation: number; readonly before: S }[] = [];
  #state: S;
  /** The backtracking stack: the prefix length at each choice point, and the untried alternatives. */
  readonly #forks: { readonly depth: number; readonly others: Choice<S>[] }[] = [];
  /**
   * The choices that were still untried when `run` exhausted its budget, so that the next `run` can resume. Null until
   * then.
   */
  #choices: Choice<S>[] | null = null;
  readonly #changesNothing: readonly boolean[];
  /** Equivalence class of each operation. Operations with equal input and output share a class. */
  readonly #kinds: Int32Array;
  /** Scratch space for `#firstOfEachKind`: for each class, the candidate that returned first. */
  readonly #first: Int32Array;
  /** For each operation, the operations to try before it. `#backjump` learns these hints from dead ends. */
  readonly #learnt = new Map<number, Set<number>>();
  #longest: { readonly order: readonly number[]; readonly state: S; readonly stuck: number };

  /** @param operations  the operations of one partition, sorted by invocation time */
  constructor(model: SequentialModel<S, I, O>, operations: readonly Operation<I, O>[]) {
    this.#model = model;
    this.#operations = operations;
    this.#pending = new Pending(operations);
    this.#cache = new Cache(operations, model.equal ?? equal, model.hash);
    this.#state = model.init();
    this.#changesNothing = operations.map(
      (operation) => model.changesNothing?.(operation.input, observedOutput(operation)) === true,
    );
    this.#kinds = kindsOf(operations);
    this.#first = new Int32Array(operations.length).fill(NONE);
    this.#longest = { order: [], state: this.#state, stuck: this.#pending.earliestReturn };
  }

  get placed(): number {
    return this.#order.length;
  }

  /**
   * Searches until there is a result, or until `budget` attempts to linearize an operation are used up. In that case it
   * returns `cut`, and calling it again resumes the search.
   */
  run(budget: number = Number.POSITIVE_INFINITY): SearchResult<S> {
    let choices = this.#choices ?? this.#choicesAfterReads();
    for (let placements = 0; this.#pending.completed > 0;) {
      const choice = choices.shift();
      if (choice === undefined) {
        const last = this.#forks.pop();
        if (last === undefined) return { type: 'none', ...this.#longest };
        this.#backtrackTo(last.depth + 1);
        this.#cache.add(this.#state);
        this.#backtrackTo(last.depth);
        choices = last.others;
        continue;
      }
      if (placements === budget) {
        this.#choices = [choice, ...choices];
        return { type: 'cut' };
      }
      placements += 1;
      this.#forks.push({ depth: this.#order.length, others: choices });
      this.#linearize(choice.operation, choice.state);
      if (this.#cache.has(this.#state)) {
        this.#backtrackTo(this.#order.length - 1);
        this.#forks.pop();
        continue;
      }
      choices = this.#choicesAfterReads();
    }
    return { type: 'found', order: this.#linearized(), state: this.#state };
  }

  #linearize(operation: number, after: S): void {
    this.#order.push({ operation, before: this.#state });
    this.#pending.lift(operation);
    this.#cache.flip(operation);
    this.#state = after;
  }

  #backtrackTo(length: number): void {
    while (this.#order.length > length) {
      const { operation, before } = this.#order.pop() as { operation: number; before: S };
      this.#pending.unlift(operation);
      this.#cache.flip(operation);
      this.#state = before;
    }
  }

  #choicesAfterReads(): Choice<S>[] {
    this.#linearizeWhatChangesNothing();
    return this.#findChoices();
  }

  #linearizeWhatChangesNothing(): void {
    const pending = this.#pending;
    for (let operation = pending.first; operation !== pending.end;) {
      const isFree = this.#changesNothing[operation] === true && this.#isLegal(this.#state, operation);
      // Only operations invoked before the earliest remaining completion may be linearized next. Linearizing the
      // operation with that completion can admit more of them, so the scan then restarts.
      const wasUrgent = isFree && operation === pending.earliestReturn;
      if (isFree) this.#linearize(operation, this.#state);
      operation = wasUrgent ? pending.first : pending.after(operation);
    }
  }

  /** Returns the state after an operation, or `ILLEGAL` if its output is impossible in `state`. */
  #apply(state: S, operation: number): S | typeof ILLEGAL {
    const called = this.#operations[operation] as Operation<I, O>;
    return this.#model.apply(state, called.input, observedOutput(called));
  }

  #isLegal(state: S, operation: number): boolean {
    return this.#apply(state, operation) !== ILLEGAL;
  }

  /**
   * Returns the operations that are legal to linearize next, best first. The remaining operation that completed
   * earliest leads if it is legal, and otherwise the operations that would make it legal do.
   */
  #findChoices(): Choice<S>[] {
    const { earliestReturn: urgent, completed } = this.#pending;
    if (completed === 0) return [];
    const now = this.#state;
    const preferred: Choice<S>[] = [];
    const rest: Choice<S>[] = [];
    const candidates = this.#candidates();
    const direct = this.#apply(now, urgent);
    if (direct !== ILLEGAL) preferred.push({ operation: urgent, state: direct });
    for (const operation of this.#firstOfEachKind(candidates)) {
      const state = operation === urgent ? ILLEGAL : this.#apply(now, operation);
      // An indeterminate operation is optional, so it is useless where it does not change the state.
      if (state === ILLEGAL || (state === now && this.#endOf(operation) === Number.POSITIVE_INFINITY)) continue;
      const enables = direct === ILLEGAL && this.#isLegal(state, urgent);
      (enables ? preferred : rest).push({ operation, state });
    }
    if (preferred.length === 0) {
      if (this.#order.length > this.#longest.order.length) {
        this.#longest = { order: this.#linearized(), state: now, stuck: urgent };
      }
      if (this.#backjump(urgent)) return this.#findChoices();
      if (!candidates.some((operation) => operation !== urgent && this.#mightEnable(operation, urgent))) return [];
    }
    return this.#dropRedundantAfterIndeterminate(this.#inLearntOrder(preferred, rest));
  }

  /**
   * Prunes choices after linearizing an operation X whose outcome is unknown. A choice is dropped if it reaches the
   * same state without X, because the search also explores the branch that leaves X out.
   */
  #dropRedundantAfterIndeterminate(choices: Choice<S>[]): Choice<S>[] {
    const last = this.#order.at(-1);
    if (last === undefined || this.#changesNothing[last.operation]) return choices;
    if (this.#operations[last.operation]?.completeAt !== null) return choices;
    return choices.filter(({ operation, state }) => {
      const without = this.#apply(last.before, operation);
      return without === ILLEGAL || !(this.#model.equal ?? equal)(without, state);
    });
  }

  /** Returns the operations that may be linearized next, with indeterminate operations last. */
  #candidates(): number[] {
    const pending = this.#pending;
    const candidates: number[] = [];
    const unknown: number[] = [];
    for (let at = pending.first; at !== pending.end; at = pending.after(at)) {
      (this.#endOf(at) === Number.POSITIVE_INFINITY ? unknown : candidates).push(at);
    }
    return candidates.concat(unknown);
  }

  /**
   * Among candidates with the same input and output, which are interchangeable, keeps only the one that completed
   * first. Preserves the order of `candidates`.
   */
  #firstOfEachKind(candidates: readonly number[]): number[] {
    if (candidates.length < 2) return [...candidates];
    const first = this.#first;
    const kinds = this.#kinds;
    for (const operation of candidates) {
      const kind = kinds[operation] as number;
      const other = first[kind] as number;
      if (other === NONE || this.#endOf(operation) < this.#endOf(other)) first[kind] = operation;
    }
    const chosen = candidates.filter((operation) => first[kinds[operation] as number] === operation);
    for (const operation of candidates) first[kinds[operation] as number] = NONE;
    return chosen;
  }

  #endOf(operation: number): number {
    return this.#operations[operation]?.completeAt ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Returns whether `operation` could help to make `urgent`, the remaining operation that completed first, legal.
   * Returns true if the model has no `mightEnable` hint.
   */
  #mightEnable(operation: number, urgent: number): boolean {
    const { input } = this.#operations[operation] as Operation<I, O>;
    const stuck = this.#operations[urgent] as Operation<I, O>;
    return this.#model.mightEnable?.(input, stuck.input, stuck.output as O) ?? true;
  }

  /**
   * Backtracks several levels at once when `urgent`, the remaining operation that completed first, is illegal now but
   * was legal earlier. One linearized operation (`maker`) made it legal, and a later one (`spoiler`) made it illegal
   * again. Records that `spoiler` should be tried before `maker`, and backtracks to where `maker` was chosen. Returns
   * false if there is no such pair or the pair is already recorded.
   */
  #backjump(urgent: number): boolean {
    const wasLegal = ({ before }: { readonly before: S }): boolean => this.#isLegal(before, urgent);
    const spoilt = this.#order.findLastIndex(wasLegal);
    const made = this.#order.findLastIndex((placed, at) => at < spoilt && !wasLegal(placed));
    const [spoiler, maker] = [this.#order[spoilt]?.operation, this.#order[made]?.operation];
    if (spoiler === undefined || maker === undefined) return false;
    const earlier = this.#learnt.get(maker) ?? new Set();
    if (earlier.has(spoiler)) return false;
    this.#learnt.set(maker, earlier.add(spoiler));
    const at = this.#forks.findLastIndex(({ depth }) => depth <= made);
    const fork = this.#forks[at];
    if (fork === undefined) return false;
    this.#forks.length = at;
    this.#backtrackTo(fork.depth);
    return true;
  }

  /**
   * Returns `preferred` followed by `rest`, except that a choice in `rest` goes first if `#backjump` recorded that it
   * should be tried before `preferred[0]`.
   */
  #inLearntOrder(preferred: Choice<S>[], rest: Choice<S>[]): Choice<S>[] {
    const earlier = this.#learnt.get(preferred[0]?.operation ?? -1);
    if (earlier === undefined) return preferred.concat(rest);
    const isEarlier = ({ operation }: Choice<S>): boolean => earlier.has(operation);
    return [...rest.filter(isEarlier), ...preferred, ...rest.filter((choice) => !isEarlier(choice))];
  }

  #linearized(): number[] {
    return this.#order.map(({ operation }) => operation);
  }
}

function kindsOf(operations: readonly Operation[]): Int32Array {
  const numbers = new Map<string, number>();
  return Int32Array.from(operations, ({ input, output, completeAt }) => {
    const answer = completeAt === null ? 'unknown' : JSON.stringify(toJson(output));
    const name = `${JSON.stringify(toJson(input))} ${answer}`;
    const number = numbers.get(name) ?? numbers.size;
    numbers.set(name, number);
    return number;
  });
}

function observedOutput<O>({ completeAt, output }: Operation<unknown, O>): O | typeof UNKNOWN {
  return completeAt === null ? UNKNOWN : (output as O);
}
