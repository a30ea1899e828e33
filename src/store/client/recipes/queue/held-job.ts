import type { Compare, Operation } from '../../../api/kv_pb.ts';
import { InvalidArgumentError, JobError, LeaseLostError, RefusedError } from '../../kv/errors.ts';
import { toJson } from '../../kv/json-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import type { Lease } from '../../kv/lease.ts';
import { compare, op } from '../../kv/operations.ts';
import type { Held } from '../lock/lock.ts';
import { distinctMicros } from '../names.ts';
import { retryTransient } from '../retry.ts';
import type { CompletionBatches } from './completion-batches.ts';
import type { JobFailure } from './job-failure.ts';
import { type JobKeys, type StateKey, waitingPosition } from './job-keys.ts';
import { UnstorableResult } from './job-outcomes.ts';

/**
 * A job that this worker has claimed. No other worker can claim it while this worker's lease is alive. Its `signal`
 * aborts if the lease is lost, the job is cancelled or times out, or the deadline of `worker.close()` passes.
 */
export interface Job<T, Result = unknown> extends Held {
  readonly id: string;
  readonly value: T;
  /** Number of this attempt, starting at 1. Attempts whose worker crashed count too. */
  readonly attempt: number;
  /**
   * Completes the job and applies `operations` in one atomic transaction. What the handler returns afterwards is ignored.
   * @throws LeaseLostError or JobError if this worker no longer holds the job; nothing is written
   */
  done(...operations: Operation[]): Promise<void>;
  /** Like `done`, and stores `result` for `queue.result()` in the same transaction. */
  doneWith(result: Result, ...operations: Operation[]): Promise<void>;
  /**
   * Reports progress, as JSON data of at most 16 KiB, to `queue.get()` and to the `onProgress` of `queue.result()`. It is
   * best effort and rejects only for an invalid value, so it need not be awaited. Calls in quick succession share a write.
   */
  progress(value: unknown): Promise<void>;
  /** Returns the job to the end of the queue, and resets its attempts. */
  release(): Promise<void>;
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
  /** @param isFinal  whether the job must not be retried */
  failed(job: StateKey, body: string, failure: JobFailure, isFinal: boolean): Operation[];
}

/** What the jobs that a worker claims under one lease share. */
export interface JobContext {
  readonly store: KeyValueStore;
  readonly keys: JobKeys;
  readonly lease: Lease;
  readonly completion: CompletionPolicy;
  readonly batches: CompletionBatches;
}

export interface ClaimedJob {
  /** The job's key under `active/`. */
  readonly stateKey: StateKey;
  readonly body: string;
  /** The state key that the claim replaced, or null if the claim's response was lost. */
  readonly previous: StateKey | null;
}

const PROGRESS_BYTES_MAX = 16 * 1024;

export class HeldJob<T> implements Job<T> {
  readonly id: string;
  readonly attempt: number;
  readonly signal: AbortSignal;
  readonly holds: Compare;
  readonly token: number;
  readonly #context: JobContext;
  readonly #body: string;
  readonly #previous: StateKey | null;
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
  /** Number of unsettled calls that would end the attempt. */
  #pendingEnds = 0;
  /** Notices a timeout whose timer could not fire, because the handler blocked the event loop. */
  #checkDeadline: (() => void) | null = null;
  /** The write of progress that has not been sent yet. */
  #nextReport: Promise<void> | null = null;

