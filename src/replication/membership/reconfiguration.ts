import type { NodeId } from '../../kernel/address.ts';
import type { Ballot } from '../ballot.ts';
import { DamagedStateError } from '../catch-up/row-repair.ts';
import type { Term } from '../leader/leader.ts';
import { NO_SLOT, type Slot, slotAfter } from '../log.ts';
import type { ChangeMembership } from '../messages.ts';
import type { Replica } from '../replica.ts';
import { EARLY, Role } from '../role.ts';
import {
  changed,
  isVoter,
  type Membership,
  type MembershipChange,
  quorumSizes,
  singleMemberCluster,
  withRecentRemovals,
} from './membership.ts';

const TOO_NEW = 'the leader is new and has not yet heard from a quorum: ask again';
const IN_PROGRESS = 'another membership change is in progress: ask again when it is done';
/** How long a change waits for the members that it needs. The refusal must come before the caller's own timeout. */
const RESPONSE_TIMEOUT_MS = 2_000;

/**
 * Membership changes, one member at a time, as values in the log (compare Ongaro's Raft thesis, 2014, section 4.1).
 * Quorums before and after a change must intersect (`isSafeStep`).
 *   1. The leader checks the change: a promoted learner must have caught up, and a removal must leave a live quorum.
 *      A member counts as alive only if it acknowledges a heartbeat that was sent after the request arrived.
 *   2. It drains the pipeline, proposes the new membership, and proposes nothing else until that slot is chosen.
 *   3. The change takes effect from the next slot.
 *   4. The leader replies once a quorum of the new voters has durably learned the change. Only then may the next change
 *      start, or a removed member be shut down. A leader that is no longer a voter now transfers leadership.
 * If the leader fails in between, the next leader may recover and choose the change, so the caller must retry. A
 * refusal that is worth retrying contains the words "ask again", which members of every version match.
 */
export class Reconfiguration extends Role {
  /** The request that is being carried out, or null. @internal */
  pending: ChangeMembership | null = null;
  /**
   * Slot of the proposed membership change until a quorum of the new voters has learned it, otherwise `NO_SLOT`. The
   * leader proposes nothing else while `slot > chosen`. @internal
   */
  slot: Slot = NO_SLOT;
  /**
   * A change request that waits for the members that it needs to acknowledge heartbeat `beat`, at most until `untilMs`,
   * or null. @internal
   */
  deferred: { readonly message: ChangeMembership; readonly beat: number; readonly untilMs: number } | null = null;

  onChangeMembership(message: ChangeMembership, replica: Replica): void {
    const { election, leader, node } = replica;
    if (leader.term !== null) return this.confirmMembers(message, leader.term, replica);
    if (election.leader !== null && election.leader !== node) return this.send(this.peer(election.leader), message);
    this.answer(message, 'there is no leader at the moment: ask again');
  }

  /** Begins a change, or defers it until the members that it needs have responded. */
  private confirmMembers(message: ChangeMembership, term: Term, replica: Replica): void {
    if (this.checkLiveness(message.change, () => false, replica) === null) return this.begin(message, replica);
    const waiting = this.deferred?.message;
    if (waiting?.client === message.client && waiting.id === message.id) return;
    // A deferred automatic change yields to the new request, and is restarted later.
    if (waiting !== undefined && waiting.client !== this.self) return this.answer(message, IN_PROGRESS);
    this.deferred = { message, beat: term.beat + 1, untilMs: this.now() + RESPONSE_TIMEOUT_MS };
    replica.leader.sendHeartbeat(new Set([...replica.learner.membership.voters, message.change.node]), replica);
  }

  resume(replica: Replica): void {
    if (this.deferred === null) return;
    const { message, beat, untilMs } = this.deferred;
    const refused = this.checkLiveness(message.change, (node) => replica.leader.hasAcknowledged(node, beat), replica);
    if (refused !== null && this.now() < untilMs) return;
    this.deferred = null;
    if (refused === null) this.begin(message, replica);
    else this.answer(message, refused);
  }

  private begin(message: ChangeMembership, replica: Replica): void {
    const { membership } = replica.learner;
    // A change that is already in effect succeeds at once, but only after the first slot is chosen. Until then, another
    // leader's initial membership may still replace this one.
    const hasBegun = membership.cluster !== '';
    if (hasBegun && changed(membership, message.change) === membership)
      return this.answer(message, this.mustWait(message.change, replica) ? IN_PROGRESS : null);
    const refused = this.checkChange(message.change, replica);
    if (refused !== null) return this.answer(message, refused);
    this.pending = message;
    replica.leader.propose(replica);
  }

