import { errorMessage } from '../../../../../kernel/realms.ts';
import { compareBytes } from '../../../../api/byte-string.ts';
import type { Compare, Operation } from '../../../../api/kv_pb.ts';
import { toKey } from '../../../kv/bytes.ts';
import { rejectForCaller } from '../../../kv/caller-stack.ts';
import { InvalidArgumentError, JobError, LeaseLostError, RefusedError } from '../../../kv/errors.ts';
import { toJson } from '../../../kv/json-value.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import type { Lease } from '../../../kv/lease.ts';
import { compare, op } from '../../../kv/operations.ts';
import { checkWriteOptions } from '../../../kv/options/unsafe-options.ts';
import { traced } from '../../../kv/traces.ts';
import { guarded, isGuardFailure } from '../../../kv/transact/commit-if.ts';
import { asWrite, warnIfInBody } from '../../../kv/transact/outside-writes.ts';
import { transact } from '../../../kv/transact/transact.ts';
import type { Transaction } from '../../../kv/transact/transaction.ts';
import { untilAborted } from '../../../kv/until-aborted.ts';
import type { Held } from '../../lock/lock.ts';
import { requeueMicros, sortableTimestamp, wallMicros } from '../../names.ts';
import { retryTransient } from '../../retry.ts';
import { isTooLarge } from '../batches.ts';
import { leaveGroup } from '../groups.ts';
import { toDelayMs } from '../producer/new-jobs.ts';
import { firstPosition } from '../records/job-body.ts';
import { type JobKeys, type StateKey, waitingPosition } from '../records/job-keys.ts';
import { UnstorableResult } from '../records/job-outcomes.ts';
import { chargedAttempts, type FailedJob, hasCrashedForGood } from '../records/job-record.ts';
import type { Ending, Endings } from './job-endings.ts';
import type { JobFailure } from './job-failure.ts';
import { OutageReports } from './outages.ts';
import { putBack, withoutCharge } from './requeue.ts';

/**
 * A job that this worker has claimed. No other worker can claim it while this worker's lease is alive. Its `signal`
 * aborts if the lease is lost, the job is cancelled, released or times out, or the deadline of `worker.close()` passes.
 */
export interface Job<T, Result = unknown> extends Held {
  readonly id: string;
  readonly value: T;
  /** Number of this attempt, starting at 1. Attempts that a crash or an outage ended count too. */
  readonly attempt: number;
  /** The `group` with which the job was added. */
  readonly group?: string | undefined;
  /** Set for a job in a dead-letter queue. */
  readonly deadLetterOf?: FailedJob | undefined;
  /**
   * Completes the job and applies `operations` in one atomic transaction. What the handler returns afterwards is ignored.
   * @throws LeaseLostError or JobError if this worker no longer holds the job; nothing is written
   * @throws UnknownOutcomeError if the lease ended before a response arrived; the job runs again unless all was written
   */
  done(...operations: Operation[]): Promise<void>;
  /** Like `done`, and stores `result` for `queue.result()` in the same transaction. */
  doneWith(result: Result, ...operations: Operation[]): Promise<void>;
  /**
   * Like `Store.transact`, and completes the job in the same transaction: both happen, or neither. What `body` returns is
   * the job's result. If `body` throws, nothing is written and the job is still held. It is fenced like `done`, and
   * rejects with the same errors.
   */
  transact<R extends Result | void>(body: (transaction: Transaction) => R | PromiseLike<R>): Promise<R>;
  /**
   * Reports progress, as JSON data of at most 16 KiB, to `queue.get()` and to the `onProgress` of `queue.result()`. It is
   * best effort and rejects only for an invalid value, so it need not be awaited. Calls in quick succession share a write.
   */
  progress(value: unknown): Promise<void>;
  /** Returns the job to the end of the queue, and resets its attempts. */
  release(): Promise<void>;
  /** Runs the job again after `delayMs`, behind the waiting jobs and without using up an attempt. It keeps its place in its group. */
  retryAfter(delayMs: number): Promise<void>;
}

/**
 * Decides what to write when a job's handler succeeds or fails. The writes commit in the transaction that deletes the
 * job's `active/` key. Queues and crons each have their own implementation.
 */
