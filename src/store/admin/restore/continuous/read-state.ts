/**
 * Reads the state of a store at one moment from a continuous backup:
 *
 *   1. Choose the chain, and its newest full backup that is not after the target.
 *   2. Load that backup, and replay the segments after it up to the target. Each object is downloaded once.
 *
 * A damaged full backup is replaced by an older one, which needs more segments. A damaged segment is never skipped.
 */
import { pluralize } from '../../../../kernel/text/pluralize.ts';
import { isDamage, type Manifest, orDamage } from '../../../backup/format.ts';
import { firstSegmentOf } from '../../../backup/layout.ts';
import { BackupError } from '../../../server/maintenance/backup-error.ts';
import type { RestoreSource } from '../../../server/maintenance/restore-source.ts';
import { LatestVersions } from '../latest-versions.ts';
import { type Catalog, type ChainEntry, chainsWithoutStart, needsChainNumbers, wasPruned } from './catalog.ts';
import { backupsBefore, chooseChain, describeDoubt, findDoubts, onlyChain } from './choose-chain.ts';
import { probeBackups, readParts } from './full-backup.ts';
import { ownManifests, readManifests } from './manifests.ts';
import {
  describeTarget,
  formatTime,
  isAtOrBefore,
  type Moment,
  type Nearest,
  type Target,
  unreachable,
} from './moment.ts';
import { findEndOfLag, findNearest } from './nearest.ts';
import { replay } from './replay.ts';
import { isUnreadable } from './unreadable.ts';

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
  readonly error: BackupError;
}

/** @throws BackupError  if no chain has the target, or several may have it */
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
  const [doubt] = findDoubts(catalog, entry, target);
  if (doubt !== undefined) {
    const why = describeDoubt(doubt, entry);
    if (target.type === 'latest') throw unreachable(target, why, await findNearest([entry], target), namesChains);
    throw new BackupError('backupUnusable', `cannot restore ${describeTarget(target)}: ${why}`);
  }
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
  const { target } = selection;
  let { entry } = selection;
  const damaged: DamagedBackup[] = [];
  for (;;) {
    const [base, ...older] = backupsBefore(entry, target).filter((backup) => !isAmong(damaged, backup));
    if (base === undefined) throw await explain(selection, damaged, [], {});
    await using versions = new LatestVersions();
    const error = await orDamage(loadBackup(entry, base, versions, onProgress));
    if (isDamage(error)) {
      damaged.push({ backup: base, error });
      // Parts that were archived together should not take their 90 s one after another.
      if (damaged.filter((one) => isUnreadable(one.error)).length === 2) await probeBackups(entry.chain, older);
      entry = await retryManifests(entry, (backup) => isAtOrBefore(backup, target) && !isAmong(damaged, backup));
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
    const warnings = await describeDetours(entry, base, target, lastSegment, damaged);
    return await use({ source, moment: replayed.moment, completeAtMs: replayed.completeAtMs, warnings });
  }
}

function isAmong(damaged: readonly DamagedBackup[], { backup }: Manifest): boolean {
  return damaged.some((one) => one.backup.backup === backup);
}

/** A manifest that was optional, and was given up early, may be needed in place of a damaged full backup. */
async function retryManifests(entry: ChainEntry, isUsable: (backup: Manifest) => boolean): Promise<ChainEntry> {
  const { chain, backups, damagedBackups } = entry;
  if (!damagedBackups.some(({ error }) => isUnreadable(error))) return entry;
  const names = [...backups.map(({ backup }) => backup), ...damagedBackups.map(({ name }) => name)];
  const manifests = await readManifests(chain.folder, names, isUsable);
  return { ...entry, ...ownManifests(chain.folder, chain.start.chainId, manifests) };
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

/**
 * Returns the highest first segment of a full backup that may be at the target. A change of users or roles has no
 * revision, so such a backup can start after the replay's end, if the store had no later revision until then.
 */
async function findLastStart(
  { chain }: ChainEntry,
  target: Target,
  lastReplayed: number,
  starts: readonly number[],
): Promise<number> {
  let lastStart = lastReplayed;
  if (target.type !== 'revision') return lastStart;
  for (const start of starts.filter((one) => one > lastReplayed).sort((a, b) => a - b)) {
    const before = await orDamage(chain.readSegment(start - 1, { isOptional: () => true }));
    if (isDamage(before)) return start;
    if (before.position.revision > target.revision) break;
    lastStart = start;
  }
  return lastStart;
}

/** Describes the damaged and unfinished full backups that would have been used instead of `base`. */
async function describeDetours(
  entry: ChainEntry,
  base: Manifest,
  target: Target,
  lastReplayed: number,
  damaged: readonly DamagedBackup[],
): Promise<string[]> {
  const instead = `The keys are exact, because the full backup of ${formatTime(base.takenAtMs)} was used instead`;
  const unusable = [...entry.damagedBackups, ...(await findUnfinished(entry, base))];
  const starts = unusable.map(({ name }) => firstSegmentOf(name));
  const lastStart = await findLastStart(entry, target, lastReplayed, starts);
  const manifests = unusable.filter(({ name }) => {
    const firstSegment = firstSegmentOf(name);
    return firstSegment >= base.firstSegment && firstSegment <= lastStart;
  });
  return [
    ...manifests.map(
      ({ error }) => `${error.message}. ${instead}. Check the users and roles, which come from that one`,
    ),
    ...damaged.map(({ backup, error }) => {
      const users = backup.authVersion === base.authVersion ? '' : '. Later changes to users and roles are lost';
      return `${error.message}. ${instead}${users}`;
    }),
    ...describeUnneeded(entry, base),
  ];
}

/** Explains the wait for older manifests. One warning covers all of them. */
function describeUnneeded({ damagedBackups }: ChainEntry, base: Manifest): string[] {
  const [first, ...others] = damagedBackups.filter(
    ({ name, error }) => isUnreadable(error) && firstSegmentOf(name) < base.firstSegment,
  );
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : `, like ${pluralize(others.length, 'other manifest')}`;
  return [`${first.error.message}${more}. Only earlier moments are affected`];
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
  const intact = { ...entry, backups: entry.backups.filter((backup) => !isAmong(damaged, backup)) };
  let candidates = chains.with(chains.indexOf(entry), intact);
  // Parts are archived many at a time, which no listing shows.
  if (damaged.some(({ error }) => isUnreadable(error)))
    candidates = await Promise.all(candidates.map(withProbedBackups));
  const nearest = await findNearest(candidates, target, { chain: entry.number, ...known });
  const why = [...damaged.slice(0, 1).map(({ error }) => error.message), ...reasons].join(', and ');
  return unreachable(target, why, nearest, namesChains);
}

async function withProbedBackups(entry: ChainEntry): Promise<ChainEntry> {
  return { ...entry, backups: await probeBackups(entry.chain, entry.backups) };
}
