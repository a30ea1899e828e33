/**
 * Decides whether a full backup has the users and roles of a later moment. Segments do not hold them, so any change since
 * the full backup makes them outdated: authentication may be off in them, or a deleted user may exist.
 *
 * The evidence is the chain's `UsersRecord`s, and the manifests of later full backups. Releases before 0.11 wrote no
 * records, so a full backup of theirs without an intact manifest may have had any users.
 */
import { isDamage, type Manifest, orDamage, type UsersRecord } from '../../../backup/format.ts';
import { firstSegmentOf } from '../../../backup/layout.ts';
import { BackupError } from '../../../server/maintenance/backup-error.ts';
import { type ChainEntry, momentOfBackup } from './catalog.ts';
import { listUnfinished } from './full-backup.ts';
import { formatTime, type Moment, type Target } from './moment.ts';
import type { Reached, Watermark } from './replay.ts';

/** What a chain shows about the users and roles after one of its full backups. */
export interface UsersHistory {
  /** The records of another version than the full backup's. */
  readonly changes: readonly UsersRecord[];
  /** The damaged or missing objects that may hide a change before those, the oldest first. */
  readonly unknown: readonly { readonly segment: number; readonly error: BackupError }[];
}

export async function readUsersHistory(entry: ChainEntry, base: Manifest): Promise<UsersHistory> {
  const history = await orDamage(readEvidence(entry, base));
  return isDamage(history) ? { changes: [], unknown: [{ segment: base.firstSegment, error: history }] } : history;
}

/** @throws BackupError  if a folder cannot be listed */
async function readEvidence(entry: ChainEntry, base: Manifest): Promise<UsersHistory> {
  const { chain, backups, damagedBackups } = entry;
  const { folder } = chain;
  const isUndecided = (name: string): boolean =>
    firstSegmentOf(name) >= base.firstSegment && !backups.some(({ backup }) => backup === name);
  const errors = new Map<string, BackupError>();
  // The parts are listed first, because the uploader writes the record of a full backup before them.
  for (const name of await listUnfinished(entry, base)) {
    const { code, message } = folder.missing(folder.manifestPath(name));
    errors.set(name, new BackupError(code, `${message}, or that full backup was not finished`));
  }
  for (const { name, error } of damagedBackups) if (isUndecided(name)) errors.set(name, error);

  const records: UsersRecord[] = [];
  const read = async (name: string): Promise<void> => {
    const found = await orDamage(chain.readUsersRecord(name));
    if (isDamage(found)) return void errors.set(name, found);
    records.push(found);
    errors.delete(name);
  };
  await Promise.all((await folder.listUsersRecords()).filter(isUndecided).map(read));

  // A version does not come back, so nothing has changed before an object that still has it.
  const unchangedUntil = [...records, ...backups.map(({ backup, authVersion }) => ({ name: backup, authVersion }))]
    .filter(({ authVersion }) => authVersion === base.authVersion)
    .reduce((highest, { name }) => Math.max(highest, firstSegmentOf(name)), 0);
  const changes = records.filter(({ authVersion }) => authVersion !== base.authVersion);
  const changedAt = firstSegmentAmong(changes);
  return {
    changes,
    unknown: Array.from(errors, ([name, error]) => ({ segment: firstSegmentOf(name), error }))
      .filter(({ segment }) => segment >= unchangedUntil && segment <= changedAt)
      .sort((a, b) => a.segment - b.segment),
  };
}

/** Returns the last point at which no recorded change had happened, or null if none is recorded. */
export function beforeChanges({ changes }: UsersHistory): Watermark | null {
  if (changes.length === 0) return null;
  return changes.reduce(
    ({ revision, timeMs }, { afterRevision, afterMs }) => ({
      revision: Math.min(revision, afterRevision),
      timeMs: Math.min(timeMs, afterMs),
    }),
    { revision: Number.POSITIVE_INFINITY, timeMs: Number.POSITIVE_INFINITY },
  );
}

/** A replay from a full backup that has reached its target. */
export interface Restored {
  readonly entry: ChainEntry;
  readonly base: Manifest;
  readonly target: Target;
  readonly reached: Reached;
  /** The later full backups up to the target, whose parts are damaged. */
  readonly skipped: readonly Manifest[];
}

export interface UsersDoubt {
  readonly why: string;
  /** The last moment that is known to have the users of the full backup. */
  readonly before: Moment;
}

/** Returns null if the users of the full backup are those of the target. */
export async function findUsersDoubt(history: UsersHistory, restored: Restored): Promise<UsersDoubt | null> {
  const { entry, base, target, reached } = restored;
  if (target.type === 'time' && target.timeMs === base.takenAtMs && reached.moment.revision === base.revision)
    return null;
  const [unknown] = history.unknown;
  const others = restored.skipped.filter(({ authVersion }) => authVersion !== base.authVersion);
  const hasChanged = others.length > 0 || history.changes.some((change) => isAfter(change, restored));
  const isHidden = unknown !== undefined && (await mayPrecedeTarget(unknown.segment, restored));
  if (!hasChanged && !isHidden) return null;
  // Only a record dates a change. Any other evidence before the first record leaves just the full backup's own moment.
  const changedAt = firstSegmentAmong(history.changes);
  const isDated = unknown === undefined && others.every(({ firstSegment }) => changedAt <= firstSegment);
  return {
    why: describeUsersDoubt(base, hasChanged ? undefined : unknown?.error),
    before: isDated ? reached.atWatermark : momentOfBackup(entry, base),
  };
}

/** Whether the target may be after the change that a record shows. */
function isAfter({ name, afterRevision, afterMs }: UsersRecord, { entry, base, target, reached }: Restored): boolean {
  if (target.type === 'latest' || reached.moment.revision > Math.max(afterRevision, base.revision)) return true;
  if (target.type === 'time') return target.timeMs > afterMs;
  // One revision can have had both versions. Damage must not make a restore choose the older one.
  return target.revision >= afterRevision && entry.damagedBackups.some((damaged) => damaged.name === name);
}

/** Returns infinity if there are no records. */
export function firstSegmentAmong(records: readonly UsersRecord[]): number {
  return records.reduce((lowest, { name }) => Math.min(lowest, firstSegmentOf(name)), Number.POSITIVE_INFINITY);
}

/** @param damage  what may hide a change, unless a change is known */
export function describeUsersDoubt({ takenAtMs }: Manifest, damage: BackupError | undefined): string {
  const since = `after the full backup of ${formatTime(takenAtMs)}`;
  if (damage === undefined) return `the users or roles changed ${since}, and only a later full backup can restore them`;
  return `${damage.message}, so the users or roles may have changed ${since}`;
}

/**
 * Whether an object that was written before this segment may belong to the target. A change of the users has no revision,
 * so that includes an object after the replay's end, if the store had no later revision until then.
 */
export async function mayPrecedeTarget(segment: number, { entry, target, reached }: Restored): Promise<boolean> {
  if (target.type === 'latest' || segment <= reached.lastSegment) return true;
  if (target.type === 'time') return false;
  const before = await orDamage(entry.chain.readSegment(segment - 1, { isOptional: () => true }));
  return isDamage(before) || before.position.revision <= target.revision;
}
