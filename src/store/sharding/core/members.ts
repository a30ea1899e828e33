import type { NodeId } from '../../../kernel/address.ts';
import { changed, isAddition, isMember, type MembershipChange } from '../../../replication/membership/membership.ts';
import { Reconfiguration } from '../../../replication/membership/reconfiguration.ts';
import { pairedMembers, pairsOf } from '../../../replication/membership/succession.ts';
import type { PaxosMessage } from '../../../replication/messages.ts';
import { NO_SESSION } from '../../../replication/sessions/sessions.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { checkChange } from '../../machine/member-checks.ts';
import { coreCommandV6 } from '../formats/requests.ts';
import { encodeEnvelope, type MapChange } from '../messages.ts';
import { checkRemoval } from '../placement/admin-requests.ts';
import { replacedMembers } from '../placement/placer.ts';
import { AUTOMATIC_MOVES_OFF } from '../placement/under-replication.ts';
import type { CoreReplica } from './replica.ts';
import { checkPairs, dueChanges, type Liveness } from './successors.ts';

type ChangeRequest = Extract<PaxosMessage, { readonly type: 'changeMembership' }>;

/**
 * Validates every change of the cluster's membership, first on the member that receives the request and again on the
 * leader. In a sharded store the placer (the automatic replica placement) chooses the core's voters, and a member
 * cannot be removed while a group needs its replica.
 */
export class CoreMembers extends Reconfiguration {
  /**
   * Time at which this replica, as leader, first saw each member of a predecessor-successor pair. A member counts as
   * unresponsive only from then, because it may have been sent no heartbeats before. Absent while there are no pairs.
   */
  declare pairedAtMs?: ReadonlyMap<NodeId, number>;

  override onChangeMembership(request: ChangeRequest, replica: CoreReplica): void {
    const problem = checkChange(request.change);
    if (problem !== null) return this.answer(request, problem);
    const change = replica.isLeader ? this.reviewChange(request.change, replica) : request.change;
    if (typeof change === 'string') this.answer(request, change);
    else super.onChangeMembership({ ...request, change }, replica);
  }

  /** In a sharded store, leaves the removal of a replaced member to the placer, which first moves its replicas. */
  override advance(replica: CoreReplica): void {
    const { membership } = replica.learner;
    const isDraining = membership.joining.size > 0 && isSharded(replica) && replacedMembers(membership).length > 0;
    if (!isDraining) super.advance(replica);
    if (membership.successors !== undefined) this.advancePairs(replica);
    else if (this.pairedAtMs !== undefined) delete this.pairedAtMs;
  }

  private advancePairs(replica: CoreReplica): void {
    const { leader, learner } = replica;
    const { term } = leader;
    if (term === null) return;
    const nowMs = this.now();
    const pairedAtMs = (node: NodeId): number => this.pairedAtMs?.get(node) ?? nowMs;
    this.pairedAtMs = new Map(pairedMembers(learner.membership).map((node) => [node, pairedAtMs(node)]));
    const liveness: Liveness = {
      isAlive: (node) => leader.isAlive(node, replica),
      silentMs: (node) => {
        const heardAtMs = term.progress.get(node)?.sentAtMs ?? Number.NEGATIVE_INFINITY;
        // Measure only up to the last heartbeat timer, because that timer is what detects a stall of the leader itself.
        return liveness.isAlive(node) ? 0 : term.beatAtMs - Math.max(heardAtMs, term.awakeSinceMs, pairedAtMs(node));
      },
    };
    const isAllowed = (change: MembershipChange): boolean =>
      !isSharded(replica) || this.reviewShardedChange(change, replica) === change;
    this.beginFirstSafe(dueChanges(learner.membership, liveness, isSharded(replica)).filter(isAllowed), replica);
  }

  /** Also requires, for a deploy barrier, a recent heartbeat from every predecessor. */
  protected override checkLiveness(
    change: MembershipChange,
    isAlive: (node: NodeId) => boolean,
    replica: CoreReplica,
  ): string | null {
    if (change.type === 'barrier') return checkPairs(replica.learner.membership, isAlive);
    return super.checkLiveness(change, isAlive, replica);
  }

