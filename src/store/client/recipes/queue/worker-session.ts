import { assert } from '../../../../kernel/assert.ts';
import type { Compare, Operation, RangeRequest } from '../../../api/kv_pb.ts';
import { AnswerGoneError, LeaseLostError, UnavailableError, UnknownOutcomeError } from '../../kv/errors.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import type { Lease } from '../../kv/lease.ts';
import { compare, op } from '../../kv/operations.ts';
import { keysRead, type TxnResult } from '../../kv/results.ts';
import type { Selection } from '../../kv/selection.ts';
import { StoppedError } from '../../kv/stopped.ts';
import { sortableTimestamp } from '../names.ts';
import { retryTransient } from '../retry.ts';
import { CompletionBatches } from './completion-batches.ts';
import { DueJobs } from './due-jobs.ts';
import { type ClaimedJob, type CompletionPolicy, HeldJob, type JobContext } from './held-job.ts';
import { type Claim, claimedJobs, claimOperation, isUnchanged } from './job-claims.ts';
import { type JobKeys, type JobState, type StateKey, timeMs } from './job-keys.ts';
import type { QueueLimiter } from './queue-limiter.ts';
import { RunningJobs } from './running-jobs.ts';
import { WaitingJobs } from './waiting-jobs.ts';

/** Maximum number of delayed jobs, and of waiting jobs, that one poll reads. */
const POLL_LIMIT = 128;
/**
 * Maximum number of claimable jobs to keep in memory. If watch events push the number above this, the worker stops
 * watching and reads the queue afresh.
 */
const CANDIDATES_MAX = 1_024;
/** Maximum number of waiting jobs in one page that is read ahead. A larger response tends to need a second request. */
const READ_AHEAD_MAX = 224;
/** For the store, leaving this many jobs out of a page is about as much work as returning one. */
const SKIPS_PER_READ = 8;
const RETRY_DELAY_MS = 100;
/**
 * A poll's result is trusted for this long. After that a busy worker polls again, because older jobs may have become
 * available.
 */
const POLL_FRESH_MS = 1_000;
/** Maximum sleep. Due times are wall-clock times, so they are recomputed in case the clock was adjusted. */
const SLEEP_MS_MAX = 3_600_000;

interface Poll {
  readonly revision: number;
  readonly atMs: number;
  readonly wallMs: number;
  readonly isPaused: boolean;
  /** Whether this worker has claimed jobs that it read ahead, and the others have reached where it was one poll earlier. */
  readonly areOthersClose: boolean;
  /** For each state of which the worker has read only a part, the last key that it has read. */
  readonly lastKeys: ReadonlyMap<JobState, string>;
}

export interface WorkerSessionOptions<T> {
  readonly limiter: QueueLimiter | null;
  readonly completion: CompletionPolicy;
  readonly concurrency: number;
  /**
   * The id of the one job that this worker is meant to run, such as its own cron schedule, or '' if it takes any job. A
   * dedicated worker takes a different job only if no live worker is dedicated to that job or takes any job.
   */
  readonly dedicatedTo: string;
  /** The number of jobs that the worker could start now. */
  freeSlots(): number;
  /** Whether a handler for this job is still running in the worker, under any lease. */
  isRunning(id: string): boolean;
  /**
   * Runs a job's handler, and records the outcome. Never rejects.
   * @param needsPermit  whether the handler must first wait for a new permit of the rate limit
   */
  start(job: HeldJob<T>, needsPermit: boolean): Promise<void>;
}

/**
 * Claims jobs for a worker during the lifetime of one lease.
 *
 * 1. Register: write the worker's key, attached to the lease.
 * 2. Poll: read the live workers and the claimable jobs. Those are waiting jobs, delayed jobs, and active jobs whose
 *    worker's key is gone.
 * 3. Claim: in a transaction, replace a job's state key with `active/WORKER/ID` if it is unchanged. Only one worker can
 *    succeed. The transaction also checks that the queue is not paused, and takes the permits of the rate limit. If the
 *    job is known from an earlier poll, it checks that no job has appeared that may have a higher priority.
 * 4. With free slots and nothing to claim, watch the queue. A busy worker does not watch, so it adds no load; it polls
 *    when a slot frees up.
 * 5. Complete: jobs whose handlers return or throw together share a transaction, which also claims as many new jobs.
 * 6. Read ahead: while the poll is fresh, read on from its last waiting job, and keep only the jobs for which this worker
 *    is first in line. Coterie leaves the others out of its response, and etcd does not. The next poll starts at the head
 *    of the queue again, and finds what slower workers have left.
 *
 * If the outcome of a claim is unknown, the worker registers again. Rewriting its key makes any delayed copy of the
 * claim fail, and reading its active jobs shows which claims succeeded.
 */
