/** Selects the chain to restore. It never guesses between chains that may hold different data. */
import type { Manifest } from '../../continuous/format.ts';
import { MissingError } from '../../continuous/layout.ts';
import { BackupError } from '../../file/backup-file.ts';
import { type Catalog, type ChainEntry, chainsWithoutStart, endMs, outlasts, type UnreadableChain } from './catalog.ts';
import { compareToTarget, describeTarget, formatTime, isAtOrBefore, LAG_MS_MAX, type Target } from './moment.ts';

export type Choice =
  | { readonly type: 'chosen'; readonly entry: ChainEntry; readonly warnings: readonly string[] }
  | { readonly type: 'none'; readonly why: string };

/** Restricts the catalog to the chain with this number, if a number is given. That chain may lack its start object. */
export function onlyChain(catalog: Catalog, wanted: number | undefined): Catalog {
  if (wanted === undefined) return catalog;
  const chains = [...catalog.chains, ...chainsWithoutStart(catalog)].filter(({ number }) => number === wanted);
  const unreadable = catalog.unreadable.filter(({ number, rest }) => number === wanted && rest === null);
  if (chains.length + unreadable.length > 0) return { ...catalog, chains, unreadable };
  const numbers = [...catalog.chains, ...catalog.unreadable].map(({ number }) => number).sort((a, b) => a - b);
  throw new BackupError(
    'backupUnusable',
    `${catalog.name} has no chain ${wanted}: its chains are ${numbers.join(', ')}`,
  );
}

/**
 * Selects the chain that has the target.
 * @throws BackupError  if several chains may have it
 */
export function chooseChain(catalog: Catalog, target: Target): Choice {
  return target.type === 'latest' ? chooseLatest(catalog) : chooseCovering(catalog, target);
}

/**
 * Returns the damage in other chains that makes it unknown whether they also have the target, with different data.
 * Chains before the last takeover that precedes the chosen chain are ignored.
 */
export function findDoubts(catalog: Catalog, chosen: ChainEntry, target: Target): BackupError[] {
  const { chains, unreadable } = catalog;
  const takeover = chains.findLast(({ number, chain }) => number <= chosen.number && chain.start.cause === 'takeover');
  const isRival = ({ number }: { number: number }): boolean =>
    number !== chosen.number && number >= (takeover?.number ?? 0);
  return [
    ...unreadable
      .filter((lost) => isRival(lost) && !isRuledOut(lost, catalog, chosen, target))
      .map(({ error }) => error),
    ...chains.filter(isRival).flatMap((entry) => findDoubt(entry, catalog, chosen, target) ?? []),
  ];
}

/**
 * Returns whether an expired chain cannot hold the target, whatever its lost start object said. A start object records
 * only how a chain relates to earlier chains, so it is not needed if those have nothing left to restore.
 */
function isRuledOut(lost: UnreadableChain, catalog: Catalog, chosen: ChainEntry, target: Target): boolean {
  const { number, rest, expired } = lost;
  const chains = [...catalog.chains, ...chainsWithoutStart(catalog)].sort((a, b) => a.number - b.number);
  const earlier = chains.filter((entry) => entry.number < number);
  if (expired === null || number > chosen.number || earlier.some(({ backups }) => backups.length > 0)) return false;
  const later = chains.filter((entry) => entry.number > number && entry.number <= chosen.number);
  if (rest === null) {
    const hasEnded = target.type !== 'latest' && !endsAtOrAfter(expired, target);
    return hasEnded || later.every(({ chain }) => expired.timeMs <= chain.start.startedAtMs);
  }
  if (rest.lostEnd !== null) return false;
  if (target.type !== 'latest') return backupsBefore(rest, target).length === 0 || !reaches(rest, target);
  return !findRivals([rest, ...later]).includes(rest);
}

function findDoubt(entry: ChainEntry, { chains }: Catalog, chosen: ChainEntry, target: Target): BackupError | null {
  const { number, chain, backups, damagedBackups, lastSegment, lostEnd, startRevision } = entry;
  if (number < chosen.number && isReplaced(entry, chains)) return null;
  const lostManifest = damagedBackups.at(-1)?.error ?? null;
  const start = { revision: startRevision, timeMs: chain.start.startedAtMs };
  const mayCover = compareToTarget(start, target) <= 0 && reaches(entry, target);
  if (backups.length > 0)
    return lostEnd ?? (mayCover && backupsBefore(entry, target).length === 0 ? lostManifest : null);
  if (lostManifest !== null) return lostManifest;
  // A removed manifest looks like an unfinished first full backup. That is harmless unless the chain may belong to a
  // copy of the store.
  const isRelevant = lastSegment > 0 && (target.type === 'latest' || mayCover) && mayBeCopies(entry, chosen, chains);
  const found =
    `chain ${number} in ${chain.folder.destination.name} has changes, but no manifest: ` +
    'its manifests were removed, or its first full backup was never finished';
  return isRelevant ? new BackupError('backupDamaged', found) : null;
}

