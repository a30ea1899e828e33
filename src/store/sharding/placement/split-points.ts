/** Chooses split points from samples, so that a leader never has to scan its shard. */
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import type { Versions } from '../../machine/mvcc/versions.ts';
import { BOUND_BYTES_MAX } from '../map.ts';

const SAMPLES = 64;
const FIRST_RANGES_MAX = 64;
/**
 * Maximum number of slash-terminated prefixes of a key to consider as bounds. It limits the work for keys with very
 * many slashes.
 */
const PREFIX_DEPTH_MAX = 16;
/** Estimated size of a row, in addition to its key and value. */
const ROW_OVERHEAD_BYTES = 24;

/** A key, and the size or load that it represents. */
export type Sample = readonly [key: string, weight: number];

/**
 * Chooses the initial range bounds so that each range holds about half of `splitBytes`. It creates at most
 * `FIRST_RANGES_MAX` ranges. If they are too large, they split later as usual.
 */
export function firstBounds(versions: Versions, splitBytes: number): string[] {
  const count = Math.min(FIRST_RANGES_MAX, Math.ceil((2 * versions.bytes) / splitBytes));
  if (count < 2) return [];
  const sizes = sampleSizes(versions, Math.max(SAMPLES, 8 * count));
  const exact = chooseBounds(sizes, count);
  const bounds: string[] = [];
  for (const [index, bound] of exact.entries()) {
    const [from, to] = [bounds.at(-1) ?? '', exact[index + 1] ?? MAX_KEY];
    const twoRanges = sizes.filter(([key]) => from <= key && key < to);
    const isWorthwhile = (at: string) => isWorthSplitting(twoRanges, at, totalWeight(twoRanges));
    bounds.push(boundsNear(bound, twoRanges).find(isWorthwhile) ?? bound);
  }
  return bounds;
}

/** Returns null if the shard is small enough, or if nearly all of its size belongs to one key. */
export function splitPointBySize(versions: Versions, splitBytes: number): string | null {
  if (versions.bytes <= splitBytes) return null;
  const sizes = sampleSizes(versions, SAMPLES);
  return boundsNearMedian(sizes).find((at) => isWorthSplitting(sizes, at, splitBytes)) ?? null;
}

/** Returns the candidates for a split into halves, best first. There are none if all samples have the same key. */
export function boundsNearMedian(samples: readonly Sample[]): string[] {
  const [median] = chooseBounds(samples, 2);
  return median === undefined ? [] : boundsNear(median, samples);
}

/**
 * Returns the bounds that may stand in for `key`, best first, and last the key itself. Keys that change together
 * usually share a prefix that ends in a slash, so these bounds lie on either side of each such prefix of `key`.
 * Those with fewer slashes come first, and then those that divide the samples more evenly.
 *
 * For `t07/orders/5` they may be `t07/`, `t08/`, `t07/queue/`, `t07/orders/` and `t07/orders/5`.
 */
function boundsNear(key: string, samples: readonly Sample[]): string[] {
  const sampled = samples.map(([one]) => one).sort();
  const before = slashPrefixes(key);
  const after = before.flatMap((prefix) => {
    const next = sampled.find((one) => one > key && !one.startsWith(prefix));
    return slashPrefixes(next ?? '').find((bound) => bound > key) ?? [];
  });
  const ranked = [...new Set([...before, ...after])]
    .map((bound) => ({ bound, depth: slashPrefixes(bound).length, smallerSide: smallerSideOf(samples, bound) }))
    .sort((a, b) => a.depth - b.depth || b.smallerSide - a.smallerSide);
  return [...new Set([...ranked.map(({ bound }) => bound), key])];
}

/** Returns the prefixes that end in a slash and are short enough for a bound, shortest first. */
function slashPrefixes(key: string): string[] {
  const slashes = key.slice(0, BOUND_BYTES_MAX).matchAll(/\//g).take(PREFIX_DEPTH_MAX);
  return Array.from(slashes, ({ index }) => key.slice(0, index + 1));
}

/** Samples evenly spaced keys. Every version of a key is assumed to be as large as the latest. */
function sampleSizes(versions: Versions, count: number): Sample[] {
  const { index } = versions;
  const length = Math.min(count, index.size);
  const stride = index.size / length;
  return Array.from({ length }, (_, at) => index.at(Math.floor((at + 0.5) * stride)))
    .filter((last) => last !== undefined)
    .map((last) => {
      const first = index.oldest(last.key);
      const kept = last.version - (first?.createRevision === last.createRevision ? first.version - 1 : 0);
      return [last.key, stride * kept * (ROW_OVERHEAD_BYTES + last.key.length + versions.read(last).value.length)];
    });
}

/**
 * Returns the keys that divide the samples into `count` parts of equal weight, or into fewer if one key outweighs a
 * part.
 */
export function chooseBounds(samples: readonly Sample[], count: number): string[] {
  const part = totalWeight(samples) / count;
  const bounds: string[] = [];
  let [below, parts] = [0, 0];
  const byBound = Map.groupBy(samples, ([key]) => key.slice(0, BOUND_BYTES_MAX));
  for (const [key, same] of [...byBound].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const reached = Math.floor((below + totalWeight(same) / 2) / part);
    if (reached > parts && below > 0) bounds.push(key);
    [below, parts] = [below + totalWeight(same), reached];
  }
  return bounds;
}

/**
 * Whether splitting at the key `at` leaves at least a quarter of `limit` (the size or load threshold) on each side.
 * This prevents repeated splits around a single key that is hot or has a long history.
 */
export function isWorthSplitting(samples: readonly Sample[], at: string, limit: number): boolean {
  return smallerSideOf(samples, at) >= limit / 4;
}

function smallerSideOf(samples: readonly Sample[], at: string): number {
  const below = totalWeight(samples.filter(([key]) => key < at));
  return Math.min(below, totalWeight(samples) - below);
}

function totalWeight(samples: readonly Sample[]): number {
  return samples.reduce((sum, [, weight]) => sum + weight, 0);
}
