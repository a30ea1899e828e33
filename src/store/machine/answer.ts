import type { Outcome } from '../../protocols/state-machine.ts';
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
} from '../api/kv_pb.ts';
import { toByteString } from './byte-string.ts';
import { LATEST } from './index-nodes.ts';
import type { Past, Slices } from './past.ts';
import { readRange } from './range.ts';
import { spanOf } from './span.ts';

/**
 * Tells the answer to an operation that was executed, from what it did and from the past: the same answer whenever it is
 * told. The outcome holds the store's revision, the number of writes, and then, in the order of execution, which list each
 * transaction took and how many keys each deletion found.
 */
export class Answer {
  private readonly past: Past;
  private readonly outcome: Outcome;
  private readonly revision: number;
  /** All the writes of the operation, and those that came before where the answer is. */
  private readonly writes: number;
  private written = 0;
  private next = 2;

  constructor(outcome: Outcome, past: Past) {
    [this.revision = 0, this.writes = 0] = outcome;
    this.outcome = outcome;
    this.past = past;
  }

  /** @throws CompactedError */
  tell(operation: Operation): Slices<OperationResponse> {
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

  private *range(request: RangeRequest): Slices<RangeResponse> {
    const { current } = this;
    if (request.revision > 0) this.past.stand(request.revision, 0);
    else this.stand();
    return yield* readRange(request, this.past, current);
  }

  private *put({ key, previous }: PutRequest): Slices<PutResponse> {
    let before: KeyValue | null = null;
    if (previous) {
      this.stand();
      before = yield* this.past.get(toByteString(key));
    }
    this.written += 1;
    return { type: 'put', revision: this.current, previous: before };
  }

  private *delete(request: DeleteRequest): Slices<DeleteResponse> {
    const deleted = this.take();
    let previous: KeyValue[] = [];
    if (request.previous && deleted > 0) {
      this.stand();
      const found = yield* this.past.find(spanOf(request), false, LATEST, () => true);
      previous = yield* this.past.read(found);
    }
    this.written += deleted;
    return { type: 'delete', revision: this.current, deleted, previous };
  }

  private *txn({ success, failure }: TxnRequest): Slices<TxnResponse> {
    const succeeded = this.take() === 1;
    const responses: OperationResponse[] = [];
    for (const operation of succeeded ? success : failure) responses.push(yield* this.tell(operation));
    return { type: 'txn', revision: this.current, succeeded, responses };
  }

  /** Returns the store's revision as the operation saw it: its first write made the next one. */
  private get current(): number {
    return this.written === 0 && this.writes > 0 ? this.revision - 1 : this.revision;
  }

  private stand(): void {
    if (this.written === this.writes) this.past.stand(this.revision, 0);
    else this.past.stand(this.revision - 1, this.written);
  }

  private take(): number {
    this.next += 1;
    return this.outcome[this.next - 1] ?? 0;
  }
}
