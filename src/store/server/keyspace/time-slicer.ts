import { hasWaitedForDisk } from '../../../kernel/disk-waits.ts';
import { type AbortSignalLike, onAbort } from '../../api/calls/abort.ts';
import { OverloadedError } from '../../api/calls/errors.ts';
import type { Slices } from '../../machine/mvcc/history-reader.ts';
import type { Environment } from '../environment.ts';
import { exceedsHalfOfSetting } from './response-size.ts';

/**
 * Time for which a task may run per turn of the event loop. A slice of work is never interrupted, so the last slice may
 * overrun this limit.
 */
const TURN_MS = 2;
/**
 * A task up to this size is exempt from the memory budget if it has paused only for disk reads. With its rows cached,
 * the replica would have served it in one step.
 */
const SMALL_TASK_BYTES = 64 * 1024;

export interface TimeSlicerOptions {
  /** Memory budget shared by all tasks. The oldest task may exceed it. Default: unlimited. */
  readonly bytesMax?: number;
  /** Memory beyond which a single task fails. Default: unlimited. */
  readonly taskBytesMax?: number;
  /** How long a task waits for memory, while no other task releases any, before it fails. Default: 0. */
  readonly memoryTimeoutMs?: number;
  readonly environment: Environment;
}

/**
 * How much memory a task's result holds until it is sent. By default the memory is released when the result is
 * returned.
 */
export interface Delivery<T> {
  /** Resolves when the result has been sent, or never will be. */
  readonly ended: Promise<void>;
  bytesOf(result: T): number;
}

/** The memory that one task holds, from its first slice until its result has been delivered. */
interface Reservation {
  readonly use: keyof typeof SHARES;
  bytes: number;
  /** Whether a watch response is complete, and only waits for its client. */
  isBuilt?: true;
}

/**
 * The fraction of the budget that is guaranteed to each kind of use, regardless of the others. Each kind has its own
 * queue, so that a slow watcher of an oversized revision blocks neither reads nor smaller revisions.
 */
const SHARES = { read: 1, fragment: 1 / 2, revision: 1 / 4, oversized: 0 };
/** Limit on the combined memory of a large read and an oversized revision, as a multiple of the per-task limit. */
const LARGE_TASKS_MAX = 1.5;

export type WatchUse = 'fragment' | 'revision' | 'oversized';

/**
 * The memory reservation of one watch response. It is non-blocking, because the stream's other watches must keep
 * running.
 */
export interface WatchMemory {
  readonly use: WatchUse;
  /** Whether `mayGrow` has returned false, and `wake` has not been called since. */
  isWaiting(): boolean;
  mayGrow(): boolean;
  resize(bytes: number): void;
  markBuilt(): void;
  release(): void;
}

/** Runs long tasks, such as building large responses, without blocking the event loop and within a memory budget. */
export class TimeSlicer {
  readonly #bytesMax: number;
  readonly #taskBytesMax: number;
  readonly #memoryTimeoutMs: number;
  readonly #environment: Environment;
  /** The memory reservations of all tasks, oldest first. */
  readonly #reservations = new Set<Reservation>();
  /** Called whenever a result is built or a reservation is released. */
  readonly #waiters = new Set<() => void>();
  readonly #bytes = { read: 0, fragment: 0, revision: 0, oversized: 0 };
  /** Memory that the tasks in `#waitForMemory` hold. */
  #waitingBytes = 0;
  #lastTurn: Promise<unknown> = Promise.resolve();

  constructor(options: TimeSlicerOptions) {
    this.#bytesMax = options.bytesMax ?? Number.POSITIVE_INFINITY;
    this.#taskBytesMax = options.taskBytesMax ?? Number.POSITIVE_INFINITY;
    this.#memoryTimeoutMs = options.memoryTimeoutMs ?? 0;
    this.#environment = options.environment;
  }

  /** Memory that all tasks currently hold. */
  get bytes(): number {
    return this.#bytes.read + this.#bytes.fragment + this.#bytes.revision + this.#bytes.oversized;
  }

  get hasFreeMemory(): boolean {
    return this.bytes < this.#bytesMax || this.#isWithinShare('revision');
  }

