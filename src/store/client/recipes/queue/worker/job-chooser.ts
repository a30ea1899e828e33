/** Decides which of the first waiting jobs a worker tries to claim. Only the claim's transaction decides who gets them. */
import { toByteString } from '../../../../api/byte-string.ts';
import { workerFilter } from '../../../../api/queue-keys.ts';
import { toKey } from '../../../kv/bytes.ts';
import type { Clock } from '../../../kv/clock.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import { LIMITS } from '../limits.ts';
import type { JobKeys, StateKey } from '../records/job-keys.ts';
import { hasCrashedForGood, type JobProgress } from '../records/job-record.ts';
import type { HeldJob } from './held-job.ts';
import type { HeadOptions, QueueHead, Share } from './job-claims.ts';
import { STALLS_BEFORE_ISOLATION } from './requeue.ts';

/** After a lost race, a worker keeps to its share for some round trips, within these bounds. Then it takes what a busy worker has left. */
const SHARE_MS_MIN = 100;
const SHARE_ROUND_TRIPS = 10;
const SHARE_MS_MAX = 2_000;
/** Maximum number of waiting jobs that a worker reads to find those that it may take. */
const SEARCH_KEYS_MAX = 256;
/**
 * How long a worker waits for its other jobs to end before it starts a job that should run alone, and how long that job
 * then keeps others out. The second doubles with each further stall, so that a slow crash is isolated too.
 */
const ISOLATION_MS = 30_000;
/** How long a worker passes over a job whose claim was refused. */
const SKIP_MS = 60_000;

export interface ChooserOptions {
  readonly worker: string;
  readonly attempts: number;
  /**
   * The id of the one job that this worker is meant to run, such as its own cron schedule, or '' if it takes any job. A
   * dedicated worker takes a different job only if no live worker is dedicated to that job or takes any job.
   */
  readonly dedicatedTo: string;
  readonly running: ReadonlyMap<string, Pick<HeldJob<unknown>, 'stalls' | 'signal' | 'isFinished' | 'claimedAtMs'>>;
}

export class JobChooser {
  readonly #clock: Clock;
  readonly #keys: JobKeys;
  readonly #options: ChooserOptions;
  #sharesUntilMs = Number.NEGATIVE_INFINITY;
  /** The share as of the last read of the workers, and whether the store left out the other jobs. */
  #share: Share | null = null;
  #isFilteredByStore = true;
  /** Null unless the first job has to wait for the running jobs, because it or one of them must run alone. */
  #drainsUntilMs: number | null = null;
  /** The state keys whose claim was refused, with the time at which to try again. */
  readonly #skipped: Map<string, number> = new Map();

  constructor(clock: Clock, keys: JobKeys, options: ChooserOptions) {
    this.#clock = clock;
    this.#keys = keys;
    this.#options = options;
  }

  /** Returns what to read for a claim of up to `count` jobs. */
  needs(count: number): Omit<HeadOptions, 'permits'> {
    const { dedicatedTo, running } = this.#options;
    if (dedicatedTo !== '') return { limit: SEARCH_KEYS_MAX, share: null, withWorkers: true };
    const isSharing = this.#clock.now() < this.#sharesUntilMs;
    // A job can be back in the queue while its handler is still running.
    let passedOver = this.#skipped.size;
    for (const { signal, isFinished } of running.values()) if (isFinished || signal.aborted) passedOver += 1;
    const share = isSharing ? this.#share : null;
    const wanted =
      share === null || this.#isFilteredByStore ? count : Math.min(count * share.workerCount, SEARCH_KEYS_MAX);
    return { limit: Math.max(1, wanted) + passedOver, share, withWorkers: isSharing };
  }