/**
 * Returns whether a chain lost its last segments, and its store then continued in the next chain. A rolled-back store
 * also starts a new chain, which is detectable only if it starts below the earlier chain's highest revision.
 */
function isReplaced(entry: ChainEntry, chains: readonly ChainEntry[]): boolean {
  const { number, lostEnd, damagedBackups, head } = entry;
  if (!(lostEnd instanceof MissingError) || damagedBackups.length > 0) return false;
  const next = chains.find((other) => other.number === number + 1);
  return next?.chain.start.cause === 'gap' && !outlasts(entry, next) && next.startRevision >= head.revision;
}

/**
 * Returns whether two chains may belong to different copies of a store: a chain after the earlier one, up to the later
 * one, began as a fork or while the earlier one was still being written.
 */
function mayBeCopies(one: ChainEntry, other: ChainEntry, chains: readonly ChainEntry[]): boolean {
  const [earlier, later] = one.number < other.number ? [one, other] : [other, one];
  const starts = chains
    .filter(({ number }) => earlier.number < number && number <= later.number)
    .map(({ chain }) => chain.start);
  if (starts.some(({ cause }) => cause === 'takeover')) return false;
  return starts.some(({ cause, startedAtMs }) => cause === 'fork' || startedAtMs < endMs(earlier));
}

export function describeDoubt({ message }: BackupError, chosen: ChainEntry): string {
  const unknown = `So nothing shows whether chain ${chosen.number} is the right one, or that of a copy of the store`;
  return `${message}. ${unknown}: look at the chains with --list, and name one with --chain`;
}

/** Returns the full backups from which a target can be reached, the best first. */
export function backupsBefore(entry: ChainEntry, target: Target): Manifest[] {
  const backups = target.type === 'time' ? datedBackups(entry) : entry.backups;
  return backups.filter((backup) => isAtOrBefore(backup, target)).reverse();
}

/**
 * Returns the full backups whose times are usable. Omits those dated before an earlier backup, because the clock was
 * set back. A time after the chain's end means that the clock was ahead instead, so it does not disqualify later
 * backups.
 */
function datedBackups(entry: ChainEntry): Manifest[] {
  const dated: Manifest[] = [];
  for (const backup of entry.backups) {
    const isInOrder = backup.takenAtMs >= (dated.at(-1)?.takenAtMs ?? 0);
    if (isInOrder && backup.takenAtMs <= endMs(entry)) dated.push(backup);
  }
  return dated;
}

/** Returns the chain with the latest restore point, if there is one. */
export function newestChain({ chains }: Catalog): ChainEntry | undefined {
  return chains.findLast((entry) => !isEmptyTakeover(entry));
}

function chooseLatest(catalog: Catalog): Choice {
  const { chains, unreadable } = catalog;
  const newest = newestChain(catalog);
  const lost = unreadable.find(({ number }) => number > (newest?.number ?? 0));
  if (lost !== undefined) return { type: 'none', why: lost.error.message };
  if (newest === undefined) return { type: 'none', why: 'no store has uploaded anything yet' };
  if (newest.backups.length === 0) {
    const unfinished = `chain ${newest.number}, the newest, has no complete full backup yet`;
    return { type: 'none', why: (newest.damagedBackups.at(-1)?.error ?? newest.lostEnd)?.message ?? unfinished };
  }
  const earlier = chains.filter(({ number }) => number <= newest.number);
  const rivals = findRivals(earlier).filter(({ backups }) => backups.length > 0);
  if (rivals.length > 1) throw ambiguous(rivals, { type: 'latest' });
  const formerOwners = earlier
    .filter((entry) => outlasts(entry, newest) && endMs(entry) > endMs(newest))
    .map(
      (entry) =>
        `store ${entry.chain.start.storeId} went on in chain ${entry.number} until ${formatTime(endMs(entry))}, after ` +
        `a takeover: the latest moment is the end of chain ${newest.number}. For the former owner, add --chain ${entry.number}`,
    );
  const nextOwners = chains
    .slice(earlier.length)
    .slice(-1)
    .map(
      ({ number, chain: { start } }) =>
        `store ${start.storeId} has taken the destination over in chain ${number}, but has uploaded nothing yet: ` +
        `the latest moment is the end of chain ${newest.number}`,
    );
  return { type: 'chosen', entry: newest, warnings: [...formerOwners, ...nextOwners] };
}

