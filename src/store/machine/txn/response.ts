import type { Outcome } from '../../../replication/state-machine.ts';
import type {
  DeleteRequest,
  DeleteResponse,
  KeyValue,
  Operation,
  OperationResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from '../../api/kv_pb.ts';
import type { HistoryReader, Slices } from '../mvcc/history-reader.ts';
import { readRange } from '../mvcc/range.ts';
import { range } from '../requests.ts';

/**
 * Reads a range as of `revision` plus the first `writes` writes of the next revision, so that a read inside a
 * transaction sees that transaction's earlier writes. `current` is the revision to put in the response header.
 */
export type RangeReader = (
  request: RangeRequest,
  revision: number,
  writes: number,
  current: number,
) => Slices<RangeResponse>;

export function rangeReader(reader: HistoryReader): RangeReader {
  return (request, revision, writes, current) => {
    reader.seek(revision, writes);
    return readRange(request, reader, current);
  };
}

/**
 * Builds the response to an executed operation from its outcome and the store's history. The result is the same at any
 * later time, so sessions need to store only the outcome: the revision, the number of writes, and then, in execution
 * order, the branch that each transaction took and the number of keys that each delete removed.
 */
export class ResponseBuilder {
  private readonly read: RangeReader;
  private readonly outcome: Outcome;
  private readonly revision: number;
  /**
   * Total number of the operation's writes. `written` counts those that precede the part of the response being built.
   */
  private readonly writes: number;
  private written = 0;
  private next = 2;

  constructor(outcome: Outcome, read: RangeReader) {
    [this.revision = 0, this.writes = 0] = outcome;
    this.outcome = outcome;
    this.read = read;
  }

  /** @throws CompactedError if the history that the response needs is compacted */
  build(operation: Operation): Slices<OperationResponse> {
    switch (operation.type) {
      case 'range':
        return this.range(operation);
      case 'put':
        return this.put(operation);
      case 'delete':
        return this.delete(operation);
      case 'txn':
        return this.txn(operation);
      default:
        return operation satisfies never;
    }
  }

  /**
   * Builds a response without a generator, as a fast path for most writes. Returns null if the operation reads keys.
   */
  private buildAtOnce(operation: Operation): OperationResponse | null {
    if (operation.type === 'put' && !operation.previous) return this.putResponse(null);
    return operation.type === 'delete' && !operation.previous ? this.deleteResponse(this.take(), []) : null;
  }

  private range(request: RangeRequest): Slices<RangeResponse> {
    const { current, revision, written } = this;
    if (request.revision > 0) return this.read(request, request.revision, 0, current);
    return written === this.writes
      ? this.read(request, revision, 0, current)
      : this.read(request, revision - 1, written, current);
  }

  private *put({ key, previous }: PutRequest): Slices<PutResponse> {
    const [before = null] = previous ? (yield* this.range(range(key))).kvs : [];
    return this.putResponse(before);
  }

  private putResponse(previous: KeyValue | null): PutResponse {
    this.written += 1;
    return { type: 'put', revision: this.current, previous };
  }

  private *delete(request: DeleteRequest): Slices<DeleteResponse> {
    const deleted = this.take();
    const isRead = request.previous && deleted > 0;
    const previous = isRead ? (yield* this.range(range(request.key, { end: request.end }))).kvs : [];
    return this.deleteResponse(deleted, previous);
  }

  private deleteResponse(deleted: number, previous: readonly KeyValue[]): DeleteResponse {
    this.written += deleted;
    return { type: 'delete', revision: this.current, deleted, previous };
  }

  private *txn({ success, failure }: TxnRequest): Slices<TxnResponse> {
    const succeeded = this.take() === 1;
    const responses: OperationResponse[] = [];
    for (const operation of succeeded ? success : failure)
      responses.push(this.buildAtOnce(operation) ?? (yield* this.build(operation)));
    return { type: 'txn', revision: this.current, succeeded, responses };
  }

  /** The store's revision at this point of the operation. It advances with the first write. */
  private get current(): number {
    return this.written === 0 && this.writes > 0 ? this.revision - 1 : this.revision;
  }

  private take(): number {
    this.next += 1;
    return this.outcome[this.next - 1] ?? 0;
  }
}
