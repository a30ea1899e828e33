/**
 * The placement policy: decides where replicas and the core's voters should be. These are pure functions of a
 * cluster view, so a new leader of the core continues where the last one stopped. A bad decision costs time but never
 * safety; see `mover.ts`. `leaders.ts` places the leaders.
 */

import type { NodeId } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import { formatBytes } from '../../../kernel/size.ts';
import { type MembershipChange, without } from '../../../replication/membership/membership.ts';
import { type GroupId, LEASES } from '../../api/shard.ts';
import { CORE, groupsInMerge, type Move } from '../map.ts';
import { diskBytesFor, findFullGroups, findFullVoters, isLowOnSpace } from './disk-budget.ts';
import { type ClusterView, Layout, MARGIN, targetReplicas } from './layout.ts';
import type { GroupView } from './messages.ts';
import { describeQuarantined } from './quarantined.ts';
import { AUTOMATIC_MOVES_OFF, describeSkippedRepairs } from './under-replication.ts';

const ONLY_SHARED_DOMAINS =
  "every node with space shares a failure domain with another replica: free some space, or add a node to a full node's domain";

/**
 * A move for diversity needs space for this many replicas. Until a copy is flushed, its log takes space too. A copy that
 * fills the disk is undone, which frees the disk, so the same move would start again and again.
 */
const DIVERSITY_HEADROOM = 2;

export type Moves = Map<GroupId, Omit<Move, 'from'>>;

/**
 * Returns better nodes for a group that should have `count` replicas of `bytes` each. Returns null if there is nothing
 * to repair or no node is available.
 */
type Repair = (
  nodes: readonly NodeId[],
  count: number,
  bytes: number,
  layout: Layout,
  group: GroupId,
) => readonly NodeId[] | null;

/** The repairs of a group's replica set, most urgent first. Moves for disk space count as drains. */
const REPAIRS: readonly (readonly [Move['why'], Repair])[] = [
  ['heal', replaceDeadReplica],
  ['drain', replaceFullReplica],
  ['drain', replaceDrainingReplica],
  ['replicas', fixReplicaCount],
  ['drain', leaveFillingDisk],
  ['diversity', spreadOverDomains],
];

/**
 * Chooses the moves to start or redirect: repairs first, then rebalancing.
 *
 * @param recent  groups that changed recently, which are not moved for balance
 */
export function planMoves(view: ClusterView, recent: ReadonlySet<GroupId>, layout: Layout = new Layout(view)): Moves {
  const { settings, groups, splits, merges = [] } = view;
  const moves: Moves = new Map();
  const withQuorum = groups.filter((group) => layout.hasQuorum(group));
  let movesLeft = settings.movesMax - withQuorum.filter(({ move }) => move !== null).length;
  const begin = (group: GroupView, why: Move['why'], to: readonly NodeId[] | null): void => {
    if (to === null) return;
    moves.set(group.group, { to, why });
    layout.addWeight(targetReplicas(group), -layout.weight(group));
    layout.addWeight(to, layout.weight(group));
    layout.disks.addMove(targetReplicas(group), to, layout.disks.sizeOf(group));
    if (group.move === null) movesLeft -= 1;
  };
  const isFree = ({ group, move }: GroupView) => movesLeft > 0 && move === null && !moves.has(group);

  for (const group of groups) {
    const { move } = group;
    if (move === null) continue;
    const isRepair = move.why === 'balance' && move.from.some((node) => layout.needsReplacement(node, group.group));
    const to = divertMove(group.group, move, layout.disks.sizeOf(group), layout);
    begin(group, isRepair ? 'heal' : move.why, isRepair ? (to ?? move.to) : to);
  }
  const live = ({ group, replicas }: GroupView) => replicas.filter((node) => layout.isUsable(node, group)).length;
  // largest first, because they free a disk in the fewest moves
  withQuorum.sort((a, b) => live(a) - live(b) || b.bytes - a.bytes);
  for (const [why, repair] of REPAIRS)
    for (const group of withQuorum)
      if (isFree(group))
        begin(group, why, repair(group.replicas, settings.replicas, layout.disks.sizeOf(group), layout, group.group));

  const splitting = new Set(splits.flatMap(({ kept, heirs }) => [kept, ...heirs].map(({ group }) => group)));
  const merging = new Set(merges.flatMap(groupsInMerge));
  const stable = withQuorum.filter(
    (one) =>
      live(one) === one.replicas.length &&
      !splitting.has(one.group) &&
      !merging.has(one.group) &&
      !recent.has(one.group),
  );
  while (!layout.isOutage) {
    const free = stable.filter(isFree);
    const shards = free.filter(({ group }) => group !== LEASES.group);
    const leases = free.filter(({ group }) => group === LEASES.group);
    const rebalance = findRebalanceMove(shards, layout) ?? findRebalanceMove(leases, layout);
    if (rebalance === null) break;
    begin(rebalance.group, 'balance', rebalance.to);
  }
  return moves;
}

