import { preferredWorker } from '../../../api/queue-keys.ts';
import type { JobState, StateKey } from './job-keys.ts';

interface Candidate {
  readonly stateKey: StateKey;
  /**
   * This worker's place in the order in which workers try to claim this job. Rank 0, the preferred worker, tries at
   * once; higher ranks wait longer.
   */
  readonly rank: number;
  /** Monotonic time from which any worker may claim the job. */
  readonly dueMs: number;
  /** Monotonic time from which this worker may claim the job. */
  readonly claimableAtMs: number;
}

/**
 * Staggers the workers' attempts to claim a job. One worker (the job's preferred worker) may try at once, and the
 * number of workers that may try doubles after each interval of this length.
 */
const STAGGER_MS = 50;

/**
 * The claimable jobs that a worker knows of. To avoid a thundering herd, each job has a preferred worker that claims it
 * at once; the others try after a delay, in case that worker is busy or dead. This is only an optimization: the claim
 * transaction decides who gets the job.
 */
export class WaitingJobs {
  readonly #self: string;
  readonly #mayClaim: (id: string) => boolean;
  #workers: readonly string[] = [];
  /** This worker's index in `#workers`. */
  #position = -1;
  #jobs: Map<string, Candidate> = new Map();
  /** The last job in `#jobs`, which may have been deleted since. */
  #lastAdded: StateKey | null = null;
  /** Whether `#jobs` is in queue order. */
  #isSorted = true;
  #preferredWaiting = 0;

  /** @param mayClaim  whether this worker is currently allowed to claim the job with this id */
  constructor(self: string, mayClaim: (id: string) => boolean = () => true) {
    this.#self = self;
    this.#mayClaim = mayClaim;
  }

