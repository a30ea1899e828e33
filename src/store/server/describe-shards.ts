/** Formats the overview of a sharded store. Shared by `coterie shards` and the member's web page. */
import type { NodeId } from '../../kernel/address.ts';
import { describeKey } from '../api/calls/describe-key.ts';
import { LEASES } from '../api/shard.ts';
import { CORE, type Move, uniqueInMapOrder } from '../sharding/map.ts';
import { Layout } from '../sharding/placement/layout.ts';
import type { GroupView, Overview, WhyNotSplit } from '../sharding/placement/messages.ts';
import { AUTOMATIC_MOVES_OFF } from '../sharding/placement/under-replication.ts';

/** Symbol for each role that a node can have in a group. */
export const SIGNS = {
  leader: '●',
  follower: '○',
  joining: '+',
  leaving: '−',
  unreachable: '✕',
  quarantined: '!',
} as const;
export const LEGEND: string = Object.entries(SIGNS)
  .map(([role, sign]) => `${sign} ${role}`)
  .join('   ');

/** With more nodes than this, each group lists its replicas instead of having a column per node. */
const COLUMNS_MAX = 12;

const REASONS: Readonly<Record<Move['why'], string>> = {
  heal: 'a replica is lost or quarantined',
  drain: 'a node is draining or short of disk space',
  replicas: 'its replica count has changed',
  diversity: 'its replicas share a failure domain',
  balance: 'the load is unbalanced',
  operator: 'an operator requested it',
};

const WHY_NOT_SPLIT: Readonly<Record<WhyNotSplit, string>> = {
  transactions:
    'at least a quarter of its writes would become cross-shard transactions: spread the load over more namespaces, or other prefixes whose keys change together',
  hotKey: 'nearly all of its requests go to one key or range: spread them over more keys',
  movingLoad: 'its requests keep moving to other keys, as with ascending keys: put a tenant or hash first',
  groupLimit: 'the nodes have so many groups that more would add no throughput: add a node',
  automaticSplitsOff: AUTOMATIC_MOVES_OFF,
};

/**
 * Adds up the statistics of all Paxos groups. Groups that own no key range are skipped, because during a split or merge they
 * hold copies of another group's keys, which would count twice.
 */
export function sumGroupStats({ groups }: Overview): Pick<GroupView, 'keys' | 'bytes' | 'load'> {
  const sum = (of: 'keys' | 'bytes' | 'load') =>
    groups.reduce((total, group) => total + (group.shard === null ? 0 : group[of]), 0);
  return { keys: sum('keys'), bytes: sum('bytes'), load: Math.round(sum('load')) };
}

/** Sorts the groups by key range. Groups without a shard come last. */
export function groupsInOrder({ groups }: Overview): GroupView[] {
  const ranks = new Map(
    uniqueInMapOrder(groups.flatMap(({ shard }) => shard ?? [])).map(({ group }, at) => [group, at]),
  );
  return groups.toSorted((a, b) => (ranks.get(a.group) ?? ranks.size) - (ranks.get(b.group) ?? ranks.size));
}

export function describeContents({ group, shard }: GroupView, { merges = [] }: Overview): string {
  const merge = merges.find(({ left, right }) => left.group === group || right.group === group);
  if (shard === null && merge !== undefined) return `merged into ${merge.merged.group}`;
  if (shard === null) return group === LEASES.group ? 'the leases' : 'nothing yet';
  if (shard.partition !== null) return `partition ${shard.partition.index + 1} of ${shard.partition.count}`;
  return `from ${shard.from === '' ? 'the first key' : describeKey(shard.from)}`;
}

/** Returns the table columns that show where each group's replicas are. */
export function replicaColumns(overview: Overview): {
  readonly headers: string[];
  cellsFor(group: GroupView): string[];
} {
  const { nodes } = overview;
  const layout = new Layout(overview);
  const signFor = (view: GroupView, node: NodeId): string => {
    if (layout.isUsable(node, view.group)) return SIGNS[roleIn(node, view)];
    return layout.isQuarantined(node, view.group) ? SIGNS.quarantined : SIGNS.unreachable;
  };
  if (nodes.length > COLUMNS_MAX)
    return {
      headers: ['REPLICAS'],
      cellsFor: (group) => [group.replicas.map((node) => `${signFor(group, node)} ${node}`).join('  ')],
    };
  const headers = nodes.map(({ node }) => node).sort();
  return {
    headers,
    cellsFor: (group) => headers.map((node) => (group.replicas.includes(node) ? signFor(group, node) : '·')),
  };
}

function roleIn(node: NodeId, { move, leader }: GroupView): keyof typeof SIGNS {
  if (move?.from.includes(node) === false) return 'joining';
  if (move?.to.includes(node) === false) return 'leaving';
  return node === leader ? 'leader' : 'follower';
}

/** Describes each split, merge and move in progress. Includes no keys, because the reader may lack permission to see them. */
export function describeChanges({ groups, splits, merges = [] }: Overview): string[] {
  const splitting = splits.map(({ kept, heirs }) =>
    kept.group === CORE
      ? `the store is being sharded: its keys and leases are being copied to ${heirs.length} groups`
      : `group ${kept.group} is splitting: its upper keys are being copied to group ${heirs.map(({ group }) => group).join(', ')}`,
  );
  const merging = merges.map(({ left, right, merged, isAutomatic }) =>
    groups.every(({ shard }) => shard?.group !== left.group)
      ? `groups ${left.group} and ${right.group} have merged into group ${merged.group}, and are deleted once their transactions have finished`
      : `groups ${left.group} and ${right.group} are merging into group ${merged.group}, because ${isAutomatic ? 'they are small and idle' : REASONS.operator}`,
  );
  const moving = groups.flatMap(({ group, move }) =>
    move === null
      ? []
      : `group ${group} is moving from ${move.from.toSorted().join(' ')} to ${move.to.toSorted().join(' ')}, because ${REASONS[move.why]}`,
  );
  return [...splitting, ...merging, ...moving];
}

/**
 * Explains why each shard whose load is above the split threshold is not split. Includes no keys, like
 * `describeChanges`.
 */
export function describeBusyShards(overview: Overview): string[] {
  return groupsInOrder(overview).flatMap(({ group, whyNotSplit }) =>
    whyNotSplit === undefined ? [] : `group ${group} is busy but is not split, because ${WHY_NOT_SPLIT[whyNotSplit]}`,
  );
}
