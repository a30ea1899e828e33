/** Detects that a chain's next full backup is overdue, even if its segments are complete. */
import { assert } from '../../../../kernel/assert.ts';
import { DAY_MS, formatDuration, HOUR_MS } from '../../../../kernel/duration.ts';
import { isDamage, type Manifest, orDamage } from '../../continuous/format.ts';
import { firstSegmentOf } from '../../continuous/layout.ts';
import { type ChainEntry, endMs } from './catalog.ts';
import { listUnfinished } from './full-backup.ts';
import { formatTime } from './moment.ts';
import { describeUsersDoubt, firstSegmentAmong, readUsersHistory } from './users.ts';

/** Age of the newest full backup at which another is reported as due. Full backups are normally taken daily. */
const AGE_MS_MAX = 3 * DAY_MS;
/** Time allowed for the snapshot and the first part of a full backup. */
const START_MS_MAX = HOUR_MS;
/** Time after which a running full backup counts as overdue, because it could not be taken daily. */
const RUNNING_MS_MAX = DAY_MS;

export const NO_FULL_BACKUP_CAUSES: string =
  "Either large uploads are refused, as behind nginx's default client_max_body_size: read the uploader's warnings. " +
  'Or the store runs in scripts that end without close(), which alone waits for a full backup';

export interface DueBackup {
  /** Why a full backup is due. */
  readonly why: string;
  /** Whether the full backup is overdue. False while it may still be running. */
  readonly isOverdue: boolean;
}

/** Returns the warning for a full backup that is not overdue yet. */
export function describeRunning({ why }: DueBackup): string {
  return `a full backup is due, and may still be running: ${why}`;
}

/**
 * Returns the due full backup if the newest is too old, or else null. Age is measured by the uploader's clock, so it
 * does not grow while the store is closed.
 */
export async function findDueByAge(entry: ChainEntry, nowMs: number): Promise<DueBackup | null> {
  const base = newestBackup(entry);
  const ageMs = (entry.tail?.position.completeAtMs ?? 0) - base.takenAtMs;
  if (ageMs < AGE_MS_MAX) return null;
  const newest = `the newest full backup in ${entry.chain.folder.destination.name}, of ${formatTime(base.takenAtMs)}`;
  const age = `is ${formatDuration(ageMs, 0)} older than the latest moment, although one is due daily`;
  const why = `${newest}, ${age}. A restore takes longer with each day`;
  return { why, isOverdue: !(await isRunning(entry, base, nowMs)) };
}

export async function findDueByUsers(entry: ChainEntry, nowMs: number): Promise<DueBackup | null> {
  const base = newestBackup(entry);
  const history = await readUsersHistory(entry, base);
  const [unknown] = history.unknown;
  const segment = unknown?.segment ?? firstSegmentAmong(history.changes);
  if (segment === Number.POSITIVE_INFINITY) return null;
  const doubt = describeUsersDoubt(base, history.changes.length > 0 ? undefined : unknown?.error, history.unusable);
  const why = `${doubt}. Until the next one is complete, a restore of the latest moment needs --accept-older-users`;
  const isStarting = (await elapsedSinceMs(entry, segment, nowMs)) < START_MS_MAX;
  return { why, isOverdue: !isStarting && !(await isRunning(entry, base, nowMs)) };
}

function newestBackup({ backups, number }: ChainEntry): Manifest {
  const base = backups.at(-1);
  assert(base !== undefined, `chain ${number} has the latest moment, but no full backup`);
  return base;
}

/**
 * Returns whether a full backup may still be running. Time counts from the first attempt, because a script that exits
 * without `close()` begins a new attempt in each run.
 */
async function isRunning(entry: ChainEntry, base: Manifest, nowMs: number): Promise<boolean> {
  const [first] = await listUnfinished(entry, base);
  return first !== undefined && (await elapsedSinceMs(entry, firstSegmentOf(first), nowMs)) < RUNNING_MS_MAX;
}

/**
 * Returns the time since a segment was written. For a segment that does not exist yet, returns the time since the
 * chain's end.
 */
async function elapsedSinceMs(entry: ChainEntry, number: number, nowMs: number): Promise<number> {
  const latestMs = Math.max(nowMs, endMs(entry));
  if (number > entry.lastSegment) return latestMs - endMs(entry);
  const segment = await orDamage(entry.chain.readSegment(number));
  return isDamage(segment) ? Number.POSITIVE_INFINITY : latestMs - segment.writtenAtMs;
}
