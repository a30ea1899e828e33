/** Decides which of the first waiting jobs a worker tries to claim. Only the claim's transaction decides who gets them. */
import { toByteString } from '../../../../api/byte-string.ts';
import { toKey } from '../../../kv/bytes.ts';
import type { Clock } from '../../../kv/clock.ts';
import { LIMITS } from '../limits.ts';
import type { JobKeys, StateKey } from '../records/job-keys.ts';
import { hasCrashedForGood, type JobProgress } from '../records/job-record.ts';
import type { HeldJob } from './held-job.ts';
import type { QueueHead } from './job-claims.ts';
import { STALLS_BEFORE_ISOLATION } from './requeue.ts';
import type { WorkerTurns } from './worker-turns.ts';

/** The number of schedules and triggers that a cron's worker reads to find those that it may take. */
const CRON_KEYS = 256;
/**
 * How long a worker waits for its other jobs to end before it starts a job that should run alone, and how long that job
 * then keeps others out. The second doubles with each further stall, so that a slow crash is isolated too.
 */
const ISOLATION_MS = 30_000;
/** How long a worker passes over a job whose claim was refused. */
const SKIP_MS = 60_000;
const EXTRA_JOBS_DECAY = 0.9;

export interface ChooserOptions {
  readonly attempts: number;
  /**
   * The id of the one job that this worker is meant to run, such as its own cron schedule, or '' if it takes any job. A
   * dedicated worker takes a different job only if no live worker is dedicated to that job or takes any job.
   */
  readonly dedicatedTo: string;
  readonly running: ReadonlyMap<string, Pick<HeldJob<unknown>, 'stalls' | 'claimedAtMs'>>;
}

export class JobChooser {
  readonly #clock: Clock;
  readonly #keys: JobKeys;
  readonly #options: ChooserOptions;
  readonly #turns: WorkerTurns;
  /** The number of jobs that the next read must expect to pass over. */
  #extraJobs = 0;
  /** Null unless the first job has to wait for the running jobs, because it must run alone. */
  #drainsUntilMs: number | null = null;
  /** This worker leaves the suspects up to a revision to the older workers, until a time. */
  #passedOver = { revision: 0, untilMs: Number.NEGATIVE_INFINITY };
  /** The state keys whose claim was refused, with the time at which to try again. */
  readonly #skipped: Map<string, number> = new Map();

  constructor(clock: Clock, keys: JobKeys, turns: WorkerTurns, options: ChooserOptions) {
    this.#clock = clock;
    this.#keys = keys;
    this.#turns = turns;
    this.#options = options;
  }