  /**
   * Replaces the known workers and jobs with a fresh read from the store. A job that was already known keeps the time
   * at which this worker may claim it.
   */
  replace(workers: readonly string[], stateKeys: Iterable<readonly [stateKey: StateKey, dueMs: number]>): void {
    const before = this.#jobs;
    this.#workers = workers.toSorted();
    this.#position = this.#workers.indexOf(this.#self);
    this.#jobs = new Map();
    this.#lastAdded = null;
    this.#isSorted = true;
    this.#preferredWaiting = 0;
    for (const [stateKey, dueMs] of stateKeys) {
      this.add(stateKey, dueMs);
      const [known, added] = [before.get(stateKey.key), this.#jobs.get(stateKey.key)];
      if (known?.stateKey.revision !== stateKey.revision || added === undefined) continue;
      this.#jobs.set(stateKey.key, {
        ...added,
        dueMs: Math.min(known.dueMs, added.dueMs),
        claimableAtMs: Math.min(known.claimableAtMs, added.claimableAtMs),
      });
    }
  }

  add(stateKey: StateKey, dueMs: number): void {
    const rank = this.#rank(stateKey.id);
    const steps = 32 - Math.clz32(rank);
    const candidate = { stateKey, rank, dueMs, claimableAtMs: dueMs + steps * STAGGER_MS };
    this.delete(stateKey.key);
    this.#jobs.set(stateKey.key, candidate);
    if (isPreferredWaiting(candidate)) this.#preferredWaiting += 1;
    if (this.#lastAdded !== null && inQueueOrder(this.#lastAdded, stateKey) > 0) this.#isSorted = false;
    this.#lastAdded = stateKey;
  }

  delete(key: string): void {
    const candidate = this.#jobs.get(key);
    if (candidate !== undefined && isPreferredWaiting(candidate)) this.#preferredWaiting -= 1;
    this.#jobs.delete(key);
  }

  /** Forgets the jobs in the `waiting` state for which another worker is first in line. */
  dropOthersWaiting(): void {
    for (const { stateKey, rank } of this.#jobs.values()) {
      if (rank !== 0 && stateKey.state === 'waiting') this.delete(stateKey.key);
    }
  }

  /** Whether this worker is first in line for the job with this id. */
  isPreferred(id: string): boolean {
    return this.#rank(id) === 0;
  }

  /** The fields of a range request that let the store leave out the jobs for which another worker is first in line. */
  get share(): { readonly workerCount: number; readonly workerIndex: number } {
    return { workerCount: this.#workers.length, workerIndex: this.#position };
  }

  /** Number of jobs in the `waiting` state for which this worker is first in line. */
  get preferredWaiting(): number {
    return this.#preferredWaiting;
  }

  get size(): number {
    return this.#jobs.size;
  }

  has(state: JobState): boolean {
    return this.#jobs.values().some(({ stateKey }) => stateKey.state === state);
  }

  /** Whether a job can be claimed now for which this worker is first in line (rank 0). */
  hasPreferred(nowMs: number): boolean {
    return this.#preferred(nowMs, 1).length > 0;
  }

  /**
   * Returns up to `limit` jobs of one priority that this worker may claim now, oldest first. Jobs for which it is not
   * first in line are returned only if no job is ready for which it is.
   */
  ready(nowMs: number, limit: number): StateKey[] {
    const preferred = this.#preferred(nowMs, limit);
    if (preferred.length > 0) return preferred;
    return this.#claimable(nowMs)
      .slice(0, limit)
      .map(({ stateKey }) => stateKey);
  }

  /** Monotonic time at which the next job becomes claimable, or Infinity if there is no job. */
  get nextMs(): number {
    return this.#available().reduce(
      (least, { claimableAtMs }) => Math.min(least, claimableAtMs),
      Number.POSITIVE_INFINITY,
    );
  }

  /** Of the due jobs of the highest priority, returns the first `limit` for which this worker is first in line. */
  #preferred(nowMs: number, limit: number): StateKey[] {
    this.#sort();
    const preferred: StateKey[] = [];
    let highest: number | null = null;
    for (const { stateKey, rank, dueMs } of this.#jobs.values()) {
      if (dueMs > nowMs || !this.#mayClaim(stateKey.id)) continue;
      highest ??= priorityOf(stateKey);
      if (priorityOf(stateKey) < highest) break;
      if (rank === 0 && preferred.push(stateKey) === limit) break;
    }
    return preferred;
  }

  #sort(): void {
    if (this.#isSorted) return;
    const sorted = [...this.#jobs.values()].sort((a, b) => inQueueOrder(a.stateKey, b.stateKey));
    this.#jobs = new Map(sorted.map((candidate) => [candidate.stateKey.key, candidate]));
    this.#lastAdded = sorted.at(-1)?.stateKey ?? null;
    this.#isSorted = true;
  }

  /** Returns the due jobs of the highest priority. A worker does not wait for its turn while they block other jobs. */
  #claimable(nowMs: number): Candidate[] {
    const due = [...this.#available()].filter(({ dueMs }) => dueMs <= nowMs);
    const highest = Math.max(...due.map(({ stateKey }) => priorityOf(stateKey)));
    const first = due.filter(({ stateKey }) => priorityOf(stateKey) === highest);
    return first.length < due.length ? first : first.filter(({ claimableAtMs }) => claimableAtMs <= nowMs);
  }

  #available(): IteratorObject<Candidate> {
    return this.#jobs.values().filter(({ stateKey }) => this.#mayClaim(stateKey.id));
  }

  /**
   * Returns this worker's place in the order in which workers try to claim a job; 0 is first. The order is the sorted
   * worker list, rotated by a hash of the job's id so that jobs are spread evenly.
   */
  #rank(id: string): number {
    const { length } = this.#workers;
    return length === 1 ? 0 : (this.#position - preferredWorker(id, length) + length) % length;
  }
}

function isPreferredWaiting({ stateKey, rank }: Candidate): boolean {
  return rank === 0 && stateKey.state === 'waiting';
}

function priorityOf({ progress }: StateKey): number {
  return progress.priority ?? 0;
}

/**
 * Within a priority, the jobs of dead workers come first, then delayed jobs that are due, then waiting jobs. That is the
 * states' text order.
 */
function inQueueOrder(a: StateKey, b: StateKey): number {
  if (priorityOf(a) !== priorityOf(b)) return priorityOf(b) - priorityOf(a);
  if (a.state !== b.state) return a.state < b.state ? -1 : 1;
  return a.ownerOrTime < b.ownerOrTime ? -1 : Number(a.ownerOrTime > b.ownerOrTime);
}
