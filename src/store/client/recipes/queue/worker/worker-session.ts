/** A worker's loop, for the lifetime of one lease. docs/internals/queue.md explains it. */
import { assert } from '../../../../../kernel/assert.ts';
import { LeaseLostError, RefusedError } from '../../../kv/errors.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import type { Lease } from '../../../kv/lease.ts';
import { compare, op } from '../../../kv/operations.ts';
import { keysRead, type OperationResult, type TxnResult } from '../../../kv/results.ts';
import { isTransient } from '../../retry.ts';
import { isTooLarge } from '../batches.ts';
import { Groups } from '../groups.ts';
import { LIMITS } from '../limits.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { type ClaimedJob, type CompletionPolicy, HeldJob, type JobContext } from './held-job.ts';
import { JobChooser } from './job-chooser.ts';
import { type Claim, claimedJobs, claimOperation, type QueueHead, readHead, valueIn } from './job-claims.ts';
import { Endings } from './job-endings.ts';
import type { QueueLimiter } from './queue-limiter.ts';
import { requeueDueJobs, requeueStalledJobs } from './requeue.ts';
import { isFatal, isLeaseGone, isOutcomeUnknown } from './worker-errors.ts';
import { workerName } from './worker-name.ts';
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

export interface WorkerSessionOptions<T> {
  readonly limiter: QueueLimiter | null;
  readonly completion: CompletionPolicy;
  readonly concurrency: number;
  readonly groupConcurrency: number;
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
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #lease: Lease;
  readonly #options: WorkerSessionOptions<T>;
  readonly #name: string;
  readonly #endings: Endings;
  readonly #groups: Groups;
  readonly #chooser: JobChooser;
  readonly #watches: WorkerWatches;
  readonly #jobContext: JobContext;
  /** The monotonic time from which each task may run. */
  readonly #readyAtMs: Record<Task, number>;
  /** Mod revision of the worker's key. Null at the start and after an unknown outcome, until the key is written. */
  #registeredRevision: number | null = null;
  /** Halves when the store refuses a batch, and grows by one when it accepts one. */
  #batchJobs: number = LIMITS.batchJobs;
  #wakeUp: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(store: KeyValueStore, keys: JobKeys, lease: Lease, options: WorkerSessionOptions<T>) {
    const { completion, dedicatedTo, running, onError } = options;
    const worker = workerName(store.clock, lease.id);
    this.#store = store;
    this.#keys = keys;
    this.#lease = lease;
    this.#options = options;
    this.#name = worker;
    this.#endings = new Endings({ store, keys, lease, worker, onError, wake: () => this.wake() });
    this.#groups = new Groups(store, keys, options.groupConcurrency);
    this.#chooser = new JobChooser(store.clock, keys, { worker, dedicatedTo, running, attempts: completion.attempts });
    this.#jobContext = { store, keys, completion, endings: this.#endings };
    const now = store.clock.now();
    this.#readyAtMs = { check: now, stalled: NEVER, repair: NEVER, due: now, admit: now, claim: now };
    this.#watches = new WorkerWatches(store, keys, worker, (reason) =>
      reason === 'queueChanged' ? this.wake() : this.#schedule(TASK_AFTER[reason]),
    );
  }

  /** Revokes the lease, so that all jobs taken under it become available again. */
  endLease(): Promise<void> {
    return this.#lease.close();
  }

  wake(): void {
    this.#wakeUp.resolve();
  }

  /** Runs until the lease is lost, or until the worker is closing and has no job left. */
  async run(): Promise<void> {
    const { closing, running } = this.#options;
    const { signal } = this.#lease;
    signal.addEventListener('abort', () => {
      for (const job of this.#ownJobs()) job.lose(signal.reason);
      this.wake();
    });
    try {
      while (!signal.aborted && !(closing.aborted && running.size === 0 && this.#holdsNoUnknownJob())) {
        this.#wakeUp = Promise.withResolvers();
        await this.#sleepUntil(await this.#step());
      }
    } finally {
      this.#watches.close();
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
    const mayClaim = (): boolean => !closing.aborted && this.#registeredRevision !== null;
    if (mayClaim()) {
      await this.#attempt('stalled', NEVER, () => this.#requeueStalledJobs());
      await this.#attempt('repair', NEVER, () => this.#groups.repair());
    }
    const wantsJobs = mayClaim() && this.#freeSlots(this.#endings.pendingCount) > 0;
    const head = wantsJobs ? await this.#attempt('claim', 0, () => this.#prepareHead()) : null;
    if (await this.#commit(mayClaim() ? head : null)) return 0;
    return Math.min(
      isChecking() ? readyAtMs.check : NEVER,
      mayClaim() ? Math.min(readyAtMs.stalled, readyAtMs.repair) : NEVER,
      wantsJobs ? this.#nextChanceMs(head) : NEVER,
    );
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
    return [...this.#options.running.values()].filter(({ worker }) => worker === this.#name);
  }

  /**
   * Reads the jobs that this worker holds, after it has fenced any claim whose outcome is unknown. It aborts the
   * running jobs that are missing, and starts the others.
   */
  async #checkClaims(): Promise<void> {
    const keys = this.#keys;
    const workerKey = keys.worker(this.#name);
    const missing = new Map(this.#ownJobs().map((job) => [job.id, job]));
    const register = op.put(workerKey, this.#options.dedicatedTo, { lease: this.#lease });
    const reads = keys.stateRanges('active', this.#name).map((range) => op.get(range, { keysOnly: true }));
    const { succeeded, results, revision } = await this.#store.commit({
      compares:
        missing.size === 0 && this.#registeredRevision === null ? [] : [compare.version(workerKey).greaterThan(0)],
      success: this.#registeredRevision === null ? [register, ...reads] : reads,
    });
    if (!succeeded) throw new LeaseLostError(this.#lease.id, "the worker's key was deleted");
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
    if (await requeueStalledJobs(this.#store, this.#keys)) this.#schedule('stalled');
  }

  /** Reads the head of the queue, after moving to it the jobs that have become claimable. */
  async #prepareHead(): Promise<QueueHead> {
    const read = (): Promise<QueueHead> =>
      readHead(this.#store, this.#keys, {
        ...this.#chooser.needs(this.#freeSlots(this.#endings.pendingCount)),
        permits: this.#options.limiter?.permits,
      });
    const head = await read();
    const isDue = this.#keys.isQueue && head.dueMs <= this.#store.clock.date().getTime();
    if (head.isPaused || !(isDue || head.hasGroupRequests)) return head;
    if (head.hasGroupRequests) await this.#attempt('admit', 0, () => this.#groups.admit());
    for (let page = 0; isDue && page < DUE_PAGES_MAX; page += 1) {
      if (!(await this.#attempt('due', 0, () => requeueDueJobs(this.#store, this.#keys)))) break;
    }
    return read();
  }

  /** Returns the monotonic time at which a job may become claimable without a change that wakes the worker. */
  #nextChanceMs(head: QueueHead | null): number {
    if (head === null) return this.#readyAtMs.claim;
    if (head.isPaused) return NEVER;
    const { clock } = this.#store;
    const { limiter } = this.#options;
    const throttledMs = limiter === null ? 0 : Math.min(limiter.permits.retryAfterMs, limiter.rereadMs);
    const claimMs = limiter === null ? this.#chooser.nextChanceMs : clock.now() + (throttledMs || limiter.rereadMs);
    return Math.min(
      Math.max(clock.now() + (head.dueMs - clock.date().getTime()), this.#readyAtMs.due),
      head.hasGroupRequests ? this.#readyAtMs.admit : NEVER,
      head.first.length === 0 ? NEVER : Math.min(claimMs, this.#chooser.nextChanceMs),
    );
  }

  /** Commits the waiting endings together with a claim. Resolves with false if there was nothing to commit. */
  async #commit(head: QueueHead | null): Promise<boolean> {
    const batch = this.#endings.takeBatch(this.#batchJobs);
    const ending = batch?.ids ?? [];
    const claim = head && this.#prepareClaim(head, ending);
    if (head !== null) this.#watches.watchQueue(claim === null || !head.hasMore);
    if (batch === null && claim === null) return false;
    const sentAtMs = this.#store.clock.now();
    const success = [
      ...(batch === null ? [] : [batch.txn]),
      ...(claim === null ? [] : [claimOperation(this.#keys, claim)]),
    ];
    const sent = this.#store.commit({ success });
    batch?.settle(sent.then(({ results }) => nestedResult(results[0])));
    let result: TxnResult;
    try {
      result = await sent;
    } catch (error) {
      this.#onCommitFailed(error, claim, ending.length);
      return true;
    }
    this.#batchJobs = Math.min(this.#batchJobs + 1, LIMITS.batchJobs);
    if (batch !== null && nestedResult(result.results[0]).succeeded) {
      for (const id of ending) this.#options.running.delete(id);
    }
    const earlyMs = head === null ? 0 : head.startAtMs - this.#store.clock.now();
    if (earlyMs > 0) await this.#store.clock.wait(earlyMs);
    if (claim !== null) this.#onClaimed(claim, nestedResult(result.results.at(-1)), result.revision, sentAtMs);
    return true;
  }

  #prepareClaim(head: QueueHead, ending: readonly string[]): Claim | null {
    const registeredRevision = this.#registeredRevision;
    if (head.isPaused || registeredRevision === null) return null;
    const chosen = this.#chooser.choose(head, this.#freeSlots(ending.length), ending);
    const { limiter, completion } = this.#options;
    const permits = limiter?.permits.reserve(chosen.length) ?? null;
    if (chosen.length === 0 || (limiter !== null && permits === null)) return null;
    const startedAtMs = this.#store.clock.date().getTime();
    const jobs = chosen.slice(0, permits?.count);
    return { worker: this.#name, registeredRevision, jobs, startedAtMs, attemptsMax: completion.attempts, permits };
  }

  #onClaimed(claim: Claim, result: TxnResult, revision: number, sentAtMs: number): void {
    if (result.succeeded) {
      claim.permits?.committed(revision);
      for (const job of claimedJobs(this.#keys, claim, result, revision)) this.#start(job, sentAtMs);
    } else if (keysRead(result.results[0])[0]?.modRevision === claim.registeredRevision) {
      this.#chooser.onLostRace(this.#store.clock.now() - sentAtMs);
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

function nestedResult(result: OperationResult | undefined): TxnResult {
  assert(result?.type === 'txn', `a nested transaction has a result of type ${result?.type}`);
  return result;
}
