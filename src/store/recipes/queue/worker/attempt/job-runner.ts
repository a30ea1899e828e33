/**
 * Takes a claimed job through its attempt.
 *
 * 1. Check that the job should run, and call the handler. A closing worker hands the job back instead.
 * 2. Wait for the handler's own writes. `done`, `transact`, `release` and `retryAfter` end the attempt themselves.
 * 3. Otherwise end it with the handler's result, or with the outcome that its error deserves.
 *
 * `HeldJob.end` turns the outcome into writes (`attempt-outcome.ts`), for one transaction that requires the claim and
 * deletes it (`job-endings.ts`). Only the completion of a handler that has returned goes to the dispatcher instead, which
 * stores it together with the next claims.
 *
 * If no outcome can be stored, the worker gives up its lease, and the job returns to the queue as it does after a crash.
 */
import { BackedKeyValueStore } from '../../../../client/kv/backed-key-value-store.ts';
import { ClosedError, JobError } from '../../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../../client/kv/key-value-store.ts';
import { inNewTrace } from '../../../../client/kv/traces.ts';
import type { JobSpans } from '../../job-spans.ts';
import type { Job } from '../job.ts';
import { callListener, type JobEvents, warnOfFailure } from '../job-events.ts';
import { describeFailure } from '../job-failure.ts';
import { isClosedByCaller } from '../worker-errors.ts';
import type { WorkerSession } from '../worker-session.ts';
import type { CompletionPolicy } from './attempt-outcome.ts';
import { type Charged, type ErrorVerdict, judgeError, matches } from './error-verdict.ts';
import type { HeldJob } from './held-job.ts';
import type { QueueLimiter } from './queue-limiter.ts';

export interface RunnerConfig<T> {
  /** Names the queue or cron in warnings, such as `queue "mail"`. */
  readonly label: string;
  readonly handler: (job: HeldJob<T>) => unknown;
  readonly onError: ((error: unknown, job: Job<T> | undefined) => unknown) | undefined;
  readonly completion: CompletionPolicy;
  /** Time limit for the attempts of jobs that have none of their own. */
  readonly timeoutMs?: number | undefined;
  /** Traces each call of the handler as a span. */
  readonly spans?: JobSpans;
}

interface OwningWorker<T> {
  readonly events: JobEvents<T>;
  /** Aborts when the worker must claim no more jobs. */
  readonly closing: AbortSignal;
  /** The worker's public signal, whose reason is the error that has stopped it. */
  readonly stopped: AbortSignal;
  onStoreError(error: unknown): void;
}

export class JobRunner<T> {
  readonly #store: KeyValueStore;
  readonly #config: RunnerConfig<T>;
  readonly #worker: OwningWorker<T>;

  constructor(store: KeyValueStore, config: RunnerConfig<T>, worker: OwningWorker<T>) {
    this.#store = store;
    this.#config = config;
    this.#worker = worker;
  }

  /**
   * Runs one attempt of a claimed job.
   * @param limiter  null unless the handler must first wait for a new permit of the rate limit
   */
  async run(job: HeldJob<T>, session: WorkerSession<T>, limiter: QueueLimiter | null): Promise<void> {
    const { events } = this.#worker;
    if (job.stalls > 0) events.emit('stalled', job);
    try {
      if (!job.hasValue) await this.#dropAndThrow(job);
      if (job.hasCrashedForGood) await this.#requireWithdrawnStall(job);
      if (this.#worker.closing.aborted) job.abandon();
      else if (limiter !== null) await this.#acquirePermit(job, limiter);

      const result = await this.#callHandler(job);
      const ownWrites = job.settled();
      if (ownWrites !== null) await ownWrites;

      if (job.state.name !== 'ended') {
        if (job.state.fence !== null) throw job.state.fence;
        await job.end({ type: 'completed', result }, { isHandlerOver: true });
      }
    } catch (error) {
      await job.settled();
      await this.#endAfterError(job, job.state.fence ?? error, session).catch((storeError: unknown) =>
        this.#onOutcomeNotStored(job, storeError, session),
      );
    }
    const { outcome } = job.state;
    if (outcome?.type === 'completed') events.emit('completed', job, outcome.result);
  }

