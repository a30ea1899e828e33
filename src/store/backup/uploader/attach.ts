/**
 * Finds the chain that a store may continue, or starts one. The destination belongs to the store of its newest chain.
 * Among the chains since the last takeover, newest first, the end of each is compared with the store's history:
 *
 *   - identical: continue that chain.
 *   - unknown, because the history is compacted or the chain's end is damaged or lost: start a new chain, after a gap.
 *   - different: this is a copy or an older state of the chain's store. Try the previous chain, and refuse in the end.
 *
 * One case of different changes is no refusal. If a running uploader's own upload is still in its store's history, a copy
 * has continued the chain from there. Nothing shows which of the two is the original, so the uploader starts a fork.
 */
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { type ChainStart, isDamage, orDamage, type Position } from '../continuous/format.ts';
import { type Chain, ChainFolder, firstSegmentOf, listChains } from '../continuous/layout.ts';
import type { Destination } from '../destinations/destination.ts';
import { BackupError } from '../file/backup-file.ts';
import type { DifferingChains } from './differing-chains.ts';
import { compareHistory, type HistorySource, readFingerprints } from './fingerprint.ts';

/** The end of a chain. */
export interface Tail {
  readonly chain: Chain;
  /** The number of the last segment, or 0 if there is none. */
  readonly segment: number;
  readonly position: Position;
}

export interface Attachment extends Tail {
  /** The number of the destination's newest chain. Once that changes, the owner may have changed too. */
  readonly newestChain: number;
  /** Whether this uploader has just started the chain. */
  readonly isNew: boolean;
}

type Plan =
  | { readonly type: 'continue'; readonly tail: Tail }
  /** The chain has no segment yet. */
  | { readonly type: 'fill'; readonly chain: Chain }
  | { readonly type: 'start'; readonly cause: ChainStart['cause']; readonly number: number };

export interface Search extends HistorySource {
  readonly destination: Destination;
  readonly storeId: string;
  /** The end of the chain as this uploader last knew it, or null if it has just started. */
  readonly own: Tail | null;
  /** The search keeps them up to date. */
  readonly differing: DifferingChains;
  /** Receives the store's newest chain, if that cannot be continued, before the next chain is created. */
  readonly onGap?: (chain: Chain) => void;
}

/** @throws BackupError  `destinationTaken` if the destination belongs to another store */
export async function attach(search: Search): Promise<Attachment> {
  const { destination, storeId, clock, signal } = search;
  for (;;) {
    const folders = await listChains(destination, signal);
    const newestChain = folders.at(-1)?.number ?? 0;
    const plan = await choosePlan(search, folders);
    if (plan.type === 'continue') return { ...plan.tail, newestChain, isNew: false };
    const position = await readStartPosition(search);
    if (plan.type === 'fill') return { chain: plan.chain, segment: 0, position, newestChain, isNew: false };
    const folder = new ChainFolder(destination, plan.number, signal);
    const chain = await folder.create({ storeId, cause: plan.cause, startedAtMs: clock.wallMs() });
    if (chain !== null)
      return { chain, segment: 0, position, newestChain: Math.max(newestChain, plan.number), isNew: true };
  }
}

/**
 * Whether every uploader of this store would be accepted at the destination. Writes nothing.
 * That is not certain after a gap: an uploader may have seen the chain differ before the history was compacted.
 */
export async function isAlwaysAccepted(search: Search): Promise<boolean> {
  try {
    const plan = await choosePlan(search, await listChains(search.destination, search.signal));
    return plan.type !== 'start' || plan.cause === 'first';
  } catch (error) {
    if (isRefusal(error)) return false;
    throw error;
  }
}

export function isRefusal(error: unknown): boolean {
  return error instanceof BackupError && error.code === 'destinationTaken';
}

