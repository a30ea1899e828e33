/** The record of the due times at which a cron did not run. */

import { count, list, nullable, oneOf, record, type Schema, text } from '../../../kernel/data/schema.ts';
import { timesOf } from '../../api/calls/cron-times.ts';
import { latestTime } from './cron-pattern.ts';

/** Consecutive due times at which a cron did not run. */
export interface SkippedRuns {
  readonly from: Date;
  /** The last skipped due time. Equals `from` if there is only one. */
  readonly to: Date;
  /** Number of skipped due times, or null if there are more than 100. */
  readonly count: number | null;
  /**
   * `overlap` if an earlier run was executing at these times. `missed` if no run could start before the next due time or
   * within `startingDeadlineSeconds`, for example because all instances were down.
   */
  readonly reason: 'missed' | 'overlap';
}

export interface SkippedRange extends Pick<SkippedRuns, 'count' | 'reason'> {
  /** Id of the schedule whose due times were skipped. */
  readonly schedule: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/** The stored JSON form of the record, newest range first. */
export const skippedRangesV1: Schema<readonly SkippedRange[]> = list(
  record<SkippedRange>({
    schedule: ['schedule', text],
    fromMs: ['fromMs', count],
    toMs: ['toMs', count],
    count: ['count', nullable(count)],
    reason: ['reason', oneOf('missed', 'overlap')],
  }),
);

export const SKIPPED_RANGES_MAX = 10;
/**
 * Maximum number of skipped due times to count. They can only be enumerated one by one, at a fraction of a millisecond
 * each.
 */
const SKIPPED_COUNT_MAX = 100;

/**
 * Returns the due times of a schedule from `fromMs` to `toMs`, both included, as ranges, newest first.
 * @param claimedMs  times to leave out because they have run, in ascending order
 */
export function skippedRanges(
  { schedule, reason, fromMs, toMs }: Omit<SkippedRange, 'count'>,
  claimedMs: readonly number[],
): SkippedRange[] {
  if (fromMs > toMs) return [];
  const nextTime = timesOf(schedule);
  const bounds = [fromMs - 1, ...claimedMs.filter((atMs) => fromMs <= atMs && atMs <= toMs)];
  const ranges: SkippedRange[] = [];
  let untilMs = toMs;
  for (const afterMs of bounds.reverse()) {
    const firstMs = nextTime(afterMs);
    if (firstMs !== null && firstMs <= untilMs) {
      const lastMs = latestTime(nextTime, firstMs, untilMs);
      let times = 1;
      for (let atMs = firstMs; atMs < lastMs && times <= SKIPPED_COUNT_MAX; times += 1) atMs = nextTime(atMs) ?? lastMs;
      ranges.push({ schedule, reason, fromMs: firstMs, toMs: lastMs, count: times > SKIPPED_COUNT_MAX ? null : times });
      if (ranges.length === SKIPPED_RANGES_MAX) break;
    }
    untilMs = afterMs - 1;
  }
  return ranges;
}

export function includesTime({ fromMs, toMs }: SkippedRange, atMs: number): boolean {
  return fromMs <= atMs && atMs <= toMs;
}

/** Returns a text such as `3 missed`, for the CLI and the console. */
export function describeSkipped({ count, reason }: SkippedRuns): string {
  return `${count ?? `over ${SKIPPED_COUNT_MAX}`} ${reason === 'missed' ? 'missed' : 'during a run'}`;
}
