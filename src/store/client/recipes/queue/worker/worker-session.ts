/** A worker's loop, for the lifetime of one lease. docs/internals/queue.md explains it. */
import { assert } from '../../../../../kernel/assert.ts';
import { LeaseLostError, RefusedError } from '../../../kv/errors.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { ClientLease, type Lease } from '../../../kv/lease.ts';
import { compare, op } from '../../../kv/operations.ts';
import { keysRead, type OperationResult, type TxnResult } from '../../../kv/results.ts';
import { isTransient } from '../../retry.ts';
import { isTooLarge } from '../batches.ts';
import { Groups } from '../groups.ts';
import { LIMITS } from '../limits.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { type ClaimedJob, type CompletionPolicy, HeldJob, type JobContext } from './held-job.ts';
import { JobChooser } from './job-chooser.ts';
import {
  type Claim,
  claimableAtMs,
  claimedJobs,
  claimOperation,
  type HeadOptions,
  headReads,
  isNotOvertaken,
  type QueueHead,
  toHead,
  valueIn,
} from './job-claims.ts';
import { Endings } from './job-endings.ts';
import { EventLoopDelay } from './outages.ts';
import type { QueueLimiter } from './queue-limiter.ts';
import { requeueDueJobs, requeueStalledJobs } from './requeue.ts';
import { isFatal, isLeaseGone, isOutcomeUnknown } from './worker-errors.ts';
import { workerName } from './worker-name.ts';
import { WorkerTurns } from './worker-turns.ts';
import { WorkerWatches } from './worker-watches.ts';

const NEVER = Number.POSITIVE_INFINITY;
/** How long a task waits after an error that may pass at any moment, and after any other. */
const RETRY_DELAY_MS = { transient: 100, lasting: 1_000 };
/** How often a worker with jobs reads its claims. A cancellation on a full store leaves no notice. */
const CHECK_INTERVAL_MS = 1_000;
/** Due jobs must be in the queue for their priority to count, but claims wait for at most this many pages of them. */
const DUE_PAGES_MAX = 10;
/** Maximum sleep. Due times are wall-clock times, so they are read again in case the clock was adjusted. */
const SLEEP_MS_MAX = 3_600_000;
/** After this many claims without being idle, a worker stops watching a backlog, which saves it the events. */
const BUSY_CLAIMS = 16;
/** The time that a worker has to report an outage, in TTLs after the end of its lease. */
const GRACE_TTLS = 2;

export interface WorkerSessionOptions<T> {
  readonly limiter: QueueLimiter | null;
  readonly completion: CompletionPolicy;
  readonly concurrency: number;
  readonly groupConcurrency: number;
  /** Whether the worker lost its previous lease in an outage. */
  readonly isAfterOutage: boolean;
  /** See `JobChooser`. */
  readonly dedicatedTo: string;
  /** The jobs that take up the worker's slots, by id. A handler may outlive the lease under which it began. */
  readonly running: Map<string, HeldJob<T>>;
  /** Aborts when the worker must claim no more jobs. */
  readonly closing: AbortSignal;
  /**
   * Adds the job to `running`, runs its handler and records the outcome.
   * @param needsPermit  whether the handler must first wait for a new permit of the rate limit
   */
  start(job: HeldJob<T>, needsPermit: boolean): void;
  /** Called with each error that the loop survives. */
  onError(error: unknown): void;
}

/** The parts of a step. Each backs off by itself after an error, so that it does not hold up the others. */
type Task = 'check' | 'stalled' | 'repair' | 'due' | 'admit' | 'claim';

const TASK_AFTER = { workerDied: 'stalled', groupsUnchecked: 'repair', jobCancelled: 'check' } as const;