async function choosePlan(search: Search, folders: readonly ChainFolder[]): Promise<Plan> {
  const chains = openNewestFirst(folders);
  const { value: newest } = await chains.next();
  if (newest === undefined) return { type: 'start', cause: 'first', number: 1 };
  const number = newest.folder.number + 1;
  if (newest.chain === null) {
    // Only the chain's own uploader still knows whose it was.
    if (newest.folder.number === search.own?.chain.folder.number) return { type: 'start', cause: 'gap', number };
    throw refusal(search, `nothing shows whose backup it is, because ${newest.folder.startPath} is missing or damaged`);
  }
  const owner = newest.chain.start.storeId;
  if (owner !== search.storeId)
    throw refusal(search, `it belongs to the store with the id ${owner}, and this store has the id ${search.storeId}`);

  const verdict = await compare(search, newest.chain);
  if (verdict === 'unknown') {
    search.onGap?.(newest.chain);
    return { type: 'start', cause: 'gap', number };
  }
  if (verdict !== 'different') return verdict;

  let later = newest.chain;
  let isOwnCurrent = isOwn(search, later);
  for await (const { chain } of chains) {
    if (later.start.cause === 'takeover' || chain?.start.storeId !== search.storeId) break;
    const earlier = await compare(search, chain);
    if (typeof earlier === 'object' && earlier.type === 'continue') return earlier;
    isOwnCurrent ||= isOwn(search, chain);
    later = chain;
  }
  if (search.own !== null && isOwnCurrent && (await compareHistory(search, search.own.position)) !== 'different')
    return { type: 'start', cause: 'fork', number };
  throw refusal(
    search,
    "it has changes that this store lacks, so this store is a copy or an older state of the backup's",
    "The backup may hold the only copy of those changes, so first restore it into another directory with 'coterie restore', " +
      'and compare. If this store is a copy, give it another destination',
  );
}

function isOwn({ own }: Search, chain: Chain): boolean {
  return own?.chain.start.chainId === chain.start.chainId;
}

/** Skips empty folders. `chain` is null if its start is missing or damaged. */
export async function* openNewestFirst(
  folders: readonly ChainFolder[],
): AsyncGenerator<{ readonly folder: ChainFolder; readonly chain: Chain | null }, undefined> {
  for (const folder of folders.toReversed()) {
    const chain = await orDamage(folder.open());
    if (chain !== null) yield { folder, chain: isDamage(chain) ? null : chain };
  }
}

async function compare(search: Search, chain: Chain): Promise<Plan | 'unknown' | 'different'> {
  // Listed first, because another uploader may be running, and writes a manifest only after its first segment.
  const backup = (await chain.folder.listManifests()).at(-1);
  const last = await orDamage(chain.readLastSegment());
  if (isDamage(last)) return 'unknown';
  if (last === null) return backup === undefined ? { type: 'fill', chain } : 'unknown';
  const { chainId } = chain.start;
  const found = await compareHistory(search, last.position);
  const differs = found === 'unknown' ? search.differing.has(chainId) : found === 'different';
  await untilAborted(search.differing.set(chainId, differs), search.signal);
  if (differs) return 'different';
  // If the segments before a full backup's first are lost, new ones with their numbers would hide changes from a restore.
  const endsEarly = backup !== undefined && last.number + 1 < firstSegmentOf(backup);
  if (found === 'unknown' || endsEarly) return 'unknown';
  return { type: 'continue', tail: { chain, segment: last.number, position: last.position } };
}

/** @param revisions  how many of the last revisions get a fingerprint, unless some of them are compacted */
export async function readStartPosition(source: HistorySource, revisions = 1): Promise<Position> {
  const { store, clock, signal } = source;
  const completeAtMs = clock.wallMs();
  const { revision } = await store.readHead(signal);
  const found = await readFingerprints(source, Math.max(1, revision + 1 - revisions), revision);
  if (Array.isArray(found)) return { revision, completeAtMs, fingerprints: found };
  return revisions > 1 ? readStartPosition(source) : { revision, completeAtMs, fingerprints: [] };
}

function refusal({ destination }: Search, why: string, advice = 'Give this store another destination'): BackupError {
  const remedy =
    `${advice}. If it is meant to replace the other store, run 'coterie backup' ` +
    'for this store and this destination with --take-over';
  return new BackupError('destinationTaken', `this store cannot back up to ${destination.name}: ${why}. ${remedy}`);
}
