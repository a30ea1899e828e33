import { unpooled } from '../../../kernel/data/unpooled.ts';
import { type KeyValue, RangeRequest, type RangeResponse } from '../../api/kv_pb.ts';
import { isFiltered } from '../../api/range-filters.ts';
import { clip, type Shard } from '../../api/shard.ts';
import { type Span, spanOf } from '../../api/span.ts';
import { NO_BYTES } from '../../api/wire.ts';
import { isBackward, isCounted, keysToFetch } from '../../machine/mvcc/range.ts';
import { type StoreMap, shardsForSpan, successorsOf } from '../map.ts';
import type { QueryReplies, ReadPoint } from '../messages.ts';
import {
  type Excess,
  estimateBytes,
  findExcess,
  type ResponseSize,
  sizeOf,
  sortKeyValues,
  trimToLimit,
} from '../pages.ts';
import { type Continuation, done, sendQuery, Task, type TaskContext } from './task.ts';

/**
 * The part of the range that remains to be counted or read in one shard. `found` counts the keys that it has returned
 * so far.
 */
interface Piece {
  readonly shard: Shard;
  readonly span: Span;
  readonly found: number;
}

export type RangeResult = RangeResponse | 'compacted' | 'long' | Excess;

/**
 * Reads a range at a point in history, page by page. If a shard splits meanwhile, the read continues in its successors.
 */
export class RangeTask extends Task<RangeResult> {
  readonly request: RangeRequest;
  readonly point: ReadPoint;
  /** Revision to report in the response header. */
  readonly current: number;
  uncounted: Piece[] = [];
  /** Pieces still to read, in scan order. */
  unread: Piece[] = [];
  kvs: KeyValue[] = [];
  found = 0;
  count = 0;
  /** Estimated memory of `kvs`. If it exceeds `bytesMax`, the task gives up with the result `'long'`. */
  bytes = 0;
  bytesMax: number = Number.POSITIVE_INFINITY;
  /** An exact limit on `kvs`. Unlike `bytesMax`, it is not divided among the pages in flight. */
  sizeMax: ResponseSize | null = null;

  constructor(request: RangeRequest, point: ReadPoint, current: number) {
    super();
    this.request = request;
    this.point = point;
    this.current = current;
  }

  begin(context: TaskContext): Continuation<RangeResult> {
    const span = spanOf(this.request);
    const pieces = this.toPieces(span, shardsForSpan(context.map, span));
    if (isCounted(this.request) || this.mayBeRefusedByCount()) this.uncounted = pieces;
    if (!this.request.countOnly) this.unread = pieces;
    return this.readNext(context);
  }

  /**
   * Returns whether the response must contain all keys of the range, so that a cheap count can show at once that they
   * exceed the limit.
   */
  private mayBeRefusedByCount(): boolean {
    const { request } = this;
    return this.sizeMax !== null && request.limit <= 0 && !request.countOnly && !isFiltered(request);
  }

  private readNext({ limits }: TaskContext): Continuation<RangeResult> {
    const { request, point, uncounted, unread } = this;
    if (uncounted.length > 0) {
      const queries = uncounted.map(({ shard: { group, epoch }, span }) =>
        sendQuery(group, { type: 'count', epoch, span, ...point }, request.stale),
      );
      return this.afterAll(queries, 'onCounts');
    }
    // With a limit, range-partitioned shards are read one at a time, since the first shard may already fill the limit.
    // That does not work with hash partitioning, where any shard may hold the lowest keys.
    const wanted = keysToFetch(request);
    const isSequential = Number.isFinite(wanted) && unread[0]?.shard.partition === null;
    if (unread.length === 0 || (isSequential && this.found >= wanted)) return done(this.response());
    const range = RangeRequest.encode(request);
    const batch = unread.slice(0, isSequential ? 1 : limits.parallelPagesMax);
    const bytesMax = this.bytesMax / batch.length;
    const queries = batch.map(({ shard: { group, epoch }, span, found }) =>
      sendQuery(
        group,
        { type: 'keys', epoch, span, ...point, range, bytesMax, keysMax: wanted - (isSequential ? this.found : found) },
        request.stale,
      ),
    );
    return this.afterAll(queries, 'onPages');
  }

  onCounts(context: TaskContext, counts: QueryReplies['count'][]): Continuation<RangeResult> {
    for (const count of counts) if (typeof count === 'number') this.count += count;
    this.uncounted = this.uncounted.filter((_, at) => counts[at] === 'outdated');
    return this.continueIfFits(sizeOf(this.mayBeRefusedByCount() ? this.count : 0), context, counts);
  }

  onPages(context: TaskContext, pages: QueryReplies['keys'][]): Continuation<RangeResult> {
    this.unread = this.unread.flatMap((piece, at) => {
      const page = pages[at];
      if (page === undefined || typeof page === 'string') return [piece];
      this.kvs.push(...(mayKeepFewOfEachPage(this.request) ? page.kvs.map(detach) : page.kvs));
      this.bytes += estimateBytes(page.kvs);
      this.found += page.found;
      const found = piece.found + page.found;
      return page.rest === null || found >= keysToFetch(this.request) ? [] : [{ ...piece, span: page.rest, found }];
    });
    const { length } = this.kvs;
    this.kvs = trimToLimit(this.kvs, this.request);
    if (this.kvs.length < length) this.bytes = estimateBytes(this.kvs);
    if (this.bytes > this.bytesMax || pages.includes('long')) return done('long');
    return this.continueIfFits(sizeOf(this.kvs.length, this.bytes), context, pages);
  }

  private continueIfFits(
    size: ResponseSize,
    context: TaskContext,
    replies: readonly unknown[],
  ): Continuation<RangeResult> {
    const excess = this.sizeMax && findExcess(size, this.sizeMax);
    if (excess !== null) return done(excess);
    if (replies.includes('compacted')) return done('compacted');
    return replies.includes('outdated') ? this.after(this.backOff(context), 'onNewMap') : this.readNext(context);
  }

  onNewMap(context: TaskContext): Continuation<RangeResult> {
    this.uncounted = this.remapPieces(this.uncounted, context.map);
    this.unread = this.remapPieces(this.unread, context.map);
    return this.readNext(context);
  }

  private remapPieces(pieces: readonly Piece[], map: StoreMap): Piece[] {
    return pieces.flatMap(({ span, shard }) => this.toPieces(span, successorsOf(map, shard)));
  }

  private toPieces(whole: Span, shards: readonly Shard[]): Piece[] {
    return (isBackward(this.request) ? shards.toReversed() : shards).flatMap((shard) => {
      const span = clip(whole, shard);
      return span === null ? [] : [{ shard, span, found: 0 }];
    });
  }

  private response(): RangeResponse {
    const { request, found } = this;
    const more = request.limit > 0 && found > request.limit;
    const chosen = sortKeyValues(this.kvs, request).slice(0, more ? request.limit : found);
    const kvs =
      request.keysOnly && request.sortBy === 'value' ? chosen.map((kv) => ({ ...kv, value: NO_BYTES })) : chosen;
    const isWhole = found < keysToFetch(request) && !isFiltered(request);
    return {
      type: 'range',
      revision: this.current,
      kvs,
      more,
      count: isCounted(request) || !isWhole ? this.count : found,
    };
  }
}

function mayKeepFewOfEachPage({ limit, sortBy }: RangeRequest): boolean {
  return limit > 0 && sortBy !== 'key';
}

/** Copies a key and value. Those from another node are views of their whole page, which they would keep in memory. */
function detach(kv: KeyValue): KeyValue {
  return { ...kv, key: unpooled(kv.key), value: unpooled(kv.value) };
}
