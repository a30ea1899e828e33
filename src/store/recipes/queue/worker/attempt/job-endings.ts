/**
 * Ends attempts. The methods follow in the order of the steps:
 *
 * 1. **Route** the ending. It goes in one of three ways:
 *    - **With the next claim**, if the handler has returned or thrown. Such an ending has none of the handler's writes, so
 *      no shard that only a handler needs can block a claim.
 *    - **Shared** with other completions (`completion-batcher.ts`), if the handler completes the job without writes of its
 *      own, or the worker has `batchCompletions`.
 *    - **Alone** otherwise. So a handler's writes get their own revision, on which feeds rely that resume from the next.
 * 2. **Send** one transaction (`ending-request.ts`). A batch commits all or none, so that the totals stay exact. The
 *    transaction is repeated until the store answers, except that a shared one is revoked instead (`shared-commit.ts`).
 * 3. **Settle** each ending of a batch. If the batch has not committed, and never will, the ending goes on alone, and so
 *    fails alone. It joins another batch only if a read shows that another ending was at fault.
 *
 * An ending is in at most one transaction that can still commit. If the outcome of that transaction cannot be known, the
 * ending rejects with `UnknownOutcomeError`, and is not sent again.
 */
import type { TxnRequest } from '../../../../api/kv_pb.ts';
import { RefusedError } from '../../../../client/kv/errors.ts';
import { op } from '../../../../client/kv/operations.ts';
import type { TxnResult } from '../../../../client/kv/results.ts';
import { commitIf } from '../../../../client/kv/transact/commit-if.ts';
import { bytesOf, countFitting } from '../../batches.ts';
import { ThroughputCounter } from '../../records/throughput.ts';
import { CompletionBatcher } from './completion-batcher.ts';
import { type Ending, EndingRequest, type EndingRequestContext, sharedPart } from './ending-request.ts';
import { ReceiptKeys } from './receipt-keys.ts';
import { type BatchFailure, SharedCommit } from './shared-commit.ts';

/** A shared transaction is revoked after this many steps without an answer. */
const REVOKE_AFTER_STEPS = 8;
/** A completion commits alone after this many shared transactions have failed, so that others cannot starve it. */
const SHARED_ATTEMPTS_MAX = 3;

/** Endings that commit all or none, as part of a transaction of the worker's loop. */
export interface EndingBatch {
  readonly ids: readonly string[];
  readonly txn: TxnRequest;
  /** Takes the result of `txn`, and does whatever else it takes to settle the endings. */
  settle(result: Promise<TxnResult>): void;
}

/** True if a batch has committed. False if its only ending was sent alone, and that job was cancelled. */
type BatchOutcome = boolean | BatchFailure;

interface Pending {
  readonly ending: Ending;
  resolve(isEnded: boolean | Promise<boolean>): void;
}

export interface EndingsOptions extends Omit<EndingRequestContext, 'receipts' | 'throughput'> {
  /** Whether completions may share a transaction even if they have operations. */
  readonly batchCompletions: boolean;
  /** Returns the duration of a few round trips, in milliseconds; see `WorkerTurns`. */
  stepMs(): number;
  /** Called when an ending waits for the loop. */
  wake(): void;
}

export class Endings {
  readonly #context: EndingsOptions & EndingRequestContext;
  readonly #batcher: CompletionBatcher<Ending, BatchOutcome>;
  /** The endings that wait for the loop, or null once the loop has stopped. */
  #pending: Pending[] | null = [];

