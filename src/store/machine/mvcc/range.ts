import { compareBytes, toByteString } from '../../api/byte-string.ts';
import type { KeyValue, RangeRequest, RangeResponse, SortTarget } from '../../api/kv_pb.ts';
import { workerFilter } from '../../api/queue-keys.ts';
import { isFiltered, workerCountOf } from '../../api/range-filters.ts';
import { spanOf } from '../../api/span.ts';
import { WantedRevisions } from './create-revisions.ts';
import type { HistoryReader, Slices } from './history-reader.ts';
import type { Version } from './index-nodes.ts';
import { withoutValue } from './versions.ts';

/** Reads a range at the reader's revision. `revision` is for the response's header. */
export function readRange(request: RangeRequest, reader: HistoryReader, revision: number): Slices<RangeResponse> {
  return isGet(request) && !reader.isMidRevision
    ? readKey(request, reader, revision)
    : readSpan(request, reader, revision);
}

/** Returns whether a request reads one key with its value. No limit or order can then change the response. */
export function isGet(request: RangeRequest): boolean {
  return request.end.length === 0 && !request.countOnly && !request.keysOnly && !isFiltered(request);
}

function* readKey({ key }: RangeRequest, reader: HistoryReader, revision: number): Slices<RangeResponse> {
  const version = reader.findKey(toByteString(key));
  const kvs = version === undefined ? [] : yield* reader.read([version]);
  return { type: 'range', revision, kvs, more: false, count: kvs.length };
}

/**
 * Follows etcd's semantics: fetch, filter, sort, then apply the limit. When sorting by key, fetching stops at the limit.
 * Values are read last, and only for the keys that are returned.
 */
function* readSpan(request: RangeRequest, reader: HistoryReader, revision: number): Slices<RangeResponse> {
  const { countOnly, limit, order, sortBy, keysOnly } = request;
  const span = spanOf(request);
  // The index can count the keys without a scan if there were few writes after the reader's revision.
  const count = isCounted(request) ? (reader.countFromIndex(span) ?? (yield* reader.countByScan(span))) : null;
  if (countOnly) return { type: 'range', revision, kvs: [], more: false, count: count ?? 0 };
  const keysFetched = keysToFetch(request);
  const wanted = wantedRevisions(request);
  const found = yield* reader.find(span, isBackward(request), keysFetched, keyFilter(request, wanted), wanted);
  const sorted = sortBy === 'key' ? found : yield* sort(found, sortBy, order, reader);
  const more = limit > 0 && sorted.length > limit;
  if (more) sorted.length = limit;
  const kvs = keysOnly ? sorted.map(withoutValue) : yield* reader.read(sorted);
  const isWhole = found.length < keysFetched && !isFiltered(request);
  return { type: 'range', revision, kvs, more, count: count ?? (isWhole ? found.length : 0) };
}

/** Returns whether the keys need a separate count, because the request may not fetch all of them. */
export function isCounted(request: RangeRequest): boolean {
  return request.countOnly || (!request.uncounted && (request.limit > 0 || isFiltered(request)));
}

export function isBackward({ sortBy, order }: RangeRequest): boolean {
  return sortBy === 'key' && order === 'descend';
}

export function keysToFetch(request: RangeRequest): number {
  return request.limit > 0 && isCutBeforeSorted(request) ? request.limit + 1 : Number.POSITIVE_INFINITY;
}

/**
 * Matches a quirk of etcd: with a sort target but no sort order, it fetches `limit + 1` keys first and sorts only
 * those.
 */
function isCutBeforeSorted(request: RangeRequest): boolean {
  return request.sortBy === 'key' || (request.order === 'none' && !isFiltered(request));
}

/** Returns undefined if the create revisions do not restrict the keys that a request must find. */
export function wantedRevisions(request: RangeRequest): WantedRevisions | undefined {
  const { sortBy, limit, minCreateRevision, maxCreateRevision } = request;
  const countsFoundKeys = !isCounted(request) && !isFiltered(request);
  if (sortBy === 'create' && limit > 0 && !isCutBeforeSorted(request) && !countsFoundKeys)
    return new WantedRevisions(request, limit + 1);
  if (minCreateRevision === 0 && maxCreateRevision === 0) return undefined;
  return new WantedRevisions(request, Number.POSITIVE_INFINITY);
}

/** @param wanted  the request's `wantedRevisions`. The filter changes it, and so must see each key only once */
export function keyFilter(request: RangeRequest, wanted: WantedRevisions | undefined): (found: Version) => boolean {
  const { minModRevision, maxModRevision, workerIndex = 0, namespaceLength = 0 } = request;
  const workerCount = workerCountOf(request);
  const isForWorker =
    workerCount > 1 ? workerFilter(toByteString(request.key), workerIndex, workerCount, namespaceLength) : null;
  return (found) =>
    (isForWorker === null || isForWorker(found.key)) &&
    (maxModRevision === 0 || found.modRevision <= maxModRevision) &&
    (minModRevision === 0 || found.modRevision >= minModRevision) &&
    (wanted === undefined || wanted.offer(found));
}

/** Sorts ascending unless the order is `descend`. Ties stay in key order. */
function* sort(
  found: Version[],
  sortBy: Exclude<SortTarget, 'key'>,
  order: RangeRequest['order'],
  reader: HistoryReader,
): Slices<Version[]> {
  const direction = order === 'descend' ? -1 : 1;
  if (sortBy === 'value') {
    const valued = (yield* reader.read(found)).map(({ value }, at) => ({ one: found[at] as Version, value }));
    const sorted = yield* reader.sort(valued, (a, b) => direction * compareBytes(a.value, b.value));
    return sorted.map(({ one }) => one);
  }
  const rank = RANKS[sortBy];
  return yield* reader.sort(found, (a, b) => direction * (rank(a) - rank(b)));
}

export const RANKS: {
  readonly [Target in Exclude<SortTarget, 'key' | 'value'>]: (found: Version | KeyValue) => number;
} = {
  version: ({ version }) => version,
  create: ({ createRevision }) => createRevision,
  mod: ({ modRevision }) => modRevision,
};