  /** The monotonic time at which `choose` may take a job that it has just passed over. */
  get nextChanceMs(): number {
    const times = [this.#sharesUntilMs, this.#drainsUntilMs ?? Number.NEGATIVE_INFINITY, ...this.#skipped.values()];
    return Math.min(...times.filter(Number.isFinite));
  }

  onLostRace(roundTripMs: number): void {
    if (this.#options.dedicatedTo !== '') return;
    const durationMs = Math.max(SHARE_MS_MIN, SHARE_ROUND_TRIPS * roundTripMs);
    this.#sharesUntilMs = this.#clock.now() + Math.min(durationMs, SHARE_MS_MAX);
  }

  onRefused(jobs: readonly StateKey[]): void {
    for (const { key } of jobs) this.#skipped.set(toByteString(toKey(key)), this.#clock.now() + SKIP_MS);
  }

  /** @param ending  the ids of the running jobs that end in the transaction of the claim */
  choose(head: QueueHead, count: number, ending: readonly string[]): StateKey[] {
    const keys = this.#keys;
    const { running } = this.#options;
    const nowMs = this.#clock.now();
    const drainsUntilMs = this.#drainsUntilMs ?? nowMs + ISOLATION_MS;
    this.#drainsUntilMs = null;
    // A read for a share may lack jobs, so the share ends only with a read of the whole head.
    if (head.workers.length === 0) this.#sharesUntilMs = Number.NEGATIVE_INFINITY;
    for (const [key, untilMs] of this.#skipped) if (untilMs <= nowMs) this.#skipped.delete(key);
    const isolatedUntilMs = this.#isolatedUntilMs(ending);

    const isAllowed = this.#allowed(head.workers);
    const chosen: StateKey[] = [];
    let bytes = 0;
    for (const kv of this.#inShare(head)) {
      if (chosen.length >= count) break;
      const { id } = keys.parse(kv.keyText);
      if (running.has(id) || !isAllowed(id) || (this.#skipped.size > 0 && this.#skipped.has(toByteString(kv.key))))
        continue;
      const job = keys.readLeniently(kv);
      if (this.#mustRunAlone(job.progress)) {
        if (chosen.length > 0) break;
        this.#drainsUntilMs = Math.max(drainsUntilMs, isolatedUntilMs);
        if (running.size > ending.length && nowMs < this.#drainsUntilMs) break;
        this.#drainsUntilMs = null;
        return [job];
      }
      if (nowMs < isolatedUntilMs) {
        this.#drainsUntilMs = isolatedUntilMs;
        break;
      }
      // The value counts too, because it is in the response.
      bytes += 4 * kv.key.length + kv.value.length + (job.progress.bodyBytes ?? 0);
      if (chosen.length > 0 && bytes > LIMITS.batchBytes) break;
      chosen.push(job);
    }
    return chosen;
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

  /** Drops the jobs of other workers' shares, and those that must wait for such a job with a higher priority. */
  #inShare({ waiting, first, workers }: QueueHead): readonly KeyValue[] {
    const keys = this.#keys;
    const ownKey = keys.worker(this.#options.worker);
    const workerIndex = workers.findIndex(({ keyText }) => keyText === ownKey);
    if (workerIndex < 0 || !Number.isFinite(this.#sharesUntilMs)) return waiting;
    const filters = keys.claimable.map(({ prefix }) => ({
      prefix,
      isOwn: workerFilter(prefix, workerIndex, workers.length),
    }));
    const own = waiting.filter(({ key }) => {
      const text = toByteString(key);
      return filters.some(({ prefix, isOwn }) => text.startsWith(prefix) && isOwn(text));
    });
    if (this.#share !== null && waiting.length > 0) this.#isFilteredByStore = own.length === waiting.length;
    this.#share = { workerIndex, workerCount: workers.length };
    const priorityOf = (kv: KeyValue): number => keys.readLeniently(kv).progress.priority ?? 0;
    const highest = Math.max(...first.map(priorityOf));
    return own.slice(0, own.findLastIndex((kv) => priorityOf(kv) >= highest) + 1);
  }
}
