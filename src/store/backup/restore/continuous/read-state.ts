/**
 * Reads the state of a store at one moment from a continuous backup:
 *
 *   1. Choose the chain, and its newest full backup that is not after the target.
 *   2. Load that backup, and replay the segments after it up to the target. Each object is downloaded once.
 *   3. Refuse if the users and roles may have changed since that backup, because no segment holds them.
 *
 * A damaged full backup is replaced by an older one, which needs more segments. A damaged segment is never skipped.
 */
import { pluralize } from '../../../../kernel/text/pluralize.ts';
import type { Users } from '../../../machine/auth/users.ts';
import { isDamage, type Manifest, orDamage } from '../../continuous/format.ts';
import { firstSegmentOf } from '../../continuous/layout.ts';
import { BackupError } from '../../error.ts';
import type { RestoreSource } from '../../file/restore-source.ts';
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
  targetOf,
  unreachable,
} from './moment.ts';
import { findEndOfLag, findNearest } from './nearest.ts';
import { replay } from './replay.ts';
import { isUnreadable } from './unreadable.ts';
import { findUsersDoubt, mayPrecedeTarget, type Restored, readUsersHistory } from './users.ts';

const WITHOUT_RETENTION = 'The store has no retention setting, so it keeps all history unless it is started with one';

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
  /** Time before which the state has every committed change. It is used to date a restore point that has no time. */
  readonly completeAtMs: number;
  readonly warnings: readonly string[];
}

/** Progress callback. `done` and `total` count objects, except in the phase `sorting`, where they count bytes. */
export type OnReadProgress = (phase: 'full backup' | 'changes' | 'sorting', done: number, total: number | null) => void;

export interface ReadStateOptions {
  readonly onProgress: OnReadProgress;
  /** Whether to warn, instead of refusing, if the full backup may lack changes to the users and roles. */
  readonly acceptsOlderUsers: boolean;
}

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
 * @throws BackupError  if the target is in a gap, needs an object that is missing or damaged, or may have other users
 */
export async function withState<T>(
  selection: Selection,
  { onProgress, acceptsOlderUsers }: ReadStateOptions,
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
      // Probe the older full backups concurrently, so that archived parts do not each take 90 s of retries in turn.
      if (damaged.filter((one) => isUnreadable(one.error)).length === 2) await probeBackups(entry.chain, older);
      entry = await retryManifests(entry, (backup) => isAtOrBefore(backup, target) && !isAmong(damaged, backup));
      continue;
    }
    const history = await readUsersHistory(entry, base);
    const segments = entry.lastSegment + 1 - base.firstSegment;
    const replayed = await replay(entry, base, target, history.watermark, versions, (number) =>
      onProgress('changes', number + 1 - base.firstSegment, segments),
    );
    const isReached = replayed.type === 'reached';
    const restored = {
      entry,
      base,
      // If the error suggests another restore point, check the users for that point instead.
      target: isReached ? target : targetOf(replayed.moment),
      reached: replayed,
      skipped: damaged.map(({ backup }) => backup),
    };
    const doubt = await findUsersDoubt(history, restored);
    const olderUsers = describeUsers(base, versions.users);
    if (doubt !== null && !acceptsOlderUsers) {
      const reasons = isReached ? [doubt.why] : [replayed.why, doubt.why];
      const { code, message } = await explain(selection, damaged, reasons, { before: doubt.before });
      const advice = `The earlier moment has ${olderUsers}. To restore later keys with those users, add --accept-older-users`;
      throw new BackupError(code, `${message}. ${advice}`);
    }
    if (!isReached) {
      const isLag = replayed.cause === 'lag' && target.type === 'time';
      const after = isLag ? await findEndOfLag(entry, base, replayed.lastSegment, target.timeMs) : null;
      throw await explain(selection, damaged, [replayed.why], { before: replayed.moment, after });
    }
    const warnings = await describeDetours(restored, damaged);
    if (doubt !== null)
      warnings.push(
        `${doubt.why}. The store has ${olderUsers}. Repeat the later changes before any client can reach it`,
      );
    const retention = await orDamage(entry.chain.readRetention(base.backup));
    if (isDamage(retention)) warnings.push(`${retention.message}. ${WITHOUT_RETENTION}`);
    else versions.retention = retention;
    const keys = await versions.finish(entry.chain.start.chainId, (bytes) => onProgress('sorting', bytes, null));
    const source = { ...keys, clock: replayed.clock };
    return await use({ source, moment: replayed.moment, completeAtMs: replayed.completeAtMs, warnings });
  }
}

function isAmong(damaged: readonly DamagedBackup[], { backup }: Manifest): boolean {
  return damaged.some((one) => one.backup.backup === backup);
}

/**
 * Rereads the unreadable manifests. One that was optional, and was abandoned early, may now be needed in place of a
 * damaged full backup.
 */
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

function describeUsers({ takenAtMs }: Manifest, users: Users | null): string {
  return `the users and roles of ${formatTime(takenAtMs)}${users?.isEnabled ? '' : ', when authentication was off'}`;
}

/** Describes the damaged full backups that would have been used instead of `base`. */
async function describeDetours(restored: Restored, damaged: readonly DamagedBackup[]): Promise<string[]> {
  const { entry, base } = restored;
  const errors = damaged.map(({ error }) => error);
  for (const { name, error } of entry.damagedBackups) {
    const segment = firstSegmentOf(name);
    if (segment < base.firstSegment) continue;
    if (!(await mayPrecedeTarget(segment, restored))) break;
    errors.push(error);
  }
  const instead = `The keys are exact, because the full backup of ${formatTime(base.takenAtMs)} was used instead`;
  return [...errors.map(({ message }) => `${message}. ${instead}`), ...describeUnneeded(entry, base)];
}

/** Returns a single warning for all unreadable older manifests, which explains the delay that they caused. */
function describeUnneeded({ damagedBackups }: ChainEntry, base: Manifest): string[] {
  const [first, ...others] = damagedBackups.filter(
    ({ name, error }) => isUnreadable(error) && firstSegmentOf(name) < base.firstSegment,
  );
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : `, like ${pluralize(others.length, 'other manifest')}`;
  return [`${first.error.message}${more}. Only earlier moments are affected`];
}

async function explain(
  { entry, chains, target, namesChains }: Selection,
  damaged: readonly DamagedBackup[],
  reasons: readonly string[],
  known: Partial<Nearest>,
): Promise<BackupError> {
  if (await wasPruned(entry)) {
    const found = `chain ${entry.number} of ${entry.chain.folder.destination.name} was pruned during the restore`;
    return new BackupError('backupUnusable', `${found}: run the command again`);
  }
  const intact = { ...entry, backups: entry.backups.filter((backup) => !isAmong(damaged, backup)) };
  let candidates = chains.with(chains.indexOf(entry), intact);
  // Probe every full backup, because parts are archived in bulk, and a listing does not show that.
  if (damaged.some(({ error }) => isUnreadable(error)))
    candidates = await Promise.all(candidates.map(withProbedBackups));
  const nearest = await findNearest(candidates, target, { chain: entry.number, ...known });
  const why = [...damaged.slice(0, 1).map(({ error }) => error.message), ...reasons].join(', and ');
  return unreachable(target, why, nearest, namesChains);
}

async function withProbedBackups(entry: ChainEntry): Promise<ChainEntry> {
  return { ...entry, backups: await probeBackups(entry.chain, entry.backups) };
}
