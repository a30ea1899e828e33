import type { RetentionPolicy } from '../../api/member-status.ts';
import type { CompactionPolicy, RevisionRange } from '../keyspace/keyspace.ts';
import type { SavedSamples } from './retention-file.ts';

/** History may exceed the retention policy by 1/`SLACK_DIVISOR` (10%) before it is compacted. */
const SLACK_DIVISOR = 10;
const TIME_CHECK_INTERVAL_MS_MAX = 60_000;
const COUNT_CHECK_INTERVAL_MS = 500;
/** About this many samples are saved for one retention period. */
const SAVED_SAMPLES = 100;

/** The store's revision at a point `at`, which is a time in milliseconds or a count of written revisions. */
export type Sample = { readonly at: number; readonly revision: number };

/**
 * Decides when to compact. A policy keeps a period, a number of revisions, or the longer of the two.
 *
 * Revisions carry no timestamp, so each check records the current revision and time, and these samples later show how old
 * a revision is. Saved samples have wall-clock times, so the age of history includes downtime, and short-lived programs
 * compact too. A sharded store skips revisions, so it also samples how many it has written.
 */
export class Retention implements CompactionPolicy {
  readonly policy: RetentionPolicy;
  readonly checkIntervalMs: number;
  /** Null unless the policy keeps a period. */
  readonly #times: Samples | null = null;
  /** Null unless the policy keeps a number of revisions. */
  readonly #counts: Samples | null = null;

  constructor(policy: RetentionPolicy) {
    this.policy = policy;
    if (policy === 'all') {
      this.checkIntervalMs = TIME_CHECK_INTERVAL_MS_MAX;
    } else if ('revisions' in policy) {
      this.#counts = new Samples(policy.revisions);
      this.checkIntervalMs = COUNT_CHECK_INTERVAL_MS;
    } else {
      this.#times = new Samples(policy.seconds * 1000);
      if (policy.revisionsMin !== undefined) this.#counts = new Samples(policy.revisionsMin);
      this.checkIntervalMs = Math.min(this.#times.kept / SLACK_DIVISOR, TIME_CHECK_INTERVAL_MS_MAX);
    }
  }

  check(nowMs: number, range: RevisionRange): number | null {
    return this.#limitByTime(this.#limitBySubtraction(range), nowMs, range);
  }

  /** Returns whether `check` has nothing to compact, now or later, until the store is written again. */
  isSettled(range: RevisionRange): boolean {
    return this.#limitBySubtraction(range) <= oldestIn(range);
  }

  /**
   * Whether the written revisions must be counted. The revision range is an upper bound on that count, so a policy with
   * both limits needs no count while the range is within the retained number.
   */
  needsCount(range: RevisionRange): boolean {
    return this.#counts !== null && (this.#times === null || !this.isSettled(range));
  }

  checkByCount(nowMs: number, written: number, range: RevisionRange & { readonly shardedAt: number }): number | null {
    const counts = this.#counts;
    if (counts === null) return this.check(nowMs, range);
    if (counts.list.length === 0) counts.list.push({ at: 0, revision: range.shardedAt });
    if (counts.list.at(-1)?.at === written) counts.list.pop();
    const sample = counts.newestExpired({ at: written, revision: range.revision });
    if (sample === undefined) return this.#limitByTime(0, nowMs, range);
    // A burst of writes may fall between two samples. Interpolating is safe, because each revision number is at most
    // one write.
    const surplus = written - sample.at - counts.kept;
    return this.#limitByTime(Math.min(sample.revision + surplus, range.revision), nowMs, range);
  }

  /** Records the revision without a check, such as the last one before the member stops. */
  record(nowMs: number, revision: number): void {
    this.#times?.newestExpired({ at: nowMs, revision });
  }

  /**
   * Returns the samples for a later process.
   * @param nowMs  the clock that `check` is given
   * @param wallMs  the wall clock at the same moment
   */
  save(nowMs: number, wallMs: number): SavedSamples {
    const counts = this.#counts?.thinned() ?? [];
    if (this.#times === null) return { unit: 'count', samples: counts };
    const samples = this.#times.thinned().map(({ at, revision }) => ({ at: Math.ceil(at + wallMs - nowMs), revision }));
    return { unit: 'time', samples, ...(counts.length > 0 && { counts }) };
  }

  /**
   * Restores the samples of an earlier process. If the wall clock was set back, samples from the future count as taken
   * now.
   */
  restore({ unit, samples, counts = [] }: SavedSamples, nowMs: number, wallMs: number): void {
    this.#counts?.list.push(...(unit === 'count' ? samples : counts));
    if (unit !== 'time') return;
    for (const { at, revision } of samples) this.#times?.list.push({ at: nowMs - Math.max(0, wallMs - at), revision });
  }

  /** Returns the highest revision at which the policy allows a compaction, whatever its age, if no revision is skipped. */
  #limitBySubtraction(range: RevisionRange): number {
    if (this.policy === 'all') return 0;
    const kept = this.#counts?.kept ?? 0;
    const limit = range.revision - kept;
    return limit - oldestIn(range) >= kept / SLACK_DIVISOR ? limit : 0;
  }

  /** Lowers `limit` to what the period allows. Returns null if that leaves nothing to compact. */
  #limitByTime(limit: number, nowMs: number, range: RevisionRange): number | null {
    const expired = this.#times?.newestExpired({ at: nowMs, revision: range.revision })?.revision ?? 0;
    const target = this.#times === null ? limit : Math.min(limit, expired);
    return target > oldestIn(range) ? target : null;
  }
}

function oldestIn({ compactRevision }: RevisionRange): number {
  return Math.max(1, compactRevision);
}

/** The store's revision at earlier checks. */
class Samples {
  /** How much history is kept, in the unit of `Sample.at`. */
  readonly kept: number;
  /** Oldest first. */
  readonly list: Sample[] = [];

  constructor(kept: number) {
    this.kept = kept;
  }

  /**
   * Adds the sample `now`, and returns the newest sample that is at least `kept` older. Discards the samples before
   * that one.
   */
  newestExpired(now: Sample): Sample | undefined {
    const { list } = this;
    // A member that is still catching up after a restart is behind its saved samples.
    if ((list.at(-1)?.revision ?? 0) < now.revision) list.push(now);
    const index = list.findLastIndex(({ at }) => now.at - at >= this.kept);
    const expired = list[index];
    list.splice(0, index);
    return expired !== undefined && expired.revision <= now.revision ? expired : undefined;
  }

  /**
   * Returns the samples without those that closely follow an earlier sample. Dropping samples only delays compaction.
   */
  thinned(): Sample[] {
    const samples: Sample[] = [];
    for (const sample of this.list) {
      const gap = sample.at - (samples.at(-1)?.at ?? Number.NEGATIVE_INFINITY);
      if (gap >= this.kept / SAVED_SAMPLES || sample === this.list.at(-1)) samples.push(sample);
    }
    return samples;
  }
}
