/**
 * A worker of a queue or a cron. It takes a lease, runs a `WorkerSession` until the lease is lost, and takes another.
 *
 * - A claim: `../dispatch/dispatcher.ts`, to which `dispatcher-client.ts` talks
 * - An attempt, and its completion or failure: `attempt/job-runner.ts`
 * - A crash: `recovery/stalled-jobs.ts`
 */
import { isObject } from '../../../../kernel/is-object.ts';
import type { OptionTypes } from '../../../../kernel/options.ts';
import { onAbort } from '../../../api/calls/abort.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { wholeNumber } from '../../../client/kv/operations.ts';
import { checkOptions } from '../../../client/kv/options/check-options.ts';
import { isUnanswered } from '../../../client/kv/outage-errors.ts';
import { inBackground } from '../../../client/kv/traces.ts';
import type { RateLimit } from '../../rate-limiter/permits.ts';
import { retryTransient } from '../../retry.ts';
import type { JobKeys } from '../records/job-keys.ts';
import type { HeldJob } from './attempt/held-job.ts';
import { JobRunner, type RunnerConfig } from './attempt/job-runner.ts';
import type { QueueLimiter } from './attempt/queue-limiter.ts';
import { callListener, JobEvents, type WorkerEvents, warnOfFailure } from './job-events.ts';
import { describeFailure } from './job-failure.ts';
import { reportOutage } from './recovery/outages.ts';
import { isClosedByCaller, isFatal, isLeaseGone } from './worker-errors.ts';
import { WorkerSession } from './worker-session.ts';

export interface CloseOptions {
  /**
   * How long to wait for running jobs, in milliseconds. After that their signals abort, and they return to the queue
   * without using up an attempt. `close()` then resolves within a second, even if a handler keeps running or the store is
   * unreachable. Default: no limit.
   */
  readonly timeoutMs?: number;
  /** Ends the wait when it aborts, as `timeoutMs` does. */
  readonly signal?: AbortSignal | undefined;
}

/** Processes the jobs of a queue, or the runs of a cron, until it is closed. */
export interface Worker<T = unknown, Result = unknown> extends AsyncDisposable {
  /**
   * Aborts when the worker stops taking jobs: after `close()`, or because the store was closed or denied a permission.
   * That error is then the signal's reason.
   */
  readonly signal: AbortSignal;
  /** Stops taking jobs, and resolves when the running ones have finished. It ignores a listener's arguments, such as `'SIGTERM'`. */
  close(options?: CloseOptions): Promise<void>;
  /** Adds a listener. If a listener throws, the error becomes a process warning. */
  on<Event extends keyof WorkerEvents>(
    event: Event,
    listener: (...given: WorkerEvents<T, Result>[Event]) => unknown,
  ): this;
  /** Removes a listener. */
  off<Event extends keyof WorkerEvents>(
    event: Event,
    listener: (...given: WorkerEvents<T, Result>[Event]) => unknown,
  ): this;
}

export interface WorkerConfig<T> extends RunnerConfig<T> {
  readonly concurrency: number;
  readonly ttlSeconds: number;
  readonly groupConcurrency?: number | undefined;
  readonly rateLimit?: RateLimit | undefined;
  readonly batchCompletions?: boolean;
  /**
   * The id of the one job that this worker is meant to run, such as its own cron schedule. By default it takes any job.
   */
  readonly dedicatedTo?: string;
  /** A task that runs alongside the worker until the signal aborts. If it rejects, it is started again. */
  readonly background?: (signal: AbortSignal) => Promise<void>;
}

const CLOSE_OPTIONS: OptionTypes<CloseOptions> = { timeoutMs: 'number', signal: 'signal' };
const RETRY_DELAY_MS = 100;
/** Minimum interval between reports of the same non-fatal error. */
const REPORT_INTERVAL_MS = 60_000;
/** How long `close()` waits after its deadline for the abandoned jobs to be requeued. */
const HAND_BACK_MS = 1_000;

