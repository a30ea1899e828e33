/**
 * Retries the reads of a restore or a check, and tells an unreadable object from an outage. A status code cannot: MinIO
 * reports bit rot as 503. So each failure is followed by the read of another object.
 *
 * - While that read fails too, the destination is down. After 90 s of that, the command fails.
 * - While it succeeds, the object fails alone. After 90 s of that, the object counts as damaged.
 *
 * The two times are counted apart, so an outage never uses up an object's time. Only an optional object, which cannot
 * change the result, is given up sooner. The uploader and the pruner must not use this: they act on damage by writing
 * and deleting.
 */
import { setTimeout } from 'node:timers/promises';
import type { RetryClock } from '../../../api/calls/retry.ts';
import type { Destination, ReadOptions } from '../../destinations/destination.ts';
import { RequestSlots } from './request-slots.ts';
import { findReadable, UnreadableError } from './unreadable.ts';

/**
 * Time for which a read is retried. It must ride out a one-minute outage, plus the timeout of a request that was sent
 * during that outage.
 */
const TIMEOUT_MS = 90_000;
/**
 * Retry time for the first optional object that fails. Later ones are abandoned sooner, because thousands may follow.
 */
const OPTIONAL_TIMEOUT_MS = 10_000;
const INTERVAL_MS = 500;

export interface RetryOptions {
  /** Time for which a read is retried. Default: 90,000. */
  readonly timeoutMs?: number;
  /** The clock for retries. Default: real time. */
  readonly clock?: Required<RetryClock>;
}

export function retryReads(destination: Destination, options: RetryOptions = {}): Destination {
  return new RetryingDestination(destination, options);
}

class RetryingDestination implements Destination {
  readonly name: string;
  readonly #destination: Destination;
  readonly #timeoutMs: number;
  readonly #clock: RetryOptions['clock'];
  readonly #slots = new RequestSlots();
  /** Objects and folders whose retries are exhausted, by path. They are not requested again. */
  readonly #unreadable = new Map<string, UnreadableError>();
  #optionalTimeoutMs = OPTIONAL_TIMEOUT_MS;
  /**
   * Whether any read has succeeded. Until then, a failure probably means a wrong setting, which should be reported
   * soon.
   */
  #hasRead = false;
  /**
   * Path of the reference object that is read after a failure to rule out an outage, or null if none is known to be
   * readable.
   */
  #readable: string | null = null;
  /** The read of the reference object that is in flight, shared by all failed requests. */
  #comparison: Promise<boolean> | null = null;

  constructor(destination: Destination, { timeoutMs = TIMEOUT_MS, clock }: RetryOptions) {
    this.name = destination.name;
    this.#destination = destination;
    this.#timeoutMs = timeoutMs;
    this.#clock = clock;
  }

  async read(path: string, signal: AbortSignal, options?: ReadOptions): Promise<Uint8Array | null> {
    const object = await this.#retry(path, () => this.#destination.read(path, signal), signal, options);
    this.#hasRead = true;
    if (object !== null) this.#readable ??= path;
    return object;
  }

  list(folder: string, signal: AbortSignal): Promise<string[]> {
    const request = (): Promise<string[]> => this.#destination.list(folder, signal);
    // Do not retry the first listing of the root, because no reference object can be found without it.
    return folder === '' && !this.#hasRead ? request() : this.#retry(folder, request, signal);
  }

  create(path: string, body: Uint8Array, signal: AbortSignal): Promise<boolean> {
    return this.#destination.create(path, body, signal);
  }

  remove(path: string, signal: AbortSignal): Promise<void> {
    return this.#destination.remove(path, signal);
  }

  async #retry<T>(path: string, request: () => Promise<T>, signal: AbortSignal, options?: ReadOptions): Promise<T> {
    const known = this.#unreadable.get(path);
    if (known !== undefined) throw known;
    const streak = new FailureTimes(this.#now());
    for (;;) {
      try {
        return await this.#slots.run(request);
      } catch (error) {
        signal.throwIfAborted();
        streak.add(this.#now(), await this.#canReadAnother(signal));
        if (!this.#hasRead || streak.outageMs >= this.#timeoutMs) throw error;
        this.#giveUpIfDue(path, error, streak.aloneMs, options);
      }
      await (this.#clock?.sleep(INTERVAL_MS) ?? setTimeout(INTERVAL_MS, undefined, { signal }));
    }
  }

  /**
   * Abandons an object that has kept failing, while other objects were readable, for its full retry time.
   * @throws UnreadableError  if the object is abandoned
   */
  #giveUpIfDue(path: string, failure: unknown, aloneMs: number, options: ReadOptions | undefined): void {
    if (aloneMs >= this.#timeoutMs) {
      const error = UnreadableError.from(failure);
      this.#unreadable.set(path, error);
      throw error;
    }
    if (aloneMs > this.#optionalTimeoutMs && options?.isOptional()) {
      this.#optionalTimeoutMs = 0;
      throw UnreadableError.from(failure);
    }
  }

  #canReadAnother(signal: AbortSignal): Promise<boolean> {
    this.#comparison ??= findReadable(this.#destination, this.#readable, signal).then((path) => {
      this.#comparison = null;
      this.#readable = path;
      this.#hasRead ||= path !== null;
      return path !== null;
    });
    return this.#comparison;
  }

  #now(): number {
    return this.#clock?.realNow() ?? performance.now();
  }
}

/** Splits the time for which a request has been failing into outage time, and time in which only this object failed. */
class FailureTimes {
  /**
   * Time in which only this object failed: the intervals between two failures after each of which another object was
   * readable.
   */
  aloneMs = 0;
  /**
   * Time in which the destination was down: the intervals that end in a failure after which no other object was
   * readable.
   */
  outageMs = 0;
  #previousMs: number;
  #wasAlone = false;

  constructor(startMs: number) {
    this.#previousMs = startMs;
  }

  add(failedAtMs: number, isAlone: boolean): void {
    const elapsedMs = failedAtMs - this.#previousMs;
    if (!isAlone) this.outageMs += elapsedMs;
    else if (this.#wasAlone) this.aloneMs += elapsedMs;
    this.#previousMs = failedAtMs;
    this.#wasAlone = isAlone;
  }
}
