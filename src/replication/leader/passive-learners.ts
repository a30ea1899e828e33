import type { NodeId } from '../../kernel/address.ts';
import { chosenValues, NO_SLOT, type Slot, slotAfter } from '../log.ts';
import { everyone, isVoter, type Membership, type MembershipChange, REMOVED_MAX } from '../membership/membership.ts';
import { pairedMembers } from '../membership/succession.ts';
import type { News } from '../messages.ts';
import type { Timing } from '../options.ts';
import type { Replica } from '../replica.ts';
import { EARLY, Role } from '../role.ts';

/**
 * Maximum number of learners to which the leader broadcasts per millisecond, on average. The first rate applies while
 * values are being chosen, and the second while the group is idle.
 */
const LEARNERS_PER_MS = 4;
const IDLE_LEARNERS_PER_MS = 0.5;
/** Minimum time between broadcasts of an idle group, in heartbeat intervals. */
const IDLE_BEATS = 20;
/** Number of missed broadcasts after which a passive learner considers the leader lost. */
const MISSED_MAX = 3;

/**
 * Keeps the leader's work low in a group with many learners, such as the metadata (core) group of a large cluster. Once
 * the group has at least `learnersMin` learners, all that are not awaiting promotion or paired become passive: they get no
 * proposals or heartbeats, and acknowledge nothing. Instead, the leader periodically broadcasts the newly chosen values
 * to them (`news`). A learner that misses a broadcast fetches the values (`catch-up/catch-up.ts`).
 */
export class PassiveLearners extends Role {
  learnersMin: number;
  broadcastThrough: Slot = NO_SLOT;
  broadcastAtMs = 0;
  /** Whether the timer is set to broadcast newly chosen values. */
  isDue = false;

  constructor(learnersMin: number) {
    super();
    this.learnersMin = learnersMin;
  }

  /** Sets how many learners the group must have before they become passive. */
  setThreshold(learnersMin: number, replica: Replica): void {
    if (learnersMin === this.learnersMin) return;
    this.learnersMin = learnersMin;
    this.onBroadcastTimer(replica);
  }

  isPassive(node: NodeId, membership: Membership): boolean {
    if (!this.isEnabled(membership) || isVoter(membership, node) || membership.joining.has(node)) return false;
    return membership.successors === undefined || !pairedMembers(membership).includes(node);
  }

  isPassiveChange({ type, node }: MembershipChange, membership: Membership): boolean {
    // A delta cannot drop old entries from the list of removed members. That takes a value with the full membership.
    if (type === 'remove' && membership.removed.length >= REMOVED_MAX) return false;
    return (type === 'addLearner' || type === 'move' || type === 'remove') && this.isPassive(node, membership);
  }

  /** Returns the members that are not passive learners. */
  activeMembers(membership: Membership): NodeId[] {
    return this.isEnabled(membership)
      ? [...new Set([...membership.voters, ...membership.joining.keys(), ...pairedMembers(membership)])]
      : everyone(membership);
  }

  /**
   * Returns the time added to this replica's election timeout, since broadcasts are rarer than heartbeats. 0 unless
   * passive.
   */
  extraTimeoutMs({ election, learner: { membership }, node, timing }: Replica): number {
    return election.leader !== null && this.isPassive(node, membership) ? MISSED_MAX * idleMs(membership, timing) : 0;
  }

  /** Announces a new leader to all passive learners at once. */
  lead(replica: Replica): void {
    this.broadcastThrough = replica.learner.chosen;
    this.onBroadcastTimer(replica);
  }

  onChosen({ learner: { chosen, membership } }: Replica): void {
    if (!this.isEnabled(membership)) this.broadcastThrough = chosen;
    else if (!this.isDue) {
      this.isDue = true;
      this.setTimer(
        'news',
        Math.max(0, this.broadcastAtMs + membership.learners.length / LEARNERS_PER_MS - this.now()),
      );
    }
  }

  onBroadcastTimer(replica: Replica): void {
    const { chosen, membership } = replica.learner;
    this.isDue = false;
    if (!replica.isLeader || !this.isEnabled(membership)) return;
    this.broadcast(membership.learners, replica);
    this.broadcastThrough = chosen;
    this.broadcastAtMs = this.now();
    this.setTimer('news', idleMs(membership, replica.timing));
  }

  broadcast(nodes: readonly NodeId[], { acceptor, isFull, leader: { term }, learner, limits }: Replica): void {
    if (term === null) return;
    const { chosen, membership } = learner;
    const from = slotAfter(Math.max(this.broadcastThrough, acceptor.log.base) as Slot);
    const values = chosenValues(acceptor.log, from, chosen, limits.pageBytesMax);
    const news: News = { type: 'news', ballot: term.ballot, from, values, chosen, isFull };
    for (const node of nodes) if (this.isPassive(node, membership)) this.send(this.peer(node), news, EARLY);
  }

  private isEnabled({ learners }: Membership): boolean {
    return learners.length >= this.learnersMin;
  }
}

function idleMs({ learners }: Membership, { heartbeatMs }: Timing): number {
  return Math.max(IDLE_BEATS * heartbeatMs, learners.length / IDLE_LEARNERS_PER_MS);
}
