import { toByteString } from '../../api/byte-string.ts';
import type { GroupId, Shard } from '../../api/shard.ts';
import type { WatchCreate } from '../../api/watch_pb.ts';
import { Intervals } from '../../machine/watch/intervals.ts';
import { unpooledKeyValue, type Watch, type WatchPart } from '../../machine/watch/watches.ts';
import type { CoreMachine } from '../core/machine.ts';
import { NO_MAP, type StoreMap, shardsForSpan } from '../map.ts';
import type { SequencerReply } from '../messages.ts';
import type { Compacted, FeedResult } from '../router/changes.ts';
import type { HistoryBatch } from '../router/history.ts';
import type { Job } from '../router/jobs.ts';
import { ANY_SHARD } from '../shard/lease-references.ts';
import { Feed } from './feed.ts';
import { Watcher } from './watcher.ts';

/**
 * Runs a job on the node's router and calls `then` asynchronously, with null after a timeout. Returns a function that
 * cancels the job.
 */
export type RunJob = <Reply>(job: Job, timeoutMs: number, then: (reply: Reply | null) => void) => () => void;

/**
 * A revision, already assigned by the sequencer, to which a reader wants a watch to advance. With `isLimit`, the watch
 * must not go beyond it.
 */
export interface ProgressGoal {
  readonly revision: number;
  readonly isLimit: boolean;
}

const NEVER = Number.POSITIVE_INFINITY;
/**
 * Initial timeout of a history read. It is short because the other watches of the same consumer wait during the read.
 * It doubles after each timeout, because a shard may be slow.
 */
const HISTORY_TIMEOUT_MS = 1_000;
/**
 * Maximum number of concurrent history reads. It limits the memory of the batches in flight when many watchers become
 * unsynced at once.
 */
const HISTORY_READS_MAX = 16;

/**
 * Serves the watches of one node in a sharded store, merging the events of all shards in revision order.
 *
 * Invariant: an event is delivered only when every shard of its watch is known to be complete up to the event's
 * revision.
 *
 * 1. The node keeps one `Feed` per watched shard: a long poll that any replica answers after executing a matching
 *    write.
 * 2. Each `Watcher` buffers the events that its feeds return.
 * 3. If another feed of the watch lags behind a buffered event, its poll is replaced by a query to the shard's leader,
 *    which can confirm without a write that the shard is complete up to that revision.
 * 4. The watcher delivers its buffered events up to the lowest revision that all its feeds have reached.
 *
 * A watcher that starts in the past, overflows its buffer or watches keys locked by a stuck transaction becomes
 * unsynced, and reads history until it has caught up. After a split or merge, the feeds of the new shards continue where
 * the old feeds stopped.
 *
 * Periodic progress reports the revision of the watched groups, which may lag the store's. `advanceIdleFeeds` limits that
 * lag, so that a watch of an idle shard can still resume after a compaction. While a new replica is copied to this node,
 * its group's events come late: usually by one retry timeout, and by seconds on a slow link.
 *
 * Each watch is also registered with the core's state machine, which counts it and wakes it when permissions change.
 * `watch.arrived` is null while the watch has something to read.
 */
export class ShardedWatches {
  private readonly core: CoreMachine;
  private readonly run: RunJob;
  private readonly watchers: Map<Watch, Watcher> = new Map();
  private readonly bySpan: Intervals<Watcher> = new Intervals();
  /**
   * One feed for each watched shard of `map`, by group id. While `map` has no shards yet, the feed is that of the core.
   */
  private readonly feeds: Map<GroupId, Feed> = new Map();
  private map: StoreMap = NO_MAP;
  /** A revision that the sequencer is known to have reached. No feed is beyond it. */
  private knownRevision = 0;
  /** The highest revision that this node knew at the last call of `advanceIdleFeeds`. */
  private checkedRevision = 0;
  private historyReads = 0;
  /** Watch reads that wait because `HISTORY_READS_MAX` history reads are already in flight. */
  private readonly queued: Set<() => void> = new Set();

  constructor(core: CoreMachine, run: RunJob) {
    this.core = core;
    this.run = run;
  }

  /** @param now  a sequencer reply that was requested after the watch request arrived */
  open(request: WatchCreate, wake: () => void, now: SequencerReply): Watch {
    const startRevision = request.startRevision > 0 ? request.startRevision : now.position + 1;
    const watch = this.core.openWatch({ ...request, startRevision }, wake);
    this.join(watch, now.position).compacted = now.compacted;
    watch.buffer = null;
    return watch;
  }

  /** Takes over a watch that was opened before the store was sharded. */
  private adopt(watch: Watch): Watcher {
    const { shardedAt } = this.core.state;
    if (watch.buffer !== null)
      watch.nextRevision = Math.max(watch.nextRevision, watch.buffer[0]?.kv.modRevision ?? shardedAt + 1);
    return this.join(watch, shardedAt);
  }

