/**
 * Contention control for optimistic transactions. It affects only when a transaction runs, never whether it may commit.
 *
 * Within a client, transactions that have had a conflict take turns, first come, first served. Each waits only for
 * earlier ones that write what it reads, or read what it writes. A turn has a time limit, because a transaction's body
 * may hang, or wait for a transaction that is behind it.
 *
 * Between clients there is backoff with jitter. The backoff window passes from one turn to the next, so that the client
 * that has just won waits too, and a transaction's share of the window shrinks with each conflict that it loses.
 */
import { includes, type Span } from '../../../api/span.ts';
import type { Clock } from '../clock.ts';
import { ClosedError } from '../errors.ts';
import { untilAborted } from '../until-aborted.ts';

/** The keys that one run of a transaction used, as byte strings. */
export interface ReadWriteSet {
  readonly reads: ReadonlySet<string>;
  readonly ranges: readonly Span[];
  readonly writes: readonly string[];
}

/** A turn lasts for at most this long, plus twice the duration of the transaction's previous run. */
const TURN_MS = 500;
/** Bounds of the backoff window after a conflict with another client, as multiples of the duration of a run. */
const WINDOW_MIN = 3;
const WINDOW_MAX = 8;
/** The factor by which the window shrinks with each turn. */
const WINDOW_DECAY = 0.8;
/** A client that always wins cannot see the others, so it leaves them a gap after this many turns. */
const TURNS_PER_GAP = 16;
/** The longest gap, as a multiple of the duration of a run. */
const GAP_RUNS_MAX = 64;
const BACKOFF_MS_MAX = 1_000;

interface Backoff {
  readonly window: number;
  /** Number of consecutive turns that have led to this one. */
  readonly turns: number;
  /** Duration of the latest run that had its turn. */
  readonly runMs: number;
}

interface Place {
  readonly arrival: number;
  readonly readWriteSet: ReadWriteSet;
  readonly left: PromiseWithResolvers<Backoff>;
}

/** The transactions of one client that wait for their turn, or have it. */
export class TurnQueue {
  /** Sorted by arrival. */
  readonly places: Place[] = [];
  lastArrival = 0;
  isClosed = false;

  /** Ends every wait. */
  releaseAll(): void {
    for (const { left } of this.places.splice(0)) left.resolve(NO_BACKOFF);
  }
}

const NO_BACKOFF: Backoff = { window: 0, turns: 0, runMs: 0 };

/** One transaction's position in a `TurnQueue`, over all of its runs. */
export class Turn {
  readonly #queue: TurnQueue;
  readonly #clock: Clock;
  /** Order of arrival in the queue. Infinite until the first conflict. */
  #arrival = Number.POSITIVE_INFINITY;
  #place: Place | null = null;
  #backoff = NO_BACKOFF;
  /** Number of conflicts in spite of having the turn. */
  #losses = 0;
  #isRunning = true;
  #startedAtMs: number;
  #stopTimer: (() => void) | null = null;

  constructor(queue: TurnQueue, clock: Clock) {
    this.#queue = queue;
    this.#clock = clock;
    this.#startedAtMs = clock.now();
  }

