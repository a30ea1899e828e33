/**
 * Assigns jobs to workers. Each job, in queue order, goes to the worker with the fewest jobs. A retry first prefers a
 * different host from the one on which it failed, and then a different process.
 */
import type { Permits } from '../../rate-limiter/permits.ts';
import { LIMITS } from '../limits.ts';
import type { Candidate } from '../records/queue-head.ts';
import type { IsolationRule } from '../worker/recovery/isolation.ts';
import { distance, failedWorker } from '../worker/worker-name.ts';
import type { AttachedWorker } from './attached-worker.ts';

/** A worker with a free slot. */
export interface Taker {
  readonly worker: AttachedWorker;
  /** Whether the worker's last message is recent enough to claim a job for it without a ping. */
  readonly isHeard: boolean;
  readonly isolation: IsolationRule;
  /** Number of the worker's jobs that will still be running after this dispatch step. */
  readonly stayingCount: number;
  /** Number of jobs assigned to the worker in this dispatch step. */
  takenCount: number;
}

export interface AssignmentRules {
  /** Maximum number of already waiting jobs to claim, not counting jobs that this step admits from groups. */
  readonly waitingMax: number;
  /** For each live worker of a cron, the id of the job that it is dedicated to, or '' if it takes any job. */
  readonly dedications: readonly string[];
  /** Whether the job must be skipped for now, for all workers. */
  isPassedOver(job: Candidate): boolean;
  /**
   * Whether to leave a retry to another dispatcher, which has a worker on a different host or process from the one
   * where the job failed.
   */
  isLeftToOtherHost(worker: AttachedWorker, job: Candidate): boolean;
  /** Returns the permits of the rate limit that applies to this worker and job, or null if none applies. */
  permitsFor(worker: AttachedWorker, job: Candidate): Permits | null;
}

interface AssignedJob {
  readonly job: Candidate;
  readonly worker: AttachedWorker;
  /** Whether the job consumes a rate-limit permit. */
  readonly isLimited: boolean;
}

export interface Assignment {
  /** The jobs to claim, in order. */
  readonly jobs: readonly AssignedJob[];
  /** Workers that must reply to a ping before they get their jobs. All later jobs wait too, to preserve the order. */
  readonly unheard: ReadonlySet<AttachedWorker>;
  readonly skippedCount: number;
  /** Whether every candidate was considered. */
  readonly isAtEnd: boolean;
  /** The rate limit from which the jobs take their permits. A step has at most one. */
  readonly permits: Permits | null;
  /** The rate limits that had no permit for some job. */
  readonly exhausted: ReadonlySet<Permits>;
  /** Number of jobs skipped because no permit was free, or because the step already uses a different rate limit. */
  readonly limitedCount: number;
}

/**
 * Assigns the candidate jobs to workers, in queue order.
 * @param takers  the workers with a free slot. If several have equally many jobs, the earlier one is preferred
 */
export function assignJobs(
  candidates: Iterable<Candidate>,
  takers: readonly Taker[],
  hasMore: boolean,
  rules: AssignmentRules,
): Assignment {
  const assigner = new Assigner(takers, rules);
  for (const job of candidates) if (!assigner.offer(job)) return assigner;
  assigner.isAtEnd = true;
  if (!hasMore) assigner.offerLastResort();
  return assigner;
}

class Assigner implements Assignment {
  readonly jobs: AssignedJob[] = [];
  readonly unheard: Set<AttachedWorker> = new Set();
  skippedCount = 0;
  isAtEnd = false;
  permits: Permits | null = null;
  readonly exhausted: Set<Permits> = new Set();
  limitedCount = 0;
  readonly #rules: AssignmentRules;
  /** Workers that can take another job, least loaded first. */
  readonly #takers: Taker[];
  /** The groups with a skipped job that has never started. Their later jobs are skipped too, to keep the order. */
  readonly #heldGroups: Set<string> = new Set();
  #waitingCount = 0;
  #bytes = 0;
  #permitCount = 0;

  constructor(takers: readonly Taker[], rules: AssignmentRules) {
    this.#takers = takers.toSorted((a, b) => a.stayingCount - b.stayingCount);
    this.#rules = rules;
  }

