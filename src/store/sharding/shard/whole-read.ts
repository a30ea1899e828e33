/**
 * Answers a read whose keys are all in this shard, with the code of a single group. It does so in one step, and gives up
 * as soon as the read needs more rows or bytes than one page. The router then reads range by range, in pages.
 */
import { StoreResponse } from '../../api/command_pb.ts';
import type { KeyValue, RangeRequest, RangeResponse, TxnRequest } from '../../api/kv_pb.ts';
import { rangesOf } from '../../api/read-write-set.ts';
import { refuse } from '../../api/refusal.ts';
import type { Span } from '../../api/span.ts';
import type { Interval } from '../../machine/mvcc/create-revisions.ts';
import { CompactedError, HistoryReader, type Slices } from '../../machine/mvcc/history-reader.ts';
import type { Version } from '../../machine/mvcc/index-nodes.ts';
import { readRange } from '../../machine/mvcc/range.ts';
import { evaluateReadOnly } from '../../machine/txn/read-only.ts';
import { ResponseBuilder } from '../../machine/txn/response.ts';
import { isReadOnly } from '../../machine/validate.ts';
import type { QueryReplies, ReadQuery } from '../messages.ts';
import { estimateBytes } from '../pages.ts';
import { decodeRequest } from '../txn/request-cache.ts';
import type { GroupMachine } from './machine.ts';

/**
 * Maximum number of time slices for one read. It bounds the work that the page budget does not count: compares, sorts,
 * and index leaves without live keys.
 */
const SLICES_MAX = 4;

class PageFullError extends Error {}

export function readWhole(query: ReadQuery, machine: GroupMachine): QueryReplies['read'] {
  const request = decodeRequest(query.body);
  if (!isReadOnly(request)) return StoreResponse.encode(refuse('malformedRequest'));
  try {
    const slices = respond(request, query, machine);
    for (let count = 0; count < SLICES_MAX; count += 1) {
      const { done, value } = slices.next();
      if (done) return StoreResponse.encode(value);
    }
    return 'long';
  } catch (error) {
    if (error instanceof PageFullError) return 'long';
    if (error instanceof CompactedError) return 'compacted';
    throw error;
  }
}

function* respond(
  request: RangeRequest | TxnRequest,
  { current, bytesMax }: ReadQuery,
  machine: GroupMachine,
): Slices<StoreResponse> {
  const reader = new PageReader(machine, rangesOf(request).length, bytesMax);
  const outcome = request.type === 'txn' ? yield* evaluateReadOnly(request, current, machine) : [current, 0];
  // The router has checked the request's revisions, so the only possible error here is a compaction since then.
  if ('type' in outcome) throw new CompactedError();
  const builder = new ResponseBuilder(outcome, (range, revision) => reader.readRange(range, revision, current));
  return yield* builder.build(request);
}

/** A reader with one budget for all ranges of a request. It throws a `PageFullError` when that is used up. */
class PageReader extends HistoryReader {
  private rowsLeft: number;
  /** Bytes of keys and values that may still be read. */
  private readBytesLeft: number;
  /** Memory that the rest of the response may take at the router. */
  private responseBytesLeft: number;
  /** Maximum number of rows of later revisions that each count may visit. */
  private readonly countRowsMax: number;

  constructor({ versions, compaction, shardingLimits }: GroupMachine, rangeCount: number, responseBytesMax: number) {
    super(versions, compaction);
    this.rowsLeft = shardingLimits.pageRowsMax - rangeCount;
    this.readBytesLeft = shardingLimits.rangePageBytesMax;
    this.responseBytesLeft = responseBytesMax;
    this.countRowsMax = shardingLimits.pageRowsMax / rangeCount;
    this.checkBudget();
  }

  *readRange(request: RangeRequest, revision: number, current: number): Slices<RangeResponse> {
    this.seek(revision, 0);
    const response = yield* readRange(request, this, current);
    const bytes = estimateBytes(response.kvs);
    this.responseBytesLeft -= bytes;
    if (request.keysOnly) this.readBytesLeft -= bytes;
    this.checkBudget();
    return response;
  }

  override find(
    span: Span,
    backward: boolean,
    keysMax: number,
    passes: (found: Version) => boolean,
    wanted?: Interval,
  ): Slices<Version[]> {
    const countAndFilter = (version: Version): boolean => {
      this.rowsLeft -= 1;
      this.checkBudget();
      return passes(version);
    };
    return super.find(span, backward, keysMax, countAndFilter, wanted);
  }

  /**
   * Reads the values, but throws `PageFullError` before the first one if the index shows that the rows are too large.
   */
  override read(found: readonly Version[]): Slices<KeyValue[]> {
    const knownBytes = found.reduce((sum, { rowBytes = 0 }) => sum + rowBytes, 0);
    if (knownBytes > Math.min(this.readBytesLeft, this.responseBytesLeft)) throw new PageFullError();
    return super.read(found);
  }

  override countFromIndex(span: Span): number | null {
    return super.countFromIndex(span, this.countRowsMax);
  }

  protected override onValueRead(bytes: number): boolean {
    this.readBytesLeft -= bytes;
    this.checkBudget();
    return false;
  }

  private checkBudget(): void {
    if (this.rowsLeft < 0 || this.readBytesLeft < 0 || this.responseBytesLeft < 0) throw new PageFullError();
  }
}