  /** Whether a commit would cause a conflict for a transaction that came first. */
  mustYield(readWriteSet: ReadWriteSet): boolean {
    return this.#queue.places.some(
      (place) => place.arrival < this.#arrival && invalidates(readWriteSet, place.readWriteSet),
    );
  }

  /** Call this after a conflict. Resolves when the transaction should run again. */
  async wait(readWriteSet: ReadWriteSet, signal: AbortSignal | undefined): Promise<void> {
    const runMs = this.#clock.now() - this.#startedAtMs;
    this.#isRunning = false;
    this.#requireOpen();
    if (this.#place !== null) {
      this.#losses += 1;
      const window = Math.min(Math.max(2 * this.#backoff.window, WINDOW_MIN), WINDOW_MAX);
      this.#backoff = { ...this.#backoff, window, runMs };
    }
    const previous = this.#place;
    const place = this.#enter(readWriteSet);
    this.#stopTimer?.();
    if (previous !== null) this.#vacate(previous);
    const releaseProcess = this.#clock.keepProcess();
    try {
      await this.#waitForEarlier(place, signal);
      await this.#backOff(place, signal);
    } finally {
      releaseProcess();
    }
    this.#requireOpen();
    this.#isRunning = true;
    this.#startedAtMs = this.#clock.now();
    this.#stopTimer = after(this.#clock, TURN_MS + 2 * runMs, () => this.#vacate(place));
  }

  /** Call this when the transaction has ended, in any way. */
  leave(): void {
    if (this.#place === null) return;
    this.#stopTimer?.();
    if (this.#isRunning) this.#backoff = { ...this.#backoff, runMs: this.#clock.now() - this.#startedAtMs };
    this.#vacate(this.#place);
  }

  #enter(readWriteSet: ReadWriteSet): Place {
    const queue = this.#queue;
    if (this.#place === null) {
      queue.lastArrival += 1;
      this.#arrival = queue.lastArrival;
    }
    this.#place = { arrival: this.#arrival, readWriteSet, left: Promise.withResolvers() };
    queue.places.splice(queue.places.findLastIndex(({ arrival }) => arrival < this.#arrival) + 1, 0, this.#place);
    return this.#place;
  }

  #vacate(place: Place): void {
    const index = this.#queue.places.indexOf(place);
    if (index >= 0) this.#queue.places.splice(index, 1);
    place.left.resolve(this.#backoff);
  }

  async #waitForEarlier({ arrival, readWriteSet }: Place, signal: AbortSignal | undefined): Promise<void> {
    const isInTheWay = (other: Place): boolean =>
      other.arrival < arrival &&
      (invalidates(readWriteSet, other.readWriteSet) || invalidates(other.readWriteSet, readWriteSet));
    const { places } = this.#queue;
    for (let other = places.findLast(isInTheWay); other !== undefined; other = places.findLast(isInTheWay)) {
      const { window, turns, runMs } = await untilAborted(other.left.promise, signal);
      this.#backoff = { window: window * WINDOW_DECAY, turns: turns + 1, runMs };
    }
  }

  async #backOff(place: Place, signal: AbortSignal | undefined): Promise<void> {
    const { window, turns, runMs } = this.#backoff;
    const share = (this.#clock.random() * window) / Math.max(1, this.#losses) + (this.#losses === 0 ? gap(turns) : 0);
    const delayMs = Math.min(share * Math.max(runMs, 1), BACKOFF_MS_MAX);
    if (delayMs < 1) return;
    const elapsed = Promise.withResolvers<void>();
    this.#stopTimer = after(this.#clock, delayMs, elapsed.resolve);
    await untilAborted(Promise.race([elapsed.promise, place.left.promise]), signal);
    this.#stopTimer();
  }

  #requireOpen(): void {
    if (this.#queue.isClosed) throw new ClosedError('the store was closed while this transaction waited to run again');
  }
}

/** Gaps of twice the length are half as frequent, so that even a much slower transaction finds one in the end. */
function gap(turns: number): number {
  if (turns === 0 || turns % TURNS_PER_GAP !== 0) return 0;
  const number = turns / TURNS_PER_GAP;
  const largestPowerOfTwo = number & -number;
  return Math.min(1 + largestPowerOfTwo, GAP_RUNS_MAX);
}

function invalidates({ writes }: ReadWriteSet, { reads, ranges }: ReadWriteSet): boolean {
  return writes.some((name) => reads.has(name) || ranges.some((range) => includes(range, name)));
}

/** No test expects that it must advance its fake timers for a transaction. */
function after(clock: Clock, ms: number, call: () => void): () => void {
  return clock.afterUnfaked?.(ms, call) ?? clock.after(ms, call);
}
