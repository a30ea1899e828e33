import { assert } from '../../../kernel/assert.ts';
import type { Outcome } from '../../../replication/state-machine.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import type { RangeResponse } from '../../api/kv_pb.ts';
import { refusalIn, type StoreResult } from '../../machine/outcome.ts';
import { type Excess, estimateBytes, findExcess, type ResponseSize, sizeOf, subtractSize } from '../pages.ts';
import { type RangeResult, RangeTask } from './range.ts';
import { completeResponse, planResponse } from './read.ts';
import { type Continuation, done, PAUSE, subtask, Task, type TaskContext } from './task.ts';
import { BatchedRangesTask, type NumberedRange } from './whole-read.ts';

/** Memory that the ranges of one batch share equally. */
const BATCH_BYTES = 16 * 1024 * 1024;
/** Factor by which a batch shrinks when ranges that exceeded their share of its memory are read again. */
const BATCH_DIVISOR = 16;

export type LargeResponse = StoreResult | Excess;

/**
 * Like `ResponseTask`, but all ranges count against one limit, however unequal they are. The task holds little more
 * than that limit, and has only a few pages in flight.
 *
 * It reads one batch of ranges at a time, starting with all. The batches of the larger ranges get smaller, until a range
 * is alone, and may take all that is left of the limit.
 */
export class LargeResponseTask extends Task<LargeResponse> {
  readonly request: StoreRequest;
  readonly outcome: Outcome;
  /** The part of the size limit that `results` have not used. */
  sizeLeft: ResponseSize;
  /** The results so far, by the position of their range. */
  readonly results: Map<number, RangeResponse> = new Map();
  /** Stack of the batches still to read. The batch on top is being read. */
  readonly batches: (readonly NumberedRange[])[] = [];

  constructor(request: StoreRequest, outcome: Outcome, sizeMax: ResponseSize) {
    super();
    this.request = request;
    this.outcome = outcome;
    this.sizeLeft = sizeMax;
  }

  begin({ map }: TaskContext): Continuation<LargeResponse> {
    const refusal = refusalIn(this.outcome);
    if (refusal !== null) return done(refusal);
    if (map.shards.length === 0) return this.after(PAUSE, 'begin');
    this.batches.push([...planResponse(this.request, this.outcome).ranges.entries()]);
    return this.readNextBatch();
  }

  private readNextBatch(): Continuation<LargeResponse> {
    const batch = this.batches.at(-1);
    if (batch === undefined) return done(this.response());
    const tasks = batch.map(([, { request, point, current }]) => new RangeTask(request, point, current));
    for (const task of tasks) {
      if (tasks.length > 1) task.bytesMax = BATCH_BYTES / tasks.length;
      else task.sizeMax = this.sizeLeft;
    }
    return this.after(subtask(new BatchedRangesTask(tasks)), 'onBatch');
  }

  onBatch(_context: TaskContext, results: RangeResult[]): Continuation<LargeResponse> {
    const batch = this.batches.pop();
    assert(batch !== undefined, 'a batch must stay on the stack while it is read');
    const unread: NumberedRange[] = [];
    for (const [at, [index, range]] of batch.entries()) {
      const result = results[at];
      assert(result !== undefined, 'each range must have a result');
      if (result === 'compacted') return done({ type: 'answerGone', revision: this.outcome[0] ?? 0 });
      if (result === 'long') unread.push([index, range]);
      else if (typeof result === 'string') return done(result);
      else this.addResult(index, result);
    }
    const excess = findExcess(sizeOf(0), this.sizeLeft);
    if (excess !== null) return done(excess);
    const length = Math.ceil(batch.length / BATCH_DIVISOR);
    while (unread.length > 0) this.batches.push(unread.splice(-length));
    return this.readNextBatch();
  }

  private addResult(index: number, result: RangeResponse): void {
    this.sizeLeft = subtractSize(this.sizeLeft, sizeOf(result.kvs.length, estimateBytes(result.kvs)));
    this.results.set(index, result);
  }

  private response(): StoreResult {
    const results = [...this.results].sort(([a], [b]) => a - b).map(([, result]) => result);
    return completeResponse(this.request, this.outcome, results);
  }
}
