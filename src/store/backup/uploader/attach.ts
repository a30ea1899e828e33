/**
 * Finds the chain that a store may continue, or starts one. The destination belongs to the store of its newest chain.
 * Among the chains since the last takeover, newest first, the end of each is compared with the store's history:
 *
 *   - identical: continue that chain.
 *   - unknown, because the history is compacted or the chain's end is damaged or lost: start a new chain, after a gap.
 *   - different: this is a copy or an older state of the chain's store. Try the previous chain, and refuse in the end.
 *
 * A refusal is recorded in the destination, or it would end with the store's next compaction. The record stands in for the
 * comparison only where that is unknown, and only until the chain has another segment, which shows that its store goes on.
 *
 * One case of different changes is no refusal. If a running uploader's own upload is still in its store's history, a copy
 * has continued the chain from there. Nothing shows which of the two is the original, so the uploader starts a fork.
 */
import { errorMessage } from '../../../kernel/realms.ts';
import { withClock } from '../continuous/clock.ts';
import { type ChainStart, isDamage, orDamage, type Position } from '../continuous/format.ts';
import { type Chain, ChainFolder, firstSegmentOf, listChains } from '../continuous/layout.ts';
import type { Destination } from '../destinations/destination.ts';
import { BackupError } from '../file/backup-file.ts';
import { compareHistory, type HistorySource, readFingerprints } from './fingerprint.ts';

/** The end of a chain. */
export interface Tail {
  readonly chain: Chain;
  /** The number of the last segment, or 0 if there is none. */
  readonly segment: number;
  readonly position: Position;
}

export interface Attachment extends Tail {
  /** Number of the destination's newest chain. If that changes, the owner may have changed too. */
  readonly newestChain: number;
  /** Whether this uploader has just started the chain. */
  readonly isNew: boolean;
}

type Continuation =
  | { readonly type: 'continue'; readonly tail: Tail }
  /** The chain has no segment yet. */
  | { readonly type: 'fill'; readonly chain: Chain };

type Verdict =
  | Continuation
  /**
   * The store's history differs from the chain's end, or cannot be compared with it. `segment` is the chain's last
   * segment.
   */
  | { readonly type: 'different' | 'unknown'; readonly segment: number }
  /** The chain's last segments are lost, so it cannot be continued. */
  | { readonly type: 'truncated' };

type Plan =
  | Continuation
  | { readonly type: 'start'; readonly cause: ChainStart['cause']; readonly number: number }
  /** Refuse the store, because it lacks changes that the chain has up to `segment`, its last segment. */
  | { readonly type: 'refuse'; readonly chain: Chain; readonly segment: number };

const RESTORE_FIRST =
  "The backup may hold the only copy of those changes, so first restore it into another directory with 'coterie restore', " +
  'and compare. If this store is a copy, give it another destination';

export interface Search extends HistorySource {
  readonly destination: Destination;
  readonly storeId: string;
  /** The end of the chain as this uploader last knew it, or null if it has just started. */
  readonly own: Tail | null;
  /**
   * Ids of the chains whose changes this store was found to lack, which the search updates. They let a running uploader
   * record its refusal even after a compaction, if an earlier write of the record failed or the chain has grown since.
   */
  readonly refusedBy: Set<string>;
  /** Called with the store's newest chain, if that cannot be continued, before the next chain is created. */
  readonly onGap?: (chain: Chain) => void;
}

/**
 * Finds the chain that the store may continue, or starts a new one.
 * @throws BackupError  `destinationTaken` if the destination belongs to another store
 */