  private join(watch: Watch, position: number): Watcher {
    this.knownRevision = Math.max(this.knownRevision, position);
    this.followMap();
    const watcher = new Watcher(watch);
    this.watchers.set(watch, watcher);
    this.bySpan.add(watch.span, watcher);
    for (const shard of this.watchedShards(watcher)) {
      const feed = this.ensureFeed(shard, position);
      feed.add(watcher);
      watcher.base = Math.max(watcher.base, feed.through);
      if (feed.inFlight === null || feed.uncovered.size > 0) this.requestProgress(feed);
    }
    return watcher;
  }

  close(watch: Watch): void {
    this.core.closeWatch(watch);
    const watcher = this.watchers.get(watch);
    if (watcher === undefined) return;
    this.watchers.delete(watch);
    this.bySpan.remove(watch.span, watcher);
    for (const feed of watcher.feeds.splice(0)) {
      feed.remove(watcher);
      if (feed.watchers.size === 0) this.closeFeed(feed);
    }
  }

  /**
   * Passes the watch's next batch of events to `then`. If that requires reading history, the read has a timeout and
   * goes only to groups that have replied recently.
   */
  read(watch: Watch, goal: ProgressGoal | null, then: (part: WatchPart) => void): void {
    const watcher = this.watchers.get(watch) ?? this.adopt(watch);
    if (watch.nextRevision < watcher.compacted) return then({ type: 'compacted', compactRevision: watcher.compacted });
    watcher.goal = goal?.revision ?? 0;
    this.knownRevision = Math.max(this.knownRevision, watcher.goal);
    const limit = goal?.isLimit ? goal.revision : NEVER;
    const deliver = (part: WatchPart): void => {
      watch.buffer = watch.nextRevision <= limit && this.isReadable(watcher) ? null : [];
      then(part);
    };
    if (watcher.isUnsynced && watch.nextRevision <= limit && this.isReadable(watcher)) {
      if (this.historyReads < HISTORY_READS_MAX) return this.readHistory(watcher, limit, deliver);
      this.queued.add(() => (this.watchers.has(watch) ? this.read(watch, goal, then) : then(watcher.buildPart([], 0))));
      return;
    }
    const through = watcher.isUnsynced ? 0 : Math.min(watcher.completeThrough, limit);
    deliver(watcher.buildPart(watcher.take(through), through));
  }

  private readHistory(watcher: Watcher, limit: number, deliver: (part: WatchPart) => void): void {
    const { span, request, nextRevision: from, nextSub: fromSub } = watcher.watch;
    const extent =
      fromSub > 0
        ? { fromSub, partitionSubs: watcher.partitionSubs, until: from }
        : { until: Math.min(watcher.base, limit) };
    const job: Job = { type: 'history', span, previous: request.previous, from, ...extent };
    this.historyReads += 1;
    this.run<HistoryBatch | Compacted>(job, HISTORY_TIMEOUT_MS * 2 ** watcher.failures, (found) => {
      watcher.failures = found === null ? watcher.failures + 1 : 0;
      if (found === null) for (const feed of watcher.feeds) feed.isUnconfirmed = true;
      this.historyReads -= 1;
      for (const read of this.queued) {
        if (this.historyReads === HISTORY_READS_MAX) break;
        this.queued.delete(read);
        read();
      }
      if (found === null) return deliver(watcher.buildPart([], 0));
      if (found.type === 'compacted') return deliver(found);
      watcher.partitionSubs = found.partitionSubs;
      deliver(watcher.buildPart(found.events, found.through, found.nextSub));
    });
  }

  /**
   * Whether the watcher has something to deliver. If it is waiting for shards whose feeds lag, asks those shards for
   * their progress, and checks the watcher again when one replies.
   */
  private isReadable(watcher: Watcher): boolean {
    const { watch, isUnsynced, neededRevision } = watcher;
    if (!isUnsynced && neededRevision === NEVER) return false;
    const lagging = watcher.feeds.filter((feed) =>
      isUnsynced ? feed.mayBlock(watch.span) : feed.through < neededRevision,
    );
    lagging.at(-1)?.waiting.add(watcher);
    for (const feed of lagging) {
      if (!isUnsynced) feed.targetRevision = Math.max(feed.targetRevision, neededRevision);
      if (!isUnsynced || feed.isUnconfirmed) this.requestProgress(feed);
    }
    return lagging.length === 0;
  }

  // -------------------------------------------------------------------------------------------------------- feeds

  /**
   * Called periodically. Asks the shards whose feeds have not reached the revision of the previous call for their
   * progress. So an idle shard is woken only while other shards are written. A compaction advances every shard too, but
   * too late for a client that reconnects before its next progress notification.
   * @param revision  the highest revision that this node knows
   */
  advanceIdleFeeds(revision: number): void {
    this.knownRevision = Math.max(this.knownRevision, revision);
    for (const feed of this.feeds.values()) if (feed.through < this.checkedRevision) this.requestProgress(feed);
    this.checkedRevision = revision;
  }