/**
 * Returns new target nodes for a move in which one target has failed, or null to leave the move unchanged. The failed
 * target is replaced by a node that the group was leaving, which still has the data, or else by any other eligible
 * node. If there is none, the target is dropped, provided that more than half the original number of replicas remains.
 */
function divertMove(group: GroupId, { from, to }: Move, bytes: number, layout: Layout): readonly NodeId[] | null {
  const isUnfit = (node: NodeId) => !from.includes(node) && layout.isLive(node) && !layout.acceptsReplicas(node);
  const failed = to.find((node) => layout.needsReplacement(node, group) || isUnfit(node));
  if (failed === undefined) return null;
  const others = without(to, failed);
  const leaving = from.filter((node) => !to.includes(node) && layout.isUsable(node, group));
  leaving.sort((a, b) => layout.domainOverlap(a, others) - layout.domainOverlap(b, others));
  const next = leaving[0] ?? layout.bestCandidate(others, bytes);
  if (next !== undefined) return [...others, next];
  return 2 * others.length > from.length ? others : null;
}

/**
 * Replaces a dead or quarantined replica. A dead node keeps its replica until another node can take it, because the
 * dead node may come back.
 */
function replaceDeadReplica(
  nodes: readonly NodeId[],
  count: number,
  bytes: number,
  layout: Layout,
  group: GroupId,
): readonly NodeId[] | null {
  const removed = nodes.find((node) => !layout.nodes.has(node));
  if (removed !== undefined) return layout.fillUp(without(nodes, removed), count, bytes);
  return replaceReplica(
    nodes.find((node) => layout.needsReplacement(node, group)),
    nodes,
    count,
    bytes,
    layout,
  );
}

/**
 * Moves replicas off full disks, so that a group that rejects writes accepts them again. A single move must give it a
 * majority with space, because a move finishes only when a majority has flushed the new membership. The group
 * keeps rejecting writes if every move would crowd a failure domain.
 */
function replaceFullReplica(
  nodes: readonly NodeId[],
  count: number,
  bytes: number,
  layout: Layout,
): readonly NodeId[] | null {
  const full = findFullVoters(nodes, layout.nodes).filter((node) => layout.isLive(node));
  for (const node of full.sort((a, b) => layout.domainOverlap(b, nodes) - layout.domainOverlap(a, nodes))) {
    const to = replaceReplica(node, nodes, count, bytes, layout);
    if (to !== null && layout.keepsDiversity(nodes, to)) return replaceFullReplica(to, count, bytes, layout) ?? to;
  }
  return null;
}

/** Moves a replica away before its disk is full, unless that would make another disk fill, or crowd a failure domain. */
function leaveFillingDisk(
  nodes: readonly NodeId[],
  _count: number,
  bytes: number,
  layout: Layout,
): readonly NodeId[] | null {
  if (layout.isOutage) return null;
  for (const filling of nodes.filter((node) => layout.disks.isFilling(node))) {
    const others = without(nodes, filling);
    const next = layout.candidateWithRoom(others, bytes, 1);
    if (next !== undefined && layout.keepsDiversity(nodes, [...others, next])) return [...others, next];
  }
  return null;
}

function replaceDrainingReplica(
  nodes: readonly NodeId[],
  count: number,
  bytes: number,
  layout: Layout,
): readonly NodeId[] | null {
  return replaceReplica(
    nodes.find((node) => layout.isDraining(node)),
    nodes,
    count,
    bytes,
    layout,
  );
}