  /**
   * Returns whether a request that changes nothing must wait for a recovered slot or the pending change. Either may
   * still give a moving member another address, and a barrier waits for both.
   */
  private mustWait(change: MembershipChange, replica: Replica): boolean {
    if (change.type === 'barrier') return this.checkChange(change, replica) !== null;
    if (change.type !== 'move') return false;
    const { term } = replica.leader;
    return term === null || replica.learner.chosen < term.recoveredThrough || this.pending?.change.node === change.node;
  }

  /**
   * Starts the next automatic change: promotes a joining learner that has caught up, or removes the voter that it
   * replaced.
   */
  advance(replica: Replica): void {
    const { membership } = replica.learner;
    if (membership.joining.size === 0) return;
    const changes = Array.from(membership.joining, ([node, replaces]): MembershipChange => {
      const gone = isVoter(membership, node) ? replaces : null;
      return gone === null ? { type: 'promote', node } : { type: 'remove', node: gone };
    });
    this.beginFirstSafe(changes, replica);
  }

  /** Starts the first of these automatic changes that can be made now, if any. @internal */
  protected beginFirstSafe(changes: readonly MembershipChange[], replica: Replica): void {
    const { leader } = replica;
    if (leader.term === null || this.deferred !== null) return;
    const isAlive = (node: NodeId): boolean => leader.isAlive(node, replica);
    for (const change of changes) {
      if (this.checkChange(change, replica) !== null || this.checkLiveness(change, isAlive, replica) !== null) continue;
      return this.confirmMembers({ type: 'changeMembership', client: this.self, id: 0, change }, leader.term, replica);
    }
  }

  /**
   * Starts a new single-member cluster after a quorum is permanently lost, like etcd's `--force-new-cluster`. Every
   * local vote counts as chosen, because it may have been acknowledged. Values that only other members accepted are
   * lost.
   */
  forceNewCluster(replica: Replica): void {
    const { acceptor, catchUp, leader, learner, node } = replica;
    const { log } = acceptor;
    if (catchUp.damage !== null) throw new DamagedStateError(node);
    if (catchUp.receiving !== null)
      throw new Error(
        `cannot start a new cluster from ${node}: its data is an incomplete snapshot. Use another member, or restore from a backup`,
      );
    const ballot: Ballot = { round: acceptor.promised.round + 1, node };
    for (let slot = slotAfter(learner.chosen); slot <= log.last; slot = slotAfter(slot))
      if (log.get(slot) === undefined) acceptor.vote({ slot, ballot, value: { type: 'noop' } }, replica);
    learner.recordedChosen = log.last;
    learner.executeRecorded(replica);

    const membership = singleMemberCluster(learner.membership, node, leader.generateClusterId());
    const commands = replica.firstCommands ?? [];
    acceptor.promised = ballot;
    if (commands.length > 0)
      log.put({ slot: slotAfter(log.last), ballot, value: { type: 'due', timeMs: learner.timeMs, commands } });
    log.put({ slot: slotAfter(log.last), ballot, value: { type: 'membership', membership } });
    learner.recordedChosen = log.last;
    learner.executeRecorded(replica);
    // One checkpoint records both slots, so a crash leaves either the old cluster, or the new one with its commands.
    acceptor.writeBase(replica, { isForced: true });
  }

  /** Returns the reason why a change cannot be made now, or null if it can. */
  private checkChange(change: MembershipChange, replica: Replica): string | null {
    const { leader, learner, limits } = replica;
    const { term } = leader;
    if (term === null || this.pending !== null || this.slot !== NO_SLOT || term.nextSlot <= term.recoveredThrough)
      return IN_PROGRESS;
    const needsEarlierChanges = change.type === 'remove' || change.type === 'barrier';
    if (needsEarlierChanges && !this.isRecoveryAcknowledged(term, replica)) return TOO_NEW;
    const after = changed(learner.membership, change);
    if (typeof after === 'string') return after;
    if (change.type !== 'promote' && change.type !== 'handOver') return null;
    const chosen = term.progress.get(change.node)?.chosen ?? NO_SLOT;
    const behind = learner.chosen - chosen;
    // The learner must have executed the slot that added it, or at least slot 1, even if it is only a few slots behind.
    // A learner with no slots does not know the membership, so it cannot fetch the rest. And an acknowledgement of an
    // earlier slot may come from a removed member that had the same name.
    const slotMin = term.addedAt.get(change.node) ?? slotAfter(NO_SLOT);
    if (chosen >= slotMin && behind <= 10 * limits.pipelineSlotsMax) return null;
    return `${change.node} is ${behind} slots behind: promote it when it has caught up`;
  }

