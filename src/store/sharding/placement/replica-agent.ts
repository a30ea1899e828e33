import { type Address, address, nodeOf } from '../../../kernel/address.ts';
import { equal } from '../../../kernel/data/equal.ts';
import { Part } from '../../../kernel/process.ts';
import { NO_SLOT, type Slot } from '../../../replication/log.ts';
import type { Membership } from '../../../replication/membership/membership.ts';
import type { PaxosMessage } from '../../../replication/messages.ts';
import { EARLY } from '../../../replication/role.ts';
import { REPLICA_MANAGER } from '../map.ts';
import type { GroupReplica } from '../shard/replica.ts';
import { LoadSampler } from './load-sampler.ts';
import type { MovePlan, RemoveReplica, ReplicaStatus, StatusPoll, Tombstone } from './messages.ts';
import type { Settings } from './settings.ts';
import { transferStatusOf } from './transfers.ts';

export type ManagerCommand = MovePlan | StatusPoll | RemoveReplica;

/**
 * The part of a replica that talks to its node's replica manager: it reports status, receives move plans and handles
 * removal. Of these, only a move wakes a quiescent (idle) group.
 *
 * Peers identify a replica by its node, and a lagging peer may still count on a replica that was removed from this
 * node. A later replica of the same group on this node must therefore act as the same Paxos acceptor. It inherits the
 * promised ballot from the `Tombstone` that the removed replica left. The accepted values are lost, so it does not vote
 * in elections until it has learned a membership at least as recent as the removal.
 */
export class ReplicaAgent extends Part<ReplicaStatus | Tombstone, 'flush'> {
  /** Settings of the manager's pending status poll, or null if there is none. */
  pollSettings: Settings | null = null;
  /** The contents of the last status sent to the replica manager. Null forces a new status. */
  lastStatus: { readonly isLeader: boolean; readonly isStored: boolean; readonly chosen: Slot } | null = null;
  membership: Membership | null = null;
  isRemoved = false;
  readonly predecessor: Tombstone | null;

  constructor(predecessor: Tombstone | null) {
    super();
    this.predecessor = predecessor;
  }

  inherit(replica: GroupReplica): void {
    if (this.predecessor === null) return;
    const { promised, lastSequence, nextQuestion } = this.predecessor;
    replica.acceptor.promise(promised);
    replica.lastSequence = Math.max(replica.lastSequence, lastSequence);
    replica.reader.nextReadIndexId = Math.max(replica.reader.nextReadIndexId, nextQuestion);
  }

  /** Whether the replica may process this Paxos message. */
  admits(from: Address, message: PaxosMessage, replica: GroupReplica): boolean {
    const { catchUp, learner, node } = replica;
    // A learner ignores heartbeats while the snapshot that it received is not yet durable. Its reply would report that
    // it has caught up, and the leader would promote it too early.
    if (message.type === 'heartbeat') return !learner.adopting || learner.membership.voters.includes(node);
    if (message.type !== 'preVote' && message.type !== 'prepare') return true;
    if ((learner.membership.plan ?? 0) >= (this.predecessor?.version ?? 0)) return true;
    if (catchUp.source === null && from !== this.self) catchUp.fetchFrom(nodeOf(from), replica); // catch up from the candidate, which may need this vote
    return false;
  }

  onManagerCommand(command: ManagerCommand, replica: GroupReplica): void {
    if (command.type === 'poll') this.pollSettings = command.settings;
    else if (command.type === 'dismiss') this.onRemove(command, replica);
    else {
      replica.reconfiguration.follow(command);
      if (replica.isLeader) replica.quiescence?.wake(replica);
      if (!isStored(replica) && replica.learner.membership.learners.length === 0) this.setTimer('flush', 0);
    }
  }

  /**
   * Stops the replica and sends its final state to the replica manager as a `Tombstone`. The replica ignores all
   * messages from now on, so it cannot promise a higher ballot than the one recorded there.
   */
  private onRemove({ version }: RemoveReplica, replica: GroupReplica): void {
    const {
      acceptor: { promised },
      machine,
      reader: { nextReadIndexId: nextQuestion },
      lastSequence,
    } = replica;
    this.isRemoved = true;
    if (replica.isLeader) replica.resign('outvoted');
    replica.quiescence?.subscribe({});
    this.sendToManager({
      type: 'tombstone',
      group: machine.shard.group,
      version,
      promised,
      lastSequence,
      nextQuestion,
    });
  }

  advance(replica: GroupReplica): void {
    const { learner, machine, reconfiguration } = replica;
    if (this.isRemoved) return;
    if (learner.membership !== this.membership && !equal(learner.membership, this.membership)) {
      reconfiguration.stableFromSlot = learner.chosen;
      this.lastStatus = null;
    }
    this.membership = learner.membership;
    reconfiguration.pursuePlan(replica);
    replica.throttle.update(replica);
    const { pollSettings, lastStatus } = this;
    const { loadSampler } = machine;
    const { isLeader } = replica;
    if (lastStatus?.isLeader !== isLeader || lastStatus.isStored !== isStored(replica))
      return this.sendStatus(replica, NO_SLOT);
    if (pollSettings === null || !isLeader) return;
    const isOversized = machine.versions.bytes > pollSettings.splitBytes;
    if (
      loadSampler.requests + loadSampler.load === 0 &&
      lastStatus.chosen === learner.chosen &&
      !isOversized &&
      !replica.throttle.isMoveLosing() &&
      loadSampler.splitPoint === null
    )
      return;
    this.pollSettings = null;
    loadSampler.measure(machine, pollSettings, this.now());
    this.sendStatus(replica, learner.chosen);
  }

  private sendStatus(replica: GroupReplica, chosen: Slot): void {
    const {
      isLeader,
      learner,
      leader: { term },
      machine: { shard, versions, leases, state, splitState },
    } = replica;
    const { plan = 0, voters } = learner.membership;
    if (!isLeader) replica.machine.loadSampler = new LoadSampler();
    const { load, splitPoint, whyNotSplit } = replica.machine.loadSampler;
    const counts = {
      keys: versions.index.size,
      bytes: versions.bytes,
      leases: leases.size,
      revisions: state.revisionCount,
    };
    this.lastStatus = { isLeader, isStored: isStored(replica), chosen };
    this.sendToManager({
      type: 'status',
      group: shard.group,
      lead: term && {
        round: term.ballot.round,
        ...counts,
        isFilled: splitState.phase !== 'loading',
        load,
        splitPoint,
        ...(whyNotSplit !== undefined && { whyNotSplit }),
        ...transferStatusOf(replica.machine, learner.timeMs),
        ...(replica.throttle.isMoveLosing() && { losingPlan: plan }),
      },
      stored: this.lastStatus.isStored ? { type: 'plan', version: plan, voters: voters.toSorted() } : null,
    });
  }

  private sendToManager(message: ReplicaStatus | Tombstone): void {
    this.send(address(nodeOf(this.self), REPLICA_MANAGER), message, EARLY);
  }
}

function isStored({ learner: { lowWater, membership }, reconfiguration }: GroupReplica): boolean {
  return (
    membership.plan !== undefined && membership.learners.length === 0 && lowWater >= reconfiguration.stableFromSlot
  );
}
