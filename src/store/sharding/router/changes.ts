import { compareBytes, toByteString } from '../../api/byte-string.ts';
import type { Shard } from '../../api/shard.ts';
import type { Span } from '../../api/span.ts';
import { rowPosition } from '../../machine/mvcc/row.ts';
import { eventBytes } from '../../machine/watch/watches.ts';
import type { ChangesQuery, OrderedEvent, QueryReplies } from '../messages.ts';
import { type Continuation, done, PAUSE, sendQuery, Task, type TaskContext } from './task.ts';

/** Approximate size limit of one batch of events, shared among the shards that are read together. */
export const BATCH_BYTES: number = 1024 * 1024;

/**
 * The events of consecutive complete revisions, ending with the revision `through`. Events may be missing for the key
 * ranges in `stuck`, which a stalled transaction has locked.
 */
export interface EventBatch {
  readonly type: 'stretch';
  readonly events: readonly OrderedEvent[];
  readonly through: number;
  readonly stuck: readonly Span[];
  /**
   * Above 0 if a history read stopped within a large revision. `events` then has the events of revision `through + 1`
   * below this sub-revision.
   */
  readonly nextSub: number;
  /** The keys whose events a feed has left out, because their revision is too large. */
  readonly skipped: Span | null;
}

export type Compacted = { readonly type: 'compacted'; readonly compactRevision: number };

/** `outdated` means that the shard has split or merged, and that this node's map already lists its successors. */
export type FeedResult = EventBatch | Compacted | { readonly type: 'outdated' };

/**
 * Compares events in etcd's order: by revision, then by operation, then by key. Each shard stores its own events in
 * this order.
 */
export function compareEvents(a: OrderedEvent, b: OrderedEvent): number {
  return a.kv.modRevision - b.kv.modRevision || operationSub(a) - operationSub(b) || compareBytes(a.kv.key, b.kv.key);
}

function operationSub({ sub, indexInOperation = 0 }: OrderedEvent): number {
  return sub - indexInOperation;
}

/**
 * Reads one page of a shard's changes, or as many pages as it takes to complete the first revision. If that revision is
 * too large, a history read stops within it, and a feed only notes which keys it has changed.
 */
export class ChangesTask extends Task<FeedResult> {
  readonly shard: Shard;
  query: ChangesQuery;
  readonly events: OrderedEvent[] = [];
  readonly stuck: Span[] = [];
  through = 0;
  nextSub = 0;
  bytes = 0;
  skipped: Span | null = null;
  authRevision = 0;

  constructor(shard: Shard, query: ChangesQuery) {
    super();
    this.shard = shard;
    this.query = query;
  }

  begin(context: TaskContext): Continuation<FeedResult> {
    const { shard, query } = this;
    if (shard.epoch === 0) return this.awaitMap(context); // epoch 0 is the core: wait until the shards have taken over its keys
    return this.after(sendQuery(shard.group, query, query.poll !== null), 'onPage');
  }

  onPage(context: TaskContext, page: QueryReplies['changes']): Continuation<FeedResult> {
    if (page === 'outdated') return this.awaitMap(context);
    const { revision } = rowPosition(this.query.from);
    if (revision < page.compacted) return done({ type: 'compacted', compactRevision: page.compacted });
    this.events.push(...page.events);
    for (const span of page.stuck) this.stuck.push(span);
    [this.through, this.authRevision] = [rowPosition(page.to).revision - 1, page.edition];
    for (const event of page.events) this.bytes += eventBytes(event);
    if (this.skipped !== null) this.skip(revision);
    if (page.isLast || this.through >= revision) return this.awaitUsers(context);
    if (this.bytes >= Math.min(this.query.bytesMax, context.limits.historyPageBytesMax)) {
      if (this.query.until !== null) {
        this.nextSub = rowPosition(page.to).sub;
        return this.awaitUsers(context);
      }
      this.skip(revision);
    }
    const previous = this.query.previous && this.skipped === null;
    this.query = { ...this.query, from: page.to, revision, previous, poll: null };
    return this.begin(context);
  }

  private skip(revision: number): void {
    this.through = Math.min(this.through, revision);
    for (const { kv } of this.events.splice(0)) {
      if (kv.modRevision > revision) return;
      const key = toByteString(kv.key);
      const { from, to } = this.skipped?.single === false ? this.skipped : { from: key, to: key };
      const isLowest = key < from;
      this.skipped = { single: false, from: isLowest ? key : from, to: key < to ? to : `${key}\0` };
    }
  }

  awaitMap({ map: { shards } }: TaskContext): Continuation<FeedResult> {
    const isOld = shards.some(({ group, epoch }) => group === this.shard.group && epoch <= this.shard.epoch);
    return isOld || shards.length === 0 ? this.after(PAUSE, 'awaitMap') : done({ type: 'outdated' });
  }

  /**
   * Waits until this node's copy of the users and permissions is at least as recent as the events. A user who lost a
   * permission before a write must not see that write.
   */
  awaitUsers({ authRevision }: TaskContext): Continuation<FeedResult> {
    const { through, nextSub, stuck, skipped } = this;
    if (authRevision < this.authRevision) return this.after(PAUSE, 'awaitUsers');
    const events = nextSub > 0 ? this.events : this.events.filter(({ kv }) => kv.modRevision <= through);
    return done({ type: 'stretch', events, through, nextSub, stuck, skipped });
  }
}
