/** A worker's loop, for the lifetime of one lease. It sends one write at a time. */
import { assert } from '../../../../kernel/assert.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import type { Lease } from '../../../client/kv/lease.ts';
import { isOutageOf } from '../../../client/kv/outage-errors.ts';
import { Groups } from '../groups.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { type ClaimedJob, HeldJob } from './attempt/held-job.ts';
import { Endings } from './attempt/job-endings.ts';
import { Claimer } from './claim/claimer.ts';
import { Peers } from './claim/peers.ts';
import { WorkerTurns } from './claim/worker-turns.ts';
import { requeueStalledJobs } from './recovery/stalled-jobs.ts';
import { Registration } from './registration.ts';
import type { SessionContext, WorkerSettings } from './session-context.ts';
import { NEVER, TaskSchedule } from './task-schedule.ts';
import { workerName } from './worker-name.ts';
import { type WakeReason, WorkerWatches } from './worker-watches.ts';

/**
 * Maximum sleep. Due times are wall-clock times, and timers notice neither an adjusted clock nor a suspended machine.
 * Waking up only compares those times with the clock, and sends no request.
 */
const SLEEP_MS_MAX = 30_000;
/** How long another worker gets to finish a repair of the groups, unless it dies before. */
const REPAIR_WAIT_MS = 10_000;
const TASK_AFTER = {
  workerDied: 'requeueStalled',
  groupsUnchecked: 'repairGroups',
  jobCancelled: 'checkClaims',
} as const;

export interface WorkerSessionOptions<T> extends WorkerSettings<T> {
  readonly batchCompletions: boolean;
  /** Whether the worker lost its previous lease in an outage. */
  readonly isAfterOutage: boolean;
  /** Adds the job to `running`, and passes it to `JobRunner.run`. */
  start(job: HeldJob<T>, needsPermit: boolean): void;
  /** Called with each error that the loop survives. */
  onError(error: unknown): void;
}

export class WorkerSession<T> {
  readonly name: string;
  /** The jobs whose failure by their own fault has not been stored. */
  readonly failedIds: Set<string> = new Set();
  readonly #options: WorkerSessionOptions<T>;
  readonly #context: SessionContext;
  readonly #registration: Registration;
  readonly #claimer: Claimer;
  readonly #startedAtMs: number;
  #wakeUp: PromiseWithResolvers<void> = Promise.withResolvers();
  #isAsleep = false;
  /** Cancels the timer for a turn that the watch has shown during the loop's sleep. */
  #stopTurnTimer: (() => void) | null = null;

  constructor(store: KeyValueStore, keys: JobKeys, lease: Lease, options: WorkerSessionOptions<T>) {
    const { onError, running } = options;
    const worker = workerName(store.clock, lease.id);
    const peers = new Peers(keys, worker, options.limiter !== null);
    const turns = new WorkerTurns(store.clock, peers);
    this.name = worker;
    this.#options = options;
    this.#startedAtMs = store.clock.now();
    this.#context = {
      ...options,
      store,
      keys,
      lease,
      worker,
      peers,
      turns,
      tasks: new TaskSchedule(store.clock, onError),
      groups: new Groups(store, keys, worker, options.groupConcurrency),
      endings: new Endings({
        store,
        keys,
        lease,
        worker,
        onError,
        batchCompletions: options.batchCompletions,
        stepMs: () => turns.stepMs,
        wake: () => this.wake(),
      }),
      watches: new WorkerWatches(store, keys, peers, turns, (reason) => this.#onWatch(reason), onError),
      ownJobs: () => [...running.values()].filter((job) => job.worker === worker),
      start: (claimed, sentAtMs) => this.#start(claimed, sentAtMs),
    };
    this.#registration = new Registration(this.#context);
    this.#claimer = new Claimer(this.#context, this.#registration);
  }

