/**
 * Finds the latest moment of a continuous backup, for `restore --max-age`. It reads only the catalog, and lists the other
 * objects that the moment needs. So it finds every missing one, but not the damage within a part or an earlier segment.
 */
import { assert } from '../../../../kernel/assert.ts';
import type { Destination } from '../../../backup/destinations/destination.ts';
import { isDamage, orDamage } from '../../../backup/format.ts';
import { firstSegmentOf } from '../../../backup/layout.ts';
import { BackupError } from '../../../server/maintenance/backup-error.ts';
import { type ChainEntry, readCatalog, wasPruned } from './catalog.ts';
import { chooseChain, onlyChain } from './choose-chain.ts';
import { requireParts } from './full-backup.ts';
import type { Moment } from './moment.ts';
import { numbersBetween } from './read-ahead.ts';

export interface LatestMoment {
  /** The backup has every change that was committed before its time. */
  readonly moment: Moment & { readonly timeMs: number };
  readonly warnings: readonly string[];
}

interface Options {
  readonly chain: number | undefined;
  readonly signal: AbortSignal;
  /** For each request with its retries. A scheduled check must end before the next one starts. */
  readonly timeoutMs: number;
}

/** @throws BackupError  if there is no such moment, several chains have one, or it lacks an object */
export async function findLatestMoment(destination: Destination, options: Options): Promise<LatestMoment> {
  const refuse = (code: BackupError['code'], why: string): BackupError =>
    new BackupError(code, `the latest moment in ${destination.name} cannot be relied on: ${why}`);
  for (;;) {
    const catalog = await readCatalog(withTimeout(destination, options.timeoutMs), options.signal);
    const choice = chooseChain(onlyChain(catalog, options.chain), { type: 'latest' });
    if (choice.type === 'none') throw refuse('backupUnusable', choice.why);
    const moment = await orDamage(readEnd(choice.entry));
    if (!isDamage(moment)) return { moment, warnings: choice.warnings };
    if (!(await wasPruned(choice.entry))) throw refuse(moment.code, moment.message);
  }
}

/** An older full backup is no substitute for the newest, because it may lack changes to users and roles. */
async function readEnd(entry: ChainEntry): Promise<LatestMoment['moment']> {
  const { chain, backups, damagedBackups, lastSegment, tail } = entry;
  const { folder } = chain;
  if (entry.lostStart !== null) throw entry.lostStart; // no uploader continues such a chain
  const base = backups.at(-1);
  assert(base !== undefined, `chain ${entry.number} was chosen without a full backup`);
  const damaged = damagedBackups.find(({ name }) => firstSegmentOf(name) >= base.firstSegment);
  if (damaged !== undefined) throw damaged.error;
  await requireParts(chain, base);
  const existing = new Set(await folder.listSegmentsBetween(base.firstSegment, lastSegment));
  const missing = numbersBetween(base.firstSegment, lastSegment).find((number) => !existing.has(number));
  if (missing !== undefined) throw folder.missing(folder.segmentPath(missing));
  // If the catalog found the last segment damaged, reading it again throws the reason.
  const { position } = tail?.number === lastSegment ? tail : await chain.readSegment(lastSegment);
  // A full backup is completed only after the chain has reached its revision.
  if (position.revision < base.revision) throw folder.missing(folder.segmentPath(lastSegment + 1));
  return { chain: entry.number, revision: position.revision, timeMs: position.completeAtMs };
}

function withTimeout(destination: Destination, timeoutMs: number): Destination {
  const { name } = destination;
  const limit = async <T>(signal: AbortSignal, request: (signal: AbortSignal) => Promise<T>): Promise<T> => {
    const timeout = AbortSignal.timeout(timeoutMs);
    try {
      return await request(AbortSignal.any([signal, timeout]));
    } catch (error) {
      if (!timeout.aborted) throw error;
      throw new BackupError(
        'backupUnusable',
        `cannot read ${name}: a request got no result within ${timeoutMs / 1000} s`,
      );
    }
  };
  return {
    name,
    read: (path, signal) => limit(signal, (limited) => destination.read(path, limited)),
    list: (folder, signal) => limit(signal, (limited) => destination.list(folder, limited)),
    create: (path, body, signal) => destination.create(path, body, signal),
    remove: (path, signal) => destination.remove(path, signal),
  };
}
