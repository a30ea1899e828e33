import { afterPrefix } from '../../../kernel/storage/storage.ts';
import { ascending } from '../../api/shard.ts';
import type { Span } from '../../api/span.ts';
import { BOUND_BYTES_MAX } from '../map.ts';

/**
 * A short list of sorted, disjoint key ranges that together include every key that one node watches in one shard. The
 * node sends it with each long poll for changes. The revocation of a lease with many keys locks such a list.
 */
export type Cover = readonly Span[];

const SPANS_MAX = 64;

export function covers(cover: Cover, key: string): boolean {
  for (const { from, to } of cover) if (key < to) return from <= key;
  return false;
}

/**
 * Adds a key range to the list. Returns the same list if it already includes the range. If the list would exceed
 * `SPANS_MAX` ranges, merges the two neighbors with the longest common prefix.
 */
export function extendCover(cover: Cover, watched: Span): Cover {
  const span = withShortBounds(watched);
  if (cover.some(({ from, to }) => from <= span.from && span.to <= to)) return cover;
  const before = cover.filter(({ to }) => to < span.from);
  const after = cover.filter(({ from }) => from > span.to);
  const spans = [...before, cover.slice(before.length, cover.length - after.length).reduce(hull, span), ...after];
  if (spans.length <= SPANS_MAX) return spans;
  const prefixLengths = spans.slice(1).map(({ from }, at) => commonPrefixLength(spans[at]?.to ?? '', from));
  const at = prefixLengths.indexOf(Math.max(...prefixLengths));
  return spans.toSpliced(at, 2, spans.slice(at, at + 2).reduce(hull));
}

/**
 * Widens a key range so that its bounds are at most `BOUND_BYTES_MAX` bytes long. The result still lies within the
 * shard, because shard bounds obey the same limit.
 */
function withShortBounds({ from, to }: Span): Span {
  const end = to.length > BOUND_BYTES_MAX ? afterPrefix(to.slice(0, BOUND_BYTES_MAX)) : to;
  return { single: false, from: from.slice(0, BOUND_BYTES_MAX), to: end };
}

function hull(a: Span, b: Span): Span {
  return { single: false, from: ascending(a.from, b.from)[0], to: ascending(a.to, b.to)[1] };
}

function commonPrefixLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return length;
}
