import type { NodeId } from '../../../kernel/address.ts';
import { type GroupId, LEASES } from '../../api/shard.ts';
import { isQuarantined } from '../core/corrupt-alarms.ts';
import { DiskBudget, type Margins } from './disk-budget.ts';
import type { GroupView, NodeView, Overview } from './messages.ts';
import type { Settings } from './settings.ts';

/** All inputs of the placement policy. */
export type ClusterView = Pick<Overview, 'settings' | 'nodes' | 'groups' | 'splits' | 'merges'>;

/**
 * If more than `LOST_NODES_MAX` nodes, and more than the fraction `LOST_SHARE_MAX` of the nodes with replicas, have
 * stopped reporting, a network outage is assumed and their replicas are not replaced.
 */
const LOST_NODES_MAX = 2;
const LOST_SHARE_MAX = 0.3;

/**
 * A replica or leadership moves only if the weights of the old and the new node differ by more than `MARGIN` times the
 * weight being moved. Any factor above 1 prevents it from moving straight back.
 */
export const MARGIN = 1.5;

/**
 * Weight of a group's replica or leader, apart from its size and load. An idle lease group only breaks ties: it weighs
 * less than `2 - MARGIN`, so it never takes the place of a shard.
 */
export function idleWeight(group: GroupId): number {
  return group === LEASES.group ? 1 / 8 : 1;
}

/**
 * Tracks each node's weight (a score for the number, size and load of its replicas) as it will be once all running and
 * planned moves have finished.
 */
export class Layout {
  readonly settings: Settings;
  readonly nodes: ReadonlyMap<NodeId, NodeView>;
  /** Nodes that currently host a replica. */
  readonly holders: ReadonlySet<NodeId>;
  /** Nodes that host a replica, are not reporting, and are not being drained. */
  readonly lost: readonly NodeId[];
  readonly disks: DiskBudget;
  private readonly nodeWeights = new Map<NodeId, number>();
  /** Nodes that accept replicas, by failure domain, lightest first. */
  private readonly domains: Map<string, NodeId[]>;

  /** @param freeing  nodes that have just lost a replica */
  constructor(view: ClusterView, freeing: ReadonlySet<NodeId> = new Set()) {
    const { settings, nodes, groups } = view;
    this.disks = new DiskBudget(view, freeing);
    this.settings = settings;
    this.nodes = new Map(nodes.map((view) => [view.node, view]));
    this.holders = new Set(groups.flatMap(({ replicas }) => replicas));
    this.lost = [...this.holders].filter((node) => !this.isLive(node) && this.nodes.get(node)?.isDraining === false);
    for (const group of groups)
      for (const node of targetReplicas(group)) this.nodeWeights.set(node, this.nodeWeight(node) + this.weight(group));
    const open = [...this.nodes.keys()].filter((node) => this.acceptsReplicas(node));
    this.domains = Map.groupBy(this.lightestFirst(open), (node) => this.domain(node));
  }

  get isOutage(): boolean {
    return this.lost.length > Math.max(LOST_NODES_MAX, LOST_SHARE_MAX * this.holders.size);
  }

  get lowestWeight(): number {
    const lightest = this.candidateWithRoom([], 0, 2);
    return lightest === undefined ? 0 : this.nodeWeight(lightest);
  }

  /** Weight of one replica: its idle weight, plus its size and its load as fractions of the split thresholds. */
  weight({ group, bytes, load }: GroupView): number {
    return idleWeight(group) + bytes / this.settings.splitBytes + load / this.settings.splitLoad;
  }

  nodeWeight(node: NodeId): number {
    return this.nodeWeights.get(node) ?? 0;
  }

  addWeight(nodes: readonly NodeId[], weight: number): void {
    for (const node of nodes) {
      this.nodeWeights.set(node, this.nodeWeight(node) + weight);
      this.lightestFirst(this.domains.get(this.domain(node)) ?? []);
    }
  }

  /** Chooses the nodes of a new group, and adds its weight and its expected size to them. */
  placeNewGroup(bytes = 0, weight = 1): readonly NodeId[] {
    const initialVoters = this.fillUp([], this.settings.replicas, bytes);
    this.disks.addMove([], initialVoters, bytes);
    this.addWeight(initialVoters, weight);
    return initialVoters;
  }

  /**
   * Returns `nodes` extended with the best nodes for further replicas, until it has `count` nodes or no eligible node
   * is left.
   */
  fillUp(nodes: readonly NodeId[], count: number, bytes = 0): readonly NodeId[] {
    const next = nodes.length < count ? this.bestCandidate(nodes, bytes) : undefined;
    return next === undefined ? nodes : this.fillUp([...nodes, next], count, bytes);
  }

  /**
   * Chooses a node for a required replica. Picks a node whose disk the replica would nearly fill only if there is no
   * other, or if every other shares more of a failure domain with `others`.
   */
  bestCandidate(others: readonly NodeId[], bytes: number): NodeId | undefined {
    const roomy = this.candidateWithRoom(others, bytes, 1);
    const tight = this.candidateWithRoom(others, bytes, 0);
    if (roomy === undefined || tight === undefined) return tight;
    return this.domainOverlap(tight, others) < this.domainOverlap(roomy, others) ? tight : roomy;
  }