  constructor(options: EndingsOptions) {
    const { store, keys, worker, stepMs } = options;
    this.#context = {
      ...options,
      receipts: new ReceiptKeys(keys, worker),
      throughput: new ThroughputCounter(keys, worker),
    };
    this.#batcher = new CompletionBatcher<Ending, BatchOutcome>({
      clock: store.clock,
      waitMs: stepMs,
      commit: (endings) => (endings.length === 1 ? this.#sendAlone(endings[0]) : this.#sendShared(endings)),
    });
  }

  get pendingCount(): number {
    return this.#pending?.length ?? 0;
  }

  // 1. Route

  /**
   * Commits an ending without the worker's loop. Resolves with false if the job was cancelled.
   * @throws LeaseLostError or RefusedError if nothing was written, and UnknownOutcomeError if that cannot be known
   */
  commit(ending: Ending): Promise<boolean> {
    const mayShare = ending.total === 'completed' && (ending.operations.length === 0 || this.#context.batchCompletions);
    return mayShare ? this.#share(ending, SHARED_ATTEMPTS_MAX) : this.#sendAlone(ending);
  }

  /** Like `commit`, but joins the next transaction of the worker's loop. */
  commitWithClaim(ending: Ending): Promise<boolean> {
    const pending = this.#pending;
    if (pending === null) return this.commit(ending);
    this.#context.wake();
    return new Promise((resolve) => pending.push({ ending, resolve }));
  }

  /** Commits the waiting endings, and all later ones, without the loop. */
  stopBatching(): void {
    for (const { ending, resolve } of this.#pending ?? []) resolve(this.commit(ending));
    this.#pending = null;
  }

  async #share(ending: Ending, attemptsLeft: number): Promise<boolean> {
    const outcome = await this.#batcher.submit(ending, sharedPart(ending));
    return this.#settleShared(ending, outcome, attemptsLeft - 1);
  }

  // 2. Send

  /** Returns the endings for the loop to send with its next claim, or null if none waits. */
  takeBatch(countMax: number): EndingBatch | null {
    if (this.#pending === null || this.#pending.length === 0) return null;
    const count = countFitting(this.#pending, countMax, ({ ending }) => bytesOf(op.txn({ success: ending.writes })));
    const batch = this.#pending.splice(0, count);
    const endings = batch.map(({ ending }) => ending);
    const request = new EndingRequest(this.#context, endings);
    return {
      ids: endings.map(({ id }) => id),
      txn: request.txn,
      settle: (result) => void this.#settleWithClaim(batch, request.commit(result)),
    };
  }

  #sendShared(endings: readonly Ending[]): Promise<BatchOutcome> {
    const { store, stepMs } = this.#context;
    const request = new EndingRequest(this.#context, endings);
    const commit = new SharedCommit(request, (error) => this.#batcher.onError(error, endings.length));
    // A step is zero under a test's fake timers.
    return commit.run(store.clock, REVOKE_AFTER_STEPS * Math.max(stepMs(), 1));
  }

  #sendAlone(ending: Ending): Promise<boolean> {
    return new EndingRequest(this.#context, [ending]).commit();
  }

  // 3. Settle

  /** Settles the endings that were sent with a claim. A refusal may be due to any one of them, or to the claim. */
  async #settleWithClaim(batch: readonly Pending[], hasCommitted: Promise<boolean>): Promise<void> {
    let isCommitted = false;
    try {
      isCommitted = await hasCommitted;
    } catch (error) {
      if (!(error instanceof RefusedError)) {
        for (const { resolve } of batch) resolve(Promise.reject(error));
        return;
      }
    }
    for (const { ending, resolve } of batch) resolve(isCommitted || this.#sendAlone(ending));
  }

  /** @param attemptsLeft  the number of shared transactions that the ending may still join */
  #settleShared(ending: Ending, outcome: BatchOutcome, attemptsLeft: number): boolean | Promise<boolean> {
    if (typeof outcome === 'boolean') return outcome;
    if (outcome.cause === 'other') return this.#sendAlone(ending);
    return this.#isAnotherAtFault(ending, outcome).then((isAnother) =>
      isAnother && attemptsLeft > 0 ? this.#share(ending, attemptsLeft) : this.#sendAlone(ending),
    );
  }

  /**
   * Whether a read shows that another ending has made the shared transaction fail. Across shards, that is much cheaper
   * than to commit each ending alone.
   * @throws the transaction's error if this ending has a conflict
   */
  async #isAnotherAtFault({ holds, guards }: Ending, failure: BatchFailure): Promise<boolean> {
    const compares = failure.cause === 'conflict' ? guards : [holds];
    if (compares.length === 0) return true;
    const isCurrent = await commitIf(this.#context.store, compares, [], {}).catch(() => null);
    if (isCurrent === false && failure.cause === 'conflict') throw failure.error;
    return isCurrent === true;
  }
}
