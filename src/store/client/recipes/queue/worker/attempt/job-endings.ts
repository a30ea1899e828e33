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
 * commit later, if a key that the body found missing is deleted again. So that copy is revoked before the body runs again:
 * the transaction requires that its receipt's key is unchanged, and the revocation overwrites that key.
 *
 * A handler's writes get a revision of their own, on which feeds rely that resume from the next revision. Completions
 * without any, and all with `batchCompletions`, share transactions (`completion-batcher.ts`). These commit all or none,
 * so that the totals stay exact. A shared transaction is never repeated. It is revoked if its answer is lost or slow, as
 * when a shard is down. Once it cannot commit any more, each completion goes on by itself, and so fails alone.
 */
import type { Compare, Operation, TxnRequest } from '../../../../../api/kv_pb.ts';
import { toKey } from '../../../../kv/bytes.ts';
import { LeaseLostError, RefusedError, UnknownOutcomeError } from '../../../../kv/errors.ts';
import type { KeyValueStore } from '../../../../kv/key-value-store.ts';
import type { Lease } from '../../../../kv/lease.ts';
import { compare, op } from '../../../../kv/operations.ts';
import { keysRead, type TxnResult } from '../../../../kv/results.ts';
import { commitIf, isGuardFailure } from '../../../../kv/transact/commit-if.ts';
import { isTransient } from '../../../retry.ts';
import { bytesOf, countFitting, inChunks } from '../../batches.ts';
import type { JobKeys } from '../../records/job-keys.ts';
import { ThroughputCounter } from '../../records/throughput.ts';
import { isOutcomeUnknown } from '../worker-errors.ts';
import { CompletionBatcher } from './completion-batcher.ts';

const RETRY_DELAY_MS = 100;
/** A shared transaction is revoked after this many steps without an answer. */
const REVOKE_AFTER_STEPS = 8;
/** A completion commits alone after this many shared transactions have failed, so that others cannot starve it. */
const SHARED_ATTEMPTS_MAX = 3;

export interface Ending {
  readonly id: string;
  /** The condition that the worker holds the job. */
  readonly holds: Compare;
  readonly writes: readonly Operation[];
  /** The writes that the handler passed to `done()`. */
  readonly operations: readonly Operation[];
  /** The compares with which `guarded` has built `operations`, whose refusal may then be a conflict. */
  readonly guards: readonly Compare[];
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

/** A key for receipts. It is used again once no copy of an earlier request can write it. */
interface ReceiptKey {
  readonly key: Uint8Array;
  /** The reads for `#hasReceipt`. */
  readonly reads: readonly Operation[];
  /** The revision of the latest answer to a request with this key, which is at least the key's mod revision. */
  revision: number;
}

/** Why a shared transaction has not committed, and never will. */
type SharedFailure =
  | { readonly cause: 'claimGone' }
  | { readonly cause: 'conflict'; readonly error: unknown }
  | { readonly cause: 'other' };

/** The transaction of one or more endings. */
interface EndingRequest {
  readonly txn: TxnRequest;
  /** One of the compares of `txn`. */
  readonly isNotRevoked: Compare;
  readonly isGuarded: boolean;
  readonly receipt: ReceiptKey;
  /** The receipt's value, because its key is used again. */
  readonly serial: string;
  /** Whether a copy was left without an answer. */
  isInDoubt: boolean;
  /** Whether the store has executed a copy, or the revocation. No other copy can commit afterwards. */
  isAnswered: boolean;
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
  /** Whether completions may share a transaction even if they have operations. */
  readonly batchCompletions: boolean;
  /** Returns the duration of a few round trips, in milliseconds; see `WorkerTurns`. */
  stepMs(): number;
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
  readonly #batcher: CompletionBatcher<Ending, boolean | SharedFailure>;
  readonly #freeReceipts: ReceiptKey[] = [];
  #receiptCount = 0;
  #transactions = 0;

  constructor(context: EndingsContext) {
    this.#context = context;
    this.#throughput = new ThroughputCounter(context.keys);
    this.#batcher = new CompletionBatcher<Ending, boolean | SharedFailure>({
      clock: context.store.clock,
      waitMs: context.stepMs,
      commit: (endings) => (endings.length === 1 ? this.#commitAlone(endings[0]) : this.#commitShared(endings)),
    });
  }