  /**
   * Chooses, among the nodes with room for a new replica, the one whose failure domain overlaps least with those of
   * `others`. Ties go to the node with the lowest weight.
   */
  candidateWithRoom(others: readonly NodeId[], bytes: number, margins: Margins): NodeId | undefined {
    const taken = others.map((node) => this.domain(node));
    let [best, leastOverlap]: [NodeId | undefined, number] = [undefined, Number.POSITIVE_INFINITY];
    for (const [domain, nodes] of this.domains) {
      const node = nodes.find((one) => !others.includes(one) && this.disks.fits(one, bytes, margins));
      if (node === undefined) continue;
      const overlap = taken.reduce((sum, other) => sum + levelsShared(domain, other), 0);
      if ((overlap - leastOverlap || this.nodeWeight(node) - this.nodeWeight(best ?? node)) < 0)
        [best, leastOverlap] = [node, overlap];
    }
    return best;
  }

  /**
   * Scores how likely `node` is to fail together with `others`: the number of failure domain levels (such as zone and
   * rack) that it shares with each of them, summed.
   */
  domainOverlap(node: NodeId, others: readonly NodeId[]): number {
    const domain = this.domain(node);
    return others.reduce((sum, other) => (other === node ? sum : sum + levelsShared(domain, this.domain(other))), 0);
  }

  /**
   * Whether the nodes `to` are spread over failure domains at least as well as the nodes `from`. This must hold down to
   * each level, so that separate racks cannot make up for a shared zone.
   */
  keepsDiversity(from: readonly NodeId[], to: readonly NodeId[]): boolean {
    const [before, after] = [this.levelsSharedByPairs(from), this.levelsSharedByPairs(to)];
    const overlap = (pairs: number[], depth: number) => pairs.reduce((sum, levels) => sum + Math.min(levels, depth), 0);
    for (let depth = Math.max(0, ...after); depth > 0; depth -= 1)
      if (overlap(after, depth) > overlap(before, depth)) return false;
    return true;
  }

  hasQuorum({ group, move, replicas }: Pick<GroupView, 'group' | 'move' | 'replicas'>): boolean {
    const voters = move?.from ?? replicas;
    return 2 * voters.filter((node) => this.isUsable(node, group)).length > voters.length;
  }

  /** A replica is usable if its node responds and it is not quarantined. Only such a replica counts towards a quorum. */
  isUsable(node: NodeId, group: GroupId): boolean {
    return this.isLive(node) && !this.isQuarantined(node, group);
  }

  isQuarantined(node: NodeId, group: GroupId): boolean {
    const quarantined = this.nodes.get(node)?.quarantined;
    return quarantined !== undefined && isQuarantined(quarantined, group);
  }

  needsReplacement(node: NodeId, group: GroupId): boolean {
    return this.isGone(node) || this.isQuarantined(node, group);
  }

  isLive(node: NodeId): boolean {
    return this.nodes.get(node)?.health === 'live';
  }

  /** Describes how an operator can restore a group's quorum, as in "start b or c". */
  describeRemedy({ group, replicas }: GroupView): string {
    const down = replicas.filter((node) => !this.isLive(node) && !this.isQuarantined(node, group));
    return down.length === 0 ? "run 'coterie recover'" : `start ${down.sort().join(' or ')}`;
  }

  isDraining(node: NodeId): boolean {
    return this.nodes.get(node)?.isDraining === true;
  }

  acceptsReplicas(node: NodeId): boolean {
    return this.isLive(node) && !this.isDraining(node) && this.nodes.get(node)?.isClosed === false;
  }

  /**
   * Whether the node's replicas should be replaced. That is so if the node was removed, if it is dead and no network
   * outage is suspected, or if it is draining and has stopped reporting.
   */
  isGone(node: NodeId): boolean {
    const view = this.nodes.get(node);
    return view === undefined || (view.isDraining ? view.health !== 'live' : view.health === 'dead' && !this.isOutage);
  }

  private domain(node: NodeId): string {
    return this.nodes.get(node)?.domain ?? node;
  }

  private levelsSharedByPairs(nodes: readonly NodeId[]): number[] {
    const domains = nodes.map((node) => this.domain(node));
    return domains.flatMap((domain, index) => domains.slice(0, index).map((other) => levelsShared(domain, other)));
  }

  private lightestFirst(nodes: NodeId[]): NodeId[] {
    return nodes.sort((a, b) => this.nodeWeight(a) - this.nodeWeight(b));
  }
}

/** Failure domains nest like paths: `east/rack1` shares one level with `east/rack2`, and two with itself. */
function levelsShared(one: string, other: string): number {
  let levels = 0;
  for (let at = 0; at <= Math.min(one.length, other.length) && (one[at] ?? '/') === (other[at] ?? '/'); at += 1)
    if ((one[at] ?? '/') === '/') levels += 1;
  return levels;
}

export function targetReplicas({ move, replicas }: Pick<GroupView, 'move' | 'replicas'>): readonly NodeId[] {
  return move?.to ?? replicas;
}
