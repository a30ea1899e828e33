import type { NodeId } from '../../../../kernel/address.ts';
import type { Refusal } from '../../../../runtimes/host/net/handshake.ts';
import { shellLine } from '../../../../runtimes/host/shell/words.ts';
import { TWO_CLUSTERS_ADVICE } from '../../../api/calls/member-warnings.ts';
import { quarantinedGroups } from '../../../sharding/core/corrupt-alarms.ts';
import type { CoreReplica } from '../../../sharding/core/replica.ts';

/**
 * This member has lost data: a peer remembers it having more than it has now. The member may have forgotten its Paxos
 * promises, so it must not vote.
 */
export class LostDataError extends Error {
  readonly code = 'lostData';
  /** Client address of the peer, through which a replacement can join. Empty if the peer serves no clients. */
  readonly joinAddress: string;
  /**
   * The last part of the error message: how to clear a rejection from an earlier start, and what to do without a
   * quorum.
   */
  readonly note: string;

  /** @param file  the file that records the rejection, if it happened at an earlier start */
  constructor(core: CoreReplica, { by, reason, door }: Omit<Refusal, 'verdict'>, file: string | null = null) {
    const earlier =
      file === null
        ? ''
        : `. "${by}" found the loss at an earlier start: if you have put the current data back since, remove the file "${file}"`;
    const note = `${earlier}. ${refusedMajorityAdvice(core)}`;
    super(`member "${core.node}" has stopped because peer "${by}" refuses it: ${reason}${note}`);
    this.note = note;
    this.joinAddress = door;
  }
}

/** The steps of "Restore volume snapshots" in docs/operations/restore.md. */
function refusedMajorityAdvice(core: CoreReplica): string {
  const steps = isSharded(core)
    ? "leave the refused members stopped, start the others, and run 'coterie recover'"
    : "stop all members, run 'coterie member force-new-cluster DIR' on the directory with the newest data ('coterie member salvage' prints each one's revision), and start that member";
  return (
    'Replacing a member needs a quorum. If a majority is refused, as after a restore of volume snapshots from ' +
    `different moments, keep all directories, ${steps}. Then let the rest join on new, empty directories`
  );
}

function isSharded({ machine }: CoreReplica): boolean {
  return machine.state.map.groups.size > 0;
}

const JOIN_AGAIN = "To add this machine again, run 'coterie serve --join HOST:PORT' with a new data directory";

export class RemovedError extends Error {
  readonly code = 'removed';

  constructor(member: NodeId) {
    super(
      `member "${member}" has stopped: it was removed from its cluster. Move its data directory aside. ${JOIN_AGAIN}`,
    );
  }
}

/** A sharded store removed this member after all its replicas had moved to other nodes. */
export class DrainedError extends RemovedError {}

/** The cluster removed this member while the member was unreachable, so it may hold the only copy of a write. */
export class RemovedAsLostError extends Error {
  readonly code = 'removed';

  constructor(member: NodeId, directory: string | null) {
    super(
      `member "${member}" has stopped: it was removed from its cluster while it was unreachable, and cannot rejoin. ` +
        `${directory === null ? '' : `${salvageAdvice(directory)}. `}${JOIN_AGAIN} and a new name`,
    );
  }
}

/** The cluster removed this member while it had a quarantined replica, whose data may be the only correct copy. */
export class RemovedAsCorruptError extends Error {
  readonly code = 'removed';

  constructor(member: NodeId) {
    super(
      `member "${member}" has stopped: it was removed from its cluster. Its data differs from that of the other members, ` +
        `and may be the only correct copy: keep the data until you are sure that the cluster's is right. ${JOIN_AGAIN}`,
    );
  }
}

/** Replaces a plain `RemovedError` with an error that also says whether the member's data may still be needed. */
export function explainRemoval(error: Error, core: CoreReplica, directory: string | null): Error {
  return error instanceof RemovedError ? removalError(core, directory) : error;
}

/** Returns the error with which a removed member stops. It depends on whether the member's data may still be needed. */
export function removalError(core: CoreReplica, directory: string | null): Error {
  const quarantined = quarantinedGroups(core.machine.corruptAlarms, core.learner.membership.cluster, core.node);
  if (quarantined.length > 0) return new RemovedAsCorruptError(core.node);
  if (isSharded(core) && wasDrained(core)) return new DrainedError(core.node);
  if (!isSharded(core) && core.learner.membership.removed.includes(core.node)) return new RemovedError(core.node);
  return new RemovedAsLostError(core.node, directory);
}

/**
 * Whether a node that a sharded store has removed had first given up its replicas and its vote, according to its own
 * replica of the core. Otherwise the node was removed while it was unreachable, and may hold the only copy of a write.
 */
export function wasDrained({ node, learner: { membership }, machine }: CoreReplica): boolean {
  const { groups, draining } = machine.state.map;
  const knowsOfRemoval = draining.includes(node) || membership.removed.includes(node);
  const hasReplicas = groups.values().some(({ replicas }) => replicas.includes(node));
  return knowsOfRemoval && !hasReplicas && !membership.voters.includes(node);
}

export function salvageAdvice(directory: string): string {
  const command = shellLine(['coterie', 'member', 'salvage', directory, 'NEW_DIR']);
  return (
    'If a disaster recovery removed it, its data may hold writes that the cluster has lost: keep the data until ' +
    `you are sure that you do not need them. To read them, run: ${command}`
  );
}

export class ForeignClusterError extends Error {
  readonly code = 'foreignCluster';
  /** Whether the member has neither a cluster id nor a vote, and so no data. */
  readonly isNew: boolean;

  constructor(member: NodeId, ownCluster: string, isNew: boolean, peer: NodeId, peerCluster: string) {
    const own = isNew ? `was started for a new ${ownCluster}` : `has the data of ${ownCluster}`;
    const remedy = isNew
      ? `To join the cluster of "${peer}", start "${member}" on an empty directory, with --join in place of --cluster`
      : TWO_CLUSTERS_ADVICE;
    super(
      `member "${member}" has stopped: it ${own}, but peer "${peer}" in --cluster belongs to ${peerCluster}. ` +
        `Check --data and --cluster. ${remedy}`,
    );
    this.isNew = isNew;
  }
}

/** The member is already running elsewhere, so its directory is a copy. */
export class DuplicateMemberError extends Error {
  override readonly name = 'DuplicateMemberError';
  readonly code = 'duplicateMember';

  /** @param file  the file that records this rejection */
  constructor(member: string, evidence: string, file: string | null) {
    super(
      `member "${member}" ${evidence}, so this data directory is a copy and must not be started. ` +
        "To read its keys, use 'coterie member salvage'. To clone the store, restore a backup. " +
        'To move the member, stop it, and then copy its directory to an empty one. ' +
        `If the original has stopped for good and this copy is up to date, remove the file "${file}" and start again`,
    );
  }
}
