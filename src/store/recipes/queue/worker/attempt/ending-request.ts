/**
 * The transaction that atomically ends one or more attempts. It deletes their keys under `active/`, and commits their
 * other writes and the queue's totals.
 *
 * The transaction compares the claims, so it applies at most once, and can be retried until the store responds. It also
 * writes a receipt under the worker's lease. If a retry finds a claim gone, there are three cases:
 *
 * - The receipt exists: an earlier send has committed.
 * - The worker's key exists, so the receipt would too: nothing was written, and the job was cancelled.
 * - The lease has expired: nothing was written, unless a send got no response. Then the outcome is unknown.
 *
 * The store rejects the transaction of `job.transact` after a conflict. A send that got no response could still commit
 * later, if a key that the callback found missing is deleted again. So that send is revoked before the callback runs
 * again: the transaction requires that its receipt's key is unchanged, and the revocation overwrites that key.
 */
import type { Compare, Operation, TxnRequest } from '../../../../api/kv_pb.ts';
import { LeaseLostError, RefusedError, UnknownOutcomeError } from '../../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../../client/kv/key-value-store.ts';
import type { Lease } from '../../../../client/kv/lease.ts';
import { compare, op } from '../../../../client/kv/operations.ts';
import { keysRead, type TxnResult } from '../../../../client/kv/results.ts';
import { isGuardFailure } from '../../../../client/kv/transact/commit-if.ts';
import { isTransient } from '../../../retry.ts';
import { inChunks } from '../../batches.ts';
import type { JobKeys } from '../../records/job-keys.ts';
import type { ThroughputCounter } from '../../records/throughput.ts';
import { isOutcomeUnknown } from '../worker-errors.ts';
import type { ReceiptKey, ReceiptKeys } from './receipt-keys.ts';

const RETRY_DELAY_MS = 100;

export interface Ending {
  readonly id: string;
  /** The condition that the worker holds the job. */
  readonly holds: Compare;
  readonly writes: readonly Operation[];
  /** The writes that the handler passed to `done()`. */
  readonly operations: readonly Operation[];
  /**
   * The read-set compares that `guarded` wrapped around `operations`. If there are any, a rejection may mean a
   * conflict.
   */
  readonly guards: readonly Compare[];
  /** The queue counter that this attempt's outcome increments, if any. */
  readonly total: 'completed' | 'failed' | null;
}

/** State shared by all of a worker's requests under one lease. */
export interface EndingRequestContext {
  readonly store: KeyValueStore;
  readonly keys: JobKeys;
  readonly lease: Lease;
  readonly worker: string;
  readonly receipts: ReceiptKeys;
  readonly throughput: ThroughputCounter;
  /** Called with each transient error before the transaction is retried. */
  onError(error: unknown): void;
}

export class EndingRequest {
  readonly txn: TxnRequest;
  readonly #context: EndingRequestContext;
  readonly #receipt: ReceiptKey;
  /** Unique value that this request writes to its receipt key. */
  readonly #serial: string;
  /** The compare in `txn` that fails once the request has been revoked. */
  readonly #isNotRevoked: Compare;
  readonly #isGuarded: boolean;
  /** Whether some send of the transaction had an unknown outcome. */
  #isInDoubt = false;
  /** Whether the store has executed the transaction or its revocation. No delayed duplicate can commit afterwards. */
  #isAnswered = false;

