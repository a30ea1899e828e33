/** The points in a continuous backup that a restore is asked for, reaches or suggests. */
import type { Manifest } from '../../continuous/format.ts';
import { BackupError } from '../../file/backup-file.ts';

export type Target =
  | { readonly type: 'latest' }
  | { readonly type: 'revision'; readonly revision: number }
  | { readonly type: 'time'; readonly timeMs: number };

/** A state that can be restored. Both its revision and its time are valid targets for its keys. */
export interface Moment {
  readonly chain: number;
  readonly revision: number;
  /** Null if the uploader was so far behind that only the revision identifies the state. */
  readonly timeMs: number | null;
}

/** A restore to a time may stop this much before it, because the uploader had not yet confirmed the time. */
export const LAG_MS_MAX = 5_000;

export function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

export function describeMoment({ revision, timeMs }: Moment): string {
  return timeMs === null ? `revision ${revision}` : `${formatTime(timeMs)} (revision ${revision})`;
}

/** Returns the target by which errors name a moment. */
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

/** Returns a negative number, zero or a positive one as a state is before, at or after a target. */
export function compareToTarget(state: { readonly revision: number; readonly timeMs: number }, target: Target): number {
  if (target.type === 'latest') return -1;
  return target.type === 'time' ? state.timeMs - target.timeMs : state.revision - target.revision;
}

export function isAtOrBefore({ revision, takenAtMs }: Manifest, target: Target): boolean {
  return compareToTarget({ revision, timeMs: takenAtMs }, target) <= 0;
}

/** The moments around a target that can be restored. */
export interface Nearest {
  readonly before: Moment | null;
  readonly after: Moment | null;
}

/** @param namesChains  whether the destination has several chains, so that a moment alone could be ambiguous */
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