/**
 * Returns whether a chain was started by a takeover, and has no uploads. The takeover itself may have written one
 * segment, with the chain's start time.
 */
function isEmptyTakeover({ chain: { start }, backups, damagedBackups, lastSegment, tail }: ChainEntry): boolean {
  if (start.cause !== 'takeover' || backups.length + damagedBackups.length > 0) return false;
  return lastSegment === 0 || (tail?.number === lastSegment && tail.writtenAtMs === start.startedAtMs);
}

/**
 * Returns the competing chains that may hold the owner's latest state, if a copy of the store has also written since
 * the last takeover.
 */
function findRivals(chains: readonly ChainEntry[]): ChainEntry[] {
  const takeover = chains.findLast(({ chain }) => chain.start.cause === 'takeover');
  const current = chains.filter(({ number }) => number >= (takeover?.number ?? 0));
  const isForked = current.some(
    (later) =>
      current.some((earlier) => outlasts(earlier, later)) ||
      (later.chain.start.cause === 'fork' &&
        current.some(({ number, backups }) => number < later.number && backups.length > 0)),
  );
  return isForked ? current : current.slice(-1);
}

function chooseCovering({ chains, unreadable }: Catalog, target: Target): Choice {
  const started = chains.filter((entry) => backupsBefore(entry, target).length > 0);
  const covering = started.filter((entry) => reaches(entry, target) && !isSucceeded(entry, started, target));
  if (covering.length > 1) throw ambiguous(covering, target);
  const unknown = [
    ...unreadable.map(({ error }) => error.message),
    ...chains.flatMap(({ backups, damagedBackups }) =>
      backups.length > 0 ? [] : damagedBackups.map(({ error }) => error.message),
    ),
  ];
  // A chain whose last segments are damaged may have reached the target. A replay names the segment.
  const entry = covering[0] ?? started.findLast(({ lostEnd }) => lostEnd !== null);
  if (entry !== undefined) {
    const lostEnds = started.flatMap((other) => (other === entry ? [] : (other.lostEnd?.message ?? [])));
    const warnings = [...unknown, ...lostEnds].map((problem) => `${problem}, so that chain was not considered`);
    return { type: 'chosen', entry, warnings };
  }
  const damage = [
    ...unknown,
    ...chains.flatMap(({ damagedBackups }) => damagedBackups.map(({ error }) => error.message)),
  ];
  return { type: 'none', why: [describePosition(started, chains), ...damage.slice(0, 1)].join(', and ') };
}

function describePosition(started: readonly ChainEntry[], chains: readonly ChainEntry[]): string {
  if (started.length === 0) return 'no complete full backup is that old';
  const isLater = chains.some((entry) => entry.backups.length > 0 && !started.includes(entry));
  return isLater ? 'it is in a gap between two chains' : 'the backup ends before it';
}

function reaches(entry: ChainEntry, target: Target): boolean {
  return endsAtOrAfter({ revision: entry.head.revision, timeMs: endMs(entry) }, target);
}

function endsAtOrAfter({ revision, timeMs }: ChainEntry['head'], target: Target): boolean {
  return compareToTarget({ revision, timeMs: timeMs + LAG_MS_MAX }, target) >= 0;
}

/** Returns whether a chain ended before a later chain began that also covers the target time. */
function isSucceeded(entry: ChainEntry, started: readonly ChainEntry[], target: Target): boolean {
  const startsLater = ({ number, backups: [oldest] }: ChainEntry): boolean =>
    number > entry.number && oldest !== undefined && oldest.takenAtMs >= endMs(entry);
  return target.type === 'time' && started.some(startsLater);
}

function ambiguous(entries: readonly ChainEntry[], target: Target): BackupError {
  const described = entries.map(({ number, chain: { start }, backups, tail }) => {
    const [from, to] = [
      backups[0]?.takenAtMs ?? 0,
      Math.max(tail?.position.completeAtMs ?? 0, backups.at(-1)?.takenAtMs ?? 0),
    ];
    const end = `${formatTime(to)}, revision ${tail?.position.revision ?? backups.at(-1)?.revision}`;
    return `--chain ${number} (store ${start.storeId}, ${start.cause}, from ${formatTime(from)} to ${end})`;
  });
  const found = `several chains have ${describeTarget(target)}, and their data may differ`;
  return new BackupError('backupUnusable', `${found}: look at them with --list, and add ${described.join(' or ')}`);
}