  constructor(context: EndingRequestContext, endings: readonly Ending[]) {
    const { lease, receipts } = context;
    const receipt = receipts.take();
    this.#context = context;
    this.#receipt = receipt;
    this.#serial = receipts.nextSerial();
    this.#isNotRevoked = compare.modRevision(receipt.key).lessThan(receipt.revision + 1);
    this.#isGuarded = endings.some(({ guards }) => guards.length > 0);
    const own = [op.put(receipt.key, this.#serial, { lease }), ...countTotals(context, endings)];
    this.txn = op.txn({
      compares: [...endings.map(({ holds }) => holds), this.#isNotRevoked],
      success: successOf(endings, own),
      failure: receipt.reads,
    });
  }

  /**
   * Retries the transaction until the store responds, and releases the receipt's key. Resolves with true if it
   * committed, and with false if a job was cancelled.
   * @throws LeaseLostError or RefusedError if nothing was written, and UnknownOutcomeError if that cannot be known
   */
  async commit(): Promise<boolean> {
    try {
      const result = await this.#repeatUntilAnswered(this.txn);
      return result.succeeded || this.#hasReceipt(result);
    } catch (error) {
      if (!this.#isInDoubt) throw error;
      if (!this.#isGuarded || !isGuardFailure(error)) throw unknownOutcome(error);
      if (await this.revoke()) return true;
      throw error;
    } finally {
      if (!this.#isInDoubt || this.#isAnswered) this.releaseReceipt();
    }
  }

  /**
   * Sends the transaction once. The caller must `revoke` it if no response arrives, and must finally release the
   * receipt's key.
   */
  async sendOnce(): Promise<TxnResult> {
    return this.#noteAnswer(await this.#context.store.commit(this.txn));
  }

  /**
   * Fences any send that is still in flight, so that it cannot commit. Resolves with whether one had already committed.
   * @throws UnknownOutcomeError
   */
  async revoke(): Promise<boolean> {
    const { key, reads } = this.#receipt;
    const success = [op.put(key, '', { lease: this.#context.lease })];
    const revocation = op.txn({ compares: [this.#isNotRevoked], success, failure: reads });
    try {
      const result = await this.#repeatUntilAnswered(revocation);
      return !result.succeeded && this.#hasReceipt(result);
    } catch (error) {
      throw unknownOutcome(error);
    }
  }

  releaseReceipt(): void {
    this.#context.receipts.release(this.#receipt);
  }

  /** Retries a transaction on transient errors until the store responds, or the lease ends. */
  async #repeatUntilAnswered(txn: TxnRequest): Promise<TxnResult> {
    const { store, lease, onError } = this.#context;
    for (;;) {
      try {
        return this.#noteAnswer(await store.commit(txn));
      } catch (error) {
        this.#isInDoubt ||= isOutcomeUnknown(error);
        if (!isTransient(error)) throw (await this.#isLeaseGone(error)) ? this.#leaseLost() : error;
        onError(error);
      }
      await store.clock.wait(RETRY_DELAY_MS, lease.signal);
    }
  }

  #noteAnswer(result: TxnResult): TxnResult {
    this.#isAnswered = true;
    this.#receipt.revision = Math.max(this.#receipt.revision, result.revision);
    return result;
  }

  /**
   * After a failed compare, returns true if an earlier send committed, and false if a job was cancelled. Throws if the
   * lease is lost.
   */
  #hasReceipt({ results }: TxnResult): boolean {
    const [[receipt] = [], [workerKey] = []] = results.map(keysRead);
    if (receipt?.valueText === this.#serial) return true;
    if (workerKey !== undefined) return false;
    throw this.#leaseLost();
  }

  /** Whether a `leaseNotFound` error refers to the worker's lease, and not to a lease in the handler's own writes. */
  async #isLeaseGone(error: unknown): Promise<boolean> {
    if (!(error instanceof RefusedError && error.code === 'leaseNotFound')) return false;
    const { store, keys, worker } = this.#context;
    return (await store.get(keys.worker(worker)).catch(() => null)) === null;
  }

  #leaseLost(): LeaseLostError {
    return new LeaseLostError(this.#context.lease.id, 'this worker no longer holds its jobs');
  }
}

function countTotals(context: EndingRequestContext, endings: readonly Ending[]): Operation[] {
  const { store, keys, throughput } = context;
  if (!keys.isQueue) return [];
  const hasOperations = endings.some(({ operations }) => operations.length > 0);
  const writes: Operation[] = [];
  for (const total of ['completed', 'failed'] as const) {
    const { length } = endings.filter((ending) => ending.total === total);
    if (length === 0) continue;
    const isStriped = total === 'completed' && length === 1 && hasOperations;
    const stripe = isStriped ? throughput.nextStripe() : null;
    writes.push(...throughput.count(total, length, store.clock.date().getTime(), stripe));
  }
  return writes;
}

/**
 * Returns the success branch that ends the attempts, together with `own`: the transaction's receipt and counter writes.
 */
function successOf(endings: readonly Ending[], own: readonly Operation[]): readonly Operation[] {
  const operations: Operation[] = [];
  const writes = [...own];
  for (const ending of endings) {
    for (const operation of ending.operations) operations.push(operation);
    writes.push(...ending.writes);
  }
  if (operations.length > 0 && endings.length > 1) return [...endings.map(sharedPart), op.txn({ success: own })];
  // Nest the handler's and the worker's operations separately, which leaves the handler most of the store's limit on
  // operations.
  return operations.length === 0 ? inChunks(writes) : [op.txn({ success: operations }), op.txn({ success: writes })];
}

/** Returns one attempt's reads and writes as a nested transaction, for use in a batch. */
export function sharedPart({ operations, writes }: Ending): Operation {
  return op.txn({ success: [...operations, ...writes] });
}

export function unknownOutcome(cause: unknown): UnknownOutcomeError {
  const message = "no response arrived to the write that ends the job, and the worker's lease or connection has ended";
  return new UnknownOutcomeError(message, { cause });
}