export interface CompletionPolicy {
  /** Maximum number of attempts per job. */
  readonly attempts: number;
  /** @param body  the job's value as stored, in JSON */
  done(job: StateKey, body: string, result: unknown): Operation[];
  /**
   * @param isFinal  whether the job must not be retried
   * @param isMinimal  whether to leave out large writes, because the store has refused them
   */
  failed(job: StateKey, body: string, failure: JobFailure, isFinal: boolean, isMinimal: boolean): Operation[];
}

/** What the jobs that a worker claims under one lease share. */
export interface JobContext {
  readonly store: KeyValueStore;
  readonly keys: JobKeys;
  readonly completion: CompletionPolicy;
  readonly lease: Lease;
  readonly endings: Endings;
}

export interface ClaimedJob {
  /** The job's key under `active/`. */
  readonly stateKey: StateKey;
  /** Null if the job has no value, because someone has deleted it. */
  readonly body: string | null;
}

interface EndOptions extends Partial<Pick<Ending, 'operations' | 'total' | 'isGuarded'>> {
  /** Whether the handler has returned, so that the worker may claim another job in the same write. */
  readonly isBatched?: boolean;
}

const PROGRESS_BYTES_MAX = 16 * 1024;
/** The length to which an error is cut if the store refuses the whole. */
const SHORT_ERROR_LENGTH = 200;

export class HeldJob<T> implements Job<T> {
  readonly id: string;
  readonly attempt: number;
  readonly signal: AbortSignal;
  readonly holds: Compare;
  readonly token: number;
  readonly group: string | undefined;
  readonly deadLetterOf: FailedJob | undefined;
  readonly hasValue: boolean;
  /** On the monotonic clock. */
  readonly claimedAtMs: number;
  readonly #context: JobContext;
  readonly #body: string;
  readonly #lost: AbortController = new AbortController();
  /** Called with the reason when the worker should stop waiting for the handler. */
  #onInterrupt: ((reason: JobError) => void) | null = null;
  #stateKey: StateKey;
  #value: T | undefined;
  #isFinished = false;
  #completed: { readonly result: unknown } | null = null;
  /** Why the handler may no longer write. A cancellation replaces any other reason. */
  #fence: JobError | null = null;
  /** The last of the job's writes. They are sent one at a time, so that each knows what became of the earlier ones. */
  #lastWrite: Promise<unknown> | null = null;
  /** Resolves when all calls of `transact` have settled or the signal has aborted. Null before the first call. */
  #transactions: Promise<unknown> | null = null;
  /** Number of unsettled calls that would end the attempt. */
  #pendingEnds = 0;
  /** Notices a timeout whose timer could not fire, because the handler blocked the event loop. */
  #checkDeadline: (() => void) | null = null;
  /** The write of progress that has not been sent yet. */
  #nextReport: Promise<void> | null = null;

  constructor(context: JobContext, { stateKey, body }: ClaimedJob) {
    this.#context = context;
    this.#stateKey = stateKey;
    this.#body = body ?? 'null';
    this.claimedAtMs = context.store.clock.now();
    this.hasValue = body !== null;
    this.group = stateKey.progress.group;
    this.deadLetterOf = stateKey.progress.deadLetterOf;
    this.id = stateKey.id;
    this.attempt = stateKey.progress.attempts;
    this.signal = this.#lost.signal;
    this.token = stateKey.revision;
    this.holds = compare.createRevision(stateKey.key).equals(stateKey.revision);
  }

  get value(): T {
    this.#value ??= JSON.parse(this.#body) as T;
    return this.#value;
  }

  get timeoutMs(): number | undefined {
    return this.#stateKey.progress.timeoutMs;
  }

  get worker(): string {
    return this.#stateKey.ownerOrTime;
  }

  /** Number of attempts directly before this one whose worker died. */
  get stalls(): number {
    return this.#stateKey.progress.stalls ?? 0;
  }

