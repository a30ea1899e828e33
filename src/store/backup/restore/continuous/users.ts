/**
 * Decides whether a full backup's users and roles are still current at a later restore point. Segments do not contain
 * them, so any change since the full backup makes them outdated: authentication may be off in them, or a deleted user
 * may exist.
 *
 * If a `UsersRecord` has another version, a restore is safe only up to the last point at which the full backup's
 * version is known to have been current. Releases before 0.11 wrote no records, so the users of their full backups are
 * unknown without an intact manifest.
 */
import {
  FULL_BACKUP_INTERVAL_MS,
  isDamage,
  type Manifest,
  orDamage,
  showsOtherUsers,
  type UsersRecord,
} from '../../continuous/format.ts';
import { firstSegmentOf } from '../../continuous/layout.ts';
import { BackupError } from '../../error.ts';
import { type ChainEntry, momentOfBackup } from './catalog.ts';
import { listUnfinished } from './full-backup.ts';
import { formatTime, type Moment, type Target, targetOf } from './moment.ts';
import type { Progress, Watermark } from './replay.ts';

/** Evidence in a chain of changes to the users and roles after one of its full backups. */
export interface UsersHistory {
  /** The users records whose version differs from the full backup's. */
  readonly changes: readonly UsersRecord[];
  /** The last point that is known to precede all of `changes`, or null if there are none. */
  readonly watermark: Watermark | null;
  /** The manifest error of the first full backup among `changes` that lacks an intact manifest, if any. */
  readonly unusable: BackupError | undefined;
  /** Damaged or missing objects that may hide a change of the users before `changes`, oldest first. */
  readonly unknown: readonly { readonly segment: number; readonly error: BackupError }[];
}

export async function readUsersHistory(entry: ChainEntry, base: Manifest): Promise<UsersHistory> {
  const history = await orDamage(readEvidence(entry, base));
  if (!isDamage(history)) return history;
  const unknown = [{ segment: base.firstSegment, error: history }];
  return { changes: [], watermark: null, unusable: undefined, unknown };
}

/** @throws BackupError  if a folder cannot be listed */
async function readEvidence(entry: ChainEntry, base: Manifest): Promise<UsersHistory> {
  const { chain, backups, damagedBackups } = entry;
  const { folder } = chain;
  const isLater = (name: string): boolean => firstSegmentOf(name) >= base.firstSegment;
  // The parts are listed first, because the uploader writes the record of a full backup before them.
  const unfinished = await listUnfinished(entry, base);
  const names = (await folder.listUsersRecords()).filter(isLater);
  const badManifests = new Map(damagedBackups.flatMap(({ name, error }) => (isLater(name) ? [[name, error]] : [])));
  for (const name of unfinished) {
    if (!names.includes(name) && (await wasDueByAge(entry, name))) continue;
    const { code, message } = folder.missing(folder.manifestPath(name));
    badManifests.set(name, new BackupError(code, `${message}, or that full backup was not finished`));
  }

  const records: UsersRecord[] = [];
  const errors = new Map(badManifests);
  const read = async (name: string): Promise<void> => {
    const hasManifest = backups.some(({ backup }) => backup === name);
    const found = await orDamage(chain.readUsersRecord(name));
    if (!isDamage(found)) {
      records.push(found);
      errors.delete(name);
    } else if (!hasManifest) errors.set(name, found);
  };
  await Promise.all(names.filter((name) => name !== base.backup).map(read));

  const changes = records.filter((record) => showsOtherUsers(record, base));
  const changedAt = firstSegmentAmong(changes);
  // The users were unchanged up to the last object that still has the full backup's version.
  const unchangedUntil = [...records, ...backups.map(({ backup, authVersion }) => ({ name: backup, authVersion }))]
    .filter(({ authVersion }) => authVersion === base.authVersion)
    .reduce((highest, { name }) => Math.max(highest, firstSegmentOf(name)), 0);
  const untilFirstChange = records.filter(({ name }) => firstSegmentOf(name) <= changedAt);
  return {
    changes,
    watermark: changes.length === 0 ? null : lastProof(base, untilFirstChange),
    unusable: Array.from(badManifests).find(([name]) => changes.some((change) => change.name === name))?.[1],
    unknown: Array.from(errors, ([name, error]) => ({ segment: firstSegmentOf(name), error }))
      .filter(({ segment }) => segment >= unchangedUntil && segment <= changedAt)
      .sort((a, b) => a.segment - b.segment),
  };
}

/**
 * Returns whether a full backup was the regular daily one. One that began sooner after the previous backup suggests
 * that the users had changed.
 */
async function wasDueByAge({ chain, backups, lastSegment }: ChainEntry, name: string): Promise<boolean> {
  const number = firstSegmentOf(name);
  if (number > lastSegment) return true; // the full backup has only just begun, and no segment follows it
  const previous = backups.findLast(({ firstSegment }) => firstSegment < number);
  const segment = await orDamage(chain.readSegment(number));
  if (previous === undefined || isDamage(segment)) return false;
  return segment.writtenAtMs - previous.takenAtMs >= FULL_BACKUP_INTERVAL_MS;
}

