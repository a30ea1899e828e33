/**
 * Ends attempts: deletes their keys under `active/`, and commits their other writes in the same transaction.
 *
 * The transaction requires the claims, so it applies at most once, and is repeated until the store answers. It also
 * writes a receipt under the worker's lease. If a repetition finds a claim gone, there are three cases:
 *
 * - The receipt exists: an earlier copy has committed.
 * - The worker's key exists, so the receipt would too: nothing was written, and the job was cancelled.
 * - The lease has ended: nothing was written, unless a copy was left without an answer. Then the outcome is unknown.
 *
 * The store refuses the ending of `job.transact` after a conflict. A copy that was left without an answer could still
 * commit later, if a key that the body found missing is deleted again. So that copy is revoked before the body runs again.
 */
import type { Compare, Operation, TxnRequest } from '../../../../../api/kv_pb.ts';
import { LeaseLostError, RefusedError, UnknownOutcomeError } from '../../../../kv/errors.ts';
import type { KeyValueStore } from '../../../../kv/key-value-store.ts';
import type { Lease } from '../../../../kv/lease.ts';
import { compare, op } from '../../../../kv/operations.ts';
import { keysRead, type TxnResult } from '../../../../kv/results.ts';
import { isGuardFailure } from '../../../../kv/transact/commit-if.ts';
import { isTransient } from '../../../retry.ts';
import { bytesOf, countFitting, inChunks } from '../../batches.ts';
import type { JobKeys } from '../../records/job-keys.ts';
import { ThroughputCounter } from '../../records/throughput.ts';
import { isOutcomeUnknown } from '../worker-errors.ts';

const RETRY_DELAY_MS = 100;

export interface Ending {
  readonly id: string;
  /** The condition that the worker holds the job. */
  readonly holds: Compare;
  readonly writes: readonly Operation[];
  /** The writes that the handler passed to `done()`. */
  readonly operations: readonly Operation[];
  /** Whether `operations` come from `guarded`, so that their refusal may be a conflict. */
  readonly isGuarded: boolean;
  /** The total that counts this ending, if any. */
  readonly total: 'completed' | 'failed' | null;
}

/** Endings that commit all or none, as part of a transaction of the worker's loop. */
export interface EndingBatch {
  readonly ids: readonly string[];
  readonly txn: TxnRequest;
  /** Takes the result of `txn`, and does whatever else it takes to settle the endings. */
  settle(result: Promise<TxnResult>): void;
}

/** The transaction of one or more endings. */
interface EndingRequest {
  readonly txn: TxnRequest;
  /** Makes the late copies of `txn` fail. Null unless an ending is guarded. */
  readonly revoke: TxnRequest | null;
  readonly receiptNumber: number;
  /** The receipt's value, because its key is used again. */
  readonly serial: string;
  /** Whether a copy was left without an answer. */
  isInDoubt: boolean;
}

interface Pending {
  readonly ending: Ending;
  resolve(isEnded: boolean | Promise<boolean>): void;
}

export interface EndingsContext {
  readonly store: KeyValueStore;
  readonly keys: JobKeys;
  readonly lease: Lease;
  readonly worker: string;
  /** Called when an ending waits for the loop. */
  wake(): void;
  /** Called with each error after which a transaction is repeated. */
  onError(error: unknown): void;
}

export class Endings {
  readonly #context: EndingsContext;
  readonly #throughput: ThroughputCounter;
  /** The endings that wait for the loop, or null once the loop has stopped. */
  #pending: Pending[] | null = [];
  /** The numbers of the receipt keys that unsettled transactions use. */
  readonly #receiptsInUse: Set<number> = new Set();
  #transactions = 0;

  constructor(context: EndingsContext) {
    this.#context = context;
    this.#throughput = new ThroughputCounter(context.keys);
  }

  get pendingCount(): number {
    return this.#pending?.length ?? 0;
  }

  /**
   * Commits an ending in a transaction of its own. Resolves with false if the job was cancelled.
   * @throws LeaseLostError or RefusedError if nothing was written, and UnknownOutcomeError if that cannot be known
   */
  commit(ending: Ending): Promise<boolean> {
    const request = this.#prepare([ending]);
    return this.#settle(request, this.#context.store.commit(request.txn));
  }

  /** Like `commit`, but shares the next transaction of the worker's loop. */
  commitInBatch(ending: Ending): Promise<boolean> {
    const pending = this.#pending;
    if (pending === null) return this.commit(ending);
    this.#context.wake();
    return new Promise((resolve) => pending.push({ ending, resolve }));
  }

