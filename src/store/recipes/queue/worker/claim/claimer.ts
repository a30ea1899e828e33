/**
 * Claims jobs. `runOnce` is one claim, and the methods follow in its order:
 *
 * 1. **Read** the head of the queue, unless the worker has a hint: a head that was read during the last commit, or on a
 *    quiet queue the copy of its watch. A hint may be outdated, so a claim from it also requires that no job has
 *    overtaken those that it takes.
 * 2. **Promote** to `waiting/` the next jobs of groups with a free slot, and the delayed jobs that are due.
 * 3. **Choose** jobs for the free slots, and reserve their permits of the rate limit.
 * 4. **Commit** one request: the endings of the handlers that have returned, and the claim. A second request reads the
 *    next hint meanwhile. As part of the commit, that read would lock the queue's end against producers on other shards.
 * 5. **Start** the handlers.
 *
 * The claim moves all its jobs from `waiting/` to `active/WORKER/`, if their keys and the worker's are unchanged and the
 * queue is not paused. That alone gives a job one holder: turns, shares and hints only save requests. If the claim's
 * outcome is unknown, the worker claims nothing more until its `Registration` has found it out.
 *
 * A worker is **idle** from a choice that finds no job until its next commit or freed slot, and **busy** otherwise. Idle
 * workers avoid races by taking turns (`worker-turns.ts`), and busy ones by spreading over the backlog (`contention.ts`).
 */

import { assert } from '../../../../../kernel/assert.ts';
import type { Operation } from '../../../../api/kv_pb.ts';
import { RefusedError } from '../../../../client/kv/errors.ts';
import type { KeyValue } from '../../../../client/kv/key-value.ts';
import { keysRead, type OperationResult, type TxnResult } from '../../../../client/kv/results.ts';
import { isTooLarge } from '../../../../client/kv/transact/commit-if.ts';
import { BatchSize } from '../../../batch-size.ts';
import { LIMITS } from '../../limits.ts';
import type { StateKey } from '../../records/job-keys.ts';
import type { EndingBatch } from '../attempt/job-endings.ts';
import type { Registration } from '../registration.ts';
import type { SessionContext } from '../session-context.ts';
import { NEVER } from '../task-schedule.ts';
import { isFatal, isOutcomeUnknown } from '../worker-errors.ts';
import { type Claim, claimedJobs, claimOperation, isNotOvertaken } from './claim-operation.ts';
import { Contention, type Spreading } from './contention.ts';
import { dueMs, requeueDueJobs } from './due-jobs.ts';
import { JobChooser } from './job-chooser.ts';
import {
  afterClaim,
  type HeadOptions,
  headReads,
  isEmpty,
  type QueueHead,
  type Share,
  toHead,
  watchedHead,
} from './queue-head.ts';
import { readAhead } from './read-ahead.ts';

/** Due jobs must be in the queue for their priority to count, but claims wait for at most this many pages of them. */
const DUE_PAGES_MAX = 10;
/** After this many claims without being idle, a worker stops watching a backlog, which saves it the events. */
const BUSY_CLAIMS = 4;
/** More waiting jobs and group requests than this are a backlog. A group shows only one, however many jobs it has. */
const BACKLOG_KEYS = 16;
/** The time that a worker has to report an outage, in TTLs after the end of its lease. */
const GRACE_TTLS = 2;
/** The largest burst of freed slots that a hint allows for. A queue's only worker reads this many jobs further. */
const HINT_JOBS = 32;
const HINT_REUSE_MS = 100;