function replaceReplica(
  node: NodeId | undefined,
  nodes: readonly NodeId[],
  count: number,
  bytes: number,
  layout: Layout,
): readonly NodeId[] | null {
  if (node === undefined) return null;
  const to = layout.fillUp(without(nodes, node), count, bytes);
  return to.length >= Math.min(count, nodes.length) ? to : null;
}

function fixReplicaCount(
  nodes: readonly NodeId[],
  count: number,
  bytes: number,
  layout: Layout,
): readonly NodeId[] | null {
  const to = nodes.length > count ? worstFirst(nodes, layout).slice(1) : layout.fillUp(nodes, count, bytes);
  return to.length === nodes.length ? null : to;
}

function spreadOverDomains(
  nodes: readonly NodeId[],
  _count: number,
  bytes: number,
  layout: Layout,
): readonly NodeId[] | null {
  if (nodes.every((node) => layout.domainOverlap(node, nodes) === 0)) return null;
  const [worst, ...others] = worstFirst(nodes, layout);
  assert(worst !== undefined, 'a group whose replicas share a failure domain must have a replica');
  const next = layout.isLive(worst) ? layout.bestCandidate(others, DIVERSITY_HEADROOM * bytes) : undefined;
  return next !== undefined && layout.domainOverlap(next, others) < layout.domainOverlap(worst, others)
    ? [...others, next]
    : null;
}

function worstFirst(nodes: readonly NodeId[], layout: Layout): NodeId[] {
  return nodes.toSorted(
    (a, b) =>
      Number(layout.isLive(a)) - Number(layout.isLive(b)) ||
      layout.domainOverlap(b, nodes) - layout.domainOverlap(a, nodes) ||
      Number(layout.disks.isFilling(b)) - Number(layout.disks.isFilling(a)) ||
      layout.nodeWeight(b) - layout.nodeWeight(a),
  );
}

/** Finds a move from the most heavily loaded node that has a replica worth moving. */
function findRebalanceMove(
  groups: readonly GroupView[],
  layout: Layout,
): { group: GroupView; to: readonly NodeId[] } | null {
  const { lowestWeight: lightest } = layout;
  // The lease group needs at least a shard's margin to move, or it would move after every small change in the shards'
  // load.
  const isWorth = (group: GroupView, node: NodeId, targetWeight: number) =>
    layout.nodeWeight(node) - targetWeight - layout.weight(group) > (MARGIN - 1) * Math.max(1, layout.weight(group));
  const heavy = groups.flatMap((group) =>
    group.replicas.filter((node) => isWorth(group, node, lightest)).map((node) => ({ group, node })),
  );
  for (const { group, node } of heavy.sort((a, b) => layout.nodeWeight(b.node) - layout.nodeWeight(a.node))) {
    const others = without(group.replicas, node);
    const next = layout.candidateWithRoom(others, layout.disks.sizeOf(group), 2) ?? node;
    if (
      isWorth(group, node, layout.nodeWeight(next)) &&
      layout.domainOverlap(next, others) <= layout.domainOverlap(node, others)
    )
      return { group, to: [...others, next] };
  }
  return null;
}

/**
 * Chooses the next change to the core's membership. The voters are repaired like a group's replicas, one change at a
 * time, and a drained node is removed.
 */
export function planCoreChange(view: ClusterView, layout: Layout = new Layout(view)): MembershipChange | null {
  const { nodes, settings } = view;
  const voters = nodes.filter(({ core }) => core !== 'learner').map(({ node }) => node);
  const empty = nodes.filter(({ node, isDraining }) => isDraining && !layout.holders.has(node));
  const staying = nodes.length - empty.length;
  const count = staying >= settings.coreVoters ? settings.coreVoters : Math.min(staying, 3);
  const to = REPAIRS.map(([, repair]) => repair(voters, count, 0, layout, CORE)).find((one) => one !== null) ?? voters;
  const left = empty.find(({ core }) => core === 'learner');
  if (left !== undefined) return { type: 'remove', node: left.node };
  const promoted = to.find((node) => !voters.includes(node));
  if (promoted !== undefined) return { type: 'promote', node: promoted };
  const demoted = voters.find((node) => !to.includes(node));
  return demoted === undefined ? null : { type: 'demote', node: demoted };
}

