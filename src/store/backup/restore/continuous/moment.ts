/** Restore points (moments) in a continuous backup: those that a restore is asked for, reaches or suggests. */
import type { Manifest } from '../../continuous/format.ts';
import { BackupError } from '../../file/backup-file.ts';

export type Target =
  | { readonly type: 'latest' }
  | { readonly type: 'revision'; readonly revision: number }
  | { readonly type: 'time'; readonly timeMs: number };

/** A restore point. Restoring to either its revision or its time gives the same keys. */
export interface Moment {
  readonly chain: number;
  readonly revision: number;
  /** The restore point's time, or null if the uploader was so far behind that only the revision identifies it. */
  readonly timeMs: number | null;
}

/**
 * Maximum time by which a restore may stop before its target time, because the uploader had not yet confirmed that
 * time.
 */
export const LAG_MS_MAX = 5_000;

export function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

export function describeMoment({ revision, timeMs }: Moment): string {
  return timeMs === null ? `revision ${revision}` : `${formatTime(timeMs)} (revision ${revision})`;
}

/**
 * Returns the target that selects a restore point: its time, or else its revision. Error messages suggest this target.
 */
export function targetOf({ revision, timeMs }: Moment): Target {
  return timeMs === null ? { type: 'revision', revision } : { type: 'time', timeMs };
}

export function describeTarget(target: Target): string {
  switch (target.type) {
    case 'latest':
      return 'the latest moment';
    case 'revision':
      return `revision ${target.revision}`;
    case 'time':
      return formatTime(target.timeMs);
    default:
      return target satisfies never;
  }
}

/**
 * Returns a negative number if a state is before the target, zero if it is at the target, and otherwise a positive
 * number.
 */
export function compareToTarget(state: { readonly revision: number; readonly timeMs: number }, target: Target): number {
  if (target.type === 'latest') return -1;
  return target.type === 'time' ? state.timeMs - target.timeMs : state.revision - target.revision;
}

export function isAtOrBefore({ revision, takenAtMs }: Manifest, target: Target): boolean {
  return compareToTarget({ revision, timeMs: takenAtMs }, target) <= 0;
}

/** The nearest restore points before and after a target. */
export interface Nearest {
  readonly before: Moment | null;
  readonly after: Moment | null;
}

/**
 * Builds the error for a target that cannot be restored, with the nearest restore points.
 * @param namesChains  whether the destination has several chains, so that a restore point without `--chain` could be
 * ambiguous
 */
export function unreachable(target: Target, why: string, nearest: Nearest, namesChains: boolean): BackupError {
  const flagsOf = ({ chain, revision, timeMs }: Moment): string => {
    const at = timeMs === null ? `${revision}` : `${formatTime(timeMs)} (revision ${revision})`;
    return `${namesChains ? `--chain ${chain} ` : ''}--at ${at}`;
  };
  const { before, after } = nearest;
  const sentences = [
    `cannot restore ${describeTarget(target)}: ${why}`,
    ...(before === null ? [] : [`The nearest earlier moment that can be restored is ${flagsOf(before)}`]),
    ...(after === null ? [] : [`The nearest later moment that can be restored is ${flagsOf(after)}`]),
    ...(before === null && after === null ? ['No other moment can be restored either'] : []),
  ];
  return new BackupError('backupUnusable', sentences.join('. '));
}
