/**
 * Finds the latest restore point of a continuous backup, for `restore --max-age`. It reads only the catalog and the
 * latest users records, and lists the other objects that a restore would need. So it detects every missing object, but
 * not damage within a part or an earlier segment.
 */
import { assert } from '../../../../kernel/assert.ts';
import { isDamage, orDamage } from '../../continuous/format.ts';
import { firstSegmentOf } from '../../continuous/layout.ts';
import type { Destination } from '../../destinations/destination.ts';
import { BackupError } from '../../error.ts';
import { type ChainEntry, readCatalog, wasPruned } from './catalog.ts';
import { chooseChain, describeDoubt, findDoubts, onlyChain } from './choose-chain.ts';
import { requireParts } from './full-backup.ts';
import type { Moment } from './moment.ts';
import { describeRunning, findDueByUsers, NO_FULL_BACKUP_CAUSES } from './overdue.ts';
import { numbersBetween } from './read-ahead.ts';
import { type RetryOptions, retryReads } from './retry-reads.ts';
import { isUnreadable } from './unreadable.ts';

export interface LatestMoment {
  /** The latest restore point. The backup has every change that was committed before its time. */
  readonly moment: Moment & { readonly timeMs: number };
  readonly warnings: readonly string[];
}

interface Options extends RetryOptions {
  readonly chain: number | undefined;
  readonly signal: AbortSignal;
  /** Timeout for each request, and for its retries. A scheduled check must end before the next one starts. */
  readonly timeoutMs: number;
}

/**
 * Returns the latest restore point.
 * @throws BackupError  if there is none, several chains have one, or it lacks an object or its users
 */
export async function findLatestMoment(destination: Destination, options: Options): Promise<LatestMoment> {
  const refuse = (code: BackupError['code'], why: string): BackupError =>
    new BackupError(code, `the latest moment in ${destination.name} cannot be relied on: ${why}`);
  const retrying = retryReads(withTimeout(destination, options.timeoutMs), options);
  for (;;) {
    const catalog = onlyChain(await readCatalog(retrying, options.signal), options.chain);
    const choice = chooseChain(catalog, { type: 'latest' });
    if (choice.type === 'none') throw refuse('backupUnusable', choice.why);
    const { entry } = choice;
    // Cron jobs rely on the exit code, so missing or corrupt objects in other chains only cause a warning.
    const doubts = findDoubts(catalog, entry, { type: 'latest' });
    const unreadable = doubts.find(isUnreadable);
    if (unreadable !== undefined) throw refuse('backupUnusable', describeDoubt(unreadable, entry));
    const moment = await orDamage(readEnd(entry));
    const warnings = [...choice.warnings, ...doubts.slice(0, 1).map((doubt) => describeDoubt(doubt, entry))];
    if (isDamage(moment)) {
      if (await wasPruned(entry)) continue;
      throw refuse(moment.code, moment.message);
    }
    const due = await findDueByUsers(entry, Date.now());
    if (due?.isOverdue) throw refuse('backupUnusable', `${due.why}. ${NO_FULL_BACKUP_CAUSES}`);
    return { moment, warnings: due === null ? warnings : [...warnings, describeRunning(due)] };
  }
}

/**
 * Checks that a chain's end is restorable from its newest full backup, and returns it. An older full backup is no
 * substitute, because it may lack changes to users and roles.
 */
async function readEnd(entry: ChainEntry): Promise<LatestMoment['moment']> {
  const { chain, backups, damagedBackups, lastSegment, lostEnd, tail } = entry;
  const { folder } = chain;
  if (entry.lostStart !== null) throw entry.lostStart; // no uploader continues a chain without a start object
  const base = backups.at(-1);
  assert(base !== undefined, `chain ${entry.number} was chosen without a full backup`);
  const damaged = damagedBackups.find(({ name }) => firstSegmentOf(name) >= base.firstSegment);
  if (damaged !== undefined) throw damaged.error;
  await requireParts(chain, base);
  const existing = new Set(await folder.listSegmentsBetween(base.firstSegment, lastSegment));
  const missing = numbersBetween(base.firstSegment, lastSegment).find((number) => !existing.has(number));
  if (missing !== undefined) throw folder.missing(folder.segmentPath(missing));
  if (lostEnd !== null) throw lostEnd;
  assert(tail !== null, `chain ${entry.number} has a full backup, but no segment`);
  const { position } = tail;
  // A full backup is completed only after the chain has reached its revision.
  if (position.revision < base.revision) throw folder.missing(folder.segmentPath(lastSegment + 1));
  return { chain: entry.number, revision: position.revision, timeMs: position.completeAtMs };
}

function withTimeout(destination: Destination, timeoutMs: number): Destination {
  const { name } = destination;
  const limit = async <T>(
    path: string,
    signal: AbortSignal,
    request: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> => {
    const timeout = AbortSignal.timeout(timeoutMs);
    try {
      return await request(AbortSignal.any([signal, timeout]));
    } catch (error) {
      if (!timeout.aborted) throw error;
      throw new BackupError(
        'backupUnusable',
        `cannot read ${path === '' ? name : `${path} in ${name}`}: a request got no result within ${timeoutMs / 1000} s`,
      );
    }
  };
  return {
    name,
    read: (path, signal) => limit(path, signal, (limited) => destination.read(path, limited)),
    list: (folder, signal) => limit(folder, signal, (limited) => destination.list(folder, limited)),
    create: (path, body, signal) => destination.create(path, body, signal),
    remove: (path, signal) => destination.remove(path, signal),
  };
}