  /**
   * Returns whether a quorum has executed all slots that phase 1 recovered. Those may include a membership change that
   * an earlier leader did not complete.
   */
  private isRecoveryAcknowledged({ recoveredThrough }: Term, { leader, learner }: Replica): boolean {
    return (
      recoveredThrough === NO_SLOT ||
      leader.isAcknowledged(learner.membership, ({ chosen }) => chosen >= recoveredThrough)
    );
  }

  /** Returns the reason why a change is unsafe if only the members for which `isAlive` holds are running, or null. @internal */
  protected checkLiveness(
    change: MembershipChange,
    isAlive: (node: NodeId) => boolean,
    replica: Replica,
  ): string | null {
    const { type, node } = change;
    const { membership } = replica.learner;
    const after = changed(membership, change);
    if (typeof after === 'string' || after === membership) return null;
    if ((type === 'promote' || type === 'handOver') && !isAlive(node))
      return `${node} is not responding: promote it when it is running`;
    return type === 'remove' || type === 'demote' ? this.objectionToLoss(node, after, replica, isAlive) : null;
  }

  /** Returns the reason why `node` cannot stop voting, or null if the remaining live voters form a quorum. */
  protected objectionToLoss(
    node: NodeId,
    after: Membership,
    replica: Replica,
    isAlive: (node: NodeId) => boolean = (voter) => replica.leader.isAlive(voter, replica),
  ): string | null {
    const silent = after.voters.filter((voter) => !isAlive(voter));
    const { prepare, accept } = quorumSizes(after);
    const needed = Math.max(prepare, accept);
    const answering = after.voters.length - silent.length;
    if (answering >= needed) return null;
    return (
      `without ${node}, only ${answering} of ${after.voters.length} voters would be reachable, and a quorum needs ${needed}: ` +
      `start ${silent.join(' and ')}, or replace ${silent.length === 1 ? 'it' : 'them'} first`
    );
  }

  /** Returns the membership to propose next, or null if no change is pending or the first slot is not chosen yet. */
  next(membership: Membership): Membership | null {
    if (this.pending === null || this.slot !== NO_SLOT || membership.cluster === '') return null;
    const after = changed(membership, this.pending.change);
    if (typeof after !== 'string') return withRecentRemovals(after);
    this.finish(after);
    return null;
  }

  /**
   * Returns the membership after a log entry that changes a passive learner. The entry is ignored if the node is a
   * voter by now, which can happen when it is recovered late from an earlier leader. Elections do not take such entries
   * into account, so they must never change the voters.
   */
  afterListener(change: MembershipChange, { membership }: Replica['learner']): Membership {
    const after = isVoter(membership, change.node) ? membership : changed(membership, change);
    return typeof after === 'string' ? membership : after;
  }

  /**
   * Reports the membership change as done once a quorum of the new voters has durably learned it. Before that, they
   * might still need the removed member's vote, so a leader that has removed itself keeps leading until then.
   */
  settle(replica: Replica): void {
    const { slot } = this;
    const { chosen, membership } = replica.learner;
    if (slot === NO_SLOT || slot > chosen) return;
    if (!replica.leader.isAcknowledged(membership, (progress) => progress.chosen >= slot)) return;
    this.finish(null);
    if (!isVoter(membership, replica.node)) replica.leader.transferLeadership(replica);
  }

  /**
   * Replies to the pending request and clears it.
   * @param refused  the reason why the change failed, or null if it was made
   */
  finish(refused: string | null): void {
    if (this.pending !== null) this.answer(this.pending, refused);
    if (this.deferred !== null) this.answer(this.deferred.message, IN_PROGRESS);
    this.deferred = null;
    this.pending = null;
    this.slot = NO_SLOT;
  }

  protected answer({ client, id }: ChangeMembership, refused: string | null): void {
    this.send(client, { type: 'membershipChanged', id, refused }, EARLY);
  }
}