export class Claimer {
  readonly #session: SessionContext;
  readonly #registration: Registration;
  readonly #contention: Contention;
  readonly #chooser: JobChooser;
  /** Halves after a batch that has failed, and grows by one after a batch that has committed. */
  readonly #batchSize: BatchSize = new BatchSize(LIMITS.batchJobs);
  /** The head of the queue as it was read during the last commit, or as the watch shows it. */
  #hint: QueueHead | null = null;
  /** The revision of the latest head that did not come from the watch. */
  #readRevision = 0;
  /** An idle worker has found no job. It watches the queue, and looks again when a turn has come. */
  #isIdle = false;
  #nextTurnAtMs: number = NEVER;
  #claimsSinceIdle = 0;
  /** Whether the worker must read the queue, whatever its hint and its turns say. */
  #mustRead = true;
  #hasClaimedFromGroup = false;

  constructor(session: SessionContext, registration: Registration) {
    const { store, keys, peers, turns, completion, limiter } = session;
    this.#session = session;
    this.#registration = registration;
    this.#contention = new Contention(store.clock, keys, peers, turns, firstSpreading(session));
    this.#chooser = new JobChooser(store.clock, keys, {
      ...session,
      contention: this.#contention,
      attempts: completion.attempts,
      isRateLimited: limiter !== null,
    });
  }

  /** Resolves with false if there was nothing to read or to commit. */
  async runOnce(): Promise<boolean> {
    const { store, tasks, endings, turns, watches } = this.#session;
    this.#contention.expire();
    const head = this.#shouldRead() ? await tasks.runIfReady('claim', () => this.#readAndPromote()) : null;
    const batch = endings.takeBatch(this.#batchSize.items);
    if (head === null && batch === null) {
      if (this.#wantsJobs && this.#waitsForTurn) watches.watchQueue();
      return false;
    }

    if (head !== null && !head.isWatched) this.#readRevision = head.revision;
    const claim = head !== null && this.mayClaim ? this.#choose(head, batch?.ids ?? []) : null;
    this.#hint = null;
    if (batch === null && claim === null) return true;

    const sentAtMs = store.clock.now();
    const committing = this.#commit(batch, claim);
    const reading = this.#nextHint(head, batch?.ids.length ?? 0, claim?.jobs ?? []);
    const result = await committing;
    if (result === null) return true;

    if (claim !== null) {
      if (result.succeeded && head?.isWatched) turns.onClaimed(claim.jobs);
      if (result.succeeded) this.#start(claim, result, sentAtMs);
      else this.#onClaimLost(claim, result);
    }
    const hint = await reading;
    this.#hint = hint && afterClaim(hint, claim?.jobs ?? [], result);
    return true;
  }

  // 1. Read

  async #readAndPromote(): Promise<QueueHead> {
    this.#hint ??= this.#watchedHead();
    const head = this.#usableHint() ?? (await this.#read());
    this.#contention.onRead(head.revision);
    if (head.isPaused) return head;
    const hasAdmitted = head.requests.length > 0 && (await this.#admitFromGroups(head));
    const hasDueJobs = head.delayed.some((kv) => this.#isDueForThisWorker(kv));
    if (hasDueJobs) await this.#requeueDueJobs();
    return hasAdmitted || hasDueJobs ? this.#read() : head;
  }

  /**
   * Returns the watch's copy of a quiet queue, if it has only jobs that no other worker should be claiming, and that no
   * read has shown since. Otherwise the watch may be behind, and a read costs less than a lost claim.
   */
  #watchedHead(): QueueHead | null {
    const { store, keys, limiter, turns, watches } = this.#session;
    const { revision, isPaused } = watches;
    // A cron's claim needs the live workers, and a claim under a rate limit needs the permits.
    if (revision === null || isPaused || this.#mustRead || !keys.isQueue || limiter !== null) return null;
    const jobs = turns.ownJobsAfter(this.#readRevision);
    if (jobs === null || jobs.length > BACKLOG_KEYS) return null;
    turns.take();
    return watchedHead(store.clock, keys, jobs, revision);
  }

  /** Other workers soon take the first jobs of a read, so beside them it is good only for looking elsewhere. */
  #usableHint(): QueueHead | null {
    const hint = this.#hint;
    if (hint === null || this.#mustRead) return null;
    if (hint.isWatched || isEmpty(hint)) return hint;
    return this.#contention.isActive || this.#session.peers.count === 1 ? hint : null;
  }

  async #read(): Promise<QueueHead> {
    const { store, keys, turns, endings, limiter, watches } = this.#session;
    const permits = limiter?.permits;
    // A worker that watches the queue may have turns outside its share.
    const isForShare = this.#contention.isActive && !watches.isWatching && !this.#isIdle;
    const options = this.#headOptions(
      this.#freeSlots(endings.pendingCount),
      isForShare ? this.#contention.share : null,
    );
    const reads = headReads(keys, options);
    this.#mustRead = false;
    turns.take();
    const { results, revision } = await store.commit({ success: permits ? [...reads, permits.query] : reads });
    permits?.observe(keysRead(results.at(-1)));
    return toHead(store.clock, keys, options, results.slice(0, reads.length).map(keysRead), revision);
  }

  #headOptions(count: number, share: Share | null): HeadOptions {
    const { turns, limiter } = this.#session;
    const leftToOthers = share === null && limiter === null ? turns.jobsAhead : 0;
    return { share, limit: Math.max(this.#chooser.limit(count) + leftToOthers, this.#contention.window(count)) };
  }

  // 2. Promote

  /** Resolves with whether the queue has changed. */
  async #admitFromGroups(head: QueueHead): Promise<boolean> {
    const { tasks, groups, watches, endings } = this.#session;
    // Behind a backlog the admitted jobs are shared by their hash, which the store can filter.
    const slots = watches.isWatching || isEmpty(head) ? this.#freeSlots(endings.pendingCount) : 0;
    const isOwnTurn = ({ keyText, valueText }: KeyValue): boolean => this.#contention.isOwnTurn(keyText, valueText);
    const outcome = await tasks.runIfReady('admit', () => groups.admit(head.requests, isOwnTurn, slots));
    if (outcome === 'lostRace') this.#contention.onLostRace();
    return outcome === 'lostRace' || outcome === 'admitted';
  }

  #isDueForThisWorker(delayed: KeyValue): boolean {
    const { store, keys } = this.#session;
    const isDue = dueMs(keys, delayed) <= store.clock.date().getTime();
    return isDue && this.#contention.isOwnTurn(delayed.keyText);
  }

  async #requeueDueJobs(): Promise<void> {
    const { store, keys, tasks } = this.#session;
    for (let page = 0; page < DUE_PAGES_MAX; page += 1) {
      const mayHaveMore = await tasks.runIfReady('requeueDue', () => requeueDueJobs(store, keys));
      if (!mayHaveMore) return;
    }
  }

  // 3. Choose

  /** Without a claim the worker becomes idle, unless it needs another read. */
  #choose(head: QueueHead, ending: readonly string[]): Claim | null {
    const { store, keys, lease, worker, limiter, completion, tasks, turns } = this.#session;
    const registeredRevision = this.#registration.revision;
    assert(registeredRevision !== null, 'a worker must be registered before it claims jobs');
    const chosen = head.isPaused
      ? []
      : this.#chooser.choose(head, this.#freeSlots(ending.length), ending, this.#isIdle);
    if (chosen === null) {
      this.requireRead();
      return null;
    }

    const permits = limiter?.permits.reserve(chosen.length) ?? null;
    const jobs = limiter === null ? chosen : chosen.slice(0, permits?.count ?? 0);
    if (limiter !== null && chosen.length > 0 && jobs.length === 0) {
      tasks.schedule('claim', Math.min(limiter.permits.retryAfterMs, limiter.rereadMs));
      turns.restart();
    }
    const last = jobs.at(-1);
    if (last === undefined) {
      this.#isIdle = true;
      this.#claimsSinceIdle = 0;
      return null;
    }

    const startedAtMs = store.clock.date().getTime();
    return {
      worker,
      registeredRevision,
      jobs,
      permits,
      startedAtMs,
      attemptsMax: completion.attempts,
      graceMs: GRACE_TTLS * 1_000 * lease.ttlSeconds,
      conditions: head === this.#hint ? isNotOvertaken(keys, last, head, startedAtMs) : [],
    };
  }

  // 4. Commit

  /** Resolves with the result of the claim, if any, or null without a response. Batch and claim succeed independently. */
  async #commit(batch: EndingBatch | null, claim: Claim | null): Promise<TxnResult | null> {
    const { store, keys, turns, running } = this.#session;
    const ending = batch?.ids ?? [];
    this.#isIdle = false;
    if (claim !== null) this.#beforeClaim(ending.length);
    const parts: Operation[] = [];
    if (batch !== null) parts.push(batch.txn);
    if (claim !== null) parts.push(claimOperation(keys, claim));

    const sentAtMs = store.clock.now();
    const sent = store.commit({ success: parts });
    // etcd gives a nested transaction no revision.
    batch?.settle(sent.then(({ results, revision }) => ({ ...nestedResult(results[0]), revision })));
    let response: TxnResult;
    try {
      response = await sent;
    } catch (error) {
      this.#onCommitFailed(error, claim, ending.length);
      return null;
    }

    const { results, revision } = response;
    turns.onWrite(store.clock.now() - sentAtMs);
    this.#batchSize.resize(this.#batchSize.items + 1);
    // The claim has counted on these slots, so they cannot wait for `JobRunner.run` to return.
    if (batch !== null && nestedResult(results[0]).succeeded) for (const id of ending) running.delete(id);
    return claim === null ? response : { ...nestedResult(results.at(-1)), revision };
  }

  #beforeClaim(endingCount: number): void {
    const { running, turns, watches } = this.#session;
    this.#claimsSinceIdle += 1;
    const isBacklog = (): boolean => turns.size > LIMITS.pageKeys || turns.undelayedCount > BACKLOG_KEYS;
    if (this.#claimsSinceIdle >= BUSY_CLAIMS && isBacklog()) watches.unwatchQueue();
    if (running.size === endingCount) this.#registration.skipCheck();
  }

  /**
   * Resolves with null after an error, or if a read is of no use: a cron's next run is far off, permits change, and the
   * watch of a quiet queue also shows the next head.
   */
  async #nextHint(
    head: QueueHead | null,
    endingCount: number,
    claimed: readonly StateKey[],
  ): Promise<QueueHead | null> {
    const { store, keys, limiter, concurrency, peers } = this.#session;
    if (!keys.isQueue || limiter !== null || head?.isWatched) return null;
    // The next claim is probably as large as this one could be. Slots that are freed outside the loop come in bursts.
    const burst = endingCount > 0 ? 1 : Math.min(concurrency, HINT_JOBS);
    const count = Math.max(burst, this.#freeSlots(endingCount));
    // Without other workers, one read serves several small claims. But it would not show the groups that these free.
    const mayReuse = peers.count === 1 && !this.#hasClaimedFromGroup;
    if (mayReuse && head !== null && this.#servesAgain(head, claimed.length + count)) return head;

    const { share, limit } = this.#headOptions(mayReuse ? count + HINT_JOBS : count, this.#contention.share);
    // Only a claim finds out that a job is gone, so a first job that was passed over must be read again.
    const mayContinue = mayReuse && claimed[0]?.key === head?.waiting[0]?.key;
    return readAhead(store, keys, { share, limit: limit + claimed.length }, mayContinue ? head : null);
  }

  /** A head that is used again does not show the jobs that are added to groups, so it must be recent. */
  #servesAgain({ waiting, requests, readAtMs }: QueueHead, jobCount: number): boolean {
    const isRecent = this.#session.store.clock.now() - readAtMs < HINT_REUSE_MS;
    return isRecent && requests.length === 0 && waiting.length >= jobCount;
  }

  /** Handles only the claim, because `EndingBatch.settle` retries the endings. */
  #onCommitFailed(error: unknown, claim: Claim | null, endingCount: number): void {
    const count = Math.max(claim?.jobs.length ?? 0, endingCount);
    if (count > 1) this.#batchSize.halve(count);
    if (claim === null) return;
    if (isOutcomeUnknown(error)) this.#registration.invalidate();
    // The claim may succeed at once without the endings, or with fewer jobs.
    if (error instanceof RefusedError && (endingCount > 0 || (count > 1 && isTooLarge(error)))) return;
    if (isFatal(error)) throw error;
    if (isTooLarge(error)) this.#chooser.onRefused(claim.jobs);
    this.#session.tasks.backOff('claim', error);
  }

  // 5. Start

  #start(claim: Claim, result: TxnResult, sentAtMs: number): void {
    this.#contention.onClaimed();
    this.#hasClaimedFromGroup ||= claim.jobs.some(({ progress }) => progress.group !== undefined);
    claim.permits?.committed(result.revision);
    for (const job of claimedJobs(this.#session.keys, claim, result)) this.#session.start(job, sentAtMs);
  }

  #onClaimLost(claim: Claim, result: TxnResult): void {
    const [workerKey] = keysRead(result.results[0]);
    if (workerKey?.modRevision !== claim.registeredRevision) {
      this.#registration.invalidate(); // the key is gone, or a late copy of an earlier request has rewritten it
      return;
    }
    this.#contention.onLostRace();
    // A stream of urgent jobs could overtake every hint.
    if (claim.conditions.length > 0) this.requireRead();
  }

  // When to claim

  get mayClaim(): boolean {
    const { closing, lease } = this.#session;
    return !closing.aborted && !lease.signal.aborted && this.#registration.revision !== null;
  }

  /** Returns the monotonic time of the next `runOnce`, unless something wakes the worker before. */
  nextRunAtMs(): number {
    if (!this.#wantsJobs) return NEVER;
    return this.#waitsForTurn ? this.#nextTurnAtMs : this.#session.tasks.readyAtMs.claim;
  }

  requireRead(): void {
    this.#mustRead = true;
  }

  onSlotFreed(): void {
    this.#isIdle = false;
    if (this.#hint?.waiting.length === 0) this.#hint = null;
  }

  /**
   * Updates `nextRunAtMs`, and returns the time until the next turn, in milliseconds. Turns stand still while the worker
   * may not claim.
   */
  advanceTurns(): number {
    const { store, tasks, turns, watches } = this.#session;
    const waitMs = watches.isPaused ? NEVER : tasks.readyAtMs.claim - store.clock.now();
    const untilTurnMs = waitMs > 0 ? waitMs : turns.advance();
    this.#nextTurnAtMs = store.clock.now() + untilTurnMs;
    return untilTurnMs;
  }

  #shouldRead(): boolean {
    const untilTurnMs = this.advanceTurns();
    return this.#wantsJobs && (untilTurnMs <= 0 || !this.#waitsForTurn);
  }

  get #wantsJobs(): boolean {
    return this.mayClaim && this.#freeSlots(this.#session.endings.pendingCount) > 0;
  }

  get #waitsForTurn(): boolean {
    return this.#isIdle && !this.#mustRead;
  }

  /** @param endingCount  the number of jobs that end in the transaction of the claim */
  #freeSlots(endingCount: number): number {
    const { concurrency, running } = this.#session;
    return Math.min(concurrency - running.size + endingCount, this.#batchSize.items);
  }
}

function firstSpreading({ keys, limiter, groupConcurrency }: SessionContext): Spreading {
  // A cron has no backlog, and claims under a rate limit conflict whichever jobs they take.
  if (!keys.isQueue || limiter !== null) return 'none';
  // A read for a share could leave out the job of a group that must start first.
  return groupConcurrency === 1 ? 'share' : 'random';
}

function nestedResult(result: OperationResult | undefined): TxnResult {
  assert(result?.type === 'txn', `a nested transaction has a result of type ${result?.type}`);
  return result;
}