  async #dropAndThrow(job: HeldJob<T>): Promise<never> {
    await job.end({ type: 'dropped' });
    throw new JobError('jobNotFound', job.id, 'was removed from the queue, because its value has been deleted');
  }

  /** Fails a job whose last attempt stalled, unless the stall turns out to have been an outage. */
  async #requireWithdrawnStall(job: HeldJob<T>): Promise<void> {
    await job.reviewStall();
    if (job.hasCrashedForGood) throw new Error("the job's worker died during its last attempt");
  }

  /** Waits for a rate-limit permit. Abandons the job if the worker closes first. */
  async #acquirePermit(job: HeldJob<T>, limiter: QueueLimiter): Promise<void> {
    const { closing } = this.#worker;
    try {
      await limiter.acquire(AbortSignal.any([job.signal, closing]));
    } catch (error) {
      if (!closing.aborted) throw error;
      job.abandon();
    }
  }

  /** Rejects without calling the handler if the job was already abandoned, cancelled or lost. */
  #callHandler(job: HeldJob<T>): Promise<unknown> {
    const { spans } = this.#config;
    const timeoutMs = job.timeoutMs ?? this.#config.timeoutMs ?? job.producer?.timeoutMs;
    const call = () => job.run(() => this.#config.handler(job), timeoutMs);
    return inNewTrace(() => (spans === undefined || job.signal.aborted ? call() : spans.process(job, call)));
  }

  async #endAfterError(job: HeldJob<T>, error: unknown, session: WorkerSession<T>): Promise<void> {
    switch (job.state.name) {
      case 'cancelled':
        return;
      case 'ended':
        if (job.state.fence === null && !isAbortOf(job.signal, error)) this.#report(job, error, 'charged');
        return;
      case 'abandoned':
        return job.end({ type: 'handedBack' });
      case 'running':
      case 'leaseLost':
      case 'timedOut':
        return this.#endByVerdict(job, error, session);
    }
  }

  async #endByVerdict(job: HeldJob<T>, error: unknown, session: WorkerSession<T>): Promise<void> {
    const verdict = judgeError(this.#store, job, error, session.isCutOff);
    this.#report(job, error, verdict.type);
    switch (verdict.type) {
      case 'leaseLost':
        return session.endLease();
      case 'cutOff':
        return job.end(verdict);
      case 'excused':
        if (job.stalls > 0) await job.reviewStall();
        return job.end({ ...verdict, failure: describeFailure(error) }, { isHandlerOver: true });
      case 'charged':
        return this.#fail(job, error, verdict, session);
    }
  }

  async #fail(job: HeldJob<T>, error: unknown, verdict: Charged, session: WorkerSession<T>): Promise<void> {
    if (verdict.isCertain) session.failedIds.add(job.id);
    if (job.stalls > 0 && !job.hasCrashedForGood) await job.reviewStall();
    const isFinal = job.chargedAttempt >= this.#attemptsOf(job) || !verdict.isRetryable;
    const described = describeFailure(error);
    // Omit the stack for a crash, because it would show only this file.
    const failure = job.hasCrashedForGood ? { ...described, stack: undefined } : described;
    await job.end({ type: 'failed', failure, isFinal, outage: verdict.outage }, { isHandlerOver: true });
    session.failedIds.delete(job.id);
    this.#worker.events.emit('failed', job, error, { willRetry: !isFinal });
  }

  #attemptsOf(job: HeldJob<T>): number {
    return this.#config.completion.attemptsAfter?.(job) ?? job.attemptsMax;
  }

  async #onOutcomeNotStored(job: HeldJob<T>, error: unknown, session: WorkerSession<T>): Promise<void> {
    if (job.state.name === 'cancelled') {
      session.failedIds.delete(job.id);
    } else if (!(error instanceof ClosedError)) {
      this.#worker.onStoreError(error);
      // Give up the lease, or the job would stay active for as long as the lease is renewed.
      await session.endLease();
    }
  }

  /** Reports a job's error to `onError`, or as a process warning, unless it comes from closing the worker's own store. */
  #report(job: HeldJob<T>, error: unknown, verdict: ErrorVerdict['type']): void {
    const { onError, label } = this.#config;
    const isStoreClosed = this.#store instanceof BackedKeyValueStore && this.#store.isClosed;
    if (isStoreClosed && matches(error, isClosedByCaller)) return;
    if (verdict !== 'charged' && isClosedByCaller(this.#worker.stopped.reason)) return;
    if (onError !== undefined) {
      callListener(`onError of ${label}`, () => onError(error, job));
      return;
    }
    const ending = job.state.outcome?.type;
    if (ending === 'completed' || ending === 'released' || ending === 'postponed') {
      const after = ending === 'completed' ? 'had completed' : 'had returned to the queue';
      warnOfFailure('handlerThrew', `the handler of job "${job.id}" of ${label} threw after the job ${after}`, error);
      return;
    }
    const interrupted = 'was interrupted, because its worker lost contact with the store';
    const attempts = this.#attemptsOf(job);
    const what = {
      leaseLost: interrupted,
      cutOff: interrupted,
      excused: 'will run again without using up an attempt, because the store did not answer',
      charged: `failed at attempt ${Math.min(job.chargedAttempt, attempts)}${Number.isFinite(attempts) ? ` of ${attempts}` : ''}`,
    }[verdict];
    warnOfFailure('jobFailed', `job "${job.id}" of ${label} ${what}`, error);
  }
}

/** Whether a handler threw only because its signal had aborted. */
function isAbortOf({ aborted, reason }: AbortSignal, error: unknown): boolean {
  return (
    aborted && (error === reason || matches(error, (thrown) => thrown instanceof Error && thrown.cause === reason))
  );
}