/** Describes the problems that placement cannot solve without an operator. */
export function describeObstacles(view: ClusterView): string[] {
  const { groups, nodes, settings } = view;
  const layout = new Layout(view);
  const open = nodes.filter(({ node }) => layout.acceptsReplicas(node)).length;
  const stuck = groups.filter((group) => !layout.hasQuorum(group));
  const leaving = [...layout.holders].filter((node) => layout.isGone(node) || layout.isDraining(node));
  const few = `each group needs ${settings.replicas} replicas, but only ${open} of the nodes can host one: add a node, or lower the count with 'shards set --replicas ${Math.max(1, open)}'`;
  const cause = settings.movesMax === 0 ? AUTOMATIC_MOVES_OFF : open < settings.replicas && few;
  return [
    ...stuck.map((one) => `group ${one.group} has no quorum: ${layout.describeRemedy(one)}`),
    ...describeQuarantined(view, layout),
    layout.isOutage &&
      `${layout.lost.length} nodes are unreachable at once, which suggests a network outage, so their replicas are not replaced: restore the nodes, or drain those that are permanently lost`,
    ...leaving.map((node) => cause && `the replicas on ${node} cannot be moved, because ${cause}`),
    leaving.length === 0 &&
      open < settings.replicas &&
      groups.some(({ replicas }) => replicas.length < settings.replicas) &&
      few,
    ...describeSkippedRepairs(view, layout),
    ...describeSpaceObstacles(view, layout),
    ...describeCrowdedDomains(view, layout),
  ].filter((sentence) => sentence !== false);
}

function describeSpaceObstacles(view: ClusterView, layout: Layout): string[] {
  const { groups, settings } = view;
  const full = new Map(findFullGroups(view).map(({ group, nodes }) => [group, nodes]));
  return groups.flatMap((one) => {
    const { group, replicas, move } = one;
    const low = full.get(group);
    const isLeaving = replicas.some((node) => layout.isGone(node) || layout.isDraining(node));
    if (move !== null || (low === undefined && !isLeaving && replicas.length >= settings.replicas)) return [];
    const bytes = layout.disks.sizeOf(one);
    const fits = layout.bestCandidate(replicas, bytes) !== undefined;
    const noRoom = `no other node has the ${formatBytes(diskBytesFor(bytes))} of disk space that a replica needs: add a node, or free some space`;
    if (low === undefined) {
      const hasHost = view.nodes.some(({ node }) => layout.acceptsReplicas(node) && !replicas.includes(node));
      return hasHost && !fits ? `group ${group} needs a new replica, but ${noRoom}` : [];
    }
    const canMove = replaceFullReplica(replicas, settings.replicas, bytes, layout) !== null;
    if ((canMove && settings.movesMax > 0) || (fits && !layout.hasQuorum(one))) return [];
    const cause = `${low.join(' and ')} ${low.length === 1 ? 'is' : 'are'} low on disk space`;
    const obstacle = fits ? ONLY_SHARED_DOMAINS : noRoom;
    return `group ${group} rejects writes, because ${cause}, and ${canMove ? AUTOMATIC_MOVES_OFF : obstacle}`;
  });
}

/** Describes the groups that only a lack of disk space keeps from spreading over more failure domains. */
function describeCrowdedDomains({ groups, nodes }: ClusterView, layout: Layout): string[] {
  return groups.flatMap((one) => {
    const { group, replicas, move } = one;
    const [worst, ...others] = worstFirst(replicas, layout);
    if (move !== null || worst === undefined || layout.domainOverlap(worst, others) === 0) return [];
    const bytes = DIVERSITY_HEADROOM * layout.disks.sizeOf(one);
    const better = nodes.filter(
      ({ node }) =>
        layout.isLive(node) &&
        !layout.isDraining(node) &&
        !replicas.includes(node) &&
        layout.domainOverlap(node, others) < layout.domainOverlap(worst, others),
    );
    const [first] = better;
    if (first === undefined || better.some((view) => !isLowOnSpace(view) && layout.disks.fits(view.node, bytes, 0)))
      return [];
    return `group ${group} has replicas that share a failure domain, because ${first.node} lacks the disk space for one: free some space there, or add a node to the domain ${first.domain}`;
  });
}