  /**
   * Replaces the feed's long poll with a query that returns once the shard has caught up with the latest known
   * revision. If an ordinary query is in flight, it is left running, so repeated calls cannot keep the feed from
   * getting a reply.
   */
  private requestProgress(feed: Feed): void {
    if (feed.inFlight?.query.poll === null) return;
    feed.inFlight?.cancel();
    this.sendQuery(feed, this.knownRevision);
  }

  private sendQuery(feed: Feed, revision: number | null): void {
    const query = feed.nextQuery(revision);
    const cancel = this.run<FeedResult>({ type: 'feed', shard: feed.shard, query }, NEVER, (result) => {
      if (result !== null && feed.inFlight?.query === query) this.onFeedResult(feed, result);
    });
    feed.inFlight = { query, cancel };
  }

  private onFeedResult(feed: Feed, result: FeedResult): void {
    if (result.type === 'outdated') return this.followMap();
    const touched = feed.waiting;
    [feed.inFlight, feed.waiting, feed.isUnconfirmed] = [null, new Set(), false];
    const { events, through, stuck } =
      result.type === 'stretch' ? result : { events: [], through: result.compactRevision - 1, stuck: [] };
    this.knownRevision = Math.max(this.knownRevision, through);
    for (const watcher of result.type === 'stretch' ? feed.incompleteWatchers(result) : feed.watchers) {
      watcher.raiseBase(through);
      touched.add(watcher);
    }
    for (const { kv, previous, ...position } of events) {
      const event = { ...position, kv: unpooledKeyValue(kv), previous: previous && unpooledKeyValue(previous) };
      this.bySpan.visit(toByteString(event.kv.key), (watcher) => {
        if (!watcher.offer(event)) return;
        if (watcher.isFull) watcher.raiseBase(this.knownRevision);
        touched.add(watcher);
      });
    }
    [feed.through, feed.stuck] = [through, stuck];
    for (const watcher of touched) {
      if (!this.isReadable(watcher)) continue;
      watcher.watch.buffer = null;
      watcher.watch.wake();
    }
    if (feed.inFlight === null) this.sendQuery(feed, through < feed.targetRevision ? this.knownRevision : null);
  }

  /** Switches to the core's latest shard map. */
  private followMap(): void {
    const { map } = this.core.state;
    if (map.version <= this.map.version || map.shards.length === 0) return;
    this.map = map;
    const epochs = new Map(map.shards.map(({ group, epoch }) => [group, epoch]));
    this.replaceFeeds([...this.feeds.values()].filter(({ shard }) => epochs.get(shard.group) !== shard.epoch));
    for (const feed of this.feeds.values()) if (feed.inFlight === null) this.requestProgress(feed);
  }

  /**
   * Moves watchers from the feeds of shards that have split or merged to the feeds of the new shards, which have the
   * old shards' history. A new feed continues from the highest revision that an old feed for its keys had reached, so it
   * repeats no event. After a merge, a watcher whose old feed was behind that revision reads the gap from history.
   */
  private replaceFeeds(outdated: readonly Feed[]): void {
    for (const feed of outdated) this.closeFeed(feed);
    for (const watcher of new Set(outdated.flatMap(({ watchers }) => [...watchers]))) {
      const [old, current] = [
        watcher.feeds.filter((feed) => outdated.includes(feed)),
        watcher.feeds.filter((feed) => !outdated.includes(feed)),
      ];
      const added = this.watchedShards(watcher)
        .filter((shard) => current.every((feed) => feed.shard.group !== shard.group))
        .map((shard) => this.ensureFeed(shard, Math.max(...reachedIn(shard, outdated))));
      for (const { shard, through } of added)
        if (Math.min(...reachedIn(shard, old)) < through) watcher.raiseBase(through);
      watcher.feeds = current;
      for (const feed of added) {
        feed.add(watcher);
        feed.waiting.add(watcher);
      }
    }
  }

  private watchedShards({ watch }: Watcher): readonly Shard[] {
    return this.map.shards.length === 0 ? [ANY_SHARD] : shardsForSpan(this.map, watch.span);
  }

  private ensureFeed(shard: Shard, through: number): Feed {
    const feed = this.feeds.get(shard.group) ?? new Feed(shard, through);
    this.feeds.set(shard.group, feed);
    return feed;
  }

  private closeFeed(feed: Feed): void {
    feed.inFlight?.cancel();
    feed.inFlight = null;
    this.feeds.delete(feed.shard.group);
  }
}

/** Returns the revisions reached by those feeds whose ranges overlap the shard's. */
function reachedIn({ from, to }: Shard, feeds: readonly Feed[]): number[] {
  return feeds.filter(({ shard }) => shard.from < to && from < shard.to).map(({ through }) => through);
}
