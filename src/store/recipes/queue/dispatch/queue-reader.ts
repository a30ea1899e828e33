/**
 * Decides when a dispatcher polls for jobs. A poll, called a **look** in the code, gets the **head** of the queue,
 * which is its first waiting jobs, with as few reads as possible:
 *
 * - On a quiet queue, the head comes from the keys that the watch has cached (`queue-watch.ts`).
 * - With a backlog, a queue's only dispatcher reads ahead, so that one read serves several small steps.
 * - Otherwise the head is read from the store: always with groups, a rate limit or a cron, and after a conflict.
 */
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { LIMITS } from '../limits.ts';
import { dueMs, timeMs } from '../records/job-keys.ts';
import { type Candidate, type QueueHead, readHead } from '../records/queue-head.ts';
import { untilNextPermitMs } from '../records/rate-limits.ts';
import { NEVER } from '../wake-up.ts';
import { failedWorker } from '../worker/worker-name.ts';
import type { Assignment } from './assign-jobs.ts';
import type { AttachedWorker } from './attached-worker.ts';
import type { DispatchContext } from './dispatch-context.ts';
import { requeueDueJobs } from './due-jobs.ts';
import { GroupReader } from './group-reader.ts';
import { KnownPermits } from './known-permits.ts';
import { QueueWatch } from './queue-watch.ts';
import { RefusedItems } from './refused-items.ts';
import type { QueueRead, Step } from './step.ts';

/** Maximum number of pages of due jobs to requeue before a claim. They are requeued first so that their priority counts. */
const DUE_PAGES_MAX = 10;
/**
 * After this many consecutive steps that leave a backlog, the dispatcher stops its watch, to avoid processing the
 * events.
 */
const BUSY_STEPS = 4;
const READ_AHEAD_JOBS = 48;
/** The number of schedules and triggers that a cron's dispatcher reads to find those that its worker may take. */
const CRON_KEYS = 256;
const EXTRA_JOBS_DECAY = 0.9;
const CONFLICT_BACKOFF_MS_MAX = 100;
const LIMITED_LOOK_MS_MAX = 1_000;
const RETRY_EXTRA_TURNS = 4;

export class QueueReader {
  readonly #context: DispatchContext;
  readonly #watch: QueueWatch;
  readonly #permits: KnownPermits;
  readonly #refused: RefusedItems;
  readonly #groups: GroupReader;
  /** Whether to poll for jobs as soon as a slot is free, without waiting for a watch event. */
  #mustLook = true;
  /** Whether the next poll must read from the store instead of using a cached queue head. */
  #mustRead = true;
  /** Time at which a job that the last poll skipped may get a rate-limit permit. */
  #permitAtMs: number = NEVER;
  /** Whether the last poll left no job that a free worker could take. */
  #isDrained = false;
  /** The jobs that the last step has read but not claimed, or null if they cannot be reused. */
  #rest: QueueHead | null = null;
  /** Revision of the last read, or of the step that followed it. A watch cache older than this is stale. */
  #readRevision = 0;
  /** Number of additional jobs that the next read fetches, because recent polls had to skip some. */
  #extraJobs = 0;
  /** Number of consecutive steps that admitted or claimed jobs without draining the queue. */
  #busySteps = 0;