/** Returns the last point up to which the store is known to have had the users of a full backup. */
function lastProof(base: Manifest, records: readonly UsersRecord[]): Watermark {
  return records
    .filter(({ previousVersion }) => previousVersion === base.authVersion)
    .reduce(
      ({ revision, timeMs }, { untilRevision, untilMs }) => ({
        revision: Math.max(revision, untilRevision),
        timeMs: Math.max(timeMs, untilMs),
      }),
      { revision: base.revision, timeMs: base.takenAtMs },
    );
}

/** A replay from a full backup that has reached its target. */
export interface Restored {
  readonly entry: ChainEntry;
  readonly base: Manifest;
  readonly target: Target;
  readonly reached: Progress;
  /** The later full backups up to the target, whose parts are damaged. */
  readonly skipped: readonly Manifest[];
}

export interface UsersDoubt {
  readonly why: string;
  /** The last restore point that is known to have the full backup's users. */
  readonly before: Moment;
}

/** Returns why the full backup's users may be outdated at the target, or null if they are current. */
export async function findUsersDoubt(history: UsersHistory, restored: Restored): Promise<UsersDoubt | null> {
  const { entry, base, target, reached } = restored;
  if (target.type === 'time' && target.timeMs === base.takenAtMs && reached.moment.revision === base.revision)
    return null;
  const [unknown] = history.unknown;
  const others = restored.skipped.filter(({ authVersion }) => authVersion !== base.authVersion);
  const hasChanged = others.length > 0 || mayFollowChange(history, entry, target, reached.moment.revision);
  const isHidden = unknown !== undefined && (await mayPrecedeTarget(unknown.segment, restored));
  if (!hasChanged && !isHidden) return null;
  // Only a users record gives the time of a change. With any other evidence before the first record, only the full
  // backup's own restore point is safe.
  const changedAt = firstSegmentAmong(history.changes);
  const { atWatermark } = reached;
  const isDated =
    unknown === undefined &&
    others.every(({ firstSegment }) => changedAt <= firstSegment) &&
    !mayFollowChange(history, entry, targetOf(atWatermark), atWatermark.revision);
  return {
    why: describeUsersDoubt(base, hasChanged ? undefined : unknown?.error, history.unusable),
    before: isDated ? atWatermark : momentOfBackup(entry, base),
  };
}

/** Returns whether a target, at which the store had `revision`, may be after a recorded change of the users. */
function mayFollowChange(history: UsersHistory, entry: ChainEntry, target: Target, revision: number): boolean {
  const { watermark, changes } = history;
  if (watermark === null) return false;
  if (target.type === 'latest' || revision > watermark.revision) return true;
  if (target.type === 'time') return target.timeMs > watermark.timeMs;
  // Auth changes have no revision, so one revision can have had both versions of the users. The last revision is
  // treated as the latest state, as when each member of a cluster is restored to it. Damage must not make a restore
  // choose the older version either.
  if (entry.tail !== null && target.revision >= entry.tail.position.revision) return true;
  const isDamaged = ({ name }: UsersRecord): boolean => entry.damagedBackups.some((damaged) => damaged.name === name);
  return changes.some((change) => isDamaged(change) && target.revision >= change.untilRevision);
}

/** Returns the lowest first segment of the records, or Infinity if there are none. */
export function firstSegmentAmong(records: readonly UsersRecord[]): number {
  return records.reduce((lowest, { name }) => Math.min(lowest, firstSegmentOf(name)), Number.POSITIVE_INFINITY);
}

/**
 * Explains why a full backup's users may be outdated.
 * @param hiding  the damage that may hide a change, unless a change is known
 * @param unusable  the damage of the full backup that has the new users
 */
export function describeUsersDoubt(
  { takenAtMs }: Manifest,
  hiding: BackupError | undefined,
  unusable: BackupError | undefined,
): string {
  const since = `after the full backup of ${formatTime(takenAtMs)}`;
  if (hiding !== undefined) return `${hiding.message}, so the users or roles may have changed ${since}`;
  const changed = `the users or roles changed ${since}, and only a later full backup can restore them`;
  return unusable === undefined ? changed : `${changed}, but ${unusable.message}`;
}

/**
 * Returns whether an object written before this segment may precede the target. A change of the users has no revision,
 * so this includes an object after the replay's end, if the store had no later revision until then.
 */
export async function mayPrecedeTarget(segment: number, { entry, target, reached }: Restored): Promise<boolean> {
  if (target.type === 'latest' || segment <= reached.lastSegment) return true;
  if (target.type === 'time') return false;
  const before = await orDamage(entry.chain.readSegment(segment - 1, { isOptional: () => true }));
  return isDamage(before) || before.position.revision <= target.revision;
}
