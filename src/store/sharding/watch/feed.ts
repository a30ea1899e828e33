import { clip, type Shard } from '../../api/shard.ts';
import { overlap, type Span } from '../../api/span.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import type { ChangesQuery } from '../messages.ts';
import type { EventBatch } from '../router/changes.ts';
import { BATCH_BYTES } from '../router/changes.ts';
import { SortedSpans } from '../txn/sorted-spans.ts';
import { type Cover, extendCover } from './cover.ts';
import type { Watcher } from './watcher.ts';

/**
 * One node's subscription to the changes of one shard. All watchers on the node share it, with one query in flight at a
 * time.
 */
export class Feed {
  readonly shard: Shard;
  /** Revision up to which all events have been passed to the watchers. */
  through: number;
  /** Highest revision that a watcher is waiting for this feed to reach. */
  targetRevision = 0;
  readonly watchers: Set<Watcher> = new Set();
  /** Watchers to check again after the next reply. */
  waiting: Set<Watcher> = new Set();
  /**
   * Watchers that were added after the query in flight was sent, and that need keys or previous values which it did not
   * ask for.
   */
  readonly uncovered: Set<Watcher> = new Set();
  stuck: readonly Span[] = [];
  /**
   * True while the shard's group is not known to be reachable: before its first reply, and again after a history read
   * has timed out.
   */
  isUnconfirmed = true;
  inFlight: { readonly query: ChangesQuery; readonly cancel: () => void } | null = null;
  private cover: Cover = [];
  private previous = false;
  /** Number of watchers removed since `cover`, the list of watched key ranges, was last rebuilt. */
  private removedCount = 0;

  constructor(shard: Shard, through: number) {
    this.shard = shard;
    this.through = through;
  }

  add(watcher: Watcher): void {
    this.watchers.add(watcher);
    watcher.feeds.push(this);
    this.widen(watcher);
    const { spans = this.cover, previous = true } = this.inFlight?.query ?? {};
    if (spans !== this.cover || (this.previous && !previous)) this.uncovered.add(watcher);
  }

  remove(watcher: Watcher): void {
    for (const set of [this.watchers, this.waiting, this.uncovered]) set.delete(watcher);
    this.removedCount += 1;
  }

  private widen({ watch }: Watcher): void {
    const span = clip(watch.span, this.shard);
    if (span !== null) this.cover = extendCover(this.cover, span);
    this.previous ||= watch.request.previous;
  }

  /**
   * Builds the feed's next query. The group answers it once it has executed all writes up to `revision`. If `revision`
   * is null, the query is a long poll.
   */
  nextQuery(revision: number | null): ChangesQuery {
    if (4 * this.removedCount > this.watchers.size) {
      [this.cover, this.previous, this.removedCount] = [[], false, 0];
      for (const watcher of this.watchers) this.widen(watcher);
    }
    this.uncovered.clear();
    return {
      type: 'changes',
      epoch: this.shard.epoch,
      spans: this.cover,
      previous: this.previous,
      from: rowKey(this.through + 1, 0),
      revision: revision ?? 0,
      until: null,
      bytesMax: BATCH_BYTES,
      poll: revision === null ? { stuck: this.stuck } : null,
    };
  }

  /** Whether a history read of the span would probably block. */
  mayBlock(span: Span): boolean {
    return this.isUnconfirmed || this.stuck.some((one) => overlap(one, span));
  }

  /**
   * Returns the watchers whose events may be missing from a reply: those that the query did not include, and those that
   * watch keys locked by a stalled transaction (`stuck`) or changed by a large revision (`skipped`).
   */
  incompleteWatchers({ stuck, skipped }: EventBatch): Iterable<Watcher> {
    const spans = [...this.stuck, ...stuck, ...(skipped === null ? [] : [skipped])];
    if (spans.length === 0) return this.uncovered;
    const sorted = new SortedSpans(spans);
    return [...this.watchers].filter((one) => this.uncovered.has(one) || sorted.overlapsSpan(one.watch.span));
  }
}