  /**
   * Starts the membership change that the placer has requested, if any, and gives the placer the current membership.
   */
  syncWithPlacer(replica: CoreReplica): void {
    const { placer } = replica.machine;
    const change = placer.coreChange;
    if (change !== null) {
      const request: ChangeRequest = { type: 'changeMembership', client: this.self, id: 0, change };
      if (change.type === 'remove') this.onChangeMembership(request, replica);
      else if (change.node === replica.node) replica.leader.transferLeadership(replica);
      else super.onChangeMembership(request, replica);
    }
    placer.coreChange = null;
    placer.node = replica.node;
    placer.membership = replica.learner.membership;
    placer.corruptAlarms = replica.machine.corruptAlarms;
    placer.isRemoving = (this.pending ?? this.deferred?.message)?.change.type === 'remove';
  }

  /**
   * Checks a membership change on the leader. Returns the change to propose, which may differ from the requested one, or
   * an error message. Keep the words "ask again" in temporary errors: members of all versions match them to decide
   * whether to retry.
   */
  private reviewChange(change: MembershipChange, replica: CoreReplica): MembershipChange | string {
    const { membership } = replica.learner;
    const isAlive = (node: NodeId): boolean => replica.leader.isAlive(node, replica);
    // Fail a deploy barrier at once if a member is known to be down. Waiting would delay that member's replacement.
    if (change.type === 'barrier')
      return checkDrainsRun(change.node, replica) ?? checkPairs(membership, isAlive) ?? change;
    if (isSharded(replica)) return this.reviewShardedChange(change, replica);
    if (change.type !== 'remove') return change;
    const pair = pairsOf(change.node, membership).findLast(({ successor }) => isAlive(successor));
    const keepsQuorum = membership.voters.length > 1 && this.checkLiveness(change, isAlive, replica) === null;
    if (pair === undefined || keepsQuorum) return change;
    if (!pair.isTakingOver) this.beginFirstSafe([{ type: 'handOver', node: pair.successor }], replica);
    return `${pair.successor} must vote before ${change.node} can be removed: ask again`;
  }

  private reviewShardedChange(change: MembershipChange, replica: CoreReplica): MembershipChange | string {
    const {
      leader: { term },
      learner: { membership },
      machine: {
        placer,
        state: { map },
      },
    } = replica;
    if (change.type === 'promote')
      return `cannot promote ${change.node}: a sharded store chooses the core's voters itself; to change their number, run 'shards set --core-voters 3' or 'shards set --core-voters 5'`;
    // A removed member's name cannot be reused. Groups identify voters, and the request ids of routers, by node name,
    // so they would confuse the new node with the removed one.
    if (isAddition(change) && membership.removed.includes(change.node))
      return `the name ${change.node} belonged to a removed member, and a sharded store cannot reuse it: give the new member another name`;
    if (change.type === 'join') {
      const { node, to, replaces } = change;
      if (replaces === null || map.draining.includes(replaces) || isMember(membership, node))
        return { type: 'addLearner', node, to };
      if (!isMember(membership, replaces)) return { type: 'addLearner', node, to }; // the replaced node is already drained and removed
      this.proposeMapChange({ type: 'amend', version: map.version, draining: [...map.draining, replaces] }, replica);
      return `${replaces} must be drained before ${node} can replace it, and has started draining: ask again`;
    }
    if (change.type !== 'remove' || typeof changed(membership, change) === 'string') return change;
    const isChanging = term === null || term.proposals.size + term.queue.length + term.due.length > 0;
    if (isChanging || !placer.hasFreshReports(map, this.now()))
      return `the leader does not know yet which replicas ${change.node} hosts: ask again`;
    return checkRemoval(change.node, placer.clusterView(map, this.now())) ?? change;
  }

  private proposeMapChange(change: MapChange, replica: CoreReplica): void {
    const command = { client: this.self, session: NO_SESSION, sequence: 0, acknowledged: 0, principal: TRUSTED };
    replica.leader.onRequest(
      { type: 'request', command: { type: 'execute', ...command, body: encodeEnvelope(coreCommandV6, change) } },
      replica,
    );
  }
}

/**
 * Returns an error if automatic moves are off. In a sharded store a handover is a drain, so a deploy must not stop any
 * predecessor while drains cannot run.
 */
function checkDrainsRun(node: NodeId, { machine, learner }: CoreReplica): string | null {
  if (!learner.membership.successors?.has(node)) return null;
  return machine.state.map.settings?.movesMax === 0 ? `it could not take over, because ${AUTOMATIC_MOVES_OFF}` : null;
}

function isSharded({ machine }: CoreReplica): boolean {
  return machine.state.map.version > 0;
}