  get pendingCount(): number {
    return this.#pending?.length ?? 0;
  }

  /**
   * Commits an ending without the worker's loop. Resolves with false if the job was cancelled.
   * @throws LeaseLostError or RefusedError if nothing was written, and UnknownOutcomeError if that cannot be known
   */
  commit(ending: Ending): Promise<boolean> {
    const mayShare = ending.total === 'completed' && (ending.operations.length === 0 || this.#context.batchCompletions);
    return mayShare ? this.#commitWithOthers(ending) : this.#commitAlone(ending);
  }

  async #commitWithOthers(ending: Ending): Promise<boolean> {
    for (let attempt = 1; attempt <= SHARED_ATTEMPTS_MAX; attempt += 1) {
      const outcome = await this.#batcher.submit(ending, sharedPart(ending));
      if (typeof outcome === 'boolean') return outcome;
      if (!(await this.#mayShareAgain(ending, outcome))) break;
    }
    return this.#commitAlone(ending);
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
          (isEnded) => resolveEach((ending) => isEnded || this.#commitAlone(ending)),
          (error) =>
            resolveEach((ending) =>
              error instanceof RefusedError ? this.#commitAlone(ending) : Promise.reject(error),
            ),
        ),
    };
  }

  /** Commits the waiting endings, and all later ones, without the loop. */
  stopBatching(): void {
    for (const { ending, resolve } of this.#pending ?? []) resolve(this.commit(ending));
    this.#pending = null;
  }

  #commitAlone(ending: Ending): Promise<boolean> {
    const request = this.#prepare([ending]);
    return this.#settle(request, this.#context.store.commit(request.txn));
  }

  /** Takes whichever answer decides first: that of the transaction, or that of its revocation. */
  #commitShared(endings: readonly Ending[]): Promise<true | SharedFailure> {
    const { store, stepMs } = this.#context;
    const request = this.#prepare(endings);
    const isOverdue = Promise.withResolvers<boolean>();
    // A step is zero under a test's fake timers.
    const stopTimer = store.clock.after(REVOKE_AFTER_STEPS * Math.max(stepMs(), 1), () => isOverdue.resolve(true));
    const answered = this.#sendShared(request, endings.length).finally(stopTimer);
    answered.then(
      () => isOverdue.resolve(false),
      () => isOverdue.resolve(true),
    );
    const settled = isOverdue.promise.then(async (mustRevoke): Promise<true | SharedFailure> => {
      const outcome = mustRevoke ? (await this.#revoke(request)) || ({ cause: 'other' } as const) : await answered;
      this.#freeReceipts.push(request.receipt);
      return outcome;
    });
    return Promise.any([answered, settled]).catch(() => settled);
  }

  /** Rejects if the outcome is unknown. */
  async #sendShared(request: EndingRequest, count: number): Promise<true | SharedFailure> {
    try {
      const { succeeded } = noteAnswer(request, await this.#context.store.commit(request.txn));
      // After a revocation the claims may all be there, but the transaction has failed as well.
      return succeeded || { cause: request.isInDoubt ? 'other' : 'claimGone' };
    } catch (error) {
      if (isOutcomeUnknown(error)) throw error;
      this.#batcher.onError(error, count);
      return isGuardFailure(error) ? { cause: 'conflict', error } : { cause: 'other' };
    }
  }

  /**
   * Whether a read shows that another ending has made the shared transaction fail. Across shards, that is much cheaper
   * than to commit each ending alone.
   * @throws the transaction's error if this ending has a conflict
   */
  async #mayShareAgain({ holds, guards }: Ending, failure: SharedFailure): Promise<boolean> {
    if (failure.cause === 'other') return false;
    const compares = failure.cause === 'conflict' ? guards : [holds];
    if (compares.length === 0) return true;
    const isCurrent = await commitIf(this.#context.store, compares, [], {}).catch(() => null);
    if (isCurrent === false && failure.cause === 'conflict') throw failure.error;
    return isCurrent === true;
  }

  /** Takes a receipt key, which the caller returns once no copy of the request can commit. */
  #prepare(endings: readonly Ending[]): EndingRequest {
    const { lease } = this.#context;
    const receipt = this.#freeReceipts.pop() ?? this.#newReceipt();
    this.#transactions += 1;
    const serial = String(this.#transactions);
    const own = [op.put(receipt.key, serial, { lease }), ...this.#countTotals(endings)];
    const isNotRevoked = compare.modRevision(receipt.key).lessThan(receipt.revision + 1);
    return {
      txn: op.txn({
        compares: [...endings.map(({ holds }) => holds), isNotRevoked],
        success: successOf(endings, own),
        failure: receipt.reads,
      }),
      isNotRevoked,
      isGuarded: endings.some(({ guards }) => guards.length > 0),
      receipt,
      serial,
      isInDoubt: false,
      isAnswered: false,
    };
  }

  #newReceipt(): ReceiptKey {
    const { keys, worker } = this.#context;
    this.#receiptCount += 1;
    const key = toKey(keys.receipt(worker, this.#receiptCount - 1));
    return { key, reads: [op.get(key), op.get(keys.worker(worker))], revision: 0 };
  }

  #countTotals(endings: readonly Ending[]): Operation[] {
    const { store, keys } = this.#context;
    if (!keys.isQueue) return [];
    const writes: Operation[] = [];
    for (const total of ['completed', 'failed'] as const) {
      const { length } = endings.filter((ending) => ending.total === total);
      if (length === 0) continue;
      const perMinute = this.#throughput.count(total, length, store.clock.date().getTime());
      writes.push(op.put(`${keys.totals}${total}/${length}`, ''), ...perMinute);
    }
    return writes;
  }

  /** Resolves with whether the request has committed, given the response to its first copy. */
  async #settle(request: EndingRequest, first: Promise<TxnResult>): Promise<boolean> {
    try {
      const result = await this.#repeatUntilAnswered(request, request.txn, first);
      return result.succeeded || this.#hasReceipt(request, result);
    } catch (error) {
      if (!request.isInDoubt) throw error;
      if (!request.isGuarded || !isGuardFailure(error)) throw unknownOutcome(error);
      if (await this.#revoke(request)) return true;
      throw error;
    } finally {
      if (!request.isInDoubt || request.isAnswered) this.#freeReceipts.push(request.receipt);
    }
  }

  /** Resolves once no unanswered copy can commit any more, with whether one has. */
  async #revoke(request: EndingRequest): Promise<boolean> {
    const { store, lease } = this.#context;
    const { isNotRevoked, receipt } = request;
    const success = [op.put(receipt.key, '', { lease })];
    const revoke = op.txn({ compares: [isNotRevoked], success, failure: receipt.reads });
    request.isInDoubt = true;
    try {
      const result = await this.#repeatUntilAnswered(request, revoke, store.commit(revoke));
      return !result.succeeded && this.#hasReceipt(request, result);
    } catch (error) {
      throw unknownOutcome(error);
    }
  }

  /** Gives up when the lease ends. */
  async #repeatUntilAnswered(request: EndingRequest, txn: TxnRequest, first: Promise<TxnResult>): Promise<TxnResult> {
    const { store, lease, onError } = this.#context;
    for (let sent = first; ; sent = store.commit(txn)) {
      try {
        return noteAnswer(request, await sent);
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

/** Returns the operations that end the attempts, beside the transaction's `own` receipt and totals. */
function successOf(endings: readonly Ending[], own: readonly Operation[]): readonly Operation[] {
  const operations: Operation[] = [];
  const writes = [...own];
  for (const ending of endings) {
    for (const operation of ending.operations) operations.push(operation);
    writes.push(...ending.writes);
  }
  if (operations.length > 0 && endings.length > 1) return [...endings.map(sharedPart), op.txn({ success: own })];
  // With two nested lists, the store's limit on operations leaves the most for the handler.
  return operations.length === 0 ? inChunks(writes) : [op.txn({ success: operations }), op.txn({ success: writes })];
}

function sharedPart({ operations, writes }: Ending): Operation {
  return op.txn({ success: [...operations, ...writes] });
}

function noteAnswer(request: EndingRequest, result: TxnResult): TxnResult {
  request.isAnswered = true;
  request.receipt.revision = Math.max(request.receipt.revision, result.revision);
  return result;
}

function unknownOutcome(cause: unknown): UnknownOutcomeError {
  const message = "no response arrived to the write that ends the job, and the worker's lease or connection has ended";
  return new UnknownOutcomeError(message, { cause });
}
