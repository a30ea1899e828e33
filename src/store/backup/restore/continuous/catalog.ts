/**
 * Reads the catalog of a backup destination, with a few requests for each chain: its start object, its manifests and
 * its last segment.
 */

import { isDamage, type Manifest, orDamage, type Segment } from '../../continuous/format.ts';
import { type Chain, ChainFolder, firstSegmentOf, listChains, MissingError } from '../../continuous/layout.ts';
import type { Destination } from '../../destinations/destination.ts';
import { BackupError } from '../../file/backup-file.ts';
import { DOWNLOAD_EXAMPLE, describeUrl } from '../../target.ts';
import { openWithoutStart } from './lost-start.ts';
import { type Manifests, ownManifests, readManifests } from './manifests.ts';
import { isAtOrBefore, type Moment, type Target } from './moment.ts';
import { isUnreadable, UnreadableError } from './unreadable.ts';

export interface ChainEntry extends Manifests {
  readonly number: number;
  readonly chain: Chain;
  /** The error if the chain's start object cannot be read, which leaves its store and cause unknown. Otherwise null. */
  readonly lostStart: BackupError | null;
  /** The highest number of a segment that exists or must exist, or 0. */
  readonly lastSegment: number;
  /** The error if the last segment cannot be read, which leaves the chain's end unknown. Otherwise null. */
  readonly lostEnd: BackupError | null;
  /** The last intact segment, without its changes. Null if none was found. */
  readonly tail: Omit<Segment, 'commits' | 'leases'> | null;
  /** The highest revision that the chain is known to have seen, and a time at which the store had reached it. */
  readonly head: { readonly revision: number; readonly timeMs: number };
  /** The revision at which the chain began, or 0 if its first segment was not read. */
  readonly startRevision: number;
}

/** A chain whose start object is missing or damaged, or which cannot be listed. The whole chain may be missing. */
export interface UnreadableChain {
  readonly number: number;
  readonly error: BackupError;
  /** The part of the chain that `--chain` can restore without the start object, or null if there is none. */
  readonly rest: ChainEntry | null;
  /**
   * Revision and time of the last segment (0 if there is none), if the chain looks expired by a lifecycle rule: its
   * start object is missing, and neither a manifest nor the last segment is damaged. Otherwise null.
   */
  readonly expired: ChainEntry['head'] | null;
}

export interface Catalog {
  readonly name: string;
  /** The readable chains, oldest first. */
  readonly chains: readonly ChainEntry[];
  readonly unreadable: readonly UnreadableChain[];
}

/** A chain's manifests and last segment. */
interface Contents {
  readonly manifests: Manifests;
  readonly lastSegment: number;
  /** The last segment, or the error from reading it. Null if the chain has no segment. */
  readonly last: Segment | BackupError | null;
}

/** Maximum number of trailing segments that are searched for an intact one. */
const TAIL_SEGMENTS_MAX = 100;

/**
 * Reads the catalog. All objects are requested concurrently, so that the retries of any number of unreadable objects
 * overlap. Only the first segments that turn out to be needed are read in a second round.
 * @param target  decides which manifests are optional
 * @throws BackupError  if the destination cannot be read, or holds no chain
 */
export async function readCatalog(
  destination: Destination,
  signal: AbortSignal,
  target: Target = { type: 'latest' },
): Promise<Catalog> {
  const readable: ChainEntry[] = [];
  const unreadable: UnreadableChain[] = [];
  const folders = await listChains(destination, signal);
  for (const found of await Promise.all(folders.map((folder) => readChain(folder, target)))) {
    if (found === null) continue;
    if ('error' in found) unreadable.push(found);
    else readable.push(found);
  }
  const chains = await Promise.all(readable.map((entry, index) => withStartRevision(entry, readable[index - 1])));
  unreadable.push(...findMissingChains(folders, chains));
  if (chains.length + unreadable.length > 0) return { name: destination.name, chains, unreadable };
  const forFile = describeUrl(destination.name) === null ? 'give its path' : `use a pipe: ${DOWNLOAD_EXAMPLE}`;
  const remedy = `Give the destination that the store backs up to. To restore a backup file, ${forFile}`;
  throw new BackupError('backupUnusable', `${destination.name} holds no continuous backup. ${remedy}`);
}

/** Adds a chain's start revision from its first segment, but only if that is needed to choose between chains. */
async function withStartRevision(entry: ChainEntry, previous: ChainEntry | undefined): Promise<ChainEntry> {
  const hasNoManifest = entry.backups.length + entry.damagedBackups.length === 0;
  if (entry.lastSegment === 0 || !(hasNoManifest || previous?.lostEnd instanceof MissingError)) return entry;
  const first = await orDamage(entry.chain.readSegment(1));
  return isDamage(first) ? entry : { ...entry, startRevision: first.previousRevision };
}

/**
 * Finds chains that are missing entirely. Chains are numbered without gaps, and pruning deletes a chain only together
 * with the full backups of earlier chains, unless those continued alongside a later chain.
 */
function findMissingChains(folders: readonly ChainFolder[], chains: readonly ChainEntry[]): UnreadableChain[] {
  return chains.flatMap((entry, index) => {
    const next = chains[index + 1];
    if (next === undefined || entry.backups.length === 0 || outlasts(entry, next)) return [];
    const number = entry.number + 1;
    if (folders.some((folder) => folder.number === number)) return [];
    const { destination, signal } = entry.chain.folder;
    const folder = new ChainFolder(destination, number, signal);
    return [{ number, error: folder.missing(folder.startPath), rest: null, expired: null }];
  });
}

