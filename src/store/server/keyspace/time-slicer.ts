import { type AbortSignalLike, onAbort } from '../../api/calls/abort.ts';
import { OverloadedError } from '../../api/calls/errors.ts';
import type { Slices } from '../../machine/mvcc/history-reader.ts';
import type { Environment } from '../environment.ts';

/**
 * Time for which a task may run per turn of the event loop. A slice of work is never interrupted, so the last slice may
 * overrun this limit.
 */
const TURN_MS = 2;

export interface TimeSlicerOptions {
  /** Memory budget shared by all tasks. The oldest task may exceed it. Default: unlimited. */
  readonly bytesMax?: number;
  /** Memory beyond which a single task fails. Default: unlimited. */
  readonly taskBytesMax?: number;
  /** How long a task waits for memory, while no other task releases any, before it fails. Default: 0. */
  readonly memoryTimeoutMs?: number;
  readonly environment: Environment;
}

/** A single response needs more memory than the member's setting allows. A retry cannot help. */
export class ResponseTooLargeError extends Error {
  readonly code = 'responseTooLarge';

  constructor(bytesMax: number) {
    super(
      `the response is larger than ${Math.round(bytesMax / 2 ** 20)} MiB, half of this member's memory setting: ` +
        'read in pages with a limit, or raise the setting (--memory)',
    );
  }
}

/** The memory that one task holds, from its first slice until its result has been delivered. */
interface Reservation {
  bytes: number;
}

/** Runs long tasks, such as building large responses, without blocking the event loop and within a memory budget. */
export class TimeSlicer {
  readonly #bytesMax: number;
  readonly #taskBytesMax: number;
  readonly #memoryTimeoutMs: number;
  readonly #environment: Environment;
  /** The memory reservations of all tasks, oldest first. */
  readonly #reservations = new Set<Reservation>();
  /** Called whenever a reservation is released. */
  readonly #waiters = new Set<() => void>();
  #bytes = 0;
  #lastTurn: Promise<unknown> = Promise.resolve();

  constructor(options: TimeSlicerOptions) {
    this.#bytesMax = options.bytesMax ?? Number.POSITIVE_INFINITY;
    this.#taskBytesMax = options.taskBytesMax ?? Number.POSITIVE_INFINITY;
    this.#memoryTimeoutMs = options.memoryTimeoutMs ?? 0;
    this.#environment = options.environment;
  }

  /** Memory that all tasks currently hold. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Runs a task to completion. Each slice yields the number of bytes that it allocated.
   * @param delivered  resolves when the result has been sent and its memory is free. Default: when this call returns
   * @throws OverloadedError  if no memory becomes available in time
   * @throws ResponseTooLargeError
   */
  async run<T>(slices: Slices<T>, signal?: AbortSignalLike, delivered?: Promise<void>): Promise<T> {
    const reservation: Reservation = { bytes: 0 };
    this.#reservations.add(reservation);
    const release = (): void => this.#release(reservation);
    try {
      const result = await this.#runSlices(slices, reservation, signal);
      if (delivered === undefined) release();
      else void delivered.then(release);
      return result;
    } catch (error) {
      release();
      throw error;
    }
  }

  /**
   * Reserves memory, at most the whole budget, for a result that is built elsewhere. Returns a function that releases it.
   * @throws OverloadedError  if no memory becomes available in time
   */
  async reserve(bytes: number, signal?: AbortSignalLike): Promise<() => void> {
    const reservation: Reservation = { bytes: 0 };
    this.#reservations.add(reservation);
    try {
      // Another waiter may take the memory between the wake-up and this check.
      while (!this.#mayAllocate(reservation)) await this.#waitForMemory(reservation, signal);
    } catch (error) {
      this.#release(reservation);
      throw error;
    }
    reservation.bytes = Math.min(bytes, this.#bytesMax);
    this.#bytes += reservation.bytes;
    return () => this.#release(reservation);
  }

  async #runSlices<T>(slices: Slices<T>, reservation: Reservation, signal: AbortSignalLike | undefined): Promise<T> {
    const environment = this.#environment;
    for (;;) {
      // Tasks queue behind each other, so that each turn of the event loop runs at most one.
      this.#lastTurn = this.#lastTurn.then(() => environment.yieldToEventLoop());
      await this.#lastTurn;
      signal?.throwIfAborted();
      const endMs = environment.realNow() + TURN_MS;
      do {
        const { done, value } = slices.next();
        if (done) return value;
        reservation.bytes += value;
        this.#bytes += value;
        if (reservation.bytes > this.#taskBytesMax) throw new ResponseTooLargeError(this.#taskBytesMax);
      } while (environment.realNow() < endMs && this.#mayAllocate(reservation));
      if (!this.#mayAllocate(reservation)) await this.#waitForMemory(reservation, signal);
    }
  }

  /** The oldest task may always proceed, which prevents deadlock. */
  #mayAllocate(reservation: Reservation): boolean {
    const [oldest] = this.#reservations;
    return this.#bytes < this.#bytesMax || reservation === oldest;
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
    // The queue is moving, so the timeout starts again.
    const waiter = (): void => {
      cancelTimer();
      cancelTimer = startTimer();
      wake();
    };
    const stopListening = signal && onAbort(signal, waiter);
    this.#waiters.add(waiter);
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
      this.#waiters.delete(waiter);
      stopListening?.();
      cancelTimer();
    }
  }

  #release(reservation: Reservation): void {
    if (!this.#reservations.delete(reservation)) return;
    this.#bytes -= reservation.bytes;
    for (const wake of this.#waiters) wake();
  }
}