  /** Returns the budget category to which a whole revision of this size is charged. */
  useOfRevision(bytes: number): WatchUse {
    return bytes > SHARES.revision * this.#bytesMax ? 'oversized' : 'revision';
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  /** @param wake  called when the response may grow again */
  reserveForWatch(use: WatchUse, wake: () => void): WatchMemory {
    const reservation: Reservation = { use, bytes: 0 };
    this.#reservations.add(reservation);
    const waiter = (): void => {
      if (this.#mayAllocate(reservation) && this.#waiters.delete(waiter)) wake();
    };
    return {
      use,
      isWaiting: () => this.#waiters.has(waiter),
      mayGrow: () => {
        if (this.#mayAllocate(reservation)) this.#waiters.delete(waiter);
        else this.#waiters.add(waiter);
        return !this.#waiters.has(waiter);
      },
      resize: (bytes) => this.#resize(reservation, bytes),
      markBuilt: () => {
        reservation.isBuilt = true;
        this.#wakeWaiters();
      },
      release: () => {
        this.#waiters.delete(waiter);
        this.#release(reservation);
      },
    };
  }

  /**
   * Runs a task to completion. Each slice yields the number of bytes that it allocated.
   * @throws OverloadedError  if no memory becomes available in time
   * @throws ResponseTooLargeError
   */
  run<T>(slices: Slices<T>, signal?: AbortSignalLike, delivery?: Delivery<NoInfer<T>>): Promise<T> {
    return this.#withReservation((reservation) => this.#runSlices(slices, reservation, signal), delivery);
  }

  /**
   * Reserves `bytes`, but at most the whole budget, while `fetch` gets a result that is built elsewhere.
   * @throws OverloadedError  if no memory becomes available in time
   */
  fetch<T>(
    bytes: number,
    fetch: () => Promise<T>,
    signal?: AbortSignalLike,
    delivery?: Delivery<NoInfer<T>>,
  ): Promise<T> {
    return this.#withReservation(async (reservation) => {
      // Let older tasks that were just woken go first. The oldest task may always proceed, so it would otherwise run
      // concurrently with this task.
      await this.#nextTurn();
      // Another waiter may take the memory between the wake-up and this check.
      while (!this.#mayAllocate(reservation)) await this.#waitForMemory(reservation, signal);
      this.#resize(reservation, Math.min(bytes, this.#bytesMax));
      return fetch();
    }, delivery);
  }

  /** Runs `build` under a memory reservation, which then shrinks to the size of the result. */
  async #withReservation<T>(
    build: (reservation: Reservation) => Promise<T>,
    delivery?: Delivery<NoInfer<T>>,
  ): Promise<T> {
    const reservation: Reservation = { use: 'read', bytes: 0 };
    this.#reservations.add(reservation);
    const release = (): void => this.#release(reservation);
    try {
      const result = await build(reservation);
      this.#resize(reservation, delivery?.bytesOf(result) ?? 0);
      if (delivery === undefined || reservation.bytes === 0) release();
      else void delivery.ended.then(release);
      this.#wakeWaiters();
      return result;
    } catch (error) {
      release();
      throw error;
    }
  }

  async #runSlices<T>(slices: Slices<T>, reservation: Reservation, signal: AbortSignalLike | undefined): Promise<T> {
    const environment = this.#environment;
    const runSlice = () => ({ step: slices.next(), hasWaited: hasWaitedForDisk() });
    let isSmall = true;
    for (;;) {
      await this.#nextTurn();
      signal?.throwIfAborted();
      // Even a task's first slice may retain a large value, so do not start new tasks while the waiting tasks hold half
      // of the budget.
      if (reservation.bytes === 0 && this.#waitingBytes >= this.#bytesMax / 2 && !this.#mayAllocate(reservation)) {
        await this.#waitForMemory(reservation, signal);
        continue;
      }
      const endMs = environment.realNow() + TURN_MS;
      do {
        const { step, hasWaited } = environment.runSlice(runSlice);
        if (step.done) return step.value;
        this.#resize(reservation, reservation.bytes + step.value);
        if (reservation.bytes > this.#taskBytesMax) throw exceedsHalfOfSetting(this.#taskBytesMax);
        isSmall &&= hasWaited && reservation.bytes <= SMALL_TASK_BYTES;
      } while (environment.realNow() < endMs && this.#mayAllocate(reservation));
      if (!isSmall && !this.#mayAllocate(reservation)) await this.#waitForMemory(reservation, signal);
    }
  }

  /** Tasks queue behind each other, so that each turn of the event loop runs at most one. */
  #nextTurn(): Promise<unknown> {
    this.#lastTurn = this.#lastTurn.then(() => this.#environment.yieldToEventLoop());
    return this.#lastTurn;
  }

  #resize(reservation: Reservation, bytes: number): void {
    this.#bytes[reservation.use] += bytes - reservation.bytes;
    reservation.bytes = bytes;
  }

  /**
   * Whether a task may allocate more memory. The oldest task always may, which prevents deadlock. So may the oldest
   * task of each kind, up to `LARGE_TASKS_MAX`. Finished watch responses that only wait for their clients do not block
   * the next task, while total memory is below the per-task limit.
   */
  #mayAllocate(reservation: Reservation): boolean {
    if (this.#isWithinShare(reservation.use)) return true;
    const [oldest] = this.#reservations;
    const isLarge = reservation.use === 'read' || reservation.use === 'oversized';
    if (isLarge && this.bytes >= LARGE_TASKS_MAX * this.#taskBytesMax) return reservation === oldest;
    const mayPass = this.bytes < this.#taskBytesMax;
    const first = this.#reservations
      .values()
      .find(({ use, isBuilt }) => use === reservation.use && !(isBuilt && mayPass));
    return reservation === first;
  }

  #isWithinShare(use: Reservation['use']): boolean {
    return this.#bytes[use] < SHARES[use] * this.#bytesMax;
  }

  async #waitForMemory(reservation: Reservation, signal: AbortSignalLike | undefined): Promise<void> {
    let isTimedOut = false;
    let wake = (): void => {};
    const startTimer = (): (() => void) =>
      this.#environment.setTimer(this.#memoryTimeoutMs, () => {
        isTimedOut = true;
        wake();
      });
    let cancelTimer = startTimer();
    // Another task has made progress, so restart the timeout.
    const waiter = (): void => {
      cancelTimer();
      cancelTimer = startTimer();
      wake();
    };
    const stopListening = signal && onAbort(signal, waiter);
    this.#waiters.add(waiter);
    this.#waitingBytes += reservation.bytes;
    try {
      while (!this.#mayAllocate(reservation)) {
        signal?.throwIfAborted();
        if (isTimedOut) {
          const limitMiB = Math.round(this.#bytesMax / 2 ** 20);
          throw new OverloadedError(
            `large responses in flight have used up this member's memory budget of ${limitMiB} MiB`,
          );
        }
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    } finally {
      this.#waitingBytes -= reservation.bytes;
      this.#waiters.delete(waiter);
      stopListening?.();
      cancelTimer();
    }
  }

  #release(reservation: Reservation): void {
    if (!this.#reservations.delete(reservation)) return;
    this.#resize(reservation, 0);
    this.#wakeWaiters();
  }

  #wakeWaiters(): void {
    for (const wake of this.#waiters) wake();
  }
}
