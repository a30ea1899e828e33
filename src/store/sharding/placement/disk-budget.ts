/**
 * Accounts for the nodes' disk space in placement. Each disk has a margin of free space:
 *
 * - A node with less than its margin is *filling*, and replicas move away from it.
 * - A replica moves for balance only to a node that keeps two margins. The gap prevents oscillation.
 *   If all disks are about equally tight, as when the nodes share one, it may move with less.
 * - A new group or a repair prefers a node that keeps its margin, and otherwise takes any node on which it fits.
 * - Failure domains come before margins. No replica moves for space into a domain that holds more of its group, because
 *   a full disk only refuses writes, while the loss of a domain with a majority loses acknowledged ones.
 *
 * Free pages in the data file count as free space. But a node whose log lacks space outside the file stays low until
 * the file shrinks, which it does only when it is mostly free. Such a node loses most replicas before it regains some.
 *
 * A node that has reported no figures counts as having room until it closes.
 */

import type { NodeId } from '../../../kernel/address.ts';
import type { GroupId, Shard } from '../../api/shard.ts';
import type { ClusterView } from './layout.ts';
import type { GroupView, NodeView } from './messages.ts';

/**
 * Disk bytes per byte of a replica's rows, which also need an index and partly filled pages, and pass through the
 * write-ahead log.
 */
const DISK_BYTES_PER_BYTE = 2;
/**
 * The margin is this share of the disk. A small store on a large, shared disk needs less, so the margin is at most
 * `MARGIN_BASE_BYTES` plus the same share of the store's size.
 */
const MARGIN_SHARE = 0.1;
const MARGIN_BASE_BYTES = 2 ** 31;
/**
 * A node with at least this fraction of the highest free space of any node counts as an equally good place for a
 * replica.
 */
const COMPARABLE_SHARE = 0.75;

/** Number of free-space margins that must remain on a node after it gets a replica. */
export type Margins = 0 | 1 | 2;

export function diskBytesFor(bytes: number): number {
  return DISK_BYTES_PER_BYTE * bytes;
}

export class DiskBudget {
  private readonly nodes: ReadonlyMap<NodeId, NodeView>;
  private readonly marginBytesMax: number;
  /** Most free space on any node that accepts replicas. */
  private readonly freeBytesMax: number;
  /** Whether every node that accepts replicas has less than its margin, so that no replica can leave a filling disk. */
  private readonly isTight: boolean;
  private readonly freeing: ReadonlySet<NodeId>;
  /** Expected sizes of the groups that a split or merge is loading. */
  private readonly loading = new Map<GroupId, number>();
  /** Sizes of the replicas that are moving to, or away from, each node. */
  private readonly arriving = new Map<NodeId, number>();
  private readonly leaving = new Map<NodeId, number>();

  /** @param freeing  nodes that have just lost a replica, whose space their reports may not include yet */
  constructor({ nodes, groups, splits, merges = [] }: ClusterView, freeing: ReadonlySet<NodeId>) {
    this.nodes = new Map(nodes.map((view) => [view.node, view]));
    this.freeing = freeing;
    this.marginBytesMax = MARGIN_BASE_BYTES + MARGIN_SHARE * groups.reduce((sum, { bytes }) => sum + bytes, 0);
    const open = nodes.filter(({ health, isDraining, isClosed }) => health === 'live' && !isDraining && !isClosed);
    this.freeBytesMax = Math.max(0, ...open.map(({ node }) => this.availableBytes(node)));
    this.isTight = !open.some(({ node }) => this.fits(node, 0, 1));
    const sizes = new Map(groups.map(({ group, bytes }) => [group, bytes]));
    const sizeOf = ({ group }: Shard): number => sizes.get(group) ?? 0;
    for (const { kept, heirs } of splits) for (const { group } of heirs) this.loading.set(group, sizeOf(kept) / 2);
    for (const { left, right, merged } of merges) this.loading.set(merged.group, sizeOf(left) + sizeOf(right));
    for (const group of groups) {
      const { move, replicas, bytes } = group;
      this.addMove([], move?.from ?? replicas, this.sizeOf(group) - bytes);
      if (move !== null) this.addMove(move.from, move.to, this.sizeOf(group));
    }
  }

  /** The size that the group has, or will have once it is loaded. */
  sizeOf({ group, bytes, isFilled }: GroupView): number {
    return isFilled ? bytes : Math.max(bytes, this.loading.get(group) ?? 0);
  }

  addMove(from: readonly NodeId[], to: readonly NodeId[], bytes: number): void {
    for (const node of to) if (!from.includes(node)) this.arriving.set(node, (this.arriving.get(node) ?? 0) + bytes);
    for (const node of from) if (!to.includes(node)) this.leaving.set(node, (this.leaving.get(node) ?? 0) + bytes);
  }

  /** The node's free space, without what arriving replicas need. Leaving replicas free nothing until they are deleted. */
  availableBytes(node: NodeId): number {
    const { freeBytes = Number.POSITIVE_INFINITY } = this.nodes.get(node)?.disk ?? {};
    return freeBytes - diskBytesFor(this.arriving.get(node) ?? 0);
  }

  fits(node: NodeId, bytes: number, margins: Margins): boolean {
    const leftBytes = this.availableBytes(node) - diskBytesFor(bytes);
    if (leftBytes > margins * this.marginBytes(node)) return true;
    // Without this exception, nodes that share a nearly full disk would never be balanced.
    const isComparable = leftBytes > COMPARABLE_SHARE * this.freeBytesMax;
    return margins === 2 && isComparable && (this.isTight || leftBytes > this.marginBytes(node));
  }

  /**
   * Whether another replica should leave the node. A node that is low on space loses its replicas gradually too, because
   * a burst of unflushed writes can make it so for a moment.
   */
  isFilling(node: NodeId): boolean {
    const { disk, isLowOnSpace = false, health } = this.nodes.get(node) ?? {};
    if (health !== 'live' || this.freeing.has(node)) return false;
    if (isLowOnSpace && !this.leaving.has(node)) return true;
    return disk !== undefined && disk.freeBytes + (this.leaving.get(node) ?? 0) < this.marginBytes(node);
  }

  private marginBytes(node: NodeId): number {
    return Math.min(this.marginBytesMax, MARGIN_SHARE * (this.nodes.get(node)?.disk?.totalBytes ?? 0));
  }
}

export function isLowOnSpace(view: NodeView | undefined): boolean {
  return view?.isLowOnSpace ?? false;
}

/**
 * Returns the voters that are low on disk space, if they keep the group from accepting writes, and otherwise an empty
 * list. Writes need a majority with space.
 */
export function findFullVoters(voters: readonly NodeId[], nodes: ReadonlyMap<NodeId, NodeView>): NodeId[] {
  const low = voters.filter((node) => isLowOnSpace(nodes.get(node)));
  return 2 * low.length >= voters.length ? low : [];
}

/** Returns the groups that reject writes, each with its nodes that are low on disk space. */
export function findFullGroups({ nodes, groups }: ClusterView): { group: GroupId; nodes: NodeId[] }[] {
  if (!nodes.some(isLowOnSpace)) return [];
  const views = new Map(nodes.map((view) => [view.node, view]));
  return groups.flatMap(({ group, replicas, move }) => {
    // During a move, the voters may be the old ones or the new ones.
    const low = (move === null ? [replicas] : [move.from, move.to]).flatMap((voters) => findFullVoters(voters, views));
    return low.length === 0 ? [] : { group, nodes: [...new Set(low)].sort() };
  });
}