  /** Runs until the lease is lost, or until the worker is closing and has no job left. */
  async run(): Promise<void> {
    const { lease, closing, watches, endings, dedicatedTo } = this.#context;
    lease.signal.addEventListener('abort', () => {
      for (const job of this.#context.ownJobs()) job.onLeaseLost(lease.signal.reason);
      this.wake();
    });
    watches.start(this.name, dedicatedTo);
    try {
      while (!this.#isOver()) {
        this.#wakeUp = Promise.withResolvers();
        const hasWorked = await this.#runOnce();
        if (!hasWorked && !this.#isOver()) await this.#sleep();
      }
    } finally {
      watches.close();
      if (!closing.aborted) watches.restartShared();
      endings.stopBatching();
    }
  }

  /** Resolves with false if there was nothing to claim or to commit. */
  async #runOnce(): Promise<boolean> {
    const { tasks } = this.#context;
    if (this.#registration.needsChecks) await this.#registration.checkIfDue();
    // The check can outlast the lease, and the worker would then take its own jobs for those of a crashed worker.
    if (this.#claimer.mayClaim) {
      await tasks.runIfReady('requeueStalled', () => this.#requeueStalledJobs(), NEVER);
      await tasks.runIfReady('repairGroups', () => this.#repairGroups(), NEVER);
    }
    return await this.#claimer.runOnce();
  }

  /** Waits until a task is due, or until a handler or a watch wakes the loop. */
  async #sleep(): Promise<void> {
    const { clock } = this.#context.store;
    const { readyAtMs } = this.#context.tasks;
    const atMs = Math.min(
      this.#registration.needsChecks ? readyAtMs.checkClaims : NEVER,
      this.#claimer.mayClaim ? Math.min(readyAtMs.requeueStalled, readyAtMs.repairGroups) : NEVER,
      this.#claimer.nextRunAtMs(),
    );
    const stopTimer = clock.after(Math.max(0, Math.min(atMs - clock.now(), SLEEP_MS_MAX)), () => this.wake());
    this.#isAsleep = true;
    await this.#wakeUp.promise;
    this.#isAsleep = false;
    stopTimer();
    this.#cancelTurnTimer();
  }

  wake(): void {
    this.#wakeUp.resolve();
  }

  /** Called when a job has ended outside the loop. */
  onSlotFreed(): void {
    this.#claimer.onSlotFreed();
    this.wake();
  }

  /** Revokes the lease, so that all jobs taken under it become available again. After an outage, its report comes first. */
  async endLease(): Promise<void> {
    if (!this.hadOutage) await this.#context.lease.close();
  }

  /** Whether the lease was lost because the store did not answer, although the event loop kept running. */
  get hadOutage(): boolean {
    return isOutageOf(this.#context.store, this.#context.lease.signal.reason);
  }

  get isCutOff(): boolean {
    return this.#registration.isCutOff;
  }

  #onWatch(reason: WakeReason): void {
    if (reason === 'turnsChanged') return this.#onTurnsChanged();
    if (reason === 'queueUnknown') this.#claimer.requireRead();
    else this.#context.tasks.schedule(TASK_AFTER[reason]);
    this.wake();
  }

  /** A sleeping worker only sets a timer for its next turn. So it depends on no other worker to be woken. */
  #onTurnsChanged(): void {
    if (!this.#isAsleep) return this.wake();
    const { clock } = this.#context.store;
    this.#cancelTurnTimer();
    this.#claimer.advanceTurns();
    const waitMs = this.#claimer.nextRunAtMs() - clock.now();
    if (waitMs <= 0) this.wake();
    else if (waitMs < SLEEP_MS_MAX) this.#stopTurnTimer = clock.after(waitMs, () => this.wake());
  }

  #cancelTurnTimer(): void {
    this.#stopTurnTimer?.();
    this.#stopTurnTimer = null;
  }

  async #requeueStalledJobs(): Promise<void> {
    const { store, keys, lease, completion } = this.#context;
    // The store keeps the leases of an outage for up to a TTL after it.
    const isRecent = store.clock.now() - this.#startedAtMs < 1_000 * lease.ttlSeconds;
    const mayHaveMore = await requeueStalledJobs(
      store,
      keys,
      completion.attempts,
      this.#options.isAfterOutage && isRecent,
    );
    if (!mayHaveMore) return;
    this.#context.tasks.schedule('requeueStalled');
    this.wake();
  }

  async #repairGroups(): Promise<void> {
    const { groups, tasks } = this.#context;
    const outcome = await groups.repair();
    if (outcome === 'deferred' && !tasks.isReady('repairGroups')) tasks.schedule('repairGroups', REPAIR_WAIT_MS);
  }

  #start(claimed: ClaimedJob, sentAtMs: number): void {
    const { store, lease, limiter, running } = this.#context;
    if (lease.signal.aborted) return; // the end of the lease returns the job
    assert(!running.has(claimed.stateKey.id), `job ${claimed.stateKey.id} was claimed while its handler is running`);
    const needsPermit = limiter !== null && store.clock.now() - sentAtMs > limiter.lateMs;
    this.#options.start(new HeldJob<T>(this.#context, claimed), needsPermit);
  }

  #isOver(): boolean {
    const { lease, closing, running, tasks } = this.#context;
    // A closing worker makes one more attempt to learn the outcome of its last claim.
    const mayHoldUnknownJob = this.#registration.revision === null && tasks.isReady('checkClaims');
    return lease.signal.aborted || (closing.aborted && running.size === 0 && !mayHoldUnknownJob);
  }
}
