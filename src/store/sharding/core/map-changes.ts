import type { NodeId } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import { equal } from '../../../kernel/data/equal.ts';
import { MAX_KEY } from '../../../kernel/storage.ts';
import { LEASES, type Shard } from '../../api/shard.ts';
import { CORE, isSplittingOrMerging, lastGroup, type Split, type StoreMap, uniqueInMapOrder } from '../map.ts';
import type { MapChange, MapUpdate } from '../messages.ts';

/** Returns the changed map. Returns the same map if the change does not apply, as with a late duplicate. */
export function applyMapChange(map: StoreMap, change: MapChange): StoreMap {
  const fields = changedFields(map, change);
  return fields === null ? map : { ...map, ...fields, version: map.version + 1 };
}

function changedFields(map: StoreMap, change: MapChange): Partial<StoreMap> | null {
  switch (change.type) {
    case 'amend':
      return change.version === map.version ? applyUpdate(map, change) : null;
    case 'grow': {
      if (map.groups.size > 0 || change.replicas.length === 0) return null;
      const heirs = [LEASES, ...firstShards(change.bounds, change.replicas.length - 1)];
      const fields = beginSplit(map, { kept: { ...LEASES, group: CORE }, heirs }, change.replicas);
      return change.isAutomatic && change.bounds !== 'hashed' ? { ...fields, mergeable: change.bounds } : fields;
    }
    case 'split': {
      const { shard, at, replicas } = change;
      if (!isFree(map, shard) || shard.partition !== null || at <= shard.from || at >= shard.to) return null;
      const rightShard = { ...shard, group: lastGroup(map) + 1, epoch: 1, from: at };
      const fields = beginSplit(map, { kept: { ...shard, epoch: shard.epoch + 1, to: at }, heirs: [rightShard] }, [
        replicas,
      ]);
      return change.isAutomatic ? { ...fields, mergeable: [...(map.mergeable ?? []), at] } : fields;
    }
    case 'splitDone': {
      const split = map.splits.find(({ kept }) => equal(kept, change.kept));
      if (split === undefined) return null;
      const shards = uniqueInMapOrder([...map.shards, split.kept, ...split.heirs]).filter(({ from, to }) => from < to);
      return { shards, splits: map.splits.filter((other) => other !== split) };
    }
    case 'merge':
      return beginMerge(map, change);
    case 'mergeServing': {
      const merge = map.merges?.find(({ merged }) => merged.group === change.group);
      const index = map.shards.findIndex(({ group }) => group === merge?.left.group);
      return merge === undefined || index === -1 ? null : { shards: map.shards.toSpliced(index, 2, merge.merged) };
    }
    case 'mergeDone':
      return endMerge(map, change);
    default:
      return change satisfies never;
  }
}

/** Whether the shard is current, and may start a split or a merge. */
function isFree(map: StoreMap, shard: Shard): boolean {
  return map.shards.some((one) => equal(one, shard)) && !isSplittingOrMerging(map, shard.group);
}

function beginMerge(
  map: StoreMap,
  { left, right, replicas, isAutomatic }: MapChange & { type: 'merge' },
): Partial<StoreMap> | null {
  if (!isFree(map, left) || !isFree(map, right) || left.partition !== null || left.to !== right.from) return null;
  // An operator may have pinned the boundary since the placer proposed the merge.
  if (isAutomatic && !map.mergeable?.includes(right.from)) return null;
  const merged = { ...left, group: lastGroup(map) + 1, epoch: 1, to: right.to };
  return {
    groups: withNewGroups(map, [merged], [replicas]),
    merges: [...(map.merges ?? []), { left, right, merged, isAutomatic }],
    mergeable: mergeableExcept(map, right.from),
  };
}

function endMerge(map: StoreMap, { group, revisions }: MapChange & { type: 'mergeDone' }): Partial<StoreMap> | null {
  const { merges = [], retiredRevisions = 0 } = map;
  const merge = merges.find(({ merged }) => merged.group === group);
  if (merge === undefined || map.shards.every((shard) => shard.group !== group)) return null;
  return {
    groups: new Map([...map.groups].filter(([id]) => id !== merge.left.group && id !== merge.right.group)),
    merges: merges.filter((other) => other !== merge),
    retiredRevisions: retiredRevisions + revisions,
  };
}

function mergeableExcept({ mergeable = [] }: StoreMap, boundary: string): string[] {
  return mergeable.filter((other) => other !== boundary);
}

function applyUpdate(map: StoreMap, { settings, draining, moves, moved, pinned }: MapUpdate): Partial<StoreMap> {
  const groups = new Map(map.groups);
  const version = map.version + 1;
  for (const [group, { to, why }] of moves ?? []) {
    const before = groups.get(group);
    if (before === undefined) continue;
    const move = { from: before.move?.from ?? before.replicas, to, why };
    groups.set(group, { ...before, replicas: [...new Set([...before.replicas, ...to])], move, version });
  }
  for (const group of moved ?? []) {
    const before = groups.get(group);
    if (before?.move) groups.set(group, { ...before, replicas: before.move.to, move: null, version });
  }
  return {
    groups,
    settings: settings ?? map.settings,
    draining: draining ?? map.draining,
    ...(pinned !== undefined && { mergeable: mergeableExcept(map, pinned) }),
  };
}

function firstShards(bounds: readonly string[] | 'hashed', count: number): Shard[] {
  return Array.from({ length: count }, (_, index) => {
    const shard = { group: LEASES.group + 1 + index, epoch: 1 };
    if (bounds === 'hashed') return { ...shard, from: '', to: MAX_KEY, partition: { index, count } };
    return { ...shard, from: bounds[index - 1] ?? '', to: bounds[index] ?? MAX_KEY, partition: null };
  });
}

function beginSplit(map: StoreMap, split: Split, replicas: readonly (readonly NodeId[])[]): Partial<StoreMap> {
  return { groups: withNewGroups(map, split.heirs, replicas), splits: [...map.splits, split] };
}

function withNewGroups(
  map: StoreMap,
  shards: readonly Shard[],
  replicas: readonly (readonly NodeId[])[],
): StoreMap['groups'] {
  const placed = shards.map(({ group }, at) => {
    const initialVoters = replicas[at];
    assert(initialVoters !== undefined, () => `new group ${group} must have a list of replicas`);
    return [group, { replicas: initialVoters, initialVoters, move: null, version: map.version + 1 }] as const;
  });
  return new Map([...map.groups, ...placed]);
}
