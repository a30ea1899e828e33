/**
 * Contention control for optimistic transactions. It affects only when a transaction runs, never whether it may commit.
 *
 * Within a client, transactions that have had a conflict retry in FIFO order. A transaction's "turn" is a retry during
 * which conflicting transactions of this client wait. A transaction waits only for earlier ones that write what it
 * reads, or read what it writes. A turn has a time limit, because a transaction's body may hang, or wait for a
 * transaction that is behind it. A long turn ends early once its run can no longer commit.
 *
 * A turn cannot block other clients, so it may still end in a conflict (a "loss"), and the waiters have then waited in
 * vain. A transaction that keeps losing goes to the back of the queue. A transaction always blocks its "peers": those
 * that gain by waiting for it. To block others it needs priority. After a transaction has waited in vain, nothing gets
 * priority over its keys for a while. Priority must return, or a client's fast transactions would starve a slow one.
 *
 * Between clients there is backoff with jitter. The backoff window passes from one turn to the next, so that the client
 * that has just won waits too, and a transaction's share of the window shrinks with each conflict that it loses.
 *
 * That window suits a few clients. Many clients need a window in proportion to their number, so a client widens it for
 * the keys on which it loses often. It uses additive increase and multiplicative decrease, under which the clients'
 * windows converge. Only a transaction that has lost a turn uses the wider window, so nothing waits for it once the
 * contention has ended.
 */

import { untilAborted } from '../../../api/calls/until-aborted.ts';
import { includes, type Span } from '../../../api/span.ts';
import { afterUnfaked } from '../after-unfaked.ts';
import type { Clock } from '../clock.ts';
import { ClosedError } from '../errors.ts';
import { warn } from '../warnings.ts';

/** The keys that one run of a transaction used, as byte strings. */
export interface ReadWriteSet {
  readonly reads: ReadonlySet<string>;
  readonly ranges: readonly Span[];
  readonly writes: readonly string[];
}

/**
 * Time limit of a turn (a retry that blocks conflicting transactions), on top of twice the duration of the previous
 * run.
 */
const TURN_MS = 500;
/** Bounds of the backoff window after a conflict with another client, as multiples of the duration of a run. */
const WINDOW_MIN = 3;
const WINDOW_MAX = 8;
/** The factor by which the backoff window shrinks as it passes to the next queued transaction. */
const WINDOW_DECAY = 0.8;
/**
 * A client that always wins sees no conflicts, so it pauses after this many consecutive turns to let other clients
 * commit.
 */
const TURNS_PER_GAP = 16;
/** The longest pause for other clients, as a multiple of the duration of a run. */
const GAP_RUNS_MAX = 64;
const BACKOFF_MS_MAX = 1_000;
/**
 * Once a transaction has lost this many conflicts, and its lost runs have taken this long, each further loss widens the
 * backoff window.
 */
const WIDENING_THRESHOLD = { losses: 4, ms: 50 };
const WIDENING_RUNS = 12;
/**
 * Added to a transaction's losses when its share of the extra backoff window is computed, so that its first wait is not
 * very long.
 */
const WIDENING_PRIOR_LOSSES = 8;
/**
 * The factor by which the extra backoff window shrinks with each commit, so that it stays small if a few clients win
 * often.
 */
const WIDENING_DECAY = 0.9;
/** The extra backoff window for hot keys expires after this long without a lost conflict. */
const HOT_KEYS_MS = 2 * BACKOFF_MS_MAX;
/**
 * A transaction keeps its queue position until it has lost this many conflicts, or its lost runs have taken `TURN_MS`.
 */
const LOSSES_IN_PLACE_MAX = 6;
/**
 * How long no transaction gets priority over a waiter that waited in vain, as a multiple of the duration of the lost
 * run.
 */
const EXEMPTION_RUNS = 20;
/** A run is much slower than another if it takes this many times as long, plus an allowance for jitter. */
const SLOWER_FACTOR = 3;
const JITTER_MS = 20;
/**
 * Thresholds of the starvation warning. It needs both lost conflicts and time, since a fast transaction on a hot key
 * can lose often in a short time.
 */
const WARNING_THRESHOLDS = [
  { losses: 10, ms: 2_000 },
  { losses: 3, ms: 5_000 },
];

interface Backoff {
  readonly window: number;
  /**
   * Number of consecutive queued transactions that have inherited this backoff. After every `TURNS_PER_GAP` of them,
   * the client pauses so that other clients can commit.
   */
  readonly turns: number;
  /** Duration of the latest run at the head of the queue. */
  readonly runMs: number;
}

/** Keys on which this client has recently lost many conflicts to other clients. */
interface HotKeys {
  readonly readWriteSet: ReadWriteSet;
  /** Added to the backoff window, as a multiple of the duration of a run. */
  extraWindow: number;
  untilMs: number;
}