export class WorkerSession<T> {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #lease: Lease;
  readonly #options: WorkerSessionOptions<T>;
  readonly #name: string;
  readonly #waiting: WaitingJobs;
  /** The running jobs that were taken under this lease. */
  readonly #jobs: RunningJobs<T>;
  readonly #dueJobs: DueJobs;
  readonly #batches: CompletionBatches;
  readonly #jobContext: JobContext;
  /** The transactions with a claim that are in flight. */
  readonly #claimsInFlight: Set<Promise<unknown>> = new Set();
  /** True while the worker registers or polls. */
  #areClaimsSuspended = false;
  /** How many waiting jobs for which it is first in line this worker has tried to claim since the last poll. */
  #preferredSincePoll = 0;
  /** If true, the in-memory list lacks other workers' jobs, so a watch must not start from it. */
  #hasReadAhead = false;
  /** The key of the last job that this worker has claimed after reading ahead: now, and as of the last poll. */
  #lastClaimedAhead = '';
  #lastClaimedBeforePoll = '';
  /** Whether the store left other workers' jobs out of the last page that was read ahead. */
  #isShareKnownToStore = true;
  /** Whether the last poll found jobs of dead workers. */
  #hasOrphans = false;
  /**
   * For each live worker, the id of the job that it is dedicated to, or '' if it takes any job, as of the last poll.
   */
  #dedications: readonly string[] = [];
  /**
   * Mod revision of this worker's key. Every transaction that claims a job requires it to be unchanged, so rewriting
   * the key makes any delayed claim fail.
   */
  #registeredRevision = 0;
  /**
   * Whether the worker must write its key and read its active jobs before it claims more. True at the start, and after
   * a claim transaction whose outcome is unknown.
   */
  #mustRegister = true;
  #lastPoll: Poll = {
    revision: 0,
    atMs: Number.NEGATIVE_INFINITY,
    wallMs: 0,
    isPaused: false,
    areOthersClose: false,
    lastKeys: new Map(),
  };
  /** The revision of the last poll or watch event. */
  #seenRevision = 0;
  #stop: AbortSignal | null = null;
  #watch: AbortController | null = null;
  #wakeUp: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(store: KeyValueStore, keys: JobKeys, lease: Lease, options: WorkerSessionOptions<T>) {
    this.#store = store;
    this.#keys = keys;
    this.#lease = lease;
    this.#options = options;
    this.#name = lease.id.toString(16);
    this.#waiting = new WaitingJobs(this.#name, (id) => this.#mayClaim(id));
    this.#jobs = new RunningJobs(store, keys, lease, this.#name);
    this.#dueJobs = new DueJobs(store, keys);
    this.#batches = new CompletionBatches((completions, count) => this.#commitCompletions(completions, count));
    this.#jobContext = { store, keys, lease, completion: options.completion, batches: this.#batches };
  }

  /** Revokes the lease, so that all jobs taken under it become available again. */
  endLease(): Promise<void> {
    return this.#lease.close();
  }

  /** Wakes the main loop to check for work. */
  wake(): void {
    this.#wakeUp.resolve();
  }

  async run(stop: AbortSignal): Promise<void> {
    this.#stop = stop;
    stop.addEventListener('abort', () => this.wake(), { once: true });
    try {
      while (!stop.aborted) {
        this.#wakeUp = Promise.withResolvers();
        if (this.#mustRegister) await this.#withoutClaims(() => this.#register());
        if (this.#shouldReadAhead()) {
          await this.#readAhead();
          continue;
        }
        const freeSlots = this.#options.freeSlots();
        if (freeSlots > 0 && (await this.#claim(Math.min(freeSlots, this.#batches.jobsMax)))) continue;
        if (this.#shouldReadAhead()) continue; // after a poll that found none of this worker's jobs
        if (freeSlots > 0 && this.#hasReadAhead) this.#requestPoll();
        // A poll was requested while the worker was deciding what to claim.
        if (freeSlots > 0 && this.#lastPoll.atMs === Number.NEGATIVE_INFINITY) continue;
        if (freeSlots > 0) this.#startWatching();
        else this.#stopWatching();
        await this.#waitForWork();
      }
    } finally {
      this.#stopWatching();
    }
  }

  /** If jobs are ready for this worker, claims one for each completion in the same transaction. */
  #commitCompletions(completions: Operation, count: number): Promise<TxnResult> {
    const mayClaim =
      !this.#stop?.aborted && !this.#mustRegister && !this.#areClaimsSuspended && this.#hasPreferredJob();
    const claim = mayClaim ? this.#prepareClaim(count, false) : null;
    return claim === null ? this.#store.commit({ success: [completions] }) : this.#commitClaim(claim, [completions]);
  }

  /** Commits `operations` and a claim, and starts the claimed jobs before it resolves. */
  #commitClaim(claim: Claim, operations: readonly Operation[]): Promise<TxnResult> {
    const commit = async (): Promise<TxnResult> => {
      const sentAtMs = this.#store.clock.now();
      try {
        const result = await this.#store.commit({ success: [...operations, claimOperation(this.#keys, claim)] });
        this.#startClaimed(claim, result, sentAtMs);
        return result;
      } catch (error) {
        this.#requestPoll(); // the jobs may still be in the queue, but are no longer in memory
        if (isOutcomeUnknown(error)) this.#mustRegister = true;
        throw error;
      }
    };
    const committed = commit();
    const forget = (): boolean => this.#claimsInFlight.delete(committed);
    this.#claimsInFlight.add(committed);
    committed.then(forget, forget);
    return committed;
  }

  /** Runs `read` with no claim in flight, so that it cannot find a job that this worker is just claiming. */
  async #withoutClaims(read: () => Promise<void>): Promise<void> {
    this.#areClaimsSuspended = true;
    try {
      if (this.#claimsInFlight.size > 0) await Promise.allSettled(this.#claimsInFlight);
      await read();
    } finally {
      this.#areClaimsSuspended = false;
    }
  }

  async #waitForWork(): Promise<void> {
    if (this.#options.freeSlots() <= 0) return this.#wakeUp.promise;
    const { clock } = this.#store;
    const sleepMs = Math.max(this.#waiting.nextMs - clock.now(), this.#throttledMs());
    const stopTimer = clock.after(Math.min(sleepMs, SLEEP_MS_MAX), () => this.wake());
    await this.#wakeUp.promise;
    stopTimer();
  }

  /** Returns how long the rate limit makes this worker wait before it tries again, or 0. */
  #throttledMs(): number {
    const { limiter } = this.#options;
    return limiter === null ? 0 : Math.min(limiter.permits.retryAfterMs, limiter.rereadMs);
  }

  /** Writes the worker's key, then starts any job that this worker has claimed but is not running. */
  async #register(): Promise<void> {
    this.#mustRegister = false;
    const own = this.#keys.stateKeys('active', this.#name);
    const txn = {
      success: [op.put(this.#keys.worker(this.#name), this.#options.dedicatedTo, { lease: this.#lease }), op.get(own)],
    };
    const { revision, results } = await this.#retrying(() => this.#store.commit(txn));
    this.#registeredRevision = revision;
    if (this.#options.dedicatedTo === '') this.#jobs.watchCancellations();
    for (const stateKey of keysRead(results[1]).map((kv) => this.#keys.read(kv))) {
      if (this.#options.isRunning(stateKey.id)) continue;
      const check = { compares: [isUnchanged(stateKey)], success: [op.get(this.#keys.body(stateKey.id))] };
      const { succeeded, results } = await this.#retrying(() => this.#store.commit(check));
      // If the state key has changed, the job finished or was claimed again since the read above.
      if (succeeded)
        this.#start(
          { stateKey, body: keysRead(results[0])[0]?.valueText ?? '', previous: null },
          Number.NEGATIVE_INFINITY,
        );
    }
  }

  /** Stops trusting the in-memory list of claimable jobs. */
  #requestPoll(): void {
    this.#lastPoll = { ...this.#lastPoll, atMs: Number.NEGATIVE_INFINITY };
    this.#stopWatching();
    this.wake();
  }

  /** Tries to claim up to `limit` jobs. Returns false if no job is claimable now. */
  async #claim(limit: number): Promise<boolean> {
    const { clock } = this.#store;
    const rereadMs = this.#options.limiter?.rereadMs ?? Number.POSITIVE_INFINITY;
    if (this.#throttledMs() > 0 && clock.now() - this.#lastPoll.atMs >= rereadMs) this.#requestPoll();
    const mustPoll = this.#watch === null && !this.#hasPreferredJob();
    if (mustPoll) await this.#withoutClaims(() => this.#poll());
    if (this.#stop?.aborted || this.#mustRegister) return true;
    const claim = this.#prepareClaim(limit, mustPoll);
    if (claim === null) return false;
    try {
      await this.#commitClaim(claim, []);
    } catch (error) {
      const mayRetry =
        isOutcomeUnknown(error) || (error instanceof UnavailableError && !(error instanceof StoppedError));
      if (!mayRetry && !this.#batches.shrinkAfter(error, claim.jobs.length)) throw error;
    }
    return true;
  }

  /**
   * Whether a job can be claimed now for which this worker is first in line, according to the watch or a recent poll.
   */
  #hasPreferredJob(): boolean {
    const nowMs = this.#store.clock.now();
    const isFresh = this.#watch !== null || nowMs - this.#lastPoll.atMs < POLL_FRESH_MS;
    return isFresh && this.#waiting.hasPreferred(nowMs);
  }

  /**
   * Picks up to `limit` jobs to claim, and removes them from the in-memory list of claimable jobs. They stay removed
   * even if the claim fails.
   */
  #prepareClaim(limit: number, hasJustPolled: boolean): Claim | null {
    const keys = this.#keys;
    const ready = this.#waiting.ready(this.#store.clock.now(), limit);
    const [first] = ready;
    if (first === undefined) return null;
    const { limiter } = this.#options;
    const permits = limiter?.permits.reserve(ready.length) ?? null;
    if (limiter !== null && permits === null) return null;
    const jobs = ready.slice(0, permits?.count);
    const conditions = [
      compare.modRevision(keys.worker(this.#name)).equals(this.#registeredRevision),
      compare.version(keys.paused).equals(0),
      ...(hasJustPolled ? [] : this.#nothingOutranks(first.progress.priority ?? 0)),
    ];
    // Under a rate limit a lost race must use no permit. Without a watch, it leads to a poll anyway.
    const isAllOrNone = permits !== null || (this.#watch === null && !hasJustPolled);
    const preferredBefore = this.#waiting.preferredWaiting;
    for (const { key } of jobs) this.#waiting.delete(key);
    this.#preferredSincePoll += preferredBefore - this.#waiting.preferredWaiting;
    if (this.#hasReadAhead) this.#lastClaimedAhead = first.key;
    const { lastKeys } = this.#lastPoll;
    const needsPoll = (state: JobState): boolean =>
      !this.#waiting.has(state) && !(state === 'waiting' && this.#mayReadAhead());
    if (lastKeys.keys().some(needsPoll)) this.#requestPoll();
    else if (lastKeys.size > 0) this.#stopWatching();
    return { worker: this.#name, jobs, conditions, isAllOrNone, permits };
  }

  /** Requires that no waiting job has a higher priority, and that no delayed job is due that this worker has not seen. */
  #nothingOutranks(priority: number): Compare[] {
    const keys = this.#keys;
    const noneWaiting = compare.version(keys.waitingAbove(priority)).equals(0);
    if (this.#watch !== null) return [noneWaiting];
    const delayedAt = (wallMs: number): string => keys.stateKeys('delayed', sortableTimestamp(1_000 * wallMs)).prefix;
    const { wallMs } = this.#lastPoll;
    const nowMs = Math.max(wallMs, this.#store.clock.date().getTime());
    const newlyDue = { from: delayedAt(wallMs - POLL_FRESH_MS), to: delayedAt(nowMs + 1) };
    return [noneWaiting, compare.modRevision(newlyDue).lessThan(this.#seenRevision + 1)];
  }

  /** Starts the jobs whose claim succeeded. Other workers claimed the rest first. */
  #startClaimed(claim: Claim, { revision, results }: TxnResult, sentAtMs: number): void {
    const jobs = claimedJobs(this.#keys, claim, results.at(-1), revision);
    if (jobs !== null) claim.permits?.committed(revision);
    // Without a watch, a lost race is the only sign that a worker has joined, or is helping this one.
    if (jobs === null || (jobs.length < claim.jobs.length && this.#watch === null)) this.#requestPoll();
    for (const job of jobs ?? []) this.#start(job, sentAtMs);
  }

  /** @param sentAtMs  when the claim was sent */
  #start(claimed: ClaimedJob, sentAtMs: number): void {
    const { limiter, isRunning, start } = this.#options;
    // If the lease is lost, the job is available to every worker again.
    if (isRunning(claimed.stateKey.id) || this.#lease.signal.aborted) return;
    const job = new HeldJob<T>(this.#jobContext, claimed);
    const needsPermit = limiter !== null && this.#store.clock.now() - sentAtMs > limiter.lateMs;
    this.#jobs.add(job);
    void start(job, needsPermit).then(() => this.#jobs.delete(job));
  }

  #mayClaim(id: string): boolean {
    const { dedicatedTo, isRunning } = this.#options;
    if (isRunning(id)) return false;
    return dedicatedTo === '' || dedicatedTo === id || !this.#dedications.some((other) => other === id || other === '');
  }

  /** Reads the live workers and the claimable jobs at one revision. */
  async #poll(): Promise<void> {
    const keys = this.#keys;
    const { clock } = this.#store;
    const permits = this.#options.limiter?.permits;
    const keysOnly = !this.#hasOrphans;
    const success = [
      op.get(keys.paused),
      op.get({ prefix: keys.worker() }),
      op.get(keys.stateKeys('active'), { keysOnly }),
      firstKeys(keys.stateKeys('delayed'), POLL_LIMIT),
      firstKeys(keys.stateKeys('waiting'), POLL_LIMIT),
      ...(permits === undefined ? [] : [permits.query]),
    ];
    const wallMs = clock.date().getTime();
    const { revision, results } = await this.#retrying(() => this.#store.commit({ success }));
    const [paused = [], workers = [], active = [], delayed = [], waiting = [], used = []] = results.map(keysRead);
    const names = workers.map(({ keyText }) => keyText.slice(keys.worker().length));
    if (!names.includes(this.#name)) throw new LeaseLostError(this.#lease.id, "the worker's key was deleted");
    permits?.observe(used);
    const isPaused = paused.length > 0;
    const read = (kvs: readonly KeyValue[]): StateKey[] => (isPaused ? [] : kvs.map((kv) => keys.read(kv)));
    const pages = [read(delayed), read(waiting)];
    const lastOfPages = pages.flatMap((page) => page.slice(POLL_LIMIT - 1));
    const isBacklogDue = lastOfPages.some((last) => last.state === 'delayed' && timeMs(last) <= wallMs);
    if (isBacklogDue && (await this.#retrying(() => this.#dueJobs.promote()))) return this.#poll();
    const orphans = active.filter(({ keyText }) => !names.includes(keys.parse(keyText).ownerOrTime));
    this.#hasOrphans = orphans.length > 0;
    if (this.#hasOrphans && keysOnly) return this.#poll();
    this.#dedications = workers.map(({ valueText }) => valueText);
    this.#waiting.replace(
      names.filter((_, index) => this.#dedications[index] === this.#options.dedicatedTo),
      [...read(orphans), ...pages.flat()].map((stateKey) => [stateKey, this.#dueMs(stateKey)]),
    );
    const lastKeys = new Map(lastOfPages.map(({ state, key }) => [state, key]));
    const hasClaimedAhead = this.#lastClaimedAhead !== this.#lastClaimedBeforePoll;
    const areOthersClose = hasClaimedAhead && (waiting[0]?.keyText ?? '') > this.#lastClaimedBeforePoll;
    this.#lastClaimedBeforePoll = this.#lastClaimedAhead;
    this.#lastPoll = { revision, atMs: clock.now(), wallMs, isPaused, areOthersClose, lastKeys };
    this.#seenRevision = revision;
    this.#preferredSincePoll = 0;
    this.#hasReadAhead = false;
  }

  /**
   * A worker that found none of its own jobs at the head of the queue is ahead of the others. Unless they are close
   * behind, it helps them instead.
   */
  #mayReadAhead(): boolean {
    const { lastKeys, atMs, areOthersClose } = this.#lastPoll;
    if (this.#options.limiter !== null || !lastKeys.has('waiting')) return false;
    if (this.#preferredSincePoll === 0 && !areOthersClose) return false;
    return this.#store.clock.now() - atMs < POLL_FRESH_MS;
  }

  /** A worker keeps enough of its own jobs in memory to fill its slots twice, unless its jobs are too slow to need them. */
  #shouldReadAhead(): boolean {
    const wanted = Math.min(Math.max(1, this.#preferredSincePoll), 2 * this.#options.concurrency, READ_AHEAD_MAX);
    return this.#watch === null && this.#waiting.preferredWaiting < wanted && this.#mayReadAhead();
  }

  async #readAhead(): Promise<void> {
    const keys = this.#keys;
    const lastKeys = new Map(this.#lastPoll.lastKeys);
    const after = lastKeys.get('waiting');
    assert(after !== undefined, 'a worker reads ahead only after a full page of waiting jobs');
    const { share } = this.#waiting;
    const skipsPerJob = this.#isShareKnownToStore ? share.workerCount - 1 : 0;
    const limit = Math.ceil(READ_AHEAD_MAX / (1 + skipsPerJob / SKIPS_PER_READ));
    const success = [{ ...firstKeys(keys.waitingAfter(after), limit), ...share }];
    const page = keysRead((await this.#retrying(() => this.#store.commit({ success }))).results[0]);
    if (!this.#hasReadAhead) this.#waiting.dropOthersWaiting();
    this.#hasReadAhead = true;
    const nowMs = this.#store.clock.now();
    const own = page.filter(({ keyText }) => this.#waiting.isPreferred(keys.idIn(keyText)));
    for (const kv of own) this.#waiting.add(keys.read(kv), nowMs);
    this.#isShareKnownToStore = own.length === page.length;
    const last = page[limit - 1];
    if (last === undefined) lastKeys.delete('waiting');
    else lastKeys.set('waiting', last.keyText);
    this.#lastPoll = { ...this.#lastPoll, lastKeys };
  }

  /** Returns when a job becomes claimable, in monotonic time. */
  #dueMs({ state, ownerOrTime }: Pick<StateKey, 'state' | 'ownerOrTime'>): number {
    const { clock } = this.#store;
    return clock.now() + (state === 'delayed' ? Math.max(0, timeMs({ ownerOrTime }) - clock.date().getTime()) : 0);
  }

  #startWatching(): void {
    if (this.#watch !== null) return;
    const watch = new AbortController();
    this.#watch = watch;
    void this.#followChanges(watch.signal).finally(() => {
      if (this.#watch !== watch) return;
      this.#requestPoll();
    });
  }

  #stopWatching(): void {
    this.#watch?.abort();
    this.#watch = null;
  }

  /**
   * Watches the queue from the last poll's revision, and updates the in-memory list of claimable jobs. Returns when a
   * new poll is needed: the set of workers changed, the queue was paused or resumed, the list grew too long, a page of
   * jobs ran out, or the watch failed.
   */
  async #followChanges(signal: AbortSignal): Promise<void> {
    try {
      const keys = this.#keys;
      const { revision: polled, isPaused, lastKeys } = this.#lastPoll;
      for await (const { keyText, kv, revision } of this.#store.watch(keys.watchedRange, {
        revision: polled + 1,
        signal,
      })) {
        if (keyText === keys.paused || keyText.startsWith(keys.worker()) || this.#waiting.size > CANDIDATES_MAX) return;
        if (isPaused) continue;
        this.#seenRevision = revision;
        const stateKey = kv && keys.read(kv);
        if (stateKey === null) this.#waiting.delete(keyText);
        // A job beyond the page that was read must not overtake the unread jobs before it.
        else if (stateKey.state !== 'failed' && keyText <= (lastKeys.get(stateKey.state) ?? keyText)) {
          this.#waiting.add(stateKey, this.#dueMs(stateKey));
        }
        if (lastKeys.keys().some((state) => !this.#waiting.has(state))) return;
        this.wake();
      }
    } catch {
      await this.#store.clock.wait(RETRY_DELAY_MS, signal).catch(() => {});
    }
  }

  #retrying<R>(operation: () => Promise<R>): Promise<R> {
    return retryTransient(this.#store.clock, this.#lease.signal, operation);
  }
}

/** Reads the first keys of a range, without the cost of counting the rest. */
function firstKeys(range: Selection, limit: number): RangeRequest {
  return { ...op.get(range, { limit }), uncounted: true };
}

function isOutcomeUnknown(error: unknown): boolean {
  return error instanceof UnknownOutcomeError || error instanceof AnswerGoneError;
}