  get hasCrashedForGood(): boolean {
    const beforeClaim = { ...this.#stateKey.progress, attempts: this.attempt - 1 };
    return hasCrashedForGood(beforeClaim, this.#context.completion.attempts);
  }

  /** The number of this attempt among those that count against the limit. */
  get chargedAttempt(): number {
    return chargedAttempts(this.#stateKey.progress);
  }

  get isFinished(): boolean {
    return this.#isFinished;
  }

  get fence(): JobError | null {
    return this.#fence;
  }

  get hasLostLease(): boolean {
    return this.signal.reason instanceof LeaseLostError;
  }

  get isCancelled(): boolean {
    return this.#fence?.code === 'jobCancelled';
  }

  /** Set once the job has completed. */
  get completed(): { readonly result: unknown } | null {
    return this.#completed;
  }

  /** Whether the handler has started a write. */
  get hasWritten(): boolean {
    return this.#lastWrite !== null || this.#transactions !== null;
  }

  toJSON(): object {
    const { id, value, attempt, token, group, deadLetterOf } = this;
    return { id, value, attempt, token, group, deadLetterOf };
  }

  done(...operations: Operation[]): Promise<void> {
    return this.doneWith(undefined, ...operations);
  }

  async doneWith(result: unknown, ...operations: Operation[]): Promise<void> {
    await asWrite(this.#context.store, 'job.done() or job.transact()', () =>
      this.#complete(result, { operations }),
    ).catch((error) => rejectForCaller(error, this.signal));
  }

  async transact<R>(body: (transaction: Transaction) => R | PromiseLike<R>, options?: unknown): Promise<R> {
    checkWriteOptions('job.transact', options, {});
    const { store } = this.#context;
    const { signal } = this;
    warnIfInBody(store, 'job.done() or job.transact()');
    this.#requireUnfenced();
    this.#requireUnfinished();
    const commit = async (compares: readonly Compare[], writes: readonly Operation[], result: R): Promise<boolean> => {
      try {
        await this.#complete(result, { operations: guarded(compares, writes), isGuarded: compares.length > 0 });
        return true;
      } catch (error) {
        if (isGuardFailure(error)) return false;
        return rejectForCaller(error, signal);
      }
    };
    const ended = Promise.withResolvers<void>();
    this.#transactions = Promise.allSettled([this.#transactions, untilAborted(ended.promise, signal)]);
    try {
      return await traced('transact', 'internal', () => transact(store, body, { signal, commit }));
    } finally {
      ended.resolve();
    }
  }

  async progress(value: unknown): Promise<void> {
    const json = toJson(value, "a job's progress");
    const bytes = Buffer.byteLength(json);
    if (bytes > PROGRESS_BYTES_MAX)
      throw new InvalidArgumentError(
        `a job's progress must be at most ${PROGRESS_BYTES_MAX} bytes of JSON: got ${bytes}`,
      );
    if (this.signal.aborted) return;
    this.#stateKey = { ...this.#stateKey, progress: { ...this.#stateKey.progress, reported: JSON.parse(json) } };
    this.#nextReport ??= this.#inOrder(() => this.#writeProgress());
    await this.#nextReport;
  }

  async release(): Promise<void> {
    const { store, keys } = this.#context;
    await this.#release(({ progress }) => {
      const firstMicros = firstPosition(this.id, { valueText: this.#body })?.micros ?? 0;
      const position = waitingPosition(requeueMicros(store.clock, firstMicros), progress.priority);
      return keys.putIndexed('waiting', position, this.id, { ...progress, attempts: 0, uncharged: undefined });
    });
  }

  async retryAfter(delayMs: number): Promise<void> {
    if (delayMs === undefined)
      throw new InvalidArgumentError('retryAfter() needs a delay in milliseconds: got undefined');
    const { store, keys } = this.#context;
    const delayMicros = 1_000 * toDelayMs(delayMs);
    await this.#release(({ progress }) => {
      const due = sortableTimestamp(wallMicros(store.clock) + delayMicros);
      return keys.putIndexed('delayed', due, this.id, { ...progress, attempts: this.attempt - 1, isPostponed: true });
    });
  }

  /** The signal aborts first, because another worker may start the job as soon as the write has committed. */
  #release(requeue: (job: StateKey) => Operation[]): Promise<void> {
    this.#requireUnfenced();
    return this.#ending(async () => {
      if (!this.#isFinished)
        this.lose(new JobError('jobReleased', this.id, 'was returned to the queue by its handler'));
      await this.#end(requeue(this.#finished()));
    }).catch((error) => rejectForCaller(error, this.signal));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#isFinished && this.#fence === null) await this.release();
  }

  /** Completes the job after its handler has returned. */
  finish(result: unknown): Promise<void> {
    return this.#complete(result, { isBatched: true });
  }

  #complete(result: unknown, options: EndOptions): Promise<void> {
    this.#requireUnfenced();
    this.#refuseOwnId(options.operations ?? []);
    const { completion } = this.#context;
    const complete = (job: StateKey, stored: unknown): Promise<void> =>
      this.#end(completion.done(job, this.#body, stored), { ...options, total: 'completed' });
    return this.#ending(async () => {
      try {
        await complete(this.#finished(), result);
      } catch (error) {
        if (!isTooLarge(error) || (result === undefined && this.#stateKey.progress.reported === undefined)) throw error;
        const stored = result === undefined ? undefined : new UnstorableResult(errorMessage(error));
        await complete(withoutProgress(this.#finished()), stored);
      }
      this.#completed = { result };
    });
  }

  /** The job still has its id when the operations run, so a successor with that id would be dropped as a duplicate. */
  #refuseOwnId(operations: readonly Operation[]): void {
    const { keys } = this.#context;
    if (operations.length === 0 || !putsKey(operations, toKey(keys.body(this.id)))) return;
    const remedy = `give the next job another id, such as '${this.id}/2', or add it to another queue`;
    const reason = 'because an id stays taken after its job has completed';
    throw new RefusedError('duplicateKey', `job '${this.id}' cannot add a job with its own id, ${reason}: ${remedy}`);
  }

  /** If the store refuses the writes as too large, it leaves out first the details and then the dead letter. */
  async failed(failure: JobFailure, isFinal: boolean): Promise<void> {
    const { completion } = this.#context;
    const fail = (job: StateKey, stored: JobFailure, isMinimal: boolean): Promise<void> => {
      const writes = completion.failed(job, this.#body, stored, isFinal, isMinimal);
      return this.#end(writes, { total: isFinal ? 'failed' : null, isBatched: true });
    };
    const short = { error: failure.error.slice(0, SHORT_ERROR_LENGTH), stack: undefined };
    const retryShort = (isMinimal: boolean) => (error: unknown) =>
      isTooLarge(error) ? fail(withoutProgress(this.#finished()), short, isMinimal) : Promise.reject(error);
    await this.#ending(async () =>
      fail(this.#finished(), failure, false).catch(retryShort(false)).catch(retryShort(true)),
    );
  }

  /** Undoes the claim: the job is first in the queue again, and this attempt does not count. */
  async handBack(): Promise<void> {
    const { store, keys } = this.#context;
    const progress = { ...this.#finished().progress, attempts: this.attempt - 1 };
    await this.#ending(async () => this.#end(putBack(store, keys, this.id, progress)));
  }

  /** Returns the job to the front of the queue after an outage, without using up an attempt. */
  async retryUncharged(): Promise<void> {
    const { store, keys } = this.#context;
    await this.#ending(async () => this.#end(putBack(store, keys, this.id, withoutCharge(this.#finished().progress))));
  }

  /** Withdraws the job's latest stall, if its worker has reported an outage since. */
  async reviewStall(): Promise<void> {
    const { store, keys, lease } = this.#context;
    const { hasCrashedForGood } = this;
    const review = () => new OutageReports(store, keys).review(this.id, this.#stateKey.progress);
    const progress = await retryTransient(store.clock, lease.signal, review);
    const start = hasCrashedForGood &&
      progress !== this.#stateKey.progress && { startedAtMs: store.clock.date().getTime() };
    this.#stateKey = { ...this.#stateKey, progress: { ...progress, ...start } };
  }

  /** Deletes what is left of a job that has no value. */
  async drop(): Promise<void> {
    const { keys } = this.#context;
    await this.#ending(async () => this.#end([op.delete(keys.index(this.id)), ...leaveGroup(keys, this.#stateKey)]));
  }

  /** Returns the job's state at the end of its latest attempt. */
  #finished(): StateKey {
    const progress = { ...this.#stateKey.progress };
    if (progress.stalls !== undefined) Object.assign(progress, { stalls: undefined, lastStall: undefined });
    if (this.hasCrashedForGood) progress.attempts -= 1;
    else Object.assign(progress, { finishedAtMs: this.#context.store.clock.date().getTime(), worker: this.worker });
    return { ...this.#stateKey, progress };
  }

  /** Resolves when the writes that the handler has started have succeeded or failed. */
  async settled(): Promise<void> {
    if (this.#transactions !== null) await this.#transactions;
    await this.#lastWrite;
  }

  /** Aborts the job's signal, because another worker may have the job now. */
  lose(reason: unknown): void {
    this.#lost.abort(reason);
  }

  /** Called when a read finds the claim gone and the worker alive. A write that ends the job finds out by itself. */
  onClaimGone(): void {
    if (this.#pendingEnds === 0 && !this.#isFinished) this.#cancel();
  }

  #cancel(): JobError {
    if (this.#fence?.code !== 'jobCancelled') this.#fence = new JobError('jobCancelled', this.id, 'was cancelled');
    this.lose(this.#fence);
    return this.#fence;
  }

  /** Calls the handler. Rejects as soon as the job is interrupted, because the handler may ignore its signal. */
  run(handler: () => unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.signal.throwIfAborted();
      this.#onInterrupt = reject;
      Promise.resolve(handler()).then(resolve, reject);
    });
  }

  /** Interrupts the attempt after `timeoutMs`. Returns a function to call when the handler has returned. */
  limitTime(timeoutMs: number): () => void {
    const { clock } = this.#context.store;
    const deadlineMs = clock.now() + timeoutMs;
    const stopTimer = clock.after(timeoutMs, () => this.#timeOut(timeoutMs));
    this.#checkDeadline = () => {
      if (clock.now() > deadlineMs) this.#timeOut(timeoutMs);
    };
    return () => {
      stopTimer();
      this.#checkDeadline?.();
      this.#checkDeadline = null;
    };
  }

  /** Does nothing if the handler has ended the attempt, or is just doing so. */
  #timeOut(timeoutMs: number): void {
    if (this.#pendingEnds > 0) void this.#lastWrite?.then(() => this.#timeOut(timeoutMs));
    else if (!this.#isFinished) this.interrupt(new JobError('jobTimedOut', this.id, `timed out after ${timeoutMs} ms`));
  }

  /** Aborts the job's signal, fences the handler, and has the worker go on without it. */
  interrupt(reason: JobError): void {
    this.#fence ??= reason;
    this.lose(reason);
    this.#onInterrupt?.(reason);
  }

  #requireUnfenced(): void {
    this.#checkDeadline?.();
    if (this.#fence !== null) throw this.#fence;
  }

  #inOrder<R>(write: () => Promise<R>): Promise<R> {
    const written = (this.#lastWrite ?? Promise.resolve()).then(write);
    this.#lastWrite = written.catch(() => {});
    return written;
  }

  /** @param end  must not throw synchronously */
  #ending(end: () => Promise<void>): Promise<void> {
    this.#pendingEnds += 1;
    const ended = this.#lastWrite === null ? end() : this.#lastWrite.then(end);
    const onSettled = (): void => {
      this.#pendingEnds -= 1;
    };
    this.#lastWrite = ended.then(onSettled, onSettled);
    return ended;
  }

  async #writeProgress(): Promise<void> {
    this.#nextReport = null;
    if (this.#isFinished || this.signal.aborted) return;
    const { store, keys } = this.#context;
    const { ownerOrTime: worker, progress } = this.#stateKey;
    // A dead worker must leave the key alone, or it would make the write that requeues the job fail.
    const compares = [this.holds, compare.version(keys.worker(worker)).greaterThan(0)];
    await store.commit({ compares, success: [keys.put('active', worker, this.id, progress)] }).catch(() => {});
  }

  #requireUnfinished(): void {
    if (!this.#isFinished) return;
    throw new InvalidArgumentError(
      `job '${this.id}' was already completed or released: call done(), transact(), release() or retryAfter() only once`,
    );
  }

  async #end(writes: readonly Operation[], options: EndOptions = {}): Promise<void> {
    this.#requireUnfinished();
    const { endings } = this.#context;
    const { operations = [], total = null, isGuarded = false, isBatched = false } = options;
    const { id, holds } = this;
    const ending = { id, holds, operations, total, isGuarded, writes: [...writes, op.delete(holds.key)] };
    try {
      this.#isFinished = await (isBatched ? endings.commitInBatch(ending) : endings.commit(ending));
    } catch (error) {
      if (error instanceof LeaseLostError) this.lose(error);
      throw error;
    }
    if (!this.#isFinished) throw this.#cancel();
  }
}

function putsKey(operations: readonly Operation[], key: Uint8Array): boolean {
  return operations.some((operation) =>
    operation.type === 'txn'
      ? putsKey(operation.success, key)
      : operation.type === 'put' && compareBytes(operation.key, key) === 0,
  );
}

function withoutProgress(job: StateKey): StateKey {
  return { ...job, progress: { ...job.progress, reported: undefined } };
}