/** A transaction that competes for keys, described by its latest run. */
interface Contender {
  readonly arrival: number;
  readonly readWriteSet: ReadWriteSet;
  readonly runMs: number;
  readonly keepsLosing: boolean;
}

interface Place extends Contender {
  /**
   * Whether this transaction blocks all later conflicting transactions, or only those that gain by waiting (`isPeer`).
   * False until its turn.
   */
  hasPriority: boolean;
  readonly left: PromiseWithResolvers<Backoff>;
}

/** The FIFO queue of one client's transactions that are retrying, or waiting to retry, after a conflict. */
export class TurnQueue {
  /** Sorted by arrival. */
  readonly places: Place[] = [];
  /**
   * The keys of transactions that recently waited in vain for a run that then lost. Until `untilMs`, no conflicting
   * transaction gets priority.
   */
  exemptions: { readonly readWriteSet: ReadWriteSet; readonly untilMs: number }[] = [];
  hotKeys: HotKeys[] = [];
  lastArrival = 0;
  /** The transaction that caused the latest starvation warning. Further warnings are suppressed until it ends. */
  starved: Turn | null = null;
  isClosed = false;

  /** Whether there is no recent contention. A commit can then skip computing its read/write set. */
  get isIdle(): boolean {
    return this.places.length === 0 && this.hotKeys.length === 0;
  }

  /** Wakes all queued transactions, without backoff. */
  releaseAll(): void {
    for (const { left } of this.places.splice(0)) left.resolve(NO_BACKOFF);
  }
}

const NO_BACKOFF: Backoff = { window: 0, turns: 0, runMs: 0 };

/** One transaction's position in a `TurnQueue`, over all of its runs. */
export class Turn {
  readonly #queue: TurnQueue;
  readonly #clock: Clock;
  /** Sequence number of arrival in the queue. Infinite until the first conflict. */
  #arrival = Number.POSITIVE_INFINITY;
  #place: Place | null = null;
  #backoff = NO_BACKOFF;
  /** Number of conflicts that this transaction has lost although it was at the head of the queue. */
  #losses = 0;
  #isRunning = true;
  readonly #createdAtMs: number;
  #startedAtMs: number;
  #stopTimer: (() => void) | null = null;

  constructor(queue: TurnQueue, clock: Clock) {
    this.#queue = queue;
    this.#clock = clock;
    this.#createdAtMs = clock.now();
    this.#startedAtMs = this.#createdAtMs;
  }

  /**
   * Whether this transaction must not commit yet, because it would invalidate the reads of an earlier queued
   * transaction.
   */
  mustYield(readWriteSet: ReadWriteSet): boolean {
    const own = this.#contender(readWriteSet, this.#clock.now() - this.#startedAtMs);
    return this.#queue.places.some((place) => holdsUp(place, own) && invalidates(readWriteSet, place.readWriteSet));
  }

  /**
   * Queues the transaction after a conflict. Resolves when it should be retried.
   * @param describeConflict  names a key for the starvation warning, and must not reject
   */
  async wait(
    readWriteSet: ReadWriteSet,
    signal: AbortSignal | undefined,
    describeConflict: () => Promise<string>,
  ): Promise<void> {
    const runMs = this.#clock.now() - this.#startedAtMs;
    this.#isRunning = false;
    this.#requireOpen();
    const previous = this.#place;
    let warning: Promise<void> | null = null;
    if (previous !== null && !this.mustYield(readWriteSet)) {
      this.#countLoss(runMs);
      warning = this.#warnIfStarved(runMs, describeConflict);
      this.#widenWindow(readWriteSet, runMs);
      this.#exemptWaiting(previous);
    }
    const goesToBack = previous === null || this.#contender(readWriteSet, runMs).keepsLosing;
    const place = this.#enter(readWriteSet, runMs, goesToBack);
    this.#stopTimer?.();
    // If this transaction goes to the back, the transactions that move up have not lost a conflict, and need no
    // backoff.
    if (previous !== null) this.#vacate(previous, goesToBack ? { ...this.#backoff, window: 0 } : this.#backoff);
    const releaseProcess = this.#clock.keepProcess();
    try {
      await this.#waitForEarlier(place, signal);
      await this.#backOff(place, signal);
      if (warning !== null) await warning;
    } finally {
      releaseProcess();
    }
    this.#requireOpen();
    this.#requestPriority(place);
    this.#isRunning = true;
    this.#startedAtMs = this.#clock.now();
  }

