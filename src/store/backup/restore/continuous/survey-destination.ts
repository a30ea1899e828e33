/** Scans all chains of a destination, for `restore --list` and `restore --check`. */

import { isDamage, orDamage } from '../../continuous/format.ts';
import type { Destination } from '../../destinations/destination.ts';
import { type Catalog, type ChainEntry, readCatalog, wasPruned } from './catalog.ts';
import { backupsBefore, newestChain, onlyChain } from './choose-chain.ts';
import { type ChainSurvey, surveyChain } from './survey.ts';

/** Which objects a scan reads. Other objects are only listed, which shows whether any is missing. */
export type Scope =
  | { readonly type: 'everything' }
  | { readonly type: 'recent' }
  /** Reads the segments written since `timeMs`. */
  | { readonly type: 'since'; readonly timeMs: number }
  /**
   * Reads the segments and full backups written since `timeMs`, and everything that a restore of the latest state
   * needs.
   */
  | { readonly type: 'checkSince'; readonly timeMs: number };

export interface DestinationSurvey {
  readonly catalog: Catalog;
  /** The result for each chain, oldest first. */
  readonly chains: readonly ChainSurvey[];
}

interface Options {
  readonly scope: Scope;
  /** Number of the only chain to scan. Default: all chains. */
  readonly chain: number | undefined;
  readonly signal: AbortSignal;
  onObject(): void;
}

/** Number of segments that count as recent: an hour's worth if the store changes every second, and longer otherwise. */
const RECENT_SEGMENTS = 3_600;

export async function surveyDestination(destination: Destination, options: Options): Promise<DestinationSurvey> {
  for (;;) {
    const catalog = onlyChain(await readCatalog(destination, options.signal), options.chain);
    const chains = await surveyChains(catalog, options);
    const damaged = chains.filter(({ problems }) => problems.length > 0);
    const pruned = await Promise.all(damaged.map(({ entry }) => wasPruned(entry)));
    if (!pruned.includes(true)) return { catalog, chains: addGapsBetween(chains) };
  }
}

async function surveyChains(catalog: Catalog, { scope, onObject }: Options): Promise<ChainSurvey[]> {
  const chains: ChainSurvey[] = [];
  const readsParts = scope.type === 'everything' || scope.type === 'checkSince';
  let segmentsLeft = scope.type === 'recent' ? RECENT_SEGMENTS : Number.POSITIVE_INFINITY;
  for (const entry of catalog.chains.toReversed()) {
    let readsFromSegment =
      'timeMs' in scope ? await findSegment(entry, scope.timeMs) : entry.lastSegment + 1 - segmentsLeft;
    if (scope.type === 'checkSince' && entry === newestChain(catalog))
      readsFromSegment = Math.min(readsFromSegment, entry.backups.at(-1)?.firstSegment ?? 0);
    chains.unshift(await surveyChain(entry, { readsFromSegment, readsParts, onObject }));
    segmentsLeft = Math.max(0, segmentsLeft - countSegments(entry));
  }
  return chains;
}

/** Adds to each chain the gap up to the next one that can be restored, unless an earlier chain covers that time. */
function addGapsBetween(chains: readonly ChainSurvey[]): ChainSurvey[] {
  return chains.map((chain, index) => {
    const next = chains.slice(index + 1).find(({ range }) => range !== null)?.range;
    if (chain.range === null || !next) return chain;
    const isOverlapping = ({ range }: ChainSurvey): boolean => (range?.to.timeMs ?? 0) >= (next.from.timeMs ?? 0);
    if (chains.slice(0, index + 1).some(isOverlapping)) return chain;
    return { ...chain, gaps: [...chain.gaps, { cause: 'nextChain', from: chain.range.to, to: next.from }] };
  });
}

function countSegments({ backups: [oldest], lastSegment }: ChainEntry): number {
  return oldest === undefined ? 0 : lastSegment + 1 - oldest.firstSegment;
}

/**
 * Returns the first segment written at or after `timeMs`, by binary search. If segments are damaged, it may return an
 * earlier segment, but never one before the last full backup up to that time.
 */
async function findSegment(entry: ChainEntry, timeMs: number): Promise<number> {
  const { chain, backups, lastSegment } = entry;
  const base = backupsBefore(entry, { type: 'time', timeMs })[0] ?? backups[0];
  let [low, high] = [base?.firstSegment ?? lastSegment + 1, lastSegment + 1];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const segment = await orDamage(chain.readSegment(middle, { isOptional: () => true }));
    if (isDamage(segment) || segment.writtenAtMs >= timeMs) high = middle;
    else low = middle + 1;
  }
  return low;
}
