/**
 * A worker for the lifetime of one lease. It starts the jobs that its dispatcher sends, and keeps checking that it runs
 * exactly the jobs that it holds in the store.
 *
 * Each dispatch step compares the mod revision of the worker's key. So the worker **registers** before each stream: it
 * rewrites that key, which fences the delayed steps of earlier streams. The same transaction reads the worker's receipt
 * and `active/WORKER/`, which show what those streams have committed.
 */
import { assert } from '../../../../kernel/assert.ts';
import { progressFormat } from '../../../api/calls/job-record.ts';
import type { StepResult } from '../../../api/calls/queue-messages.ts';
import { LeaseLostError } from '../../../client/kv/errors.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { ClientLease, type Lease } from '../../../client/kv/lease.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { isOutageOf } from '../../../client/kv/outage-errors.ts';
import { keysRead } from '../../../client/kv/results.ts';
import type { RateLimit } from '../../rate-limiter/permits.ts';
import { valueIn } from '../records/job-claims.ts';
import { isNewer, type JobKeys, type StateKey } from '../records/job-keys.ts';
import { rateLimitOf } from '../records/rate-limits.ts';
import { RoundTrips } from '../round-trips.ts';
import { NEVER, WakeUp } from '../wake-up.ts';
import type { CompletionPolicy } from './attempt/attempt-outcome.ts';
import { type ClaimedJob, HeldJob, type JobContext } from './attempt/held-job.ts';
import { Endings } from './attempt/job-endings.ts';
import { lateMs, QueueLimiter } from './attempt/queue-limiter.ts';
import { DispatcherClient } from './dispatcher-client.ts';
import { aloneMs } from './recovery/isolation.ts';
import { isFatal, isLeaseGone, isStoreFull, retryDelayMs } from './worker-errors.ts';
import { workerName } from './worker-name.ts';

/**
 * How often a worker with running jobs polls its claims. Needed because a cancellation writes no notice when the store
 * is over its quota.
 */
const CHECK_INTERVAL_MS = 1_000;
/** The time that a worker has to report an outage, in TTLs after the end of its lease. */
const GRACE_TTLS = 2;

export interface WorkerSessionOptions<T> {
  readonly rateLimit: RateLimit | undefined;
  readonly completion: CompletionPolicy;
  readonly concurrency: number;
  readonly groupConcurrency: number | undefined;
  readonly batchCompletions: boolean;
  /** The id of the one job that the worker is meant to run, or '' if it takes any job. */
  readonly dedicatedTo: string;
  /** The jobs that occupy the worker's slots, by id. A handler may outlive the lease under which it began. */
  readonly running: Map<string, HeldJob<T>>;
  /** Aborts when the worker must start no more jobs. */
  readonly closing: AbortSignal;
  /** Whether the worker has lost an earlier lease, and whether that was in an outage. */
  readonly hasLostLease: boolean;
  readonly isAfterOutage: boolean;
  /** Adds the job to `running`, and passes it to `JobRunner.run`. */
  start(job: HeldJob<T>, limiter: QueueLimiter | null): void;
  /** Called with each error of the store. A fatal error stops the worker before its jobs see the error. */
  onError(error: unknown): void;
}

export class WorkerSession<T> {
  /** The worker's name, which is new for each lease. */
  readonly name: string;
  /** Ids of jobs that failed through their own fault, and whose failure has not been stored yet. */
  readonly failedIds: Set<string> = new Set();
  readonly #options: WorkerSessionOptions<T>;
  readonly #context: JobContext;
  readonly #dispatcher: DispatcherClient;
  readonly #roundTrips: RoundTrips;
  readonly #wakeUp: WakeUp;
  readonly #startedAtMs: number;
  /**
   * Registration state. It is `broken` from the close of a stream until the next registration, during which the worker
   * may hold claims that it does not know about.
   */
  #state: 'new' | 'registered' | 'broken' = 'new';
  /** Acquires new rate-limit permits for jobs whose claim response arrived late. Null until needed. */
  #limiter: QueueLimiter | null = null;
  #checkAtMs = Number.NEGATIVE_INFINITY;
  /** When the store last confirmed the worker's claims. */
  #confirmedAtMs = 0;

