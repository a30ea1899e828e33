import { toJson } from '../../../kernel/data/json.ts';
import type { Operation } from '../history.ts';
import { ILLEGAL, type SequentialModel, UNKNOWN } from '../sequential-model.ts';
import { groupSessions } from './accesses.ts';
import type { ConsistencyLimits } from './causal.ts';
import type { ConsistencyResult } from './result.ts';

const PLACEMENTS_MAX = 2_000_000;

/**
 * A sequence of one client's operations that must stay in program order. An operation with an unknown outcome forms a
 * thread by itself, because it may take effect late or never.
 */
interface Thread<I, O> {
  readonly operations: readonly Operation<I, O>[];
  /** The thread may start only after `count` operations of another thread have run. Null if it may start at once. */
  readonly after: { readonly thread: number; readonly count: number } | null;
}

/**
 * Checks sequential consistency by depth-first search over the interleavings of the clients' operations. Each
 * combination of model state and per-client progress is visited only once.
 */
export function searchInterleavings<S, I, O>(
  operations: readonly Operation<I, O>[],
  object: SequentialModel<S, I, O>,
  limits: ConsistencyLimits,
): ConsistencyResult {
  const model = 'sequential';
  const search = new Interleavings(buildThreads(operations), object, limits);
  switch (search.run()) {
    case 'found':
      return { model, verdict: 'holds' };
    case 'cut':
      return { model, verdict: 'unknown', reason: 'the search for a legal order reached its limit' };
    case 'none': {
      const stuck = search.stuck;
      const story = [
        `no interleaving of the clients' operations is legal; the longest legal prefix has ${search.longest} of ${operations.length} operations`,
        `after that prefix, every client's next operation is illegal: ${stuck.map((operation) => describe(operation, object)).join(', ')}`,
      ];
      return { model, verdict: 'violated', pattern: 'no legal interleaving', operations: stuck, story };
    }
    default:
      throw new Error("internal error: the sequential consistency search must return 'found', 'cut' or 'none'");
  }
}

function describe<S, I, O>(operation: Operation<I, O>, object: SequentialModel<S, I, O>): string {
  const { client, input, output } = operation;
  const shown = object.describe?.(operation) ?? `${JSON.stringify(input)} -> ${JSON.stringify(output)}`;
  return `[${client}: ${shown}]`;
}

function buildThreads<I, O>(operations: readonly Operation<I, O>[]): Thread<I, O>[] {
  const threads: Thread<I, O>[] = [];
  for (const session of groupSessions(operations).values()) {
    const known = session.filter(({ completeAt }) => completeAt !== null);
    const thread = threads.push({ operations: known, after: null }) - 1;
    let count = 0;
    for (const operation of session) {
      if (operation.completeAt !== null) count += 1;
      else threads.push({ operations: [operation], after: { thread, count } });
    }
  }
  return threads;
}

interface Step<S> {
  readonly thread: number;
  readonly part: string;
  readonly before: S | undefined;
}

class Interleavings<S, I, O> {
  readonly #threads: readonly Thread<I, O>[];
  readonly #object: SequentialModel<S, I, O>;
  readonly #limits: ConsistencyLimits;
  readonly #positions: number[];
  readonly #states = new Map<string, S>();
  readonly #seen = new Set<string>();
  #placed = 0;
  longest = -1;
  stuck: Operation<I, O>[] = [];

  constructor(threads: readonly Thread<I, O>[], object: SequentialModel<S, I, O>, limits: ConsistencyLimits) {
    this.#threads = threads;
    this.#object = object;
    this.#limits = limits;
    this.#positions = threads.map(() => 0);
  }

  run(): 'found' | 'none' | 'cut' {
    /** The search stack: each step taken, with its untried alternatives. */
    const steps: { readonly step: Step<S>; readonly others: number[] }[] = [];
    let choices = this.#choices();
    for (;;) {
      if (this.#isDone()) return 'found';
      this.#placed += 1;
      if (this.#placed > PLACEMENTS_MAX) return 'cut';
      if (this.#placed % 1024 === 0 && this.#limits.shouldStop?.() === true) return 'cut';
      const thread = choices.shift();
      if (thread !== undefined) {
        const step = this.#take(thread);
        if (step !== null) {
          steps.push({ step, others: choices });
          choices = this.#isNew() ? this.#choices() : [];
        }
        continue;
      }
      const last = steps.pop();
      if (last === undefined) return 'none';
      this.#undo(last.step);
      choices = last.others;
    }
  }

  /**
   * Returns the threads to try next, ordered by the completion time of their next operation. If one thread's next
   * operation is read-only and legal now, returns only that thread, because running it first rules out no valid order.
   */
  #choices(): number[] {
    const open = this.#threads.flatMap((_, thread) => (this.#next(thread) === undefined ? [] : [thread]));
    this.#recordLongestPrefix(open);
    const free = open.find((thread) => this.#changesNothing(thread));
    if (free !== undefined) return [free];
    const endOf = (thread: number): number => this.#next(thread)?.completeAt ?? Number.POSITIVE_INFINITY;
    return open.sort((a, b) => endOf(a) - endOf(b));
  }

  #next(thread: number): Operation<I, O> | undefined {
    const { operations, after } = this.#threads[thread] as Thread<I, O>;
    if (after !== null && (this.#positions[after.thread] as number) < after.count) return undefined;
    return operations[this.#positions[thread] as number];
  }

  #changesNothing(thread: number): boolean {
    const operation = this.#next(thread);
    if (operation === undefined || operation.completeAt === null) return false;
    if (this.#object.changesNothing?.(operation.input, operation.output as O) !== true) return false;
    return this.#apply(operation) !== ILLEGAL;
  }

  #apply({ input, output, completeAt }: Operation<I, O>): S | typeof ILLEGAL {
    const part = this.#object.partition?.(input) ?? '';
    const state = this.#states.has(part) ? (this.#states.get(part) as S) : this.#object.init();
    return this.#object.apply(state, input, completeAt === null ? UNKNOWN : (output as O));
  }

  #take(thread: number): Step<S> | null {
    const operation = this.#next(thread);
    if (operation === undefined) return null;
    const state = this.#apply(operation);
    if (state === ILLEGAL) return null;
    const part = this.#object.partition?.(operation.input) ?? '';
    const before = this.#states.get(part);
    this.#states.set(part, state);
    this.#positions[thread] = (this.#positions[thread] as number) + 1;
    return { thread, part, before };
  }

  #undo({ thread, part, before }: Step<S>): void {
    if (before === undefined) this.#states.delete(part);
    else this.#states.set(part, before);
    this.#positions[thread] = (this.#positions[thread] as number) - 1;
  }

  #isNew(): boolean {
    const parts = [...this.#states].sort(([a], [b]) => (a < b ? -1 : 1));
    const key = `${this.#positions.join(' ')} ${JSON.stringify(toJson(parts))}`;
    if (this.#seen.has(key)) return false;
    this.#seen.add(key);
    return true;
  }

  #isDone(): boolean {
    return this.#threads.every(
      ({ operations }, thread) =>
        operations[0]?.completeAt === null || (this.#positions[thread] as number) === operations.length,
    );
  }

  #recordLongestPrefix(open: readonly number[]): void {
    const done = this.#positions.reduce((sum, position) => sum + position, 0);
    if (done <= this.longest) return;
    this.longest = done;
    this.stuck = open.flatMap((thread) => this.#next(thread) ?? []).filter(({ completeAt }) => completeAt !== null);
  }
}