  constructor(context: DispatchContext) {
    const { store, keys, peers, roundTrips, wake } = context;
    this.#context = context;
    this.#permits = new KnownPermits(store, keys);
    this.#watch = new QueueWatch(store, keys, peers, roundTrips, {
      onChange: wake,
      onLost: (error) => {
        context.onWatchError(error);
        this.requireLook();
      },
    });
    this.#refused = new RefusedItems(store.clock);
    this.#groups = new GroupReader(context, this.#watch, this.#refused);
  }

  /** Stops the watch and discards the cached queue state. */
  reset(): void {
    this.#watch.stop();
    this.#readRevision = 0;
    this.#mustRead = true;
    this.#mustLook = true;
  }

  requireLook(): void {
    this.#mustLook = true;
    this.#context.wake();
  }

  onSlotsFreed(): void {
    this.#mustLook ||= !this.#isDrained || !this.#watch.hasCopy;
  }

  /** Returns the monotonic time of the next poll for jobs. */
  lookAtMs(hasFreedGroups: boolean): number {
    let atMs = NEVER;
    for (const worker of this.#context.workers) if (hasFreeSlot(worker)) atMs = Math.min(atMs, worker.blockedUntilMs);
    if (atMs === NEVER) return atMs;
    atMs = Math.max(atMs, this.#context.tasks.readyAtMs.look);
    if (this.#mustLook || hasFreedGroups) return atMs;
    return Math.max(atMs, Math.min(this.#permitAtMs, this.#watch.nextTurnAtMs()));
  }

  /** Called before the dispatcher sleeps. Starts the watch if a worker is free and nothing else will trigger a poll. */
  watchIfIdle(): void {
    if (this.#mustLook || this.#watch.hasCopy) return;
    const workers = [...this.#context.workers];
    if (workers.some(hasFreeSlot) && workers.every(({ pongDueAtMs }) => pongDueAtMs === NEVER)) this.#watch.start();
  }

  /**
   * Reads the head of the queue and the groups to check. Resolves with null if the queue is paused, or must be read
   * again.
   * @param freedGroups  the groups of the jobs that the step completes
   */
  async read(freedGroups: readonly string[], roomInStep: number): Promise<QueueRead | null> {
    const { store, keys, peers, workers } = this.#context;
    const nowMs = store.clock.now();
    const free = [...workers].filter((worker) => hasFreeSlot(worker) && worker.blockedUntilMs <= nowMs);
    for (const worker of free) this.#permits.of(worker);
    const slots = free.reduce((sum, { freeSlots }) => sum + freeSlots, 0);
    const wanted = Math.max(1, Math.min(roomInStep, slots));
    const mayUseCache = !this.#mustRead && keys.isQueue && !this.#permits.isInUse && freedGroups.length === 0;
    this.#watch.takeTurns();
    this.#mustLook = false;
    this.#mustRead = false;
    this.#permitAtMs = NEVER;
    this.#refused.expire(nowMs);

    let head = (mayUseCache ? this.#cachedHead(wanted) : null) ?? (await this.#readHead(wanted));
    this.#rest = null;
    if (!head.isPaused && head.delayed.some((kv) => this.#isOwnDueJob(kv))) {
      await this.#requeueDueJobs();
      head = await this.#readHead(wanted);
    }
    if (head.source === 'read') this.#readRevision = head.revision;
    if (head.isPaused) return null;

    const groups = await this.#groups.read(head, { workers: free, wanted, roomInStep, freedGroups });
    if (groups.type === 'returned') {
      this.#extraJobs = Math.max(this.#extraJobs, Math.min(4 * groups.count, LIMITS.pageKeys));
      this.onFailure();
      return null;
    }
    this.#mustRead ||= groups.checks.groups.length > 0;
    this.#mustLook ||= groups.hasMore;
    return {
      ...groups.checks,
      head,
      permitsFor: (worker, { progress }) => this.#permits.of(worker, progress),
      isLeftToOtherHost: (worker, job) => !peers.isAlone && this.#isLeftToOtherHost(worker, job),
      isRefused: (key) => this.#refused.has(key),
      isLeftToOthers: (key) => !peers.isAlone && this.#watch.isLeftToOthers(key),
    };
  }

  /**
   * Updates the polling state after a step.
   * @param revision  the revision at which the step's claims and admissions committed, or null if it had none
   */
  onStep({ head, groups }: QueueRead, { assignment, moves }: Step, revision: number | null): void {
    if (assignment === null) return;
    const { isAtEnd, skippedCount, limitedCount, unheard } = assignment;
    const extraJobs = this.#extraJobs;
    // The whole backlog may be waiting for a permit, so read ahead past at most one page of rate-limited jobs.
    const passedJobs = 2 * (skippedCount - limitedCount) + Math.min(2 * limitedCount, LIMITS.pageKeys);
    this.#extraJobs = Math.max(Math.floor(extraJobs * EXTRA_JOBS_DECAY), passedJobs);
    this.#isDrained = isAtEnd && !head.hasMore && skippedCount === 0 && unheard.size === 0;
    // A group check alone does not count as progress: a malformed check request survives it, and would cause a busy
    // loop.
    const hasMovedJobs = moves?.hasJobs ?? false;
    const mayContinue = hasMovedJobs ? !this.#isDrained : isAtEnd && head.hasMore && passedJobs > extraJobs;
    if (unheard.size === 0 && (hasMovedJobs || !mayContinue)) this.#awaitPermits(assignment, head);
    this.#mustLook ||= mayContinue && unheard.size === 0;
    this.#mustLook ||= moves?.mayAdmitMore ?? false;
    if (head.source !== 'watch' && revision !== null) this.#readRevision = revision;
    for (const { job } of moves?.claims ?? []) this.#watch.onClaimed(job);
    // Only a claim's compares detect a stale queue head, so a poll without claims must not cache the head.
    const hasClaims = revision !== null || unheard.size > 0;
    if (head.source !== 'watch' && hasClaims && skippedCount === 0 && groups.length === 0)
      this.#rest = { ...head, source: 'earlierRead', waiting: head.waiting.slice(moves?.claims.length ?? 0) };
    this.#busySteps = this.#isDrained || !hasMovedJobs ? 0 : this.#busySteps + 1;
    if (this.#busySteps >= BUSY_STEPS && this.#watch.hasBacklog) this.#watch.stop();
  }

  /** Called when a step conflicts with another write. Backs off, unless the cause was only a stale cache. */
  onConflict(read: QueueRead): void {
    const { store, tasks, peers } = this.#context;
    const mustBackOff = (read.head.source === 'read' || !peers.isAlone) && !store.clock.isFaked?.();
    if (mustBackOff) tasks.schedule('look', store.clock.random() * CONFLICT_BACKOFF_MS_MAX);
    this.#groups.onConflict(read);
    this.onFailure();
  }

  onFailure(): void {
    this.#mustLook = true;
    this.#mustRead = true;
  }

  /** Skips a job or group for a while after the store rejected its step, so that it does not block the queue. */
  passOver(item: string): void {
    this.#refused.add(item);
  }

  #cachedHead(wanted: number): QueueHead | null {
    if (this.#rest !== null && this.#rest.waiting.length >= wanted && this.#context.peers.isAlone) return this.#rest;
    return this.#watch.headSince(this.#readRevision);
  }

  #readHead(wanted: number): Promise<QueueHead> {
    const { store, keys, peers } = this.#context;
    const { afterGroup } = this.#groups;
    const readsAhead = peers.isAlone && !this.#permits.isInUse && this.#busySteps > 0 && afterGroup === null;
    const steps = readsAhead ? Math.max(1, Math.floor(READ_AHEAD_JOBS / wanted)) : 1;
    // Read one extra job, to detect whether the queue is drained.
    const limit = (keys.isQueue ? steps * wanted + 1 : CRON_KEYS) + this.#extraJobs;
    const onPermits = this.#permits.isInUse ? (buckets: readonly KeyValue[]) => this.#permits.observe(buckets) : null;
    return readHead(store, keys, { limit, afterGroup, onPermits });
  }

  /**
   * Whether to leave a newly due retry to workers farther from the host or process where it failed, until their
   * dispatchers have had their turn.
   */
  #isLeftToOtherHost(worker: AttachedWorker, job: Candidate): boolean {
    const { store, peers, roundTrips } = this.#context;
    const failedOn = failedWorker(job.progress);
    if (failedOn === null) return false;
    const turnsMs = (Math.ceil(Math.log2(peers.count)) + RETRY_EXTRA_TURNS) * roundTrips.waitMs;
    const waitedMs = store.clock.date().getTime() - timeMs(job);
    return waitedMs >= 0 && waitedMs < peers.fartherPlaces(failedOn, worker.hello.name) * turnsMs;
  }

  /**
   * Schedules the next poll for when a permit may be free. A worker whose own rate limit is exhausted gets no job until
   * then. A producer's limit blocks no worker, because other jobs may have no limit.
   */
  #awaitPermits({ exhausted, jobs }: Assignment, head: QueueHead): void {
    const { store, tasks, workers } = this.#context;
    let lookInMs = NEVER;
    for (const permits of exhausted) {
      const waitMs = untilNextPermitMs(permits);
      const limited = [...workers].filter((worker) => this.#permits.of(worker) === permits);
      for (const worker of limited) worker.blockedUntilMs = store.clock.now() + waitMs;
      if (limited.length === 0) lookInMs = Math.min(lookInMs, waitMs, LIMITED_LOOK_MS_MAX);
      else this.#mustLook = true;
    }
    if (lookInMs === NEVER) return;
    this.#permitAtMs = store.clock.now() + lookInMs;
    if (!head.hasMore || jobs.length > 0) return;
    // Most new jobs queue up behind this rate-limited backlog, so polling for each of them would find nothing.
    tasks.schedule('look', lookInMs);
    this.#mustLook = true;
  }

  #isOwnDueJob(delayed: KeyValue): boolean {
    const { store, keys } = this.#context;
    return dueMs(keys, delayed) <= store.clock.date().getTime() && !this.#watch.isLeftToOthers(delayed.keyText);
  }

  async #requeueDueJobs(): Promise<void> {
    const { store, keys, tasks } = this.#context;
    for (let page = 0; page < DUE_PAGES_MAX; page += 1) {
      const mayHaveMore = await tasks.runIfReady('requeueDue', () => requeueDueJobs(store, keys));
      if (!mayHaveMore) return;
    }
  }
}

function hasFreeSlot(worker: AttachedWorker): boolean {
  return worker.isAvailable && worker.freeSlots > 0;
}