export async function attach(search: Search): Promise<Attachment> {
  const { destination, storeId, clock, signal } = search;
  for (;;) {
    const folders = await listChains(destination, signal);
    const newestChain = folders.at(-1)?.number ?? 0;
    const plan = await choosePlan(search, folders);
    if (plan.type === 'refuse') throw await recordRefusal(search, plan.chain, plan.segment);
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
 * Returns whether every uploader of this store would be accepted at the destination. Writes nothing. Returns false
 * after a gap, because another uploader may have seen the chain differ before the history was compacted.
 */
export async function isAlwaysAccepted(search: Search): Promise<boolean> {
  try {
    const plan = await choosePlan(search, await listChains(search.destination, search.signal));
    return plan.type === 'start' ? plan.cause === 'first' : plan.type !== 'refuse';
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
    // With the start object lost, only the uploader that was writing this chain still knows its owner.
    if (newest.folder.number === search.own?.chain.folder.number) return { type: 'start', cause: 'gap', number };
    throw refusal(search, `nothing shows whose backup it is, because ${newest.folder.startPath} is missing or damaged`);
  }
  const owner = newest.chain.start.storeId;
  if (owner !== search.storeId)
    throw refusal(search, `it belongs to the store with the id ${owner}, and this store has the id ${search.storeId}`);

  return await planForOwner(search, newest.chain, chains);
}

/** @param newest  the destination's newest chain, which has the store's id */
async function planForOwner(search: Search, newest: Chain, earlier: AsyncIterable<OpenedFolder>): Promise<Plan> {
  const number = newest.folder.number + 1;
  const verdict = await compare(search, newest);
  if (verdict.type === 'continue' || verdict.type === 'fill') return verdict;
  const wasRefused = search.refusedBy.has(newest.start.chainId);
  const isUnknown = verdict.type === 'unknown' && !wasRefused;
  if (verdict.type === 'truncated' || (isUnknown && !(await newest.hasRefusal(verdict.segment)))) {
    search.onGap?.(newest);
    return { type: 'start', cause: 'gap', number };
  }

  let later = newest;
  let isOwnCurrent = isOwn(search, later);
  for await (const { chain } of earlier) {
    if (later.start.cause === 'takeover' || chain?.start.storeId !== search.storeId) break;
    const found = await compare(search, chain);
    if (found.type === 'continue') return found;
    isOwnCurrent ||= isOwn(search, chain);
    later = chain;
  }
  if (isUnknown) {
    const why =
      "it has refused a copy or an older state of the backup's store for lacking changes, and has had no upload since. " +
      'That may have been this store, whose history can no longer be compared with the backup';
    throw refusal(search, why, RESTORE_FIRST);
  }
  const mayFork = search.own !== null && isOwnCurrent && !wasRefused;
  if (mayFork && (await compareHistory(search, search.own.position)) !== 'different')
    return { type: 'start', cause: 'fork', number };
  return { type: 'refuse', chain: newest, segment: verdict.segment };
}

/**
 * Records a refusal at the destination, and returns the error to throw. The store is refused even if the record cannot
 * be written.
 */
async function recordRefusal(search: Search, chain: Chain, segment: number): Promise<BackupError> {
  const why = "it has changes that this store lacks, so this store is a copy or an older state of the backup's";
  search.refusedBy.add(chain.start.chainId);
  try {
    await chain.recordRefusal(segment);
    return refusal(search, why, RESTORE_FIRST);
  } catch (error) {
    search.signal.throwIfAborted();
    const unrecorded = `The refusal could not be recorded, so a restart after a compaction may end it: ${errorMessage(error)}`;
    return refusal(search, `${why}. ${unrecorded}`, RESTORE_FIRST);
  }
}

function isOwn({ own }: Search, chain: Chain): boolean {
  return own?.chain.start.chainId === chain.start.chainId;
}

interface OpenedFolder {
  readonly folder: ChainFolder;
  /** The folder's chain, or null if its start object is missing or damaged. */
  readonly chain: Chain | null;
}

/** Opens the chains, newest first. Skips empty folders. */
export async function* openNewestFirst(folders: readonly ChainFolder[]): AsyncGenerator<OpenedFolder, undefined> {
  for (const folder of folders.toReversed()) {
    const chain = await orDamage(folder.open());
    if (chain !== null) yield { folder, chain: isDamage(chain) ? null : chain };
  }
}

async function compare(search: Search, chain: Chain): Promise<Verdict> {
  // List the manifests first, because another uploader may be running, and it writes a manifest only after that
  // backup's first segment.
  const backup = (await chain.folder.listManifests()).at(-1);
  const segment = await chain.folder.lastSegment();
  if (segment === null) return backup === undefined ? { type: 'fill', chain } : { type: 'truncated' };
  const last = await orDamage(chain.readSegment(segment));
  if (isDamage(last)) return { type: 'unknown', segment };
  const found = await compareHistory(search, last.position);
  if (found !== 'identical') return { type: found, segment };
  search.refusedBy.delete(chain.start.chainId);
  // If segments before a full backup's first segment are lost, reusing their numbers would hide the new changes from a
  // restore.
  if (backup !== undefined && segment + 1 < firstSegmentOf(backup)) return { type: 'truncated' };
  return { type: 'continue', tail: { chain, segment, position: last.position } };
}

/**
 * Reads the position at which a new chain starts.
 * @param revisions  how many of the last revisions get a fingerprint, unless some of them are compacted
 */
export async function readStartPosition(source: HistorySource, revisions = 1): Promise<Position> {
  const { store, clock, signal } = source;
  const completeAtMs = clock.wallMs();
  const head = await store.readHead(signal);
  const { revision } = head;
  const readAtMs = clock.wallMs();
  const found = await readFingerprints(source, Math.max(1, revision + 1 - revisions), revision);
  if (!Array.isArray(found) && revisions > 1) return readStartPosition(source);
  return withClock({ revision, completeAtMs, fingerprints: Array.isArray(found) ? found : [] }, head.clock, readAtMs);
}

function refusal({ destination }: Search, why: string, advice = 'Give this store another destination'): BackupError {
  const remedy =
    `${advice}. If it is meant to replace the other store, run 'coterie backup' ` +
    'for this store and this destination with --take-over';
  return new BackupError('destinationTaken', `this store cannot back up to ${destination.name}: ${why}. ${remedy}`);
}