async function readChain(folder: ChainFolder, target: Target): Promise<ChainEntry | UnreadableChain | null> {
  const { number } = folder;
  const [chain, contents] = await Promise.all([orDamage(folder.open()), orDamage(readContents(folder, target))]);
  if (chain === null) return null;
  if (isDamage(contents)) return { number, error: contents, rest: null, expired: null };
  if (!isDamage(chain)) return await toEntry(chain, contents, null);
  const { backups, damagedBackups } = contents.manifests;
  const { last } = contents;
  const isExpired = chain instanceof MissingError && damagedBackups.length === 0 && !isDamage(last);
  const expired = isExpired ? { revision: last?.position.revision ?? 0, timeMs: last?.writtenAtMs ?? 0 } : null;
  const opened = openWithoutStart(folder, backups);
  if (opened === null) return { number, error: chain, rest: null, expired: backups.length === 0 ? expired : null };
  const message = `${chain.message} (with --chain ${number}, a restore does without it)`;
  const error = isUnreadable(chain) ? new UnreadableError(message) : new BackupError('backupDamaged', message);
  return { number, error, rest: await toEntry(opened, contents, chain), expired };
}

async function readContents(folder: ChainFolder, target: Target): Promise<Contents> {
  // The manifests are listed first, because the uploader writes one only after the segments that it needs.
  const names = await folder.listManifests();
  const lastSegment = Math.max((await folder.lastSegment()) ?? 0, ...names.map(firstSegmentOf));
  const [manifests, last] = await Promise.all([
    readManifests(folder, names, (backup) => isAtOrBefore(backup, target)),
    lastSegment === 0 ? null : orDamage(folder.readSegment(lastSegment)),
  ]);
  return { manifests, lastSegment, last };
}

async function toEntry(chain: Chain, contents: Contents, lostStart: BackupError | null): Promise<ChainEntry> {
  const { folder, start } = chain;
  const { lastSegment } = contents;
  const { backups, damagedBackups } = ownManifests(folder, start.chainId, contents.manifests);
  const isForeign = contents.last !== null && !isDamage(contents.last) && contents.last.chainId !== start.chainId;
  const end = isForeign ? folder.misplaced(folder.segmentPath(lastSegment)) : contents.last;
  const [last, lostEnd] = isDamage(end) ? [await findIntactBefore(chain, lastSegment), end] : [end, null];
  const states = [
    { revision: 0, timeMs: start.startedAtMs },
    ...backups.map(({ revision, takenAtMs }) => ({ revision, timeMs: takenAtMs })),
    ...(last === null ? [] : [{ revision: last.position.revision, timeMs: last.writtenAtMs }]),
    ...(last?.commits ?? []).slice(-1).map(({ revision, seenAtMs }) => ({ revision, timeMs: seenAtMs })),
  ];
  const head = states.reduce((highest, state) => (state.revision > highest.revision ? state : highest));
  const tail = last === null ? null : { ...last, commits: [], leases: [] };
  const { number } = folder;
  return { number, chain, lostStart, backups, damagedBackups, lastSegment, lostEnd, tail, head, startRevision: 0 };
}

/**
 * Finds the last intact segment before `lastSegment`, without long retries. The result only describes the chain: a
 * replay reads these segments again, with the usual retries.
 */
async function findIntactBefore(chain: Chain, lastSegment: number): Promise<Segment | null> {
  for (let number = lastSegment - 1; number > Math.max(0, lastSegment - TAIL_SEGMENTS_MAX); number -= 1) {
    const segment = await orDamage(chain.readSegment(number, { isOptional: () => true }));
    if (!isDamage(segment)) return segment;
    if (isUnreadable(segment)) break;
  }
  return null;
}

/**
 * Returns whether a full backup was pruned since the catalog was read. Pruning deletes a manifest before the objects
 * that it needs, so their absence is then not damage.
 */
export async function wasPruned({ chain, backups }: ChainEntry): Promise<boolean> {
  const remaining = await chain.folder.listManifests();
  return backups.some(({ backup }) => !remaining.includes(backup));
}

/** Returns the time at which the chain's uploader last reached its store. */
export function endMs({ tail, backups }: ChainEntry): number {
  return Math.max(tail?.writtenAtMs ?? 0, backups.at(-1)?.takenAtMs ?? 0);
}

/** Returns whether a restorable chain was still written to after a later chain had started. */
export function outlasts(earlier: ChainEntry, later: ChainEntry): boolean {
  return earlier.number < later.number && earlier.backups.length > 0 && endMs(earlier) > later.chain.start.startedAtMs;
}

export function momentOfBackup({ number }: ChainEntry, { revision, takenAtMs }: Manifest): Moment {
  return { chain: number, revision, timeMs: takenAtMs };
}

/** Returns whether restore points must be qualified with `--chain`. */
export function needsChainNumbers({ chains, unreadable }: Catalog): boolean {
  return chains.length > 1 || unreadable.length > 0;
}

export function chainsWithoutStart({ unreadable }: Catalog): ChainEntry[] {
  return unreadable.flatMap(({ rest }) => rest ?? []);
}

/** Returns the highest revision of any chain, and a time at which its store had reached it. */
export function highestSeen(catalog: Catalog): ChainEntry['head'] {
  const chains = [...catalog.chains, ...chainsWithoutStart(catalog)];
  const nothing = { revision: 0, timeMs: 0 };
  return chains.reduce((highest, { head }) => (head.revision > highest.revision ? head : highest), nothing);
}
