/**
 * Quiescence, as in CockroachDB: an idle group sends no messages and runs no timers, so a node can host thousands of
 * groups. One node heartbeat per pair of nodes (`node-heartbeat.ts`) detects failures for all of them.
 *   1. A leader that has been idle for an election timeout sets `rests` in its heartbeats.
 *   2. An idle follower that has executed every chosen slot agrees, cancels its election timer and subscribes to the
 *      leader's node heartbeat.
 *   3. The leader stops its heartbeats once a quorum has agreed, and every other member has agreed or is down.
 *   4. Any work wakes a replica, which then wakes the leader or the followers. If that message is lost, its pre-vote
 *      wakes them.
 *
 * Safety does not depend on any of this. To the other roles, quiescence looks like late timers and lost heartbeats: the
 * leader lease expires, and the next read is confirmed by a round of heartbeats.
 */
import { type Address, address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { type Ballot, isSameBallot, NO_BALLOT } from '../ballot.ts';
import type { Term } from '../leader/leader.ts';
import { NO_SLOT, type Slot } from '../log.ts';
import { everyone, isAcceptQuorum } from '../membership/membership.ts';
import type {
  Heartbeat,
  HeartbeatAck,
  HeartbeatSubscription,
  PaxosMessage,
  ReplicaTimer,
  Silent,
} from '../messages.ts';
import type { Replica } from '../replica.ts';
import { EARLY, Role } from '../role.ts';
import { PULSE } from './node-heartbeat.ts';

/** Messages that do not wake a quiescent replica. */
const QUIET: ReadonlySet<PaxosMessage['type']> = new Set([
  'heartbeat',
  'heartbeatAck',
  'promiseKept',
  'flushed',
  'settle',
  'trim',
  'scrub',
  'truncate',
  'room',
  'silent',
  'disconnected',
]);

export class Quiescence extends Role {
  isQuiescent = false;
  /**
   * Whether this follower uses the node heartbeat to detect a dead leader: from quiescing until a regular heartbeat
   * arrives.
   */
  reliesOnNodeHeartbeat = false;
  /** Whether everything is flushed and the flush timer is cancelled. */
  isFlushTimerOff = false;
  /** Time at which this replica last had work. */
  busyAtMs = 0;
  /**
   * Number of the first heartbeat in which the leader proposed to quiesce, or null if it is not proposing that. A
   * follower's agreement counts only if it acknowledges that heartbeat or a later one.
   */
  proposedFrom: number | null = null;
  /** At the leader: when each follower last acknowledged a heartbeat, and whether it agreed to quiesce. */
  readonly acks: Map<NodeId, { readonly atMs: number; readonly agrees: boolean }> = new Map();
  /** Time at which `releaseResources` last ran, and the last flushed slot at that time. */
  releasedAtMs = 0;
  releasedThrough: Slot = NO_SLOT;
  /** The promised ballot at the last checkpoint of the write-ahead log that `releaseResources` made. */
  basedAt: Ballot = NO_BALLOT;

  /** Runs before the other roles handle a message, and wakes the replica if the message brings work. */
  onMessage(from: Address, message: PaxosMessage, replica: Replica): void {
    if (QUIET.has(message.type)) return;
    if (message.type === 'read' && message.consistency === 'stale') return this.restartFlushTimer(replica);
    const { leader } = replica.election;
    this.wake(replica, message.type === 'accept' && nodeOf(from) === leader);
  }

  onTimer(timer: ReplicaTimer, replica: Replica): void {
    if (timer !== 'flush' && (timer !== 'heartbeat' || this.isQuiescent)) this.wake(replica);
  }

  wake(replica: Replica, isByLeader = false): void {
    this.busyAtMs = this.now();
    this.proposedFrom = null;
    if (!this.isQuiescent) return;
    this.isQuiescent = false;
    this.restartFlushTimer(replica);
    const { detector, election, leader } = replica;
    detector.heardAtMs = this.now(); // quiescence must not count as a gap between heartbeats
    if (leader.term !== null) {
      leader.term.leaseMs = 0; // restart at the minimum lease length: the lease lapsed only because the group was idle
      leader.term.awakeSinceMs = this.now();
      leader.term.contact.activeSinceMs = this.now();
      this.subscribe({});
      return this.setTimer('heartbeat', 0);
    }
    election.awaitLeader(replica);
    if (!isByLeader && election.leader !== null) this.send(this.peer(election.leader), { type: 'wake' }, EARLY);
  }

  // ------------------------------------------------------------------------------------------------ the leader

  /**
   * Runs at each heartbeat interval. Returns true if the leader has become quiescent and must not send the heartbeat.
   */
  tryQuiesce(term: Term, replica: Replica): boolean {
    const { detector, learner, node, timing } = replica;
    if (!this.isIdle(replica) || replica.leader.hasWork(term, replica)) this.wake(replica);
    if (this.now() - this.busyAtMs < timing.electionMs) return false;
    if (this.proposedFrom === null) {
      this.proposedFrom = term.beat + 1;
      for (const [each, { atMs }] of this.acks) this.acks.set(each, { atMs, agrees: false });
    }
    const has = (each: NodeId): boolean => each === node || this.acks.get(each)?.agrees === true;
    const followers = everyone(learner.membership).filter((each) => each !== node);
    const missing = followers.filter((each) => !has(each));
    const heardAtMs = (each: NodeId): number => this.acks.get(each)?.atMs ?? term.sinceMs;
    if (missing.some((each) => this.now() - heardAtMs(each) < detector.timeoutMs)) return false;
    if (!isAcceptQuorum(learner.membership, { has })) return false;
    this.isQuiescent = true;
    this.subscribe({ followers, missing });
    return true;
  }

  onHeartbeatAck(from: Address, { ballot, beat, rests = false }: HeartbeatAck, replica: Replica): void {
    const { term } = replica.leader;
    if (term === null || from === this.self || !isSameBallot(ballot, term.ballot)) return;
    const agrees = rests && this.proposedFrom !== null && beat >= this.proposedFrom;
    this.acks.set(nodeOf(from), { atMs: this.now(), agrees });
    if (this.isQuiescent && !rests) this.wake(replica);
  }

  // ------------------------------------------------------------------------------------------------ a follower

  /**
   * Quiesces this follower if the heartbeat proposes it and the follower is idle and up to date. Returns whether it
   * did.
   */
  followHeartbeat({ ballot, chosen, rests = false }: Heartbeat, replica: Replica): boolean {
    if (ballot.node === replica.node) return false;
    this.isQuiescent = rests && replica.learner.chosen === chosen && this.isIdle(replica);
    if (this.isQuiescent) this.cancelTimer('election');
    if (this.isQuiescent || this.reliesOnNodeHeartbeat) this.subscribe(this.isQuiescent ? { leader: ballot.node } : {});
    this.reliesOnNodeHeartbeat = this.isQuiescent;
    return this.isQuiescent;
  }

  /**
   * Handles the node heartbeat process's report that a node is silent. If that node is the leader, starts an election
   * without further delay, because the report comes only after a full election timeout.
   */
  onSilent({ node }: Silent, replica: Replica): void {
    if (this.reliesOnNodeHeartbeat) replica.election.suspect(node, 'silence', replica);
  }

  private isIdle(replica: Replica): boolean {
    const { catchUp, learner, reader } = replica;
    const { isExecuting } = learner;
    const isReading = reader.batched.length + reader.awaiting.length + reader.unconfirmed.length > 0;
    return !isExecuting && !isReading && catchUp.receiving === null && replica.mayRest();
  }

  subscribe(over: Omit<HeartbeatSubscription, 'type'>): void {
    this.send(address(nodeOf(this.self), PULSE), { type: 'vigil', ...over }, EARLY);
  }

  // ------------------------------------------------------------------------------- memory and the write-ahead log

  /**
   * Drops the replica's caches, and checkpoints its records so that the node's shared write-ahead log can be truncated.
   * Runs at each flush interval, so a node's memory use depends on the work of the last two intervals instead of on its
   * number of groups.
   */
  releaseResources(replica: Replica): void {
    const { acceptor, catchUp, learner, limits } = replica;
    if (learner.flushing || learner.commandsExecuted !== null || catchUp.receiving !== null || catchUp.offer !== null)
      return;
    const isFlushed = learner.chosen === learner.lowWater;
    // The flush timer may stop only if the votes for unchosen slots are small. Large ones are rewritten in every
    // interval, because they would otherwise keep all later segments of the write-ahead log from being deleted.
    const isLast = this.isQuiescent && isFlushed && acceptor.log.bytesAbove(learner.chosen) <= limits.quiescentLogBytes;
    if (!isLast && this.now() - this.releasedAtMs < limits.flushMs) return;
    acceptor.log.shrink(isLast ? learner.lowWater : this.releasedThrough, limits.quiescentLogBytes);
    learner.machine.trim();
    const isStill = isLast || learner.chosen === this.releasedThrough;
    if (isStill && (acceptor.bytesRecorded > 0 || !isSameBallot(this.basedAt, acceptor.promised))) {
      this.basedAt = acceptor.promised;
      acceptor.writeBase(replica, { isForced: true });
    }
    this.releasedAtMs = this.now();
    this.releasedThrough = learner.lowWater;
    this.isFlushTimerOff = isLast;
    if (isLast) this.cancelTimer('flush');
  }

  private restartFlushTimer({ limits }: Replica): void {
    if (this.isFlushTimerOff) this.setTimer('flush', limits.flushMs);
    this.isFlushTimerOff = false;
  }
}
