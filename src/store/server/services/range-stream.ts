import { PageSize, readPages } from '../../api/calls/pages.ts';
import type { StoreRefusal } from '../../api/command_pb.ts';
import type { KeyValue, RangePart, RangeRequest, RangeResponse } from '../../api/kv_pb.ts';
import { isFiltered } from '../../api/range-filters.ts';
import { isRefused } from '../../api/refusal.ts';
import { status } from '../../api/status-codes.ts';
import type { CallOptions, HeldReads, Member } from '../api.ts';
import { Failure, refusalFailure } from './failure.ts';
import { HeaderCache } from './header.ts';
import type { ServerStreamHandler } from './registry.ts';

const SORTED = new Failure(status.UNIMPLEMENTED, 'RangeStream does not support custom sort orders');
const FILTERED = new Failure(status.UNIMPLEMENTED, 'RangeStream does not support revision filters');
/** Target size of one response. gRPC clients reject messages above 4 MiB by default. */
const PART_BYTES = 1024 * 1024;
const PART_KEYS = 256;
/**
 * A range that is estimated to be at most this large is read in one request, which is cheaper than placing a compaction
 * hold.
 */
const ONE_READ_BYTES = 4 * 1024 * 1024;
/** Estimated memory of a key in addition to its bytes. */
const KEY_OVERHEAD_BYTES = 128;

/**
 * Implements etcd 3.7's RangeStream, which returns a range in several parts, all read at one revision. Only the last
 * part has a header, a count and `more`, because clients treat a header as the end of the stream.
 */
export function rangeStreamHandler(member: Member): ServerStreamHandler<RangeRequest, RangePart> {
  const headerCache = new HeaderCache(member);

  return async function* (request, { signal, principal, client, ended }) {
    const { order, sortBy, limit } = request;
    if (order === 'descend' || (order === 'ascend' && sortBy !== 'key')) return yield SORTED;
    if (isFiltered(request)) return yield FILTERED;
    let first: RangeResponse | null = null;
    let keysSent = 0;
    for await (const page of readSnapshot(member, request, { signal, principal, client }, ended)) {
      if (isRefused(page)) return yield refusalFailure(page);
      first ??= page;
      keysSent += page.kvs.length;
      const { revision, count } = first;
      const isLast = !page.more || keysSent === limit;
      const parts = splitIntoParts(page.kvs);
      const kvs = parts.pop() ?? [];
      for (const part of parts) yield withoutHeader(part);
      yield isLast ? { part: headerCache.withHeader({ ...page, kvs, revision, count }) } : withoutHeader(kvs);
    }
  };
}

/**
 * Reads a range at one revision. Unless the request specifies the revision, a concurrent compaction cannot make the
 * read fail.
 */
async function* readSnapshot(
  member: Member,
  whole: RangeRequest,
  options: CallOptions,
  ended: Promise<void>,
): AsyncGenerator<RangeResponse | StoreRefusal> {
  // A sort target without an order means ascending, as in Range. Pages follow the order of keys, so they cannot be used.
  if (whole.sortBy !== 'key') return yield await member.call(whole, { ...options, ended });
  const pagesFrom = (source: Pick<HeldReads, 'call'>) =>
    readPages(whole, new PageSize(), (page) => source.call(page, options));
  if (whole.revision > 0) return yield* pagesFrom(member);
  for await (const first of pagesFrom(member)) {
    if (isRefused(first) || !first.more || first.kvs.length === whole.limit) return yield first;
    const bytes = first.kvs.reduce((sum, { key, value }) => sum + KEY_OVERHEAD_BYTES + key.length + value.length, 0);
    const keys = Math.min(first.count, whole.limit || first.count);
    if ((bytes / first.kvs.length) * keys > ONE_READ_BYTES) break;
    const all = await member.call(whole, { ...options, ended });
    if (isRefused(all) && all.code === 'requestTooLarge') break;
    return yield all;
  }
  using held = await member.holdForReads();
  yield* pagesFrom(held ?? member);
}

/**
 * Splits a page into parts of about `PART_BYTES` and at most `PART_KEYS` keys. Pages are limited by key count, so a
 * page can be much larger than `PART_BYTES`.
 */
function splitIntoParts(kvs: readonly KeyValue[]): KeyValue[][] {
  const parts: KeyValue[][] = [];
  let bytes = PART_BYTES;
  for (const kv of kvs) {
    if (bytes >= PART_BYTES || parts.at(-1)?.length === PART_KEYS) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)?.push(kv);
    bytes += kv.key.length + kv.value.length;
  }
  return parts;
}

function withoutHeader(kvs: RangeResponse['kvs']): RangePart {
  return { part: { kvs } as RangeResponse };
}
