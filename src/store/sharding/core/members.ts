import { changed, isMember, type MembershipChange } from '../../../replication/membership.ts';
import type { PaxosMessage } from '../../../replication/messages.ts';
import { Reconfiguration } from '../../../replication/reconfiguration.ts';
import { NO_SESSION } from '../../../replication/sessions.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { checkChange } from '../../machine/member-checks.ts';
import { coreCommandV6 } from '../formats/requests.ts';
import { encodeEnvelope, type MapChange } from '../messages.ts';
import { checkRemoval } from '../placement/admin-requests.ts';
import { replacedMembers } from '../placement/placer.ts';
import type { CoreReplica } from './replica.ts';

type ChangeRequest = Extract<PaxosMessage, { readonly type: 'changeMembership' }>;

/**
 * Validates every change of the cluster's membership, first on the member that receives the request and again on the
 * leader. In a sharded store the placer (the automatic replica placement) chooses the core's voters, and a member
 * cannot be removed while a group needs its replica.
 */
export class CoreMembers extends Reconfiguration {
  override onChangeMembership(request: ChangeRequest, replica: CoreReplica): void {
    const problem = checkChange(request.change);
    if (problem !== null) return this.answer(request, problem);
    if (!replica.isLeader || replica.machine.state.map.version === 0) return super.onChangeMembership(request, replica);
    const change = this.reviewChange(request.change, replica);
    if (typeof change === 'string') this.answer(request, change);
    else super.onChangeMembership({ ...request, change }, replica);
  }

  /** In a sharded store, leaves the removal of a replaced member to the placer, which first moves its replicas. */
  override advance(replica: CoreReplica): void {
    const { membership } = replica.learner;
    const isSharded = replica.machine.state.map.version > 0;
    if (membership.joining.size > 0 && isSharded && replacedMembers(membership).length > 0) return;
    super.advance(replica);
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
   * Checks a membership change in a sharded store. Returns the change to propose, which may differ from the requested
   * one, or an error message. Keep the words "ask again" in temporary errors: members of all versions match them to
   * decide whether to retry.
   */
  private reviewChange(change: MembershipChange, replica: CoreReplica): MembershipChange | string {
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
    if ((change.type === 'join' || change.type === 'addLearner') && membership.removed.includes(change.node))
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
