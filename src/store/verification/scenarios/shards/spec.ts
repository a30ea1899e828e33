/** Invariants, liveness properties and coverage goals that span the groups of a sharded store. */

import { address, type NodeId } from '../../../../kernel/address.ts';
import { equal } from '../../../../kernel/data/equal.ts';
import { print } from '../../../../kernel/data/print.ts';
import { CLIENTS } from '../../../../lab/scenarios/protocol.ts';
import { everyone } from '../../../../replication/membership/membership.ts';
import type { SimulatedWorld } from '../../../../runtimes/sim/world.ts';
import { ALL_KEYS, type GroupId, owns } from '../../../api/shard.ts';
import { LATEST } from '../../../machine/mvcc/index-nodes.ts';
import { CoreReplica } from '../../../sharding/core/replica.ts';
import { NO_MAP, replicaName, type StoreMap } from '../../../sharding/map.ts';
import { RecoveryTask } from '../../../sharding/router/recovery.ts';
import { Router } from '../../../sharding/router/router.ts';
import { GroupReplica } from '../../../sharding/shard/replica.ts';
import { isLeading } from '../leading.ts';
import type { ShardCoverageGoal } from '../scenario.ts';
import { ShardClients } from './clients.ts';
import { groupIn } from './group-world.ts';
import { ITEMS } from './requests.ts';
import type { Content } from './specification.ts';

type Goal = (world: SimulatedWorld) => boolean;

export function clientsIn(world: SimulatedWorld): ShardClients {
  const process = world.process(address(CLIENTS));
  if (process instanceof ShardClients) return process;
  throw new Error(
    `internal error: node '${CLIENTS}' must run the simulated store's clients, but that process is missing`,
  );
}

function coreLeader(world: SimulatedWorld): CoreReplica | undefined {
  return world.all(CoreReplica).find(([, replica]) => isLeading(replica, world))?.[1];
}

function membersIn(world: SimulatedWorld): NodeId[] {
  const core = coreLeader(world);
  return core === undefined ? [] : everyone(core.learner.membership).filter((node) => !world.isCorrupt(node));
}

function mapIn(world: SimulatedWorld): StoreMap {
  return coreLeader(world)?.machine.state.map ?? NO_MAP;
}

/**
 * Invariant: at most one group leader serves each key. A group that is in no router's shard map serves nothing,
 * although it may have opened before its split or merge was canceled.
 */
export function oneOwner(world: SimulatedWorld): string | null {
  const serving = world.all(GroupReplica).filter(([, replica]) => {
    const { learner, leader, node } = replica;
    return replica.holdsLease(world.clockMs(node)) && learner.chosen >= (leader.term?.recoveredThrough ?? 0);
  });
  const isReachable = ({ machine }: GroupReplica) =>
    world.all(Router).some(([, { map }]) => map.shards.some(({ group }) => group === machine.shard.group));
  for (const key of ITEMS) {
    const claimants = serving.filter(([, { machine }]) => owns(machine.shard, key));
    const owners = claimants.length > 1 ? claimants.filter(([, replica]) => isReachable(replica)) : claimants;
    if (owners.length > 1) return `${owners.map(([at]) => at).join(' and ')} own ${key} at the same time`;
  }
  return null;
}

/**
 * Liveness: every member has answered the probe requests sent after the faults healed, all leases have expired, no
 * transaction holds a lock, and no shard split, merge or move is in progress. The replicas of merged groups are deleted.
 */
export function isSettled(world: SimulatedWorld): boolean {
  const core = coreLeader(world);
  const { probesAnswered, pending } = clientsIn(world);
  const members = membersIn(world);
  if (
    core === undefined ||
    !members.every((node) => probesAnswered.has(`probe of ${node}`) && probesAnswered.has(`reader at ${node}`))
  )
    return false;
  const { splits, merges = [], groups } = core.machine.state.map;
  const hasPendingWork = pending.values().some(({ clientRequest }) => !clientRequest?.insists);
  return (
    !hasPendingWork &&
    splits.length + merges.length === 0 &&
    world
      .all(GroupReplica)
      .every(([, { node, machine }]) => groups.has(machine.shard.group) || !members.includes(node)) &&
    [...groups].every(([group, { replicas, move }]) => move === null && isGroupSettled(world, group, replicas, members))
  );
}

function isGroupSettled(
  world: SimulatedWorld,
  group: GroupId,
  placed: readonly string[],
  members: readonly string[],
): boolean {
  const replicas = groupIn(world, replicaName(group))
    .all(GroupReplica)
    .map(([, replica]) => replica)
    .filter(({ node }) => members.includes(node));
  const leader = replicas.find(({ isLeader }) => isLeader);
  if (leader === undefined) return false;
  const { participant, splitState: holding, leases } = leader.machine;
  const { membership, chosen } = leader.learner;
  return (
    participant.isIdle &&
    holding.phase === 'settled' &&
    leases.size === 0 &&
    [membership.voters, everyone(membership), replicas.map(({ node }) => node)].every((nodes) =>
      equal(nodes.toSorted(), placed.toSorted()),
    ) &&
    replicas.every(
      ({ learner, catchUp }) =>
        learner.chosen === chosen && learner.commandsExecuted === null && catchUp.receiving === null,
    )
  );
}