export class WorkerSession<T> {
  readonly name: string;
  /** The jobs whose failure by their own fault has not been stored. */
  readonly failedIds: Set<string> = new Set();
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #lease: Lease;
  readonly #options: WorkerSessionOptions<T>;
  readonly #endings: Endings;
  readonly #groups: Groups;
  readonly #chooser: JobChooser;
  readonly #turns: WorkerTurns;
  readonly #loopDelay: EventLoopDelay;
  readonly #startedAtMs: number;
  readonly #watches: WorkerWatches;
  readonly #jobContext: JobContext;
  /** The monotonic time from which each task may run. */
  readonly #readyAtMs: Record<Task, number>;
  /** Mod revision of the worker's key. Null at the start and after an unknown outcome, until the key is written. */
  #registeredRevision: number | null = null;
  /** Halves when the store refuses a batch, and grows by one when it accepts one. */
  #batchJobs: number = LIMITS.batchJobs;
  /** The head of the queue as the last commit read it. The compares of a claim check it. */
  #hint: QueueHead | null = null;
  /** Number of claims since the worker was idle. Null while it is idle: it found no job, and waits for a turn. */
  #claims: number | null = 0;
  /** Set by a change that may give the worker a job, but not a turn. */
  #mustRead = true;
  /** When the store last confirmed the worker's claims. */
  #checkedAtMs = 0;
  #hadOutage = false;
  #wakeUp: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(store: KeyValueStore, keys: JobKeys, lease: Lease, options: WorkerSessionOptions<T>) {
    const { completion, dedicatedTo, running, onError } = options;
    const worker = workerName(store.clock, lease.id);
    this.#store = store;
    this.#keys = keys;
    this.#lease = lease;
    this.#options = options;
    this.name = worker;
    this.#endings = new Endings({ store, keys, lease, worker, onError, wake: () => this.wake() });
    this.#groups = new Groups(store, keys, worker, options.groupConcurrency);
    this.#turns = new WorkerTurns(store.clock, keys, worker, options.limiter !== null);
    this.#loopDelay = new EventLoopDelay(store.clock, 1_000 * lease.ttlSeconds);
    this.#chooser = new JobChooser(store.clock, keys, this.#turns, {
      dedicatedTo,
      running,
      attempts: completion.attempts,
    });
    this.#jobContext = { store, keys, completion, lease, endings: this.#endings };
    const now = store.clock.now();
    this.#readyAtMs = { check: now, stalled: NEVER, repair: NEVER, due: now, admit: now, claim: now };
    this.#startedAtMs = now;
    this.#watches = new WorkerWatches(store, keys, this.#turns, (reason) => {
      if (reason === 'queueUnknown') this.#mustRead = true;
      if (reason === 'queueUnknown' || reason === 'turnsChanged') this.wake();
      else this.#schedule(TASK_AFTER[reason]);
    });
    this.#watches.start(worker, dedicatedTo);
  }

  /** Whether the lease was lost because the store did not answer, although the event loop kept running. */
  get hadOutage(): boolean {
    return this.#hadOutage;
  }

  /** Whether a worker with jobs is getting no answers, although its event loop is running. */
  get isCutOff(): boolean {
    return this.#store.clock.now() - this.#checkedAtMs > 2 * CHECK_INTERVAL_MS && !this.#loopDelay.wasBlocked;
  }

  /** Called when a job has ended outside the loop. */
  onSlotFreed(): void {
    this.#claims ??= 0;
    if (this.#hint?.waiting.length === 0) this.#hint = null;
    this.wake();
  }

  /** Revokes the lease, so that all jobs taken under it become available again. After an outage, its report comes first. */
  async endLease(): Promise<void> {
    if (!this.#hadOutage) await this.#lease.close();
  }

  wake(): void {
    this.#wakeUp.resolve();
  }

  /** Runs until the lease is lost, or until the worker is closing and has no job left. */
  async run(): Promise<void> {
    const { closing, running } = this.#options;
    const { signal } = this.#lease;
    signal.addEventListener('abort', () => {
      this.#hadOutage = ClientLease.hasTimedOut(this.#lease) && !this.#loopDelay.wasBlocked;
      for (const job of this.#ownJobs()) job.lose(signal.reason);
      this.wake();
    });
    const isOver = (): boolean =>
      signal.aborted || (closing.aborted && running.size === 0 && this.#holdsNoUnknownJob());
    try {
      while (!isOver()) {
        this.#wakeUp = Promise.withResolvers();
        const nextAtMs = await this.#step();
        if (!isOver()) await this.#sleepUntil(nextAtMs);
      }
    } finally {
      this.#watches.close();
      this.#loopDelay.stop();
      this.#endings.stopBatching();
    }
  }

  /** A closing worker makes one more attempt to learn the outcome of its last claim. */
  #holdsNoUnknownJob(): boolean {
    return this.#registeredRevision !== null || this.#readyAtMs.check > this.#store.clock.now();
  }

  /** Resolves with the monotonic time at which the next step is due, unless something wakes the worker before. */
  async #step(): Promise<number> {
    const { closing, running } = this.#options;
    const readyAtMs = this.#readyAtMs;
    const isChecking = (): boolean => running.size > 0 || this.#registeredRevision === null;
    if (isChecking()) await this.#attempt('check', CHECK_INTERVAL_MS, () => this.#checkClaims());
    // A step can outlast the lease, and would then take its own jobs for those of a crashed worker.
    const mayClaim = (): boolean =>
      !closing.aborted && !this.#lease.signal.aborted && this.#registeredRevision !== null;
    if (mayClaim()) {
      await this.#attempt('stalled', NEVER, () => this.#requeueStalledJobs());
      await this.#attempt('repair', NEVER, () => this.#groups.repair());
    }
    const wantsJobs = mayClaim() && this.#freeSlots(this.#endings.pendingCount) > 0;
    const hasWork = this.#untilTurnMs() <= 0 || this.#claims !== null || this.#mustRead;
    const head = wantsJobs && hasWork ? await this.#attempt('claim', 0, () => this.#prepareHead()) : null;
    if ((await this.#commit(mayClaim() ? head : null)) || head !== null) return 0;
    if (wantsJobs && !hasWork) this.#watches.watchQueue();
    const claimAtMs = hasWork ? readyAtMs.claim : this.#store.clock.now() + this.#untilTurnMs();
    return Math.min(
      isChecking() ? readyAtMs.check : NEVER,
      mayClaim() ? Math.min(readyAtMs.stalled, readyAtMs.repair) : NEVER,
      wantsJobs ? claimAtMs : NEVER,
    );
  }

  /** Turns stand still while the worker may not claim. */
  #untilTurnMs(): number {
    const waitMs = this.#watches.isPaused ? NEVER : this.#readyAtMs.claim - this.#store.clock.now();
    return waitMs > 0 ? waitMs : this.#turns.advance();
  }

  /** Runs a task if it is ready. Resolves with null if it is not, or if it fails in a way that the worker survives. */
  async #attempt<R>(task: Task, intervalMs: number, run: () => Promise<R>): Promise<R | null> {
    const nowMs = this.#store.clock.now();
    if (this.#readyAtMs[task] > nowMs) return null;
    this.#readyAtMs[task] = nowMs + intervalMs;
    try {
      return await run();
    } catch (error) {
      if (isFatal(error) || isLeaseGone(error)) throw error;
      this.#backOff(task, error);
      return null;
    }
  }

  #backOff(task: Task, error: unknown): void {
    this.#options.onError(error);
    this.#readyAtMs[task] = this.#store.clock.now() + RETRY_DELAY_MS[isTransient(error) ? 'transient' : 'lasting'];
  }

  #schedule(task: Task): void {
    this.#readyAtMs[task] = this.#store.clock.now();
    this.wake();
  }

  async #sleepUntil(atMs: number): Promise<void> {
    const { clock } = this.#store;
    if (atMs === 0) return;
    const stopTimer = clock.after(Math.max(0, Math.min(atMs - clock.now(), SLEEP_MS_MAX)), () => this.wake());
    await this.#wakeUp.promise;
    stopTimer();
  }

  /** @param ending  the number of jobs that end in the transaction of the claim */
  #freeSlots(ending: number): number {
    const { concurrency, running } = this.#options;
    return Math.min(concurrency - running.size + ending, this.#batchJobs);
  }

  #ownJobs(): HeldJob<T>[] {
    return [...this.#options.running.values()].filter(({ worker }) => worker === this.name);
  }

  /**
   * Reads the jobs that this worker holds, after it has fenced any claim whose outcome is unknown. It aborts the
   * running jobs that are missing, and starts the others.
   */
  async #checkClaims(): Promise<void> {
    const keys = this.#keys;
    const workerKey = keys.worker(this.name);
    const missing = new Map(this.#ownJobs().map((job) => [job.id, job]));
    const register = op.put(workerKey, this.#options.dedicatedTo, { lease: this.#lease });
    const reads = keys.stateRanges('active', this.name).map((range) => op.get(range, { keysOnly: true }));
    const sentAtMs = this.#store.clock.now();
    const { succeeded, results, revision } = await this.#store.commit({
      compares:
        missing.size === 0 && this.#registeredRevision === null ? [] : [compare.version(workerKey).greaterThan(0)],
      success: this.#registeredRevision === null ? [register, ...reads] : reads,
    });
    if (!succeeded) throw new LeaseLostError(this.#lease.id, "the worker's key was deleted");
    this.#checkedAtMs = this.#store.clock.now();
    if (this.#registeredRevision === null) this.#turns.onWrite(this.#checkedAtMs - sentAtMs);
    const unknown = results.flatMap(keysRead).filter(({ keyText }) => !missing.delete(keys.parse(keyText).id));
    for (const job of missing.values()) job.onClaimGone();
    for (const { key, keyText } of unknown) {
      const read = await this.#store.commit({ success: [op.get(key), op.get(keys.body(keys.parse(keyText).id))] });
      const [[kv] = [], [body] = []] = read.results.map(keysRead);
      if (kv === undefined) continue;
      const stateKey = { ...keys.readLeniently(kv), revision: kv.createRevision };
      this.#start({ stateKey, body: valueIn(body) }, Number.NEGATIVE_INFINITY);
    }
    this.#registeredRevision ??= revision;
  }

  async #requeueStalledJobs(): Promise<void> {
    const { completion, isAfterOutage } = this.#options;
    // The store keeps the leases of an outage for up to a TTL after it.
    const isRecent = this.#store.clock.now() - this.#startedAtMs < 1_000 * this.#lease.ttlSeconds;
    if (await requeueStalledJobs(this.#store, this.#keys, completion.attempts, isAfterOutage && isRecent))
      this.#schedule('stalled');
  }

  /** Returns the head of the queue, after moving to it the jobs that have become claimable. */
  async #prepareHead(): Promise<QueueHead> {
    const [store, keys, turns] = [this.#store, this.#keys, this.#turns];
    const head = this.#usableHint() ?? (await this.#readHead());
    if (head.isPaused) return head;
    let isChanged = false;
    if (head.requests.length > 0) {
      // Behind a backlog the admitted jobs are shared by their hash, which the store can filter.
      const slots = this.#watches.isWatching || isEmpty(head) ? this.#freeSlots(this.#endings.pendingCount) : 0;
      const outcome = await this.#attempt('admit', 0, () =>
        this.#groups.admit(head.requests, (kv) => turns.hasCome(kv, kv.valueText), slots),
      );
      if (outcome === 'lostRace') turns.onLostRace();
      isChanged = outcome === 'lostRace' || outcome === 'admitted';
    }
    const isDue = head.delayed.some(
      (kv) => claimableAtMs(store.clock, keys, kv) <= store.clock.date().getTime() && turns.hasCome(kv),
    );
    for (let page = 0; isDue && page < DUE_PAGES_MAX; page += 1) {
      if (!(await this.#attempt('due', 0, () => requeueDueJobs(store, keys)))) break;
    }
    return isChanged || isDue ? this.#readHead() : head;
  }

  /** Other workers soon take the first jobs, so beside them a hint is good only for this worker's share. */
  #usableHint(): QueueHead | null {
    const hint = this.#mustRead ? null : this.#hint;
    return hint !== null && (isEmpty(hint) || this.#turns.isSharing || this.#turns.share === null) ? hint : null;
  }

  /** A read for a share could leave out the job of a group that must start first. */
  #headOptions(count: number, isForShare: boolean): HeadOptions {
    const { groupConcurrency, limiter } = this.#options;
    const share =
      isForShare && this.#keys.isQueue && groupConcurrency === 1 && limiter === null ? this.#turns.share : null;
    return {
      share,
      limit: this.#chooser.limit(count) + (share === null && limiter === null ? this.#turns.jobsAhead : 0),
    };
  }

  async #readHead(): Promise<QueueHead> {
    const turns = this.#turns;
    const permits = this.#options.limiter?.permits;
    const options = this.#headOptions(
      this.#freeSlots(this.#endings.pendingCount),
      turns.isSharing && !this.#watches.isWatching,
    );
    const reads = headReads(this.#keys, options);
    this.#mustRead = false;
    turns.take();
    const { results, revision } = await this.#store.commit({ success: permits ? [...reads, permits.query] : reads });
    permits?.observe(keysRead(results.at(-1)));
    return toHead(this.#store.clock, this.#keys, options.limit, results.slice(0, reads.length), revision);
  }

  /**
   * Commits the waiting endings together with a claim, and reads the jobs for the next claim. Resolves with false if there
   * was nothing to commit.
   */
  async #commit(head: QueueHead | null): Promise<boolean> {
    const { clock } = this.#store;
    const { limiter, running } = this.#options;
    const batch = this.#endings.takeBatch(this.#batchJobs);
    const ending = batch?.ids ?? [];
    const claim = head && this.#prepareClaim(head, ending);
    if (head !== null || batch !== null) this.#hint = null;
    if (batch === null && claim === null) return false;
    this.#claims = (this.#claims ?? 0) + Number(claim !== null);
    if (this.#claims >= BUSY_CLAIMS && this.#turns.size > LIMITS.pageKeys) this.#watches.unwatchQueue();
    const sentAtMs = clock.now();
    if (running.size === ending.length) {
      this.#checkedAtMs = sentAtMs;
      if (claim !== null) this.#readyAtMs.check = sentAtMs + CHECK_INTERVAL_MS;
    }
    // The next claim is probably as large as this one could be.
    const count = Math.max(1, this.#freeSlots(ending.length));
    const next = this.#keys.isQueue && limiter === null ? this.#headOptions(count, true) : null;
    const writes = [
      ...(batch === null ? [] : [batch.txn]),
      ...(claim === null ? [] : [claimOperation(this.#keys, claim)]),
    ];
    const reads = next === null ? [] : [op.txn({ success: headReads(this.#keys, next) })];
    const sent = this.#store.commit({ success: [...writes, ...reads] });
    batch?.settle(sent.then(({ results }) => nestedResult(results[0])));
    let result: TxnResult;
    try {
      result = await sent;
    } catch (error) {
      this.#onCommitFailed(error, claim, ending.length);
      return true;
    }
    const { results, revision } = result;
    this.#turns.onWrite(clock.now() - sentAtMs);
    this.#batchJobs = Math.min(this.#batchJobs + 1, LIMITS.batchJobs);
    this.#hint = next && toHead(clock, this.#keys, next.limit, nestedResult(results.at(-1)).results, revision);
    if (batch !== null && nestedResult(results[0]).succeeded) for (const id of ending) running.delete(id);
    const earlyMs = head === null ? 0 : head.startAtMs - clock.now();
    if (earlyMs > 0) await clock.wait(earlyMs);
    if (claim !== null) this.#onClaimed(claim, nestedResult(results[writes.length - 1]), revision, sentAtMs);
    return true;
  }

  /** Without a claim the worker becomes idle, unless it needs a longer read. */
  #prepareClaim(head: QueueHead, ending: readonly string[]): Claim | null {
    const { clock } = this.#store;
    const { limiter, completion } = this.#options;
    const registeredRevision = this.#registeredRevision;
    assert(registeredRevision !== null, 'a worker must be registered before it claims jobs');
    const keepsTurns = this.#claims === null || this.#turns.isSharing;
    const chosen = head.isPaused ? [] : this.#chooser.choose(head, this.#freeSlots(ending.length), ending, keepsTurns);
    if (chosen === null) {
      this.#mustRead = true;
      return null;
    }
    const permits = limiter?.permits.reserve(chosen.length) ?? null;
    const jobs = limiter === null ? chosen : chosen.slice(0, permits?.count ?? 0);
    const last = jobs.at(-1);
    if (last === undefined) {
      this.#claims = null;
      if (limiter === null || chosen.length === 0) return null;
      this.#readyAtMs.claim = clock.now() + Math.min(limiter.permits.retryAfterMs, limiter.rereadMs);
      this.#turns.restart();
      return null;
    }
    const startedAtMs = clock.date().getTime();
    return {
      worker: this.name,
      registeredRevision,
      jobs,
      startedAtMs,
      permits,
      attemptsMax: completion.attempts,
      graceMs: GRACE_TTLS * 1_000 * this.#lease.ttlSeconds,
      conditions: head === this.#hint ? isNotOvertaken(this.#keys, last, head.revision, startedAtMs) : [],
    };
  }

  #onClaimed(claim: Claim, result: TxnResult, revision: number, sentAtMs: number): void {
    if (result.succeeded) {
      claim.permits?.committed(revision);
      for (const job of claimedJobs(this.#keys, claim, result, revision)) this.#start(job, sentAtMs);
    } else if (keysRead(result.results[0])[0]?.modRevision === claim.registeredRevision) {
      this.#turns.onLostRace();
      if (claim.conditions.length > 0) this.#mustRead = true;
    } else {
      this.#fence(); // the worker's key is gone, or a late copy of an earlier request has rewritten it
    }
  }

  /** The endings of a failed transaction see to themselves. */
  #onCommitFailed(error: unknown, claim: Claim | null, endings: number): void {
    if (claim !== null && isOutcomeUnknown(error)) this.#fence();
    const count = Math.max(claim?.jobs.length ?? 0, endings);
    if (count > 1) this.#batchJobs = Math.ceil(count / 2);
    if (claim === null || (error instanceof RefusedError && (endings > 0 || (count > 1 && isTooLarge(error))))) return;
    if (isFatal(error)) throw error;
    if (isTooLarge(error)) this.#chooser.onRefused(claim.jobs);
    this.#backOff('claim', error);
  }

  #fence(): void {
    this.#registeredRevision = null;
    this.#schedule('check');
  }

  /** @param sentAtMs  when the claim was sent */
  #start(claimed: ClaimedJob, sentAtMs: number): void {
    const { limiter, running, start } = this.#options;
    if (this.#lease.signal.aborted) return; // the end of the lease returns the job
    assert(!running.has(claimed.stateKey.id), `job ${claimed.stateKey.id} was claimed while its handler is running`);
    const needsPermit = limiter !== null && this.#store.clock.now() - sentAtMs > limiter.lateMs;
    start(new HeldJob<T>(this.#jobContext, claimed), needsPermit);
  }
}

function isEmpty({ waiting, first }: QueueHead): boolean {
  return waiting.length === 0 && first.length === 0;
}

function nestedResult(result: OperationResult | undefined): TxnResult {
  assert(result?.type === 'txn', `a nested transaction has a result of type ${result?.type}`);
  return result;
}
