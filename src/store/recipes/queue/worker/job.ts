import type { FailedJob } from '../../../api/calls/job-record.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import type { Transaction } from '../../../client/kv/transact/transaction.ts';
import type { Held } from '../../lock/lock.ts';

/**
 * A job that this worker has claimed. No other worker can claim it while this worker's lease is alive. Its `signal`
 * aborts if the lease is lost, the job is cancelled, released or times out, or the deadline of `worker.close()` passes.
 */
export interface Job<T, Result = unknown> extends Held {
  /**
   * The job's id. Not an idempotency key for other services: after a restore, a job that is added again gets a new
   * generated id.
   */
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
