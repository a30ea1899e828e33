import { address, type NodeId } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import { Part } from '../../../kernel/process.ts';
import type { GroupId } from '../../api/shard.ts';
import { CORE, replicaName } from '../map.ts';
import type { FetchNow, RevisionsAssigned, SequencerReply } from '../messages.ts';
import type { Router } from './router.ts';

/**
 * Range of queueing delays that cause a pause between sequencer queries. A shorter delay may be jitter. A longer one
 * fills the next query anyway, and often means a slow link, on which that query must be sent ahead of the local
 * leaders' proposals.
 */
const QUEUEING_DELAY_MS = { min: 1, max: 50 };
/** The pause between two queries is this multiple of the queueing delay. */
const PAUSE_FACTOR = 2;
const PAUSE_MS_MAX = 20;
/**
 * How long a sequencer query waits for the local leaders' replies to `fetchNow`. They reply at once, unless they no
 * longer lead.
 */
const LEADERS_TIMEOUT_MS = 1;
/** A sequencer whose shortest round trip takes longer counts as being in another region. */
const NEAR_ROUND_TRIP_MS_MAX = 5;

/** Asks for `count` revisions for the leader of `group`, or for a task's read revision if `group` is null. */
export type RevisionFetch = { readonly id: number; readonly count: number; readonly group: GroupId | null };

export type SequencerTimer = 'fetch' | 'fetchPause';

/**
 * Batches a node's requests to the sequencer. At most one query is in flight, so the sequencer's load grows with the
 * number of nodes, not of requests.
 *
 * Invariant: a fetch is answered by a query that was sent after the fetch arrived. An earlier query could miss a write
 * that another node had acknowledged by then.
 *
 * Two rules put more requests into each query. Both only delay a fetch, so safety does not depend on them.
 *
 * - A local leader has one fetch at a time. It therefore reports that it has commands, and fetches only when the next
 *   query is about to leave. Its fetch then includes the commands that have arrived meanwhile.
 * - A busy node pauses after each reply, in proportion to the queueing delay of its queries. Otherwise many nodes
 *   would together use all the time of the sequencer's node, which has clients and replicas too. The delay is measured
 *   against the shortest round trip to that sequencer. So a route that becomes slower for good causes pauses too, until
 *   the core's leader changes or the node restarts.
 */
export class SequencerClient extends Part<RevisionsAssigned | FetchNow, SequencerTimer> {
  /** Fetches that wait for the next query. */
  queued: RevisionFetch[] = [];
  /** Ids of the effects that wait for the router to learn any revision. */
  revisionWaiters: number[] = [];
  /** Groups whose local leader waits for `fetchNow`. */
  readonly waitingGroups: Set<GroupId> = new Set();
  inFlight: { readonly id: number; readonly sentAtMs: number; readonly fetches: readonly RevisionFetch[] } | null =
    null;
  isPaused = false;
  /** The shortest and the latest round trip to the node that last replied. Null until the first reply. */
  roundTrips: { readonly node: NodeId; readonly shortestMs: number; readonly latestMs: number } | null = null;

  private get mayQuery(): boolean {
    return this.inFlight === null && !this.isPaused;
  }

  fetch(fetch: RevisionFetch): void {
    this.queued.push(fetch);
    const isAwaited = this.queued.length === 1 || fetch.group !== null;
    if (this.mayQuery && isAwaited) this.setTimer('fetch', 0);
  }

  awaitAnyRevision(id: number): void {
    this.revisionWaiters.push(id);
    this.fetch({ id, count: 0, group: null });
  }

  onLeaderWaiting(group: GroupId, router: Router): void {
    this.waitingGroups.add(group);
    if (this.mayQuery) this.prepareQuery(router);
  }

  onTimer(timer: SequencerTimer, router: Router): void {
    if (timer === 'fetch') return this.sendQuery(router);
    this.isPaused = false;
    this.prepareQuery(router);
  }

  private prepareQuery({ node }: Router): void {
    if (this.queued.length > 0) this.setTimer('fetch', this.waitingGroups.size > 0 ? LEADERS_TIMEOUT_MS : 0);
    const isSequencerNear = this.roundTrips !== null && this.roundTrips.shortestMs <= NEAR_ROUND_TRIP_MS_MAX;
    for (const group of this.waitingGroups)
      this.send(address(node, replicaName(group)), { type: 'fetchNow', isSequencerNear });
    this.waitingGroups.clear();
  }

  private sendQuery(router: Router): void {
    assert(this.mayQuery, 'the fetch timer must not be set during a query or a pause');
    const fetches = this.queued;
    if (fetches.length === 0) return; // the tasks that needed these revisions have ended
    router.lastId += 1;
    this.inFlight = { id: router.lastId, sentAtMs: this.now(), fetches };
    this.queued = [];
    const query = { type: 'numbers', count: fetches.reduce((sum, { count }) => sum + count, 0) } as const;
    router.links.begin(router.lastId, { type: 'question', group: CORE, query, isStale: false }, router);
    router.tick();
  }

  /** @param reply  null if the sequencer is out of revisions until its next heartbeat */
  onReply(from: NodeId, reply: SequencerReply | null, router: Router): void {
    assert(this.inFlight !== null, 'a sequencer query must be in flight when its reply is handled');
    const { fetches, sentAtMs } = this.inFlight;
    const delayMs = this.measureQueueingDelay(from, this.now() - sentAtMs);
    const isBusy = this.queued.length + this.waitingGroups.size > 0;
    if (reply === null) this.queued = [...fetches, ...this.queued];
    else this.distribute(reply, fetches, router);
    this.inFlight = null;

    if (reply === null) this.pause(router.timing.heartbeatMs / 4);
    else if (isBusy && delayMs >= QUEUEING_DELAY_MS.min && delayMs <= QUEUEING_DELAY_MS.max)
      this.pause(Math.min(PAUSE_FACTOR * delayMs, PAUSE_MS_MAX));
    else this.prepareQuery(router);
  }

  /**
   * Returns by how much both of the last two round trips exceeded the shortest one. So distance counts as no delay, and
   * neither does a single slow reply.
   */
  private measureQueueingDelay(node: NodeId, latestMs: number): number {
    const before = this.roundTrips?.node === node ? this.roundTrips : { shortestMs: latestMs, latestMs };
    const shortestMs = Math.min(before.shortestMs, latestMs);
    this.roundTrips = { node, shortestMs, latestMs };
    return Math.min(before.latestMs, latestMs) - shortestMs;
  }

  private distribute(reply: SequencerReply, fetches: readonly RevisionFetch[], router: Router): void {
    let { position } = reply;
    router.learnRevision(position);
    for (const { id, count, group } of fetches) {
      if (group === null) router.settle(id, reply);
      else
        this.send(address(router.node, replicaName(group)), { type: 'numbered', id, numbers: { ...reply, position } });
      position += count;
    }
  }

  private pause(ms: number): void {
    this.isPaused = true;
    this.setTimer('fetchPause', ms);
  }

  onTick(router: Router): void {
    this.queued = this.queued.filter(({ id, group }) => group !== null || router.scheduler.waiters.has(id));
    this.revisionWaiters = this.revisionWaiters.filter((id) => router.scheduler.waiters.has(id));
    // Every request on this node waits for the single sequencer query, so resend it early: its loss must not cost a
    // whole timeout.
    if (this.inFlight !== null) router.links.repeat(this.inFlight.id, router);
  }
}
