/** Merges the history of a span from all its shards, one bounded batch at a time, for a watch that is catching up. */
import { assert } from '../../../kernel/assert.ts';
import { clip, type Shard } from '../../api/shard.ts';
import type { Span } from '../../api/span.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import { shardsForSpan } from '../map.ts';
import {
  BATCH_BYTES,
  ChangesTask,
  type Compacted,
  compareEvents,
  type EventBatch,
  type FeedResult,
} from './changes.ts';
import { type Continuation, done, PAUSE, subtask, Task, type TaskContext } from './task.ts';

/**
 * For each hash partition, by index, the first sub-revision of a large revision that is not yet delivered. The partitions
 * need separate positions, because the events of one delete alternate between them. Ranges, which may split or merge
 * between two reads, have sub-revisions in the order of delivery, and need no entry.
 */
export type PartitionSubs = ReadonlyMap<number, number>;

export interface HistoryJob {
  readonly type: 'history';
  readonly span: Span;
  readonly previous: boolean;
  /** Revisions to read, inclusive at both ends. The sequencer has already assigned them. */
  readonly from: number;
  readonly until: number;
  /** Sub-revision of `from` at which to start, in the shards that `partitionSubs` does not list. */
  readonly fromSub?: number;
  readonly partitionSubs?: PartitionSubs | undefined;
}

/** The events up to the revision `through`, or, if `nextSub` is above 0, the next events of the revision `through + 1`. */
export interface HistoryBatch extends Pick<EventBatch, 'type' | 'events' | 'through'> {
  /** Sub-revision at which the next history job starts, in the shards that `partitionSubs` does not list. */
  readonly nextSub: number;
  readonly partitionSubs?: PartitionSubs;
}

/**
 * Reads a page from each shard. The batch ends where the shortest page ends, because that page's shard may have the
 * next event.
 */
export class HistoryTask extends Task<HistoryBatch | Compacted> {
  readonly history: HistoryJob;
  /** The shards that are being read, in the order of their results. */
  shards: readonly Shard[] = [];

  constructor(history: HistoryJob) {
    super();
    this.history = history;
  }

  begin({ map }: TaskContext): Continuation<HistoryBatch | Compacted> {
    if (map.shards.length === 0) return this.after(PAUSE, 'begin');
    const { span, previous, until } = this.history;
    this.shards = shardsForSpan(map, span);
    const common = { revision: until, until, previous, poll: null, bytesMax: BATCH_BYTES / this.shards.length };
    const tasks = this.shards.map((shard) => {
      // `clip` returns null for an empty key range, which is then sent unchanged.
      const spans = [clip(span, shard) ?? span];
      const from = rowKey(this.history.from, this.firstSub(shard));
      return subtask(new ChangesTask(shard, { type: 'changes', epoch: shard.epoch, spans, from, ...common }));
    });
    return this.afterAll(tasks, 'onResults');
  }

  onResults(context: TaskContext, results: FeedResult[]): Continuation<HistoryBatch | Compacted> {
    const compacted = results.find((one) => one.type === 'compacted');
    if (compacted !== undefined) return done(compacted);
    if (!results.every((one) => one.type === 'stretch')) return this.begin(context);
    return done(results.some(({ nextSub }) => nextSub > 0) ? this.partOfRevision(results) : wholeRevisions(results));
  }

  /** Merges pages of which at least one ends within the first revision. */
  private partOfRevision(pages: readonly EventBatch[]): HistoryBatch {
    const [last] = pages.flatMap(({ nextSub, events }) => (nextSub > 0 ? events.slice(-1) : [])).sort(compareEvents);
    assert(last !== undefined, 'a page that ends within a revision must have an event');
    const taken = pages.map(({ events }) => events.filter((event) => compareEvents(event, last) <= 0));
    const partitionSubs = new Map<number, number>();
    for (const [at, shard] of this.shards.entries()) {
      if (shard.partition === null) continue;
      const lastTaken = taken[at]?.at(-1);
      partitionSubs.set(shard.partition.index, lastTaken === undefined ? this.firstSub(shard) : lastTaken.sub + 1);
    }
    const events = taken.flat().sort(compareEvents);
    return { type: 'stretch', events, through: this.history.from - 1, nextSub: last.sub + 1, partitionSubs };
  }

  private firstSub({ partition }: Shard): number {
    const { fromSub = 0, partitionSubs } = this.history;
    return (partition && partitionSubs?.get(partition.index)) ?? fromSub;
  }
}

function wholeRevisions(pages: readonly EventBatch[]): HistoryBatch {
  const through = Math.min(...pages.map((page) => page.through));
  const events = pages.flatMap((page) => page.events.filter(({ kv }) => kv.modRevision <= through));
  return { type: 'stretch', events: events.sort(compareEvents), through, nextSub: 0 };
}
