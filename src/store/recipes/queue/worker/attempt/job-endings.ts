/**
 * Commits the **endings** that a worker writes itself. An ending is the write that finishes an attempt. The worker
 * writes all of them except the plain completions that its dispatcher stores. The methods appear in the order of the
 * steps:
 *
 * 1. **Route** the ending in one of three ways:
 *    - **In order** with the others, one batch at a time, if the handler has returned or thrown. Such an ending has
 *      none of the handler's writes. The order keeps a group's dead letters in sequence.
 *    - **Shared** with other completions (`completion-batcher.ts`), if the handler completes the job without writes
 *      of its own, or the worker has `batchCompletions`.
 *    - **Alone** otherwise. So a handler's writes get their own revision, which change feeds need if they resume
 *      from the next revision.
 * 2. **Send** one transaction (`ending-request.ts`). A batch is atomic, so that the totals stay exact. The
 *    transaction is retried until the store responds, except that a shared one is revoked (`shared-commit.ts`).
 * 3. **Settle** each ending of a batch. If the batch has not committed, and never will, the ending is retried alone,
 *    and so fails alone. It joins another batch only if a read shows that another ending was at fault.
 *
 * An ending is in at most one transaction that can still commit. If the outcome of that transaction cannot be known,
 * the ending rejects with `UnknownOutcomeError`, and is not sent again.
 */
import { RefusedError } from '../../../../client/kv/errors.ts';
import { commitIf } from '../../../../client/kv/transact/commit-if.ts';
import { BatchSize } from '../../../batch-size.ts';
import { bytesOf, countFitting } from '../../batches.ts';
import { LIMITS } from '../../limits.ts';
import { ThroughputCounter } from '../../records/throughput.ts';
import type { RoundTrips } from '../../round-trips.ts';
import { CompletionBatcher } from './completion-batcher.ts';
import { type Ending, EndingRequest, type EndingRequestContext, sharedPart } from './ending-request.ts';
import { ReceiptKeys } from './receipt-keys.ts';
import { type BatchFailure, SharedCommit } from './shared-commit.ts';

/** A shared transaction is revoked after this many times `RoundTrips.waitMs` without a response. */
const REVOKE_AFTER_WAITS = 8;
/** A completion commits alone after this many shared transactions have failed, so that others cannot starve it. */
const SHARED_ATTEMPTS_MAX = 3;

/**
 * True if the batch committed. False if it held a single job, which was cancelled. Otherwise the reason for its
 * failure.
 */
type BatchOutcome = boolean | BatchFailure;

interface Pending {
  readonly ending: Ending;
  resolve(isEnded: boolean | Promise<boolean>): void;
}

export interface EndingsOptions extends Omit<EndingRequestContext, 'receipts' | 'throughput'> {
  /** Whether completions may share a transaction even if they have operations. */
  readonly batchCompletions: boolean;
  readonly roundTrips: RoundTrips;
}

export class Endings {
  readonly #context: EndingsOptions & EndingRequestContext;
  readonly #batcher: CompletionBatcher<Ending, BatchOutcome>;
  /** Endings queued for the next ordered batch, or null if no ordered batch is in flight. */
  #pending: Pending[] | null = null;
  /**
   * Maximum size of an ordered batch. Halves after a batch that was too large, and grows by one after each accepted
   * batch.
   */
  readonly #size: BatchSize = new BatchSize(LIMITS.batchJobs);