  constructor(store: KeyValueStore, keys: JobKeys, lease: Lease, options: WorkerSessionOptions<T>) {
    const { onError, running, completion, batchCompletions } = options;
    const [worker, roundTrips] = [workerName(store.clock, lease.id), new RoundTrips(store.clock)];
    this.name = worker;
    this.#options = options;
    this.#roundTrips = roundTrips;
    this.#wakeUp = new WakeUp(store.clock);
    this.#startedAtMs = store.clock.now();
    this.#dispatcher = new DispatcherClient(store, keys, {
      onCompleted: (id) => running.delete(id),
      onJobs: (step) => this.#onJobs(step),
      onCancelled: () => this.#checkIn(0),
      onClosed: () => this.#wakeUp.wake(),
      onError,
      onEnded: (error) => this.#onStreamEnded(error),
    });
    const endings = new Endings({ store, keys, lease, worker, onError, batchCompletions, roundTrips });
    this.#context = { store, keys, lease, completion, endings, dispatcher: this.#dispatcher };
  }

  /** Runs until the lease is lost, or until the worker is closing and has no job left. */
  async run(): Promise<void> {
    const { store, lease } = this.#context;
    const { running } = this.#options;
    lease.signal.addEventListener('abort', () => {
      for (const job of this.#ownJobs()) job.onLeaseLost(lease.signal.reason);
      this.#wakeUp.wake();
    });
    try {
      while (!this.#isOver()) {
        const checkAtMs = running.size > 0 || this.#state !== 'registered' ? this.#checkAtMs : NEVER;
        if (checkAtMs <= store.clock.now()) await this.#check();
        else await this.#wakeUp.sleep(checkAtMs);
      }
    } finally {
      this.#dispatcher.finish();
    }
  }

  /**
   * Tells the dispatcher to stop claiming. Called when the worker begins to close, and after each job that finishes
   * later, because that job may be its last.
   */
  stopClaims(): void {
    this.#dispatcher.stopClaims();
    if (this.#state === 'broken') this.#checkIn(0);
    this.#wakeUp.wake();
  }

  /** Called when a job has freed its slot without being completed through the dispatcher. */
  onSlotFreed(id: string): void {
    this.#dispatcher.free(id);
    if (this.#options.closing.aborted) this.stopClaims();
  }

  /**
   * Revokes the lease, so that all jobs claimed under it become available again. Does nothing after an outage, which
   * must be reported first.
   */
  async endLease(): Promise<void> {
    if (!this.hadOutage) await this.#context.lease.close();
  }

  /** Whether the lease was lost because the store did not respond, although the event loop kept running. */
  get hadOutage(): boolean {
    return isOutageOf(this.#context.store, this.#context.lease.signal.reason);
  }

  /** Whether a worker with jobs is getting no responses from the store, although its event loop is running. */
  get isCutOff(): boolean {
    const { store, lease } = this.#context;
    return store.clock.now() - this.#confirmedAtMs > 2 * CHECK_INTERVAL_MS && ClientLease.couldRenew(lease);
  }

  #isOver(): boolean {
    const { store, lease } = this.#context;
    const { closing, running } = this.#options;
    // A closing worker tries once more to find the jobs that were claimed for it on a broken stream.
    const mayGetJob = this.#state === 'broken' ? this.#checkAtMs <= store.clock.now() : !this.#dispatcher.isClosed;
    return lease.signal.aborted || (closing.aborted && running.size === 0 && !mayGetJob);
  }

  /** Returns the running jobs that were claimed under this lease. */
  #ownJobs(): HeldJob<T>[] {
    return [...this.#options.running.values()].filter(({ worker }) => worker === this.name);
  }

  #onJobs({ jobs, token, sentAtMs }: StepResult): void {
    const { store, keys } = this.#context;
    const { running, closing } = this.#options;
    this.#roundTrips.onAnswer(sentAtMs);
    if (closing.aborted) this.#wakeUp.wake();
    if (jobs.length === 0) return;
    // If the worker has no other job, a successful claim confirms its state, so the next poll of its claims can wait.
    if (running.size === 0) {
      this.#confirmedAtMs = store.clock.now();
      this.#checkIn(CHECK_INTERVAL_MS);
    }
    for (const { id, progress: valueText, parsed, body } of jobs) {
      const progress = parsed ?? progressFormat.read({ keyText: id, valueText });
      const key = keys.stateKey('active', this.name, id, isNewer(progress));
      const stateKey: StateKey = {
        key,
        state: 'active',
        isBlocked: false,
        ownerOrTime: this.name,
        id,
        progress,
        revision: token,
      };
      this.#start({ stateKey, body }, sentAtMs);
    }
  }

  /**
   * Starts a claimed job.
   * @param sentAtMs  when the claim was sent, or -Infinity if that is unknown
   */
  #start(claimed: ClaimedJob, sentAtMs: number): void {
    if (this.#context.lease.signal.aborted) return; // the lease's expiry requeues the job
    assert(
      !this.#options.running.has(claimed.stateKey.id),
      `job ${claimed.stateKey.id} was claimed while its handler is running`,
    );
    this.#options.start(new HeldJob<T>(this.#context, claimed), this.#limiterIfLate(claimed.stateKey, sentAtMs));
  }

  #limiterIfLate({ progress }: StateKey, sentAtMs: number): QueueLimiter | null {
    const { store, keys } = this.#context;
    const limit = rateLimitOf(keys, this.#options.rateLimit, progress);
    if (limit === null || store.clock.now() - sentAtMs <= lateMs(limit.rate)) return null;
    if (this.#limiter?.name !== limit.name) this.#limiter = new QueueLimiter(store, limit);
    return this.#limiter;
  }

  #onStreamEnded(error: unknown): void {
    this.#state = 'broken';
    if (error !== null) this.#options.onError(error);
    this.#checkIn(error === null || this.#options.closing.aborted ? 0 : retryDelayMs(error));
  }

  #checkIn(delayMs: number): void {
    this.#checkAtMs = this.#context.store.clock.now() + delayMs;
    this.#wakeUp.wake();
  }

  async #check(): Promise<void> {
    this.#checkIn(CHECK_INTERVAL_MS);
    try {
      if (this.#state === 'registered') await this.#readClaims(false);
      else await this.#register();
    } catch (error) {
      this.#options.onError(error);
      if (isFatal(error) || isLeaseGone(error)) throw error;
      // A store over its quota rejects the registration, but still poll the claims, because running jobs can be
      // cancelled.
      if (isStoreFull(error) && this.#options.running.size > 0) await this.#readClaims(false).catch(() => {});
      this.#checkIn(retryDelayMs(error));
    }
  }

  async #register(): Promise<void> {
    const { store, lease, completion } = this.#context;
    const { concurrency, groupConcurrency, rateLimit, running, closing, hasLostLease, isAfterOutage } = this.#options;
    const { revision, unknown } = await this.#readClaims(true);
    for (const claimed of await Promise.all(unknown.map((claim) => this.#readJob(claim))))
      if (claimed !== null) this.#start(claimed, Number.NEGATIVE_INFINITY);
    const isFirst = this.#state === 'new';
    this.#state = 'registered';
    if (closing.aborted || lease.signal.aborted) return;

    const nowMs = store.clock.now();
    const ttlMs = 1_000 * lease.ttlSeconds;
    const stillAloneMs = (job: HeldJob<T>): number => Math.max(0, job.claimedAtMs + aloneMs(job.stalls) - nowMs);
    this.#dispatcher.open({
      name: this.name,
      revision,
      concurrency,
      attempts: completion.attempts,
      graceMs: GRACE_TTLS * ttlMs,
      groupConcurrency,
      rateLimit,
      running: Array.from(running.values(), (job) => ({ id: job.id, aloneMs: stillAloneMs(job) })),
      hasLostLease: hasLostLease && isFirst,
      // After an outage, the store may keep the other workers' leases for up to one more TTL.
      outageMs: isAfterOutage ? Math.max(0, this.#startedAtMs + ttlMs - nowMs) : 0,
      sentAtMs: nowMs,
    });
  }

  /**
   * Reads the worker's claims, and aborts the running jobs whose claim is gone. Resolves with the claims for which no
   * job is running.
   */
  async #readClaims(rewritesKey: boolean): Promise<{ readonly revision: number; readonly unknown: KeyValue[] }> {
    const { store, keys, lease } = this.#context;
    const key = keys.worker(this.name);
    const ownJobs = this.#ownJobs();
    const reads = keys.stateRanges('active', this.name).map((range) => op.get(range, { keysOnly: true }));
    const rewrite = [op.put(key, this.#options.dedicatedTo, { lease }), op.get(keys.stepReceipt(this.name))];
    const sentAtMs = store.clock.now();
    const txn = {
      compares: rewritesKey && ownJobs.length === 0 ? [] : [compare.version(key).greaterThan(0)],
      success: rewritesKey ? [...reads, ...rewrite] : reads,
    };
    const { succeeded, results, revision } = await store.commit(txn, { signal: lease.signal });
    if (!succeeded) throw new LeaseLostError(lease.id, "the worker's key was deleted");
    this.#confirmedAtMs = store.clock.now();
    if (rewritesKey) {
      this.#roundTrips.onAnswer(sentAtMs);
      this.#dispatcher.settle(keysRead(results.at(-1))[0]?.valueText);
    }

    const found = results.slice(0, reads.length).flatMap(keysRead);
    const claims = new Map(found.map((kv) => [keys.parse(kv.keyText).id, kv]));
    for (const job of ownJobs) {
      if (claims.get(job.id)?.createRevision === job.token) claims.delete(job.id);
      else job.onClaimGone();
    }
    return { revision, unknown: [...claims.values()] };
  }

  /** Reads a claimed job and its body. Resolves with null if the claim is gone. */
  async #readJob({ key, keyText }: KeyValue): Promise<ClaimedJob | null> {
    const { store, keys } = this.#context;
    const { results } = await store.commit({ success: [op.get(key), op.get(keys.body(keys.parse(keyText).id))] });
    const [[claim] = [], [body] = []] = results.map(keysRead);
    if (claim === undefined) return null;
    return { stateKey: { ...keys.readLeniently(claim), revision: claim.createRevision }, body: valueIn(body) };
  }
}
