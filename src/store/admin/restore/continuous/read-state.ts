/**
 * Reads the state of a store at one moment from a continuous backup:
 *
 *   1. Choose the chain, and its newest full backup that is not after the target.
 *   2. Load that backup, and replay the segments after it up to the target. Each object is downloaded once.
 *
 * A damaged full backup is replaced by an older one, which needs more segments. A damaged segment is never skipped.
 */
import { isDamage, type Manifest, orDamage } from '../../../backup/format.ts';
import { firstSegmentOf } from '../../../backup/layout.ts';
import { BackupError } from '../../../server/maintenance/backup-error.ts';
import type { RestoreSource } from '../../../server/maintenance/restore-source.ts';
import { LatestVersions } from '../latest-versions.ts';
import { type Catalog, type ChainEntry, chainsWithoutStart, needsChainNumbers, wasPruned } from './catalog.ts';
import { backupsBefore, chooseChain, onlyChain } from './choose-chain.ts';
import { readParts } from './full-backup.ts';
import { formatTime, type Moment, type Nearest, type Target, unreachable } from './moment.ts';
import { findEndOfLag, findNearest } from './nearest.ts';
import { replay } from './replay.ts';

/** A chain that has been chosen for a target. Nothing has been downloaded yet. */
export interface Selection {
  readonly target: Target;
  readonly entry: ChainEntry;
  /** The chains that were considered. */
  readonly chains: readonly ChainEntry[];
  readonly namesChains: boolean;
  readonly warnings: readonly string[];
}

export interface ReadState {
  readonly source: RestoreSource;
  readonly moment: Moment;
  /** The state has every change that was committed before this time. It dates a moment that has no time. */
  readonly completeAtMs: number;
  readonly warnings: readonly string[];
}

/** `done` and `total` count objects, except that sorting counts bytes. */
export type OnReadProgress = (phase: 'full backup' | 'changes' | 'sorting', done: number, total: number | null) => void;

interface DamagedBackup {
  readonly backup: Manifest;
  readonly problem: string;
}

/** @throws BackupError  if no chain has the target, or several do */
export async function selectChain(whole: Catalog, target: Target, chain: number | undefined): Promise<Selection> {
  const catalog = onlyChain(whole, chain);
  const { chains } = catalog;
  const namesChains = needsChainNumbers(whole);
  const choice = chooseChain(catalog, target);
  if (choice.type === 'none') {
    const restorable = chains.some(({ backups }) => backups.length > 0) ? chains : chainsWithoutStart(catalog);
    throw unreachable(target, choice.why, await findNearest(restorable, target), namesChains);
  }
  const { entry } = choice;
  const unknown = 'so nothing shows whose backup this chain is. Its other objects are verified as usual';
  const warnings = entry.lostStart === null ? choice.warnings : [`${entry.lostStart.message}, ${unknown}`];
  return { target, entry, chains, namesChains, warnings };
}

/**
 * Calls `use` with the state, whose source can be read until `use` has finished.
 * @throws BackupError  if the target is in a gap, or needs an object that is missing or damaged
 */
export async function withState<T>(
  selection: Selection,
  onProgress: OnReadProgress,
  use: (state: ReadState) => Promise<T>,
): Promise<T> {
  const { entry, target } = selection;
  const damaged: DamagedBackup[] = [];
  for (const base of backupsBefore(entry, target)) {
    await using versions = new LatestVersions();
    const error = await orDamage(loadBackup(entry, base, versions, onProgress));
    if (isDamage(error)) {
      damaged.push({ backup: base, problem: error.message });
      continue;
    }
    const segments = entry.lastSegment + 1 - base.firstSegment;
    const replayed = await replay(entry, base, target, versions, (number) =>
      onProgress('changes', number + 1 - base.firstSegment, segments),
    );
    const { lastSegment } = replayed;
    if (replayed.type === 'unreachable') {
      const isLag = replayed.cause === 'lag' && target.type === 'time';
      const after = isLag ? await findEndOfLag(entry, base, lastSegment, target.timeMs) : null;
      throw await explain(selection, damaged, [replayed.why], { before: replayed.before, after });
    }
    const source = await versions.finish(entry.chain.start.chainId, (bytes) => onProgress('sorting', bytes, null));
    const warnings = await describeDetours(entry, base, lastSegment, damaged);
    return await use({ source, moment: replayed.moment, completeAtMs: replayed.completeAtMs, warnings });
  }
  throw await explain(selection, damaged, [], {});
}

async function loadBackup(
  { chain }: ChainEntry,
  backup: Manifest,
  versions: LatestVersions,
  onProgress: OnReadProgress,
): Promise<void> {
  for await (const { number, keys, leases, users } of readParts(chain, backup)) {
    for (const [id, ttlSeconds] of leases) versions.addLease(id, ttlSeconds);
    versions.users = users ?? versions.users;
    await versions.addVersions(keys);
    onProgress('full backup', number, backup.parts);
  }
}

/** Describes the damaged and unfinished full backups that would have been used instead of `base`. */
async function describeDetours(
  entry: ChainEntry,
  base: Manifest,
  lastSegment: number,
  damaged: readonly DamagedBackup[],
): Promise<string[]> {
  const instead = `The keys are exact, because the full backup of ${formatTime(base.takenAtMs)} was used instead`;
  const manifests = [...entry.damagedBackups, ...(await findUnfinished(entry, base))].filter(({ name }) => {
    const firstSegment = firstSegmentOf(name);
    return firstSegment >= base.firstSegment && firstSegment <= lastSegment;
  });
  return [
    ...manifests.map(
      ({ error }) => `${error.message}. ${instead}. Check the users and roles, which come from that one`,
    ),
    ...damaged.map(({ backup, problem }) => {
      const users = backup.authVersion === base.authVersion ? '' : '. Later changes to users and roles are lost';
      return `${problem}. ${instead}${users}`;
    }),
  ];
}

/** Returns the later full backups that have parts, but no manifest. Nothing shows whether they ever had one. */
async function findUnfinished(entry: ChainEntry, base: Manifest): Promise<ChainEntry['damagedBackups']> {
  const { folder } = entry.chain;
  const known = [...entry.backups.map(({ backup }) => backup), ...entry.damagedBackups.map(({ name }) => name)];
  return (await folder.listBackupsWithParts())
    .filter((name) => firstSegmentOf(name) > base.firstSegment && !known.includes(name))
    .map((name) => {
      const { code, message } = folder.missing(folder.manifestPath(name));
      return { name, error: new BackupError(code, `${message}, or that full backup was not finished`) };
    });
}

async function explain(
  { entry, chains, target, namesChains }: Selection,
  damaged: readonly DamagedBackup[],
  reasons: readonly string[],
  known: Partial<Nearest>,
): Promise<Error> {
  if (await wasPruned(entry)) {
    const found = `chain ${entry.number} of ${entry.chain.folder.destination.name} was pruned during the restore`;
    return new BackupError('backupUnusable', `${found}: run the command again`);
  }
  const intact = { ...entry, backups: entry.backups.filter((one) => !damaged.some(({ backup }) => backup === one)) };
  const nearest = await findNearest(chains.with(chains.indexOf(entry), intact), target, {
    chain: entry.number,
    ...known,
  });
  const why = [...damaged.slice(0, 1).map(({ problem }) => problem), ...reasons].join(', and ');
  return unreachable(target, why, nearest, namesChains);
}
