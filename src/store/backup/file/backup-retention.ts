/**
 * Decides which of the timestamped backups in a directory stay. No file that a user has named is ever deleted.
 *
 * A store's revision never falls, not even in a restore. So an earlier backup with a higher revision than a new one has
 * data that the store has lost, as after a start without its volume. Such a backup gets an empty marker file,
 * `NAME.protected`, which still protects it when the store has passed its revision.
 *
 * Pruning keeps the newest `keep` unprotected backups, and the `keep` protected backups of the highest revisions.
 */
import { readdir, rm, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { DAY_MS } from '../../../kernel/duration.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { isMissing, syncDirectory } from '../../../runtimes/host/disk.ts';
import { type Backup, BackupError, readRevision } from './backup-file.ts';

/** Matches the timestamped names of backups, which sort by age. */
const DATED = /^coterie-\d{8}T\d{6}\.\d{3}Z\.backup$/;
const DATED_PART = /^coterie-\d{8}T\d{6}\.\d{3}Z\.backup\.[0-9a-f]{8}\.part$/;
const MARKER_SUFFIX = '.protected';

interface EarlierBackup {
  readonly file: string;
  /** The backup's revision, or 0 if the file's head is damaged. */
  readonly revision: number;
}

export interface RetentionReport {
  readonly removed: readonly string[];
  readonly warnings: readonly string[];
}

/** Returns the paths of the timestamped backups, newest first. */
export async function listBackups(directory: string): Promise<string[]> {
  const names = (await readdir(directory)).filter((name) => DATED.test(name));
  const newestFirst = names.sort().reverse();
  return newestFirst.map((name) => join(directory, name));
}

/**
 * Deletes the partial files of killed backups. Keeps files modified within a day, because they may belong to a running
 * backup.
 */
export async function pruneParts(directory: string): Promise<string[]> {
  const removed: string[] = [];
  for (const name of await readdir(directory)) {
    if (!DATED_PART.test(name)) continue;
    const file = join(directory, name);
    try {
      if (Date.now() - (await stat(file)).mtimeMs < DAY_MS) continue;
      await rm(file);
      removed.push(file);
    } catch {
      // The file is gone, or belongs to another user. Neither may prevent the next backup.
    }
  }
  return removed;
}

/**
 * Protects the backups that are ahead of `saved`, and then prunes. `saved` always stays, even if the clock was set back.
 * @param earlierFiles  the result of `listBackups` from before `saved` was started. A concurrent backup may have a
 *   higher revision although nothing was lost
 */
export async function applyRetention(
  saved: Backup,
  earlierFiles: readonly string[],
  keep: number | undefined,
): Promise<RetentionReport> {
  const directory = dirname(saved.file);
  const { earlier, problems } = await readRevisions(earlierFiles.filter((file) => file !== saved.file));
  const names = new Set(await readdir(directory));
  const hasMarker = ({ file }: EarlierBackup): boolean => names.has(basename(file) + MARKER_SUFFIX);
  const isAhead = ({ revision }: EarlierBackup): boolean => revision > saved.revision;
  const isProtected = (backup: EarlierBackup): boolean => hasMarker(backup) || isAhead(backup);

  const unmarked = earlier.filter((backup) => isAhead(backup) && !hasMarker(backup));
  for (const { file } of unmarked) await writeFile(file + MARKER_SUFFIX, '', { flag: 'a', mode: 0o600, flush: true });
  if (unmarked.length > 0) await syncDirectory(directory);

  const highestFirst = earlier.filter(isProtected).sort((a, b) => b.revision - a.revision);
  const highest = highestFirst.find(isAhead);
  const warnings = highest === undefined ? [] : [describeLoss(saved, highest)];
  if (keep === undefined) return { removed: [], warnings };

  const unprotected = earlier.filter((backup) => !isProtected(backup));
  const removed = [...unprotected.slice(keep - 1), ...highestFirst.slice(keep)].map(({ file }) => file);
  for (const file of removed) {
    await rm(file, { force: true });
    await rm(file + MARKER_SUFFIX, { force: true });
  }
  return { removed, warnings: [...warnings, ...problems] };
}

/**
 * Reads the backups' revisions. An unreadable file is omitted, so that it is not pruned: it may be the only backup of
 * lost data.
 */
async function readRevisions(files: readonly string[]): Promise<{ earlier: EarlierBackup[]; problems: string[] }> {
  const earlier: EarlierBackup[] = [];
  const problems: string[] = [];
  for (const file of files) {
    try {
      earlier.push({ file, revision: await readRevision(file) });
    } catch (error) {
      if (error instanceof BackupError) earlier.push({ file, revision: 0 });
      else if (!isMissing(error))
        problems.push(`"${file}" is not pruned, because it cannot be read: ${errorMessage(error)}`);
    }
  }
  return { earlier, problems };
}

function describeLoss(saved: Backup, highest: EarlierBackup): string {
  return (
    `the new backup has revision ${saved.revision}, but the earlier "${highest.file}" has revision ${highest.revision}: ` +
    'the store may have started without its data, or two stores share this directory. The backups of the highest revisions ' +
    "are protected from pruning. Check the store's volume, or restore one of them. If they are obsolete, move them elsewhere"
  );
}