  /** Tries to assign a job. Returns false if this job and all later ones must wait for the next dispatch step. */
  offer(job: Candidate): boolean {
    const isTooMany = !job.isBlocked && this.#waitingCount >= this.#rules.waitingMax;
    const isTooLarge = this.#bytes > 0 && this.#bytes + job.bytes > LIMITS.batchBytes;
    if (isTooMany || isTooLarge || this.#takers.length === 0) return false;
    const { group, attempts } = job.progress;
    const isHeld = (group !== undefined && this.#heldGroups.has(group)) || this.#rules.isPassedOver(job);
    if (!isHeld && this.#assign(job)) return true;
    if (this.#takers.length === 0) return false;
    if (group !== undefined && attempts === 0) this.#heldGroups.add(group);
    this.skippedCount += 1;
    const mayLackPermit = this.exhausted.size > 0 || this.permits !== null;
    if (mayLackPermit && job.progress.producer?.rateLimit !== undefined) this.limitedCount += 1;
    return true;
  }

  offerLastResort(): void {
    if (this.#bytes > 0) return;
    for (const taker of this.#takers) {
      const job = taker.isolation.lastResort?.();
      if (job !== undefined) return this.#take(taker, job);
    }
  }

  /** Assigns the job to the first eligible worker. Returns false if there is none. */
  #assign(job: Candidate): boolean {
    const takers = this.#takers;
    const failedOn = failedWorker(job.progress);
    for (const taker of failedOn === null ? [...takers] : farthestFirst(takers, failedOn)) {
      const ruling = this.#judge(taker, job);
      if (ruling === 'skip') continue;
      takers.splice(takers.indexOf(taker), 1);
      if (ruling === 'stop') continue;
      this.#take(taker, job);
      const load = loadOf(taker);
      if (ruling === 'take' && load < taker.worker.hello.concurrency)
        takers.splice(takers.findLastIndex((other) => loadOf(other) <= load) + 1, 0, taker);
      return true;
    }
    return false;
  }

  #judge({ worker, isolation, takenCount }: Taker, job: Candidate): ReturnType<IsolationRule['judge']> {
    // A handler may outlive its claim, and must not run beside its job's next attempt.
    if (worker.running.has(job.id) || !this.#respectsDedications(worker, job.id)) return 'skip';
    if (this.#rules.isLeftToOtherHost(worker, job)) return 'skip';
    if (this.#hasPermit(worker, job)) return isolation.judge(job, takenCount);
    return worker.hello.rateLimit === undefined ? 'skip' : 'stop';
  }

  #hasPermit(worker: AttachedWorker, job: Candidate): boolean {
    const permits = this.#rules.permitsFor(worker, job);
    if (permits === null) return true;
    const isFree = permits.available > (permits === this.permits ? this.#permitCount : 0);
    if (!isFree) this.exhausted.add(permits);
    return isFree && permits === (this.permits ?? permits);
  }

  /**
   * A worker that is dedicated to one job, such as its own cron schedule, takes a different job only if no live worker is
   * dedicated to that job or takes any job.
   */
  #respectsDedications({ registration }: AttachedWorker, id: string): boolean {
    const own = registration?.dedicatedTo;
    return own === '' || own === id || !this.#rules.dedications.some((other) => other === id || other === '');
  }

  #take(taker: Taker, job: Candidate): void {
    const { worker, isHeard } = taker;
    taker.takenCount += 1;
    if (!job.isBlocked) this.#waitingCount += 1;
    this.#bytes += job.bytes;
    const permits = this.#rules.permitsFor(worker, job);
    this.permits ??= permits;
    if (permits !== null) this.#permitCount += 1;
    if (!isHeard) this.unheard.add(worker);
    if (this.unheard.size === 0) this.jobs.push({ job, worker, isLimited: permits !== null });
  }
}

function farthestFirst(takers: readonly Taker[], failedOn: string): Taker[] {
  const placed = takers.map((taker) => ({ taker, distance: distance(failedOn, taker.worker.hello.name) }));
  return placed.sort((a, b) => b.distance - a.distance).map(({ taker }) => taker);
}

function loadOf({ stayingCount, takenCount }: Taker): number {
  return stayingCount + takenCount;
}
