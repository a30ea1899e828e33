/** The part of the placement policy that spreads the groups' leaders over the nodes. See `policy.ts`. */

import type { NodeId } from '../../../kernel/address.ts';
import { isInLeaderDomain, isPreferredBy } from '../../api/domains.ts';
import { type GroupId, LEASES } from '../../api/shard.ts';
import { type ClusterView, idleWeight, Layout, MARGIN } from './layout.ts';
import type { GroupView } from './messages.ts';

/**
 * Weight of the sequencer, as a fraction of the total weight of all leaders, because it serves every group. The result
 * is rounded down.
 */
const SEQUENCER_SHARE = 0.1;
/**
 * Minimum cluster size at which the sequencer's weight counts: it then weighs twice a node's even share. In a smaller
 * cluster, a node that took over the shards of the sequencer's node would be the next bottleneck.
 */
const SEQUENCER_NODES_MIN = 2 / SEQUENCER_SHARE;

/**
 * Reduction of the transfer threshold for the node that leads the lease group, so that it gets the smaller share if the
 * shards do not divide evenly. A transfer back to that node needs the full margin.
 */
const LEASE_NODE_DISCOUNT = MARGIN - 1;

interface LeaderTransfer {
  readonly group: GroupId;
  readonly weight: number;
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * Chooses leadership transfers, as a map from group to transferee. A leader's weight depends mostly on its group's
 * load. The sequencer counts here and not in `planMoves`, so that an election in the core never copies a replica.
 *
 * @param receiving  nodes whose links a copy may fill, which would delay the requests of any group that they lead
 */
export function planLeaderTransfers(
  view: ClusterView,
  recent: ReadonlySet<GroupId>,
  layout: Layout = new Layout(view),
  receiving: ReadonlySet<NodeId> = new Set(),
): Map<GroupId, NodeId> {
  const { groups, nodes, settings } = view;
  const weightOf = ({ group, load }: GroupView) => idleWeight(group) + (10 * load) / settings.splitLoad;
  const nodeWeights = new Map<NodeId | null, number>();
  const nodeWeight = (node: NodeId | null) => nodeWeights.get(node) ?? 0;
  if (nodes.length >= SEQUENCER_NODES_MIN) {
    const sequencerWeight = Math.floor(SEQUENCER_SHARE * groups.reduce((sum, group) => sum + weightOf(group), 0));
    for (const { node, core } of nodes) if (core === 'leader') nodeWeights.set(node, sequencerWeight);
  }
  for (const group of groups) nodeWeights.set(group.leader, nodeWeight(group.leader) + weightOf(group));

  let allowed = groups.flatMap((one): LeaderTransfer[] => {
    const { group, leader, move, replicas } = one;
    if (leader === null || move !== null || recent.has(group)) return [];
    if (group === LEASES.group) return []; // never rebalanced: a leader change can extend the leases' TTLs
    return balancingTargets(leader, replicas, layout)
      .filter((to) => to !== leader && !receiving.has(to))
      .map((to) => ({ group, weight: weightOf(one), from: leader, to }));
  });
  const leaseNode = groups.find(({ group }) => group === LEASES.group)?.leader ?? null;
  const transferees = new Map<GroupId, NodeId>();
  while (transferees.size < settings.movesMax) {
    const chain = findChain(allowed, nodeWeight, leaseNode, settings.movesMax - transferees.size);
    if (chain === null) break;
    for (const { group, weight, from, to } of chain) {
      transferees.set(group, to);
      nodeWeights.set(from, nodeWeight(from) - weight).set(to, nodeWeight(to) + weight);
    }
    allowed = allowed.filter(({ group }) => !transferees.has(group));
  }
  return transferees;
}

/**
 * Finds transfers that relieve a node, the heaviest one if possible. Usually one transfer does. If no light node has a
 * replica of the heavy node's groups, each node in between takes one leadership and passes another on. That is an
 * augmenting path, as in bipartite matching, and a breadth-first search finds it. A node through which a heavier node
 * found no chain is not tried again, so the time is linear in the number of transfers.
 */
function findChain(
  allowed: readonly LeaderTransfer[],
  nodeWeight: (node: NodeId) => number,
  leaseNode: NodeId | null,
  lengthMax: number,
): readonly LeaderTransfer[] | null {
  const byLeader = Map.groupBy(allowed, ({ from }) => from);
  const lightest = allowed.reduce((least, { to }) => Math.min(least, nodeWeight(to)), Number.POSITIVE_INFINITY);
  const reached = new Set<NodeId>();
  for (const source of [...byLeader.keys()].sort((a, b) => nodeWeight(b) - nodeWeight(a))) {
    const discount = source === leaseNode ? LEASE_NODE_DISCOUNT : 0;
    const weightMax = (nodeWeight(source) + discount - lightest) / MARGIN;
    // This map is also the breadth-first search's queue, because iteration visits the entries that are added meanwhile.
    const chains = new Map<NodeId, readonly LeaderTransfer[]>([[source, []]]);
    for (const [node, before] of chains) {
      const candidates = (byLeader.get(node) ?? []).filter(({ weight }) => weight < weightMax);
      for (const transfer of candidates.sort((a, b) => nodeWeight(a.to) - nodeWeight(b.to))) {
        if (before.some(({ from }) => from === transfer.to)) continue;
        const chain = [...before, transfer];
        if (isWorthTransferring(chain, nodeWeight, discount)) return chain;
        if (chain.length === lengthMax || reached.has(transfer.to)) continue;
        reached.add(transfer.to);
        chains.set(transfer.to, chain);
      }
    }
  }
  return null;
}

/**
 * Returns whether a chain of leadership transfers improves the balance enough. For one transfer, this is the rule of
 * `MARGIN`. A chain must gain as much as that rule requires of its heaviest group. The gain is half the decrease in the
 * sum of the nodes' squared weights, so transfers cannot cycle.
 */
function isWorthTransferring(
  chain: readonly LeaderTransfer[],
  nodeWeight: (node: NodeId) => number,
  discount: number,
): boolean {
  let [gain, received, heaviest] = [0, 0, 0];
  for (const { weight, from, to } of chain) {
    gain += weight * (nodeWeight(from) + received - nodeWeight(to) - weight);
    received = weight;
    heaviest = Math.max(heaviest, weight);
  }
  return gain > heaviest * ((MARGIN - 1) * heaviest - discount);
}

/**
 * Returns the replicas to which the balancer may transfer a group's leadership. The balancer never moves it out of the
 * preferred leader domain, and only the group's `LeaderPreference` moves it into that domain.
 */
function balancingTargets(leader: NodeId, replicas: readonly NodeId[], layout: Layout): NodeId[] {
  const settingsOf = (node: NodeId) => layout.nodes.get(node) ?? {};
  const open = replicas.filter((node) => layout.acceptsReplicas(node));
  const preferred = open.filter((node) => isPreferredBy(settingsOf(leader), settingsOf(node)));
  if (isInLeaderDomain(settingsOf(leader))) return preferred;
  return preferred.length === 0 ? open : [];
}