  constructor(context: JobContext, { stateKey, body, previous }: ClaimedJob) {
    this.#context = context;
    this.#stateKey = stateKey;
    this.#body = body;
    this.#previous = previous;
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

  /** Whether the job was taken over from a dead worker. */
  get wasStalled(): boolean {
    return this.#previous?.state === 'active';
  }

  get isFinished(): boolean {
    return this.#isFinished;
  }

  get fence(): JobError | null {
    return this.#fence;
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
    return this.#lastWrite !== null;
  }

  toJSON(): object {
    const { id, value, attempt, token } = this;
    return { id, value, attempt, token };
  }

  async done(...operations: Operation[]): Promise<void> {
    await this.#complete(undefined, operations, false);
  }

  async doneWith(result: unknown, ...operations: Operation[]): Promise<void> {
    await this.#complete(result, operations, false);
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
    this.#requireUnfenced();
    const { store, keys } = this.#context;
    const progress = { ...this.#stateKey.progress, attempts: 0 };
    await this.#ending(async () => this.#end([keys.putWaiting(distinctMicros(store.clock), this.id, progress)]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#isFinished && this.#fence === null) await this.release();
  }

  /** Completes the job after its handler has returned. */
  finish(result: unknown): Promise<void> {
    return this.#complete(result, [], true);
  }

  /** @param isSlotFree  whether the worker no longer waits for the handler, so that it may claim another job */
  #complete(result: unknown, operations: readonly Operation[], isSlotFree: boolean): Promise<void> {
    this.#requireUnfenced();
    const { completion } = this.#context;
    const complete = (stored: unknown): Promise<void> =>
      this.#end([...operations, ...completion.done(this.#stateKey, this.#body, stored)], isSlotFree);
    return this.#ending(async () => {
      try {
        await complete(result);
      } catch (error) {
        if (result === undefined || !(error instanceof RefusedError && error.code === 'requestTooLarge')) throw error;
        await complete(new UnstorableResult(error.message));
      }
      this.#completed = { result };
    });
  }

  async failed(failure: JobFailure, isFinal: boolean): Promise<void> {
    const { completion } = this.#context;
    await this.#ending(async () => this.#end(completion.failed(this.#stateKey, this.#body, failure, isFinal), true));
  }

  /** Undoes the claim: the job keeps its place in the queue, and this attempt does not count. */
  async handBack(): Promise<void> {
    const { store, keys } = this.#context;
    const progress = { ...this.#stateKey.progress, attempts: this.attempt - 1 };
    const position =
      this.#previous?.state === 'waiting'
        ? this.#previous.ownerOrTime
        : waitingPosition(distinctMicros(store.clock), progress.priority);
    await this.#ending(async () => this.#end([keys.put('waiting', position, this.id, progress)]));
  }

  /** Resolves when the writes that the handler has started have succeeded or failed. */
  async settled(): Promise<void> {
    await this.#lastWrite;
  }

  /** Aborts the job's signal, because another worker may have the job now. */
  lose(reason: unknown): void {
    this.#lost.abort(reason);
  }

  /** Records that the job was cancelled, and aborts its signal. */
  cancel(): void {
    if (this.isCancelled) return;
    this.#fence = new JobError('jobCancelled', this.id, 'was cancelled');
    this.lose(this.#fence);
  }

  /** Calls the handler. Rejects as soon as the job is interrupted, because the handler may ignore its signal. */
  run(handler: () => Promise<unknown>): Promise<unknown> {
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
    if (this.#pendingEnds > 0) void this.settled().then(() => this.#timeOut(timeoutMs));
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
    // A dead worker must leave the key alone, or it would make the claim of the worker that takes over fail.
    const compares = [this.holds, compare.version(keys.worker(worker)).greaterThan(0)];
    await store.commit({ compares, success: [keys.put('active', worker, this.id, progress)] }).catch(() => {});
  }

  /** @param isBatched  whether the writes may share a transaction with those of other jobs, and with new claims */
  async #end(operations: readonly Operation[], isBatched: boolean = false): Promise<void> {
    if (this.#isFinished)
      throw new InvalidArgumentError(
        `job '${this.id}' was already completed or released: call done() or release() only once`,
      );
    const { store, keys, lease, batches } = this.#context;
    const success = [...operations, op.delete(this.holds.key)];
    await retryTransient(store.clock, lease.signal, async (earlierAttempts) => {
      if (isBatched && earlierAttempts === 0 && (await batches.commit(this.holds, success))) return;
      const worker = this.#stateKey.ownerOrTime;
      const failure = [op.count(keys.worker(worker)), op.count(keys.cancellation(worker, this))];
      const result = await store.commit({ compares: [this.holds], success, failure });
      if (result.succeeded) return;
      const [isAlive, isCancelled] = result.results.map((each) => each.type === 'get' && each.count > 0);
      if (isCancelled) this.cancel();
      if (this.isCancelled) throw this.#fence;
      // The job's `active/` key is gone, but this worker's own key still exists, and only a cancellation can take a job
      // from a live worker. So an earlier try of this transaction must have committed, and only its response was lost.
      if (earlierAttempts > 0 && isAlive) return;
      const error = new LeaseLostError(lease.id, `this worker no longer holds job '${this.id}'`);
      this.lose(error);
      throw error;
    });
    this.#isFinished = true;
  }
}