  constructor(options: EndingsOptions) {
    const { store, keys, worker, roundTrips } = options;
    this.#context = {
      ...options,
      receipts: new ReceiptKeys(keys, worker),
      throughput: new ThroughputCounter(keys, worker),
    };
    this.#batcher = new CompletionBatcher<Ending, BatchOutcome>({
      clock: store.clock,
      waitMs: () => roundTrips.waitMs,
      commit: (endings) => (endings.length === 1 ? this.#sendAlone(endings[0]) : this.#sendShared(endings)),
    });
  }

  // 1. Route: in order, shared or alone

  /**
   * Commits the outcome of an attempt. Resolves with false if the job was cancelled.
   * @throws LeaseLostError or RefusedError if nothing was written, and UnknownOutcomeError if that cannot be known
   */
  commit(ending: Ending): Promise<boolean> {
    const mayShare = ending.total === 'completed' && (ending.operations.length === 0 || this.#context.batchCompletions);
    return mayShare ? this.#share(ending, SHARED_ATTEMPTS_MAX) : this.#sendAlone(ending);
  }

  /**
   * Commits the outcome of an attempt whose handler has returned or thrown. Outcomes are sent in order of arrival, one
   * batch at a time.
   */
  commitInOrder(ending: Ending): Promise<boolean> {
    const pending = this.#pending ?? [];
    if (this.#pending === null) void this.#sendInOrder(pending);
    return new Promise((resolve) => pending.push({ ending, resolve }));
  }

  async #share(ending: Ending, attemptsLeft: number): Promise<boolean> {
    const outcome = await this.#batcher.submit(ending, sharedPart(ending));
    return this.#settleShared(ending, outcome, attemptsLeft - 1);
  }

  // 2. Send

  async #sendInOrder(pending: Pending[]): Promise<void> {
    this.#pending = pending;
    await Promise.resolve(); // so that the handlers that end together share the first batch too
    while (pending.length > 0) {
      const count = countFitting(pending, this.#size.items, ({ ending }) => bytesOf(sharedPart(ending)));
      const batch = pending.splice(0, count);
      const endings = batch.map(({ ending }) => ending);
      await this.#settleInOrder(batch, new EndingRequest(this.#context, endings).commit());
    }
    this.#pending = null;
  }

  #sendShared(endings: readonly Ending[]): Promise<BatchOutcome> {
    const { store, roundTrips } = this.#context;
    const request = new EndingRequest(this.#context, endings);
    const commit = new SharedCommit(request, (error) => this.#batcher.onError(error, endings.length));
    return commit.run(store.clock, REVOKE_AFTER_WAITS * Math.max(roundTrips.waitMs, 1));
  }

  #sendAlone(ending: Ending): Promise<boolean> {
    return new EndingRequest(this.#context, [ending]).commit();
  }

  // 3. Settle each ending of a batch

  /**
   * Settles an ordered batch. If it fails, it is split, because any one of its jobs may have caused the rejection or
   * been cancelled.
   */
  async #settleInOrder(batch: readonly Pending[], committed: Promise<boolean>): Promise<void> {
    const mustSplit = await committed.then(
      (isCommitted) => {
        this.#size.resize(this.#size.items + 1);
        return !isCommitted;
      },
      (error) => {
        if (batch.length > 1) this.#size.halveIfTooLarge(error, batch.length);
        return error instanceof RefusedError;
      },
    );
    for (const { ending, resolve } of batch)
      resolve(mustSplit && batch.length > 1 ? this.#sendAlone(ending) : committed);
  }

  /**
   * Settles one ending of a shared batch, and sends it again if the batch failed.
   * @param attemptsLeft  the number of shared transactions that it may still join
   */
  #settleShared(ending: Ending, outcome: BatchOutcome, attemptsLeft: number): boolean | Promise<boolean> {
    if (typeof outcome === 'boolean') return outcome;
    if (outcome.cause === 'other') return this.#sendAlone(ending);
    return this.#isAnotherAtFault(ending, outcome).then((isAnother) =>
      isAnother && attemptsLeft > 0 ? this.#share(ending, attemptsLeft) : this.#sendAlone(ending),
    );
  }

  /**
   * Checks with a read whether another job caused the shared transaction to fail. Across shards, that is much cheaper
   * than committing each job alone.
   * @throws the transaction's error if this job has a conflict
   */
  async #isAnotherAtFault({ holds, guards }: Ending, failure: BatchFailure): Promise<boolean> {
    const compares = failure.cause === 'conflict' ? guards : [holds];
    if (compares.length === 0) return true;
    const isCurrent = await commitIf(this.#context.store, compares, [], {}).catch(() => null);
    if (isCurrent === false && failure.cause === 'conflict') throw failure.error;
    return isCurrent === true;
  }
}