  /** Returns null if no ending waits. If the batch does not commit, each ending is committed alone, and so fails alone. */
  takeBatch(countMax: number): EndingBatch | null {
    if (this.#pending === null || this.#pending.length === 0) return null;
    const count = countFitting(this.#pending, countMax, ({ ending }) => bytesOf(op.txn({ success: ending.writes })));
    const batch = this.#pending.splice(0, count);
    const request = this.#prepare(batch.map(({ ending }) => ending));
    const resolveEach = (outcome: (ending: Ending) => boolean | Promise<boolean>): void => {
      for (const { ending, resolve } of batch) resolve(outcome(ending));
    };
    return {
      ids: batch.map(({ ending }) => ending.id),
      txn: request.txn,
      settle: (result) =>
        void this.#settle(request, result).then(
          (isEnded) => resolveEach((ending) => isEnded || this.commit(ending)),
          (error) =>
            resolveEach((ending) => (error instanceof RefusedError ? this.commit(ending) : Promise.reject(error))),
        ),
    };
  }

  /** Commits the waiting endings, and all later ones, without the loop. */
  stopBatching(): void {
    for (const { ending, resolve } of this.#pending ?? []) resolve(this.commit(ending));
    this.#pending = null;
  }

  /** Reserves a receipt key, until `#settle` is done with the request. */
  #prepare(endings: readonly Ending[]): EndingRequest {
    const { keys, lease, worker } = this.#context;
    let receiptNumber = 0;
    while (this.#receiptsInUse.has(receiptNumber)) receiptNumber += 1;
    this.#receiptsInUse.add(receiptNumber);
    this.#transactions += 1;
    const [receipt, serial] = [keys.receipt(worker, receiptNumber), String(this.#transactions)];

    const own: Operation[] = [op.put(receipt, serial, { lease }), ...this.#countTotals(endings)];
    for (const { writes } of endings) own.push(...writes);
    const operations = endings.flatMap((ending) => ending.operations);
    const claims = endings.map(({ holds }) => holds);
    const failure = [op.get(receipt), op.get(keys.worker(worker))];
    const revoked = endings.some(({ isGuarded }) => isGuarded) ? keys.receipt(worker, `revoked-${serial}`) : null;
    const txn = op.txn({
      compares: revoked === null ? claims : [...claims, compare.version(revoked).equals(0)],
      // With two nested lists, the store's limit on operations leaves the most for the handler.
      success: operations.length === 0 ? inChunks(own) : [op.txn({ success: operations }), op.txn({ success: own })],
      failure,
    });
    const revoke =
      revoked === null ? null : op.txn({ compares: claims, success: [op.put(revoked, '', { lease })], failure });
    return { txn, revoke, receiptNumber, serial, isInDoubt: false };
  }

  #countTotals(endings: readonly Ending[]): Operation[] {
    const { store, keys } = this.#context;
    if (!keys.isQueue) return [];
    return (['completed', 'failed'] as const).flatMap((total) => {
      const { length } = endings.filter((ending) => ending.total === total);
      if (length === 0) return [];
      const perMinute = this.#throughput.count(total, length, store.clock.date().getTime());
      return [op.put(`${keys.totals}${total}/${length}`, ''), ...perMinute];
    });
  }

  /** Resolves with whether the request has committed, given the response to its first copy. */
  async #settle(request: EndingRequest, first: Promise<TxnResult>): Promise<boolean> {
    try {
      const result = await this.#repeatUntilAnswered(request, request.txn, first);
      return result.succeeded || this.#hasReceipt(request, result);
    } catch (error) {
      if (!request.isInDoubt) throw error;
      if (request.revoke === null || !isGuardFailure(error)) throw unknownOutcome(error);
      return await this.#revoke(request, request.revoke, error);
    } finally {
      this.#receiptsInUse.delete(request.receiptNumber);
    }
  }

  /** Throws `conflict` once no unanswered copy can commit any more. Resolves like `#settle` if the claim is gone. */
  async #revoke(request: EndingRequest, revoke: TxnRequest, conflict: unknown): Promise<boolean> {
    try {
      const result = await this.#repeatUntilAnswered(request, revoke, this.#context.store.commit(revoke));
      if (!result.succeeded) return this.#hasReceipt(request, result);
    } catch (error) {
      throw unknownOutcome(error);
    }
    throw conflict;
  }

  /** Gives up when the lease ends. */
  async #repeatUntilAnswered(request: EndingRequest, txn: TxnRequest, first: Promise<TxnResult>): Promise<TxnResult> {
    const { store, lease, onError } = this.#context;
    for (let sent = first; ; sent = store.commit(txn)) {
      try {
        return await sent;
      } catch (error) {
        request.isInDoubt ||= isOutcomeUnknown(error);
        if (!isTransient(error)) throw (await this.#isLeaseGone(error)) ? this.#leaseLost() : error;
        onError(error);
      }
      await store.clock.wait(RETRY_DELAY_MS, lease.signal);
    }
  }

  /** Distinguishes the three cases in which a claim is gone. */
  #hasReceipt({ serial }: EndingRequest, { results }: TxnResult): boolean {
    const [[receipt] = [], [workerKey] = []] = results.map(keysRead);
    if (receipt?.valueText === serial) return true;
    if (workerKey !== undefined) return false;
    throw this.#leaseLost();
  }

  /** The lease that the store did not find may also be one in the handler's own writes. */
  async #isLeaseGone(error: unknown): Promise<boolean> {
    if (!(error instanceof RefusedError && error.code === 'leaseNotFound')) return false;
    const { store, keys, worker } = this.#context;
    return (await store.get(keys.worker(worker)).catch(() => null)) === null;
  }

  #leaseLost(): LeaseLostError {
    return new LeaseLostError(this.#context.lease.id, 'this worker no longer holds its jobs');
  }
}

function unknownOutcome(cause: unknown): UnknownOutcomeError {
  const message = "no response arrived to the write that ends the job, and the worker's lease or connection has ended";
  return new UnknownOutcomeError(message, { cause });
}
