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

/** A request that was sent in an outage may wait for its timeout, so this is longer than the minute that it outlasts. */
const TIMEOUT_MS = 90_000;
/** Only the first optional object that fails takes this long, because thousands may follow. */
const OPTIONAL_TIMEOUT_MS = 10_000;
const INTERVAL_MS = 500;

export interface RetryOptions {
  /** Replaces the 90 s. */
  readonly timeoutMs?: number;
  /** Default: real time. */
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
  /** By path, the objects and folders that have had all of their time. They are not requested again. */
  readonly #unreadable = new Map<string, UnreadableError>();
  #optionalTimeoutMs = OPTIONAL_TIMEOUT_MS;
  /** Until the first read, a failure probably means a wrong setting, which should be reported soon. */
  #hasRead = false;
  /** The path of the object with which failures are compared, or null if none is known to be readable. */
  #readable: string | null = null;
  /** The comparison in flight, which all failed requests share. */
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
    // Without the root's listing, there is nothing to compare with.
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

  /** @throws UnreadableError  if the object has failed alone for long enough */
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

/** Divides the time for which one request has been failing. */
class FailureTimes {
  /** The time between failures after both of which another object could be read. */
  aloneMs = 0;
  /** The time up to failures after which no other object could be read. */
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