  /** Returns how many jobs to read for a claim of up to `count`. */
  limit(count: number): number {
    return (this.#keys.isQueue ? count : CRON_KEYS) + this.#extraJobs;
  }

  onRefused(jobs: readonly StateKey[]): void {
    for (const { key } of jobs) this.#skipped.set(toByteString(toKey(key)), this.#clock.now() + SKIP_MS);
  }

  /**
   * Returns null if it has passed over all of `head`, and needs a longer one.
   * @param ending  the ids of the running jobs that end in the transaction of the claim
   * @param keepsTurns  whether to leave jobs to the workers whose turn comes first
   */
  choose(head: QueueHead, count: number, ending: readonly string[], keepsTurns: boolean): StateKey[] | null {
    const [keys, turns] = [this.#keys, this.#turns];
    const { running } = this.#options;
    const nowMs = this.#clock.now();
    for (const [key, untilMs] of this.#skipped) if (untilMs <= nowMs) this.#skipped.delete(key);
    // Only the older half of the workers isolates jobs, so that the queue keeps moving.
    const isolates = turns.isSenior;
    const isEmpty = running.size === ending.length;
    const isolatedUntilMs = this.#isolatedUntilMs(ending);
    const runsSuspect = nowMs < isolatedUntilMs;
    const drainsUntilMs = Math.max(this.#drainsUntilMs ?? nowMs + ISOLATION_MS, isolatedUntilMs);
    this.#drainsUntilMs = null;
    this.#extraJobs = Math.floor(this.#extraJobs * EXTRA_JOBS_DECAY);

    const isAllowed = this.#allowed(head.workers);
    const chosen: StateKey[] = [];
    /** For each group so far, whether its next job may start. */
    const groups = new Map<string | undefined, boolean>();
    /** For each priority so far, the revision of its first job that is left to another worker. */
    const left = new Map<number, number>();
    const priorityMin = Math.max(...head.first.map((kv) => keys.readLeniently(kv).progress.priority ?? 0));
    let suspect: StateKey | undefined;
    let bytes = 0;
    for (const [index, kv] of head.waiting.entries()) {
      const job = keys.readLeniently(kv);
      const { priority = 0, group, attempts, firstWorker } = job.progress;
      if (chosen.length >= count || priority < priorityMin) return chosen;
      for (const [urgent, revision] of left)
        if (priority < urgent && !turns.arrivedBefore(kv.keyText, revision)) return chosen;
      const isTurn =
        groups.get(group) ?? ((!keepsTurns && firstWorker === undefined) || turns.hasCome(kv, firstWorker));
      if (!isTurn && turns.isRateLimited && firstWorker === undefined) return chosen;
      const isSkipped = this.#skipped.size > 0 && this.#skipped.has(toByteString(kv.key));
      const mayTake = isTurn && !running.has(job.id) && isAllowed(job.id) && !isSkipped;
      if (group !== undefined && attempts === 0) groups.set(group, mayTake);
      if (!isTurn && group === undefined && !left.has(priority)) left.set(priority, job.revision);
      const mustRunAlone = this.#mustRunAlone(job.progress);
      if (!mayTake || (mustRunAlone && !isolates)) {
        if (mayTake && !runsSuspect && this.#isOverdue(job, head, nowMs)) return [...chosen, job];
        if (mayTake) suspect ??= job;
        this.#extraJobs = Math.max(this.#extraJobs, 2 * (index + 1 - chosen.length));
        continue;
      }
      if (mustRunAlone && chosen.length === 0) {
        if (isEmpty || nowMs >= drainsUntilMs) return [job];
        this.#drainsUntilMs = drainsUntilMs;
      }
      // The value counts too, because it is in the response.
      bytes += 4 * kv.key.length + kv.value.length + (job.progress.bodyBytes ?? 0);
      if (mustRunAlone || (isolates && runsSuspect) || (chosen.length > 0 && bytes > LIMITS.batchBytes)) return chosen;
      chosen.push(job);
    }
    if (chosen.length > 0) return chosen;
    if (head.hasMore) return null;
    // The older workers may all be full. The job starts alone here, but does not keep others out.
    return suspect !== undefined && isEmpty ? [suspect] : [];
  }

  /** Whether the older workers have had ample time for a suspect. They may be full, closing or of an earlier release. */
  #isOverdue(suspect: StateKey, head: QueueHead, nowMs: number): boolean {
    if (nowMs < this.#passedOver.untilMs) return false;
    if (suspect.revision <= this.#passedOver.revision) return true;
    this.#passedOver = { revision: head.revision, untilMs: nowMs + 2 * ISOLATION_MS };
    return false;
  }

  #isolatedUntilMs(ending: readonly string[]): number {
    let untilMs = Number.NEGATIVE_INFINITY;
    for (const [id, { stalls, claimedAtMs }] of this.#options.running) {
      if (stalls < STALLS_BEFORE_ISOLATION || ending.includes(id)) continue;
      untilMs = Math.max(untilMs, claimedAtMs + ISOLATION_MS * 2 ** (stalls - STALLS_BEFORE_ISOLATION));
    }
    return untilMs;
  }

  /** A job without attempts left only fails, and does not run. */
  #mustRunAlone(progress: JobProgress): boolean {
    return (progress.stalls ?? 0) >= STALLS_BEFORE_ISOLATION && !hasCrashedForGood(progress, this.#options.attempts);
  }

  #allowed(workers: QueueHead['workers']): (id: string) => boolean {
    const { dedicatedTo } = this.#options;
    if (dedicatedTo === '') return () => true;
    return (id) => id === dedicatedTo || !workers.some(({ valueText }) => valueText === id || valueText === '');
  }
}
