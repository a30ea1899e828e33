/**
 * Group commit for a worker's job completions. Those that are ready together share a transaction, which also claims
 * the jobs for the slots that they free. There is no timer: a completion waits only while several batches are in flight.
 *
 * The completions of a batch commit all or none. If a condition fails, or the store refuses the batch, each job sends its
 * completion again alone, and so gets the answer that it would have got without the others. After any other error, each
 * job retries as it does after an error of its own transaction.
 */
import type { Compare, Operation } from '../../../api/kv_pb.ts';
import { RefusedError } from '../../kv/errors.ts';
import { op } from '../../kv/operations.ts';
import type { TxnResult } from '../../kv/results.ts';

/**
 * Maximum number of completions, and of claims, in one transaction. etcd allows 128 operations along any path of nested
 * lists. A completion has up to three, and a claim has two.
 */
const BATCH_JOBS_MAX = 32;
/** Well below etcd's default limit of 1.5 MiB per request. A larger completion is a batch of its own. */
const BATCH_BYTES_MAX = 512 * 1024;
const IN_FLIGHT_MAX = 4;

interface Completion {
  readonly condition: Compare;
  readonly writes: readonly Operation[];
  readonly bytes: number;
  readonly resolve: (hasCommitted: boolean) => void;
  readonly reject: (error: unknown) => void;
}

/** Commits a transaction whose first operation is `completions`, which ends `count` jobs. */
type CommitBatch = (completions: Operation, count: number) => Promise<TxnResult>;

export class CompletionBatches {
  /** Maximum number of jobs in a batch of completions or claims. Less than the default if the store has a lower limit. */
  jobsMax: number = BATCH_JOBS_MAX;
  readonly #commitBatch: CommitBatch;
  readonly #pending: Completion[] = [];
  #inFlight = 0;

  constructor(commitBatch: CommitBatch) {
    this.#commitBatch = commitBatch;
  }

  /** Resolves with false if nothing was written, and the caller must send the completion alone. */
  commit(condition: Compare, writes: readonly Operation[]): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const count = this.#pending.push({ condition, writes, bytes: bytesOf(writes), resolve, reject });
      // A promise, because fake timers may replace `queueMicrotask`, and a simulation does not wait for `setImmediate`.
      if (count === 1) void Promise.resolve().then(() => this.#flush());
    });
  }

  /** Halves the batch size if `error` says that a batch of `count` jobs had too many operations. Returns whether it did. */
  shrinkAfter(error: unknown, count: number): boolean {
    if (!(error instanceof RefusedError) || error.code !== 'tooManyOperations' || count === 1) return false;
    this.jobsMax = Math.min(this.jobsMax, Math.floor(count / 2));
    return true;
  }

  #flush(): void {
    while (this.#pending.length > 0 && this.#inFlight < IN_FLIGHT_MAX) void this.#send(this.#takeBatch());
  }

  #takeBatch(): Completion[] {
    let count = 0;
    let batchBytes = 0;
    for (const { bytes } of this.#pending) {
      batchBytes += bytes;
      if (count === this.jobsMax || (count > 0 && batchBytes > BATCH_BYTES_MAX)) break;
      count += 1;
    }
    return this.#pending.splice(0, count);
  }

  async #send(batch: readonly Completion[]): Promise<void> {
    this.#inFlight += 1;
    try {
      const compares = batch.map(({ condition }) => condition);
      const success: Operation[] = [];
      for (const { writes } of batch) success.push(...writes);
      const [result] = (await this.#commitBatch(op.txn({ compares, success }), batch.length)).results;
      for (const { resolve } of batch) resolve(result?.type === 'txn' && result.succeeded);
    } catch (error) {
      this.shrinkAfter(error, batch.length);
      for (const { resolve, reject } of batch) {
        if (error instanceof RefusedError) resolve(false);
        else reject(error);
      }
    } finally {
      this.#inFlight -= 1;
      this.#flush();
    }
  }
}

function bytesOf(operations: readonly Operation[]): number {
  let bytes = 0;
  for (const operation of operations) {
    if (operation.type === 'txn') bytes += bytesOf(operation.success) + bytesOf(operation.failure);
    else bytes += operation.key.length + (operation.type === 'put' ? operation.value.length : 0);
  }
  return bytes;
}
