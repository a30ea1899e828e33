/**
 * Groups the completions of `job.transact` and `job.done` into batches, as group commit does. Across shards, a batch
 * costs about as many commands as a single completion.
 *
 * A completion is sent at once unless a batch is in flight. It then waits for that batch's response, but only briefly,
 * because the batch may need a shard that is down.
 *
 * The compares of nested transactions see the state before the first write. So no completion in a batch may write a key
 * that another reads or writes. Completions of one hot key can never share a batch, and do not wait for each other.
 */
import type { Operation } from '../../../../api/kv_pb.ts';
import type { Lock } from '../../../../api/read-write-set.ts';
import { afterUnfaked } from '../../../../client/kv/after-unfaked.ts';
import type { Clock } from '../../../../client/kv/clock.ts';
import { BatchSize } from '../../../batch-size.ts';
import { bytesOf } from '../../batches.ts';
import { LIMITS } from '../../limits.ts';
import { LockSet, locksOf } from './lock-set.ts';

/**
 * etcd allows 128 operations along any path of nested lists. The batch's own list takes half of them, and a completion
 * with more than `COMPLETION_LOCKS_MAX` operations and compares might not fit into the other half.
 */
const BATCH_COMPLETIONS_MAX = 63;
const COMPLETION_LOCKS_MAX = 56;
/** Maximum number of key locks in a batch. A shard takes quadratic time to compare the locks of two transactions. */
const BATCH_LOCKS_MAX = 1_024;
/**
 * Maximum batch size as a fraction of `LIMITS.batchBytes`. Kept small, so that a batch on a slow link is not mistaken
 * for a blocked one.
 */
const BYTES_SHARE = 1 / 4;

export interface BatcherOptions<Completion, Outcome> {
  readonly clock: Clock;
  /** Returns the maximum time that the next batch waits for a batch in flight, in milliseconds. */
  waitMs(): number;
  commit(completions: readonly [Completion, ...Completion[]]): Promise<Outcome>;
}

interface Batch<Completion, Outcome> {
  readonly completions: [Completion, ...Completion[]];
  readonly locks: LockSet;
  bytes: number;
  /** Resolves when the batch is to be sent. */
  readonly due: PromiseWithResolvers<void>;
  /** Null until the batch is sent. */
  outcome: Promise<Outcome> | null;
}

export class CompletionBatcher<Completion, Outcome> {
  readonly #options: BatcherOptions<Completion, Outcome>;
  /** The batch that accepts new completions, or null. */
  #open: Batch<Completion, Outcome> | null = null;
  /** The batch in flight for which `#open` waits, or null. */
  #awaited: Batch<Completion, Outcome> | null = null;
  /** Maximum completions per batch. Once reduced, it never grows again under this lease. */
  readonly #size: BatchSize = new BatchSize(Math.min(BATCH_COMPLETIONS_MAX, LIMITS.batchJobs));

  constructor(options: BatcherOptions<Completion, Outcome>) {
    this.#options = options;
  }

  /**
   * Resolves with the outcome of the completion's batch.
   * @param operation  everything that the completion reads and writes
   */
  async submit(completion: Completion, operation: Operation): Promise<Outcome> {
    const locks = locksOf(operation);
    const bytes = bytesOf(operation);
    if (!this.#mayShare(locks, bytes)) return this.#options.commit([completion]);

    const batch = this.#join(completion, locks, bytes);
    await batch.due.promise;
    // The batch is sent from here, so that the request belongs to the trace of its first completion.
    batch.outcome ??= this.#send(batch);
    return batch.outcome;
  }

  /** Called when a batch of `count` completions has failed with an error. */
  onError(error: unknown, count: number): void {
    this.#size.halveIfTooLarge(error, count);
  }

  #mayShare(locks: readonly Lock[], bytes: number): boolean {
    if (locks.length > COMPLETION_LOCKS_MAX || bytes > BYTES_SHARE * LIMITS.batchBytes) return false;
    return !this.#open?.locks.conflictsWith(locks) && !this.#awaited?.locks.conflictsWith(locks);
  }

  #join(completion: Completion, locks: readonly Lock[], bytes: number): Batch<Completion, Outcome> {
    let batch = this.#open;
    if (batch !== null && this.#hasSpace(batch, locks, bytes)) {
      batch.completions.push(completion);
    } else {
      batch?.due.resolve();
      const due = Promise.withResolvers<void>();
      batch = { completions: [completion], locks: new LockSet(), bytes: 0, due, outcome: null };
      this.#open = batch;
      if (this.#awaited === null) due.resolve();
    }
    batch.locks.add(locks);
    batch.bytes += bytes;
    return batch;
  }

  #hasSpace(batch: Batch<Completion, Outcome>, locks: readonly Lock[], bytes: number): boolean {
    return (
      batch.completions.length < this.#size.items &&
      batch.locks.size + locks.length <= BATCH_LOCKS_MAX &&
      batch.bytes + bytes <= BYTES_SHARE * LIMITS.batchBytes
    );
  }

  #send(batch: Batch<Completion, Outcome>): Promise<Outcome> {
    const { clock, waitMs, commit } = this.#options;
    if (this.#open === batch) this.#open = null;
    this.#awaited = batch;
    const stopWaiting = (): void => {
      if (this.#awaited !== batch) return;
      this.#awaited = null;
      this.#open?.due.resolve();
    };
    const stopTimer = afterUnfaked(clock, waitMs(), stopWaiting);
    return commit(batch.completions).finally(() => {
      stopTimer();
      stopWaiting();
    });
  }
}