export class QueueWorker<T> implements Worker<T> {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #config: WorkerConfig<T>;
  /** Aborts on `close()`, and on an error that stops the worker. */
  readonly #stopping: AbortController = new AbortController();
  readonly #stopped: AbortController = new AbortController();
  /** Running jobs by id. A handler may outlive the lease under which it began. */
  readonly #running: Map<string, HeldJob<T>> = new Map();
  /** Resolves when no job is running. Null unless the worker waits for that. */
  #whenIdle: PromiseWithResolvers<void> | null = null;
  readonly #events: JobEvents<T>;
  readonly #runner: JobRunner<T>;
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers();
  /** Time at which each non-fatal error was last reported, by its message. */
  readonly #reportedAtMs: Map<string, number> = new Map();
  #isPastDeadline = false;
  #session: WorkerSession<T> | null = null;

  constructor(store: KeyValueStore, keys: JobKeys, work: WorkerConfig<T>) {
    this.#store = store;
    this.#keys = keys;
    this.#config = work;
    this.#events = new JobEvents(work.label);
    this.#runner = new JobRunner(store, work, {
      events: this.#events,
      closing: this.#stopping.signal,
      stopped: this.signal,
      onStoreError: (error) => this.#onStoreError(error),
    });
    void this.#ended.promise.then(store.clock.keepProcess());
    void inBackground(() => this.#run()).finally(this.#ended.resolve);
  }

  get signal(): AbortSignal {
    return this.#stopped.signal;
  }

  /** Whether the worker has been closed, or an error has stopped it. Jobs may still be running. */
  get isClosing(): boolean {
    return this.#stopping.signal.aborted;
  }

  async close(given?: CloseOptions): Promise<void> {
    const options = isCloseOptions(given) ? given : {};
    checkOptions('close()', options, CLOSE_OPTIONS);
    const { timeoutMs, signal } = options;
    wholeNumber(timeoutMs, 'timeoutMs');
    this.#stopping.abort();
    this.#session?.stopClaims();
    const abandon = (): void => inBackground(() => this.#abandonJobs());
    const stopTimer = timeoutMs === undefined ? undefined : this.#store.clock.after(timeoutMs, abandon);
    const stopListening = signal && onAbort(signal, abandon);
    if (signal?.aborted) abandon();
    await this.#ended.promise;
    stopTimer?.();
    stopListening?.();
  }

  on<Event extends keyof WorkerEvents>(event: Event, listener: (...given: WorkerEvents<T>[Event]) => unknown): this {
    this.#events.listenersFor(event, listener).add(listener);
    return this;
  }

  off<Event extends keyof WorkerEvents>(event: Event, listener: (...given: WorkerEvents<T>[Event]) => unknown): this {
    this.#events.listenersFor(event, listener).delete(listener);
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    const background = this.#runBackground(signal);
    while (!signal.aborted) await this.#workUnderLease().catch((error: unknown) => this.#pauseAfter(error));
    this.#stopped.abort();
    await background;
    await this.#idle();
  }

  async #runBackground(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        return await this.#config.background?.(signal);
      } catch (error) {
        await this.#pauseAfter(error);
      }
    }
  }

  async #pauseAfter(error: unknown): Promise<void> {
    if (!this.#stopping.signal.aborted) this.#onStoreError(error);
    await this.#store.clock.wait(RETRY_DELAY_MS, this.#stopping.signal).catch(() => {});
  }

  /**
   * Stops the worker on a fatal error, and reports other errors. Outages are not reported, because the store's client
   * retries through them.
   */
  #onStoreError(error: unknown): void {
    if (isFatal(error)) return this.#fail(error);
    if (isUnanswered(error) || isLeaseGone(error)) return;
    const nowMs = this.#store.clock.now();
    for (const [message, atMs] of this.#reportedAtMs)
      if (nowMs - atMs > REPORT_INTERVAL_MS) this.#reportedAtMs.delete(message);
    const message = describeFailure(error).error;
    if (this.#reportedAtMs.has(message)) return;
    this.#reportedAtMs.set(message, nowMs);
    this.#report(error);
  }

  /** Interrupts the running jobs. If they cannot be requeued in time, the end of the lease requeues them. */
  #abandonJobs(): void {
    if (this.#isPastDeadline) return;
    this.#isPastDeadline = true;
    for (const job of this.#running.values()) job.abandon();
    const stopTimer = this.#store.clock.after(HAND_BACK_MS, () => {
      void this.#session?.endLease();
      this.#stopped.abort();
      this.#ended.resolve();
    });
    void this.#ended.promise.then(stopTimer);
  }

  #fail(error: unknown): void {
    // A closing worker must still propagate a closed store to its jobs, or they would report their failed final writes
    // as errors.
    if (this.isClosing && !isClosedByCaller(error)) return;
    this.#stopping.abort();
    this.#stopped.abort(error);
    void this.#session?.endLease();
    if (!isClosedByCaller(error)) this.#report(error);
  }

  async #idle(): Promise<void> {
    if (this.#running.size === 0) return;
    this.#whenIdle = Promise.withResolvers();
    await this.#whenIdle.promise;
  }

  async #workUnderLease(): Promise<void> {
    const {
      ttlSeconds,
      concurrency,
      completion,
      groupConcurrency,
      batchCompletions = false,
      rateLimit,
      dedicatedTo = '',
    } = this.#config;
    const closing = this.#stopping.signal;
    const lease = await this.#store.lease(ttlSeconds, { signal: closing });
    const session: WorkerSession<T> = new WorkerSession(this.#store, this.#keys, lease, {
      completion,
      concurrency,
      groupConcurrency,
      batchCompletions,
      rateLimit,
      dedicatedTo,
      closing,
      running: this.#running,
      hasLostLease: this.#session !== null,
      isAfterOutage: this.#session?.hadOutage ?? false,
      start: (job, limiter) => void this.#runInSlot(job, session, limiter),
      onError: (error) => this.#onStoreError(error),
    });
    this.#session = session;
    try {
      await session.run();
    } finally {
      // Report the outage before revoking the lease, because other workers requeue the jobs as soon as it is revoked.
      const report = () => reportOutage(this.#store, this.#keys, session.name, session.failedIds);
      const reported = session.hadOutage ? retryTransient(this.#store.clock, closing, report) : Promise.resolve();
      await reported.then(
        () => lease.close(),
        () => {}, // the lease is no longer renewed, so it expires
      );
    }
  }

  /** Runs a job, which occupies one of the worker's slots until its attempt is over. */
  async #runInSlot(job: HeldJob<T>, session: WorkerSession<T>, limiter: QueueLimiter | null): Promise<void> {
    this.#running.set(job.id, job);
    try {
      await this.#runner.run(job, session, limiter);
    } finally {
      // The slot is free already if the dispatcher has stored the outcome.
      if (this.#running.get(job.id) === job) {
        this.#running.delete(job.id);
        this.#session?.onSlotFreed(job.id);
      }
      if (this.#running.size === 0) this.#whenIdle?.resolve();
    }
  }

  /** Reports an error of the worker itself to `onError`, or as a process warning. */
  #report(error: unknown): void {
    const { onError, label } = this.#config;
    const state = this.signal.aborted ? 'has stopped' : 'keeps trying after an error';
    if (onError === undefined) warnOfFailure('workerFailed', `the worker of ${label} ${state}`, error);
    else callListener(`onError of ${label}`, () => onError(error, undefined));
  }
}

/**
 * Whether the argument is an options object, and not an event listener's argument such as a signal name, exit code,
 * event or error.
 */
function isCloseOptions(given: unknown): given is CloseOptions {
  return isObject(given) && ((given.constructor?.name ?? 'Object') === 'Object' || 'timeoutMs' in given);
}
