import type { Change } from '../../machine/txn/transaction.ts';
import { advance, isWanted, type Watch, type WatchPart } from '../../machine/watch/watches.ts';
import type { OrderedEvent } from '../messages.ts';
import { compareEvents } from '../router/changes.ts';
import type { PartitionSubs } from '../router/history.ts';
import type { Feed } from './feed.ts';

/** Buffer limits per watcher. A watcher that exceeds them drops its buffer and catches up from history. */
const BUFFER_EVENTS = 4_000;
const BUFFER_BYTES = 4 * 1024 * 1024;

/**
 * Merges the events of one watch from the feeds (per-shard subscriptions) of its shards. `base` is the revision after
 * which events are buffered. Whenever a feed may have missed events, `base` is raised, and the watch reads the gap from
 * history. Revisions fall into three ranges:
 *
 *     watch.nextRevision .. base    not buffered: read from the shards' history
 *     base + 1 .. completeThrough   buffered and complete: ready to deliver
 *     above completeThrough         buffered, but a slower feed may add events
 */
export class Watcher {
  readonly watch: Watch;
  feeds: Feed[] = [];
  base = 0;
  private buffer: OrderedEvent[] = [];
  private bufferBytes = 0;
  /** Lowest revision in the buffer, or Infinity if it is empty. */
  private firstBuffered = Number.POSITIVE_INFINITY;
  /** Revision to which the reader wants the watch to advance even without events, or 0. */
  goal = 0;
  /** The store's compaction revision when the watch was opened, or -1. */
  compacted = -1;
  /** Consecutive history reads that timed out. */
  failures = 0;
  /**
   * Position in each hash partition at which the last history read ended. Ignored while `watch.nextSub` is 0, as when a
   * reader starts a revision again.
   */
  partitionSubs: PartitionSubs | undefined;

  constructor(watch: Watch) {
    this.watch = watch;
  }

  get isUnsynced(): boolean {
    return this.watch.nextRevision <= this.base;
  }

  get isFull(): boolean {
    return this.buffer.length > BUFFER_EVENTS || this.bufferBytes > BUFFER_BYTES;
  }

  get completeThrough(): number {
    let completeThrough = this.feeds[0]?.through ?? 0;
    for (const { through } of this.feeds) completeThrough = Math.min(completeThrough, through);
    return completeThrough;
  }

  /** Revision that all feeds must reach before there is something to deliver. Infinity if nothing is pending. */
  get neededRevision(): number {
    return this.goal >= this.watch.nextRevision ? Math.min(this.goal, this.firstBuffered) : this.firstBuffered;
  }

  /** Buffers the event if the watch needs it, and returns whether it did. */
  offer(event: OrderedEvent): boolean {
    const { kv, previous } = event;
    if (kv.modRevision <= this.base || !isWanted(this.watch, toChange(event))) return false;
    this.buffer.push(event);
    this.bufferBytes += kv.key.length + kv.value.length + (previous?.value.length ?? 0);
    this.firstBuffered = Math.min(this.firstBuffered, kv.modRevision);
    return true;
  }

  /**
   * Drops the buffered events up to the revision `base`, so that the watch reads them from history instead. A synced
   * watch first advances past the revisions known to have no events, so that it does not fail if they have been
   * compacted.
   */
  raiseBase(base: number): void {
    if (!this.isUnsynced) advance(this.watch, Math.min(this.completeThrough, this.firstBuffered - 1), []);
    this.base = Math.max(this.base, base);
    this.take(this.base);
  }

  take(through: number): OrderedEvent[] {
    const { buffer } = this;
    [this.buffer, this.bufferBytes, this.firstBuffered] = [[], 0, Number.POSITIVE_INFINITY];
    for (const event of buffer) if (event.kv.modRevision > through) this.offer(event);
    return buffer.filter(({ kv }) => kv.modRevision <= through).sort(compareEvents);
  }

  buildPart(ordered: readonly OrderedEvent[], through: number, nextSub = 0): WatchPart {
    const { watch } = this;
    const events = ordered.map((one) => ({ ...toChange(one), previous: watch.request.previous ? one.previous : null }));
    return advance(
      watch,
      through,
      events.filter((event) => isWanted(watch, event)),
      nextSub,
    );
  }
}

function toChange({ kv }: OrderedEvent): Change {
  return { type: kv.version === 0 ? 'delete' : 'put', kv };
}