  /** Starts the time limit of a run. `canCommit` checks with the store whether the run's reads so far are unchanged. */
  limit(canCommit: () => Promise<boolean>): void {
    const place = this.#place;
    if (place === null) return;
    const leftMs = this.#startedAtMs + TURN_MS + 2 * place.runMs - this.#clock.now();
    this.#stopTimer = afterUnfaked(this.#clock, Math.max(0, Math.min(leftMs, TURN_MS)), async () => {
      if (leftMs <= TURN_MS) return this.#expire(place);
      this.limit(canCommit);
      const isLost = this.#firstHeldUp(place) !== undefined && !(await canCommit().catch(() => false));
      if (isLost && this.#queue.places.includes(place)) this.#expire(place);
    });
  }

  /** Shrinks the extra backoff window of hot keys. Call it when a run has committed its writes. */
  onCommitted(readWriteSet: ReadWriteSet): void {
    const hot = this.#hotKeysOf(readWriteSet);
    if (hot !== undefined) hot.extraWindow *= WIDENING_DECAY;
  }

  /** Removes the transaction from the queue. Call it when the transaction has committed or failed. */
  leave(): void {
    if (this.#place === null) return;
    if (this.#queue.starved === this) this.#queue.starved = null;
    this.#stopTimer?.();
    if (this.#isRunning) this.#backoff = { ...this.#backoff, runMs: this.#clock.now() - this.#startedAtMs };
    this.#vacate(this.#place, this.#backoff);
  }

  #contender(readWriteSet: ReadWriteSet, runMs: number): Contender {
    const keepsLosing = this.#losses >= LOSSES_IN_PLACE_MAX || this.#losses * runMs >= TURN_MS;
    return { arrival: this.#arrival, readWriteSet, runMs, keepsLosing };
  }

  #countLoss(runMs: number): void {
    this.#losses += 1;
    const window = Math.min(Math.max(2 * this.#backoff.window, WINDOW_MIN), WINDOW_MAX);
    this.#backoff = { ...this.#backoff, window, runMs };
  }

  #warnIfStarved(runMs: number, describeConflict: () => Promise<string>): Promise<void> | null {
    const ageMs = this.#clock.now() - this.#createdAtMs;
    const isStarved = WARNING_THRESHOLDS.some(({ losses, ms }) => this.#losses >= losses && ageMs >= ms);
    if (!isStarved || this.#queue.starved !== null) return null;
    this.#queue.starved = this;
    const problem = `a transaction of ${Math.round(runMs)} ms has lost ${this.#losses} conflicts in a row`;
    const remedy = 'Make its function shorter, read fewer keys that others write, or take a lock';
    return describeConflict().then((conflict) =>
      warn(
        'transactionStarved',
        `${problem}${conflict}, and is retried until it commits or its signal aborts. ${remedy}`,
      ),
    );
  }

  #hotKeysOf(readWriteSet: ReadWriteSet): HotKeys | undefined {
    const queue = this.#queue;
    queue.hotKeys = queue.hotKeys.filter(({ untilMs }) => untilMs > this.#clock.now());
    return queue.hotKeys.find((hot) => invalidateEachOther(hot.readWriteSet, readWriteSet));
  }

  #extraWindow(place: Place): number {
    return this.#losses === 0 ? 0 : (this.#hotKeysOf(place.readWriteSet)?.extraWindow ?? 0);
  }

  #widenWindow(readWriteSet: ReadWriteSet, runMs: number): void {
    const untilMs = this.#clock.now() + HOT_KEYS_MS;
    const { losses, ms } = WIDENING_THRESHOLD;
    const extraWindow = this.#losses >= losses && this.#losses * runMs >= ms ? WIDENING_RUNS : 0;
    const hot = this.#hotKeysOf(readWriteSet);
    if (hot !== undefined) {
      hot.extraWindow += extraWindow;
      hot.untilMs = untilMs;
    } else if (extraWindow > 0 && invalidates(readWriteSet, readWriteSet)) {
      // Only a transaction that writes a key that it reads competes with its own copies in other clients, and so makes
      // its keys hot.
      this.#queue.hotKeys.push({ readWriteSet, extraWindow, untilMs });
    }
  }

  /** Returns a transaction that waits only because `place` has priority. */
  #firstHeldUp(place: Place): Place | undefined {
    if (!this.#queue.places.includes(place)) return undefined;
    return this.#queue.places.find((other) => holdsUp(place, other) && !isPeer(place, other));
  }

  #exemptWaiting(lost: Place): void {
    const waiting = this.#firstHeldUp(lost);
    if (waiting === undefined) return;
    const nowMs = this.#clock.now();
    const untilMs = nowMs + EXEMPTION_RUNS * (nowMs - this.#startedAtMs);
    this.#queue.exemptions.push({ readWriteSet: waiting.readWriteSet, untilMs });
  }

  #requestPriority(place: Place): void {
    const queue = this.#queue;
    queue.exemptions = queue.exemptions.filter(({ untilMs }) => untilMs > this.#clock.now());
    place.hasPriority ||= !queue.exemptions.some(({ readWriteSet }) => conflicts(readWriteSet, place.readWriteSet));
  }

  /**
   * Ends a turn that has timed out, and releases all its waiters. Their bodies may hang too, and would otherwise time
   * out in sequence.
   */
  #expire(place: Place): void {
    this.#exemptWaiting(place);
    const waiting = this.#queue.places.filter((other) => holdsUp(place, other));
    for (const each of [place, ...waiting]) this.#vacate(each, NO_BACKOFF);
  }

  #enter(readWriteSet: ReadWriteSet, runMs: number, goesToBack: boolean): Place {
    const queue = this.#queue;
    if (goesToBack) {
      queue.lastArrival += 1;
      this.#arrival = queue.lastArrival;
    }
    this.#place = { ...this.#contender(readWriteSet, runMs), hasPriority: false, left: Promise.withResolvers() };
    queue.places.splice(queue.places.findLastIndex(({ arrival }) => arrival < this.#arrival) + 1, 0, this.#place);
    return this.#place;
  }

  #vacate(place: Place, backoff: Backoff): void {
    const index = this.#queue.places.indexOf(place);
    if (index >= 0) this.#queue.places.splice(index, 1);
    place.left.resolve(backoff);
  }

  async #waitForEarlier(place: Place, signal: AbortSignal | undefined): Promise<void> {
    const isInTheWay = (other: Place): boolean => holdsUp(other, place);
    const { places } = this.#queue;
    for (let other = places.findLast(isInTheWay); other !== undefined; other = places.findLast(isInTheWay)) {
      const { window, turns, runMs } = await untilAborted(other.left.promise, signal);
      if (isPeer(other, place)) this.#backoff = { window: window * WINDOW_DECAY, turns: turns + 1, runMs };
    }
    // Without a backoff, take priority now, before the later transactions that were woken together with this one.
    if (this.#backoff.window === 0 && this.#extraWindow(place) === 0) this.#requestPriority(place);
  }

  async #backOff(place: Place, signal: AbortSignal | undefined): Promise<void> {
    const { window, turns, runMs } = this.#backoff;
    const shareMax =
      window / Math.max(1, this.#losses) + this.#extraWindow(place) / (this.#losses + WIDENING_PRIOR_LOSSES);
    const share = this.#clock.random() * shareMax + (this.#losses === 0 ? gap(turns) : 0);
    const delayMs = Math.min(share * Math.max(runMs, 1), BACKOFF_MS_MAX);
    if (delayMs < 1) return;
    const elapsed = Promise.withResolvers<void>();
    this.#stopTimer = afterUnfaked(this.#clock, delayMs, elapsed.resolve);
    await untilAborted(Promise.race([elapsed.promise, place.left.promise]), signal);
    this.#stopTimer();
  }

  #requireOpen(): void {
    if (this.#queue.isClosed) throw new ClosedError('the store was closed while this transaction waited to run again');
  }
}

/**
 * Returns the pause that lets other clients commit, in runs. Pauses of twice the length are half as frequent, so that
 * even a much slower transaction eventually fits into one.
 */
function gap(turns: number): number {
  if (turns === 0 || turns % TURNS_PER_GAP !== 0) return 0;
  const number = turns / TURNS_PER_GAP;
  const largestPowerOfTwo = number & -number;
  return Math.min(1 + largestPowerOfTwo, GAP_RUNS_MAX);
}

function holdsUp(place: Place, later: Contender): boolean {
  if (place.arrival >= later.arrival) return false;
  return place.hasPriority ? conflicts(place.readWriteSet, later.readWriteSet) : isPeer(place, later);
}

/** Whether `later` gains by waiting for `place`: the wait is short, and a commit of `place` would force it to retry. */
function isPeer(place: Place, later: Contender): boolean {
  if (place.keepsLosing && !later.keepsLosing && readsMore(place.readWriteSet, later.readWriteSet)) return false;
  return place.runMs <= SLOWER_FACTOR * later.runMs + JITTER_MS && invalidates(place.readWriteSet, later.readWriteSet);
}

/** Whether `a` reads keys or ranges that `b` does not, and so may be losing conflicts that `b` would not have. */
function readsMore(a: ReadWriteSet, b: ReadWriteSet): boolean {
  return a.ranges.length > b.ranges.length || [...a.reads].some((name) => !b.reads.has(name));
}

function conflicts(a: ReadWriteSet, b: ReadWriteSet): boolean {
  return invalidates(a, b) || invalidates(b, a);
}

function invalidateEachOther(a: ReadWriteSet, b: ReadWriteSet): boolean {
  return invalidates(a, b) && invalidates(b, a);
}

function invalidates({ writes }: ReadWriteSet, { reads, ranges }: ReadWriteSet): boolean {
  return writes.some((name) => reads.has(name) || ranges.some((range) => includes(range, name)));
}