/**
 * Checks that each replica ends with exactly the keys that the history implies for its shard, and that no leased key
 * remains.
 */
export function checkFinalContent(world: SimulatedWorld, content: Content): string | null {
  const { shards, groups } = mapIn(world);
  for (const [key, { lease }] of shards.length === 0 ? [] : content) {
    if (lease !== 0n) return `${key} still exists after its lease ${lease} ended`;
    if (shards.filter((shard) => owns(shard, key)).length !== 1)
      return `the shard map must have exactly one owner for ${key}`;
  }
  for (const shard of shards) {
    const expected = [...content.keys()].sort().flatMap((key) => (owns(shard, key) ? [content.get(key)] : []));
    for (const [at, { node, machine }] of groupIn(world, replicaName(shard.group)).all(GroupReplica)) {
      if (!groups.get(shard.group)?.replicas.includes(node)) continue;
      const held = Array.from(machine.versions.index.within(ALL_KEYS, LATEST), (version) =>
        machine.versions.read(version),
      );
      if (!equal(held, expected)) return `${at} holds ${print(held)}, but the history implies ${print(expected)}`;
    }
  }
  return null;
}

/**
 * Checks that replicas which have applied the same slots have the same locks, deduplication records and shard state.
 */
export function checkReplicaStatesMatch(group: SimulatedWorld): string | null {
  const known = new Map<number, unknown>();
  for (const [at, { learner, catchUp, machine }] of group.all(GroupReplica)) {
    if (learner.commandsExecuted !== null || catchUp.receiving !== null) continue;
    const parts = [
      machine.state,
      machine.splitState,
      machine.participant,
      machine.deduplication,
      machine.compactionHolds,
    ];
    const others = known.get(learner.chosen) ?? parts;
    if (!equal(parts, others))
      return `after slot ${learner.chosen} ${at} has ${print(parts)}, but another replica has ${print(others)}`;
    known.set(learner.chosen, parts);
  }
  return null;
}

function some(is: (replica: GroupReplica) => boolean): Goal {
  return (world) => world.all(GroupReplica).some(([, replica]) => is(replica));
}

/** The goals that outside-clients.ts defines. */
type OutsideGoal =
  'watch event' | 'permission revoked' | 'dead shard' | 'transaction in doubt' | 'transfer while in doubt';

export const GOALS: Readonly<Record<Exclude<ShardCoverageGoal, OutsideGoal>, Goal>> = {
  grown: (world) => mapIn(world).shards.length > 0,
  split: (world) => mapIn(world).shards.some(({ epoch }) => epoch > 1),
  'split with a prepared transaction': some(
    ({ machine }) => machine.splitState.phase === 'ceded' && machine.participant.prepared.size > 0,
  ),
  merge: (world) => mapIn(world).retiredRevisions !== undefined,
  'automatic merge': (world) => mapIn(world).merges?.some(({ isAutomatic }) => isAutomatic) === true,
  // A merge waits for earlier transactions before it hands off, so few runs have one that is prepared afterwards.
  'merge with a prepared transaction': (world) => {
    const sources = (mapIn(world).merges ?? []).flatMap(({ left, right }) => [left.group, right.group]);
    return some(
      ({ machine: { shard, splitState, participant } }) =>
        sources.includes(shard.group) && splitState.blocksCompaction && participant.prepared.size > 0,
    )(world);
  },
  'wait for a lock': some(({ machine }) => machine.participant.waiting.size > 0),
  'batch of gets': (world) =>
    world
      .all(Router)
      .some(([, { links }]) =>
        links.calls.values().some(({ replyType, sendCount }) => replyType === 'gets' && sendCount > 0),
      ),
  'attempt refused': some(({ machine }) => machine.participant.refused.size > 0),
  recovery: (world) =>
    world
      .all(Router)
      .some(([, { scheduler }]) => scheduler.frames.values().some(({ task }) => task instanceof RecoveryTask)),
  'ticket answered twice': (world) => clientsIn(world).answeredTwice > 0,
  'lease expired': some(({ machine }) => machine.state.expired.size > 0),
  'history compacted': some(({ machine }) => machine.compaction.revision > 0),
  'order in several steps': (world) => clientsIn(world).partsWritten > 0,
  'snapshot in a group': some(({ catchUp }) => catchUp.receiving !== null),
  'group at rest': some(({ quiescence }) => quiescence?.isQuiescent === true),
  move: (world) =>
    mapIn(world)
      .groups.values()
      .some(
        ({ move, replicas, initialVoters: founders }) =>
          move === null && founders.some((node) => !replicas.includes(node)),
      ),
  'move with a prepared transaction': some(
    ({ learner, machine }) => learner.membership.learners.length > 0 && machine.participant.prepared.size > 0,
  ),
  healing: (world) =>
    mapIn(world)
      .groups.values()
      .some(({ move }) => move?.why === 'heal'),
  'node drained': (world) =>
    clientsIn(world).options.nodes.some((node) => mapIn(world).version > 0 && !membersIn(world).includes(node)),
  'replica on a node that joined': (world) =>
    some(({ node, learner }) => learner.chosen > 0 && !clientsIn(world).options.nodes.includes(node))(world),
};
