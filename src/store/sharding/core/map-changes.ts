import type { NodeId } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import { equal } from '../../../kernel/data/equal.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { LEASES, type Shard } from '../../api/shard.ts';
import {
  CORE,
  hasHandedOff,
  isSplittingOrMerging,
  lastGroup,
  type Split,
  type StoreMap,
  uniqueInMapOrder,
} from '../map.ts';
import type { CancelTransfer, MapChange, MapUpdate } from '../messages.ts';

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
      const split = { kept: { ...shard, epoch: shard.epoch + 1, to: at }, heirs: [rightShard] };
      const fields = beginSplit(map, change.isCancelable ? { ...split, isCancelable: true } : split, [replicas]);
      return change.isAutomatic ? { ...fields, mergeable: [...(map.mergeable ?? []), at] } : fields;
    }
    case 'splitDone': {
      const split = map.splits.find(({ kept }) => equal(kept, change.kept));
      if (split === undefined) return null;
      const shards = uniqueInMapOrder([...map.shards, split.kept, ...split.heirs]).filter(({ from, to }) => from < to);
      const fields = { shards, splits: map.splits.filter((other) => other !== split) };
      return split.isCancelable ? { ...fields, releases: withReleases(map, [split.kept]) } : fields;
    }
    case 'cancelTransfer':
      return cancelTransfer(map, change);
    case 'released': {
      const releases = map.releases?.filter((shard) => !equal(shard, change.shard)) ?? [];
      return releases.length < (map.releases?.length ?? 0) ? { releases } : null;
    }
    case 'merge':
      return beginMerge(map, change);
    case 'mergeServing': {
      const merge = map.merges?.find(({ merged }) => merged.group === change.group);
      const index = map.shards.findIndex(({ group }) => group === merge?.left.group);
      return merge === undefined || index === -1 ? null : { shards: map.shards.toSpliced(index, 2, merge.merged) };
    }
    case 'mergeWidened': {
      const merge = map.merges?.find(({ merged }) => merged.group === change.group);
      if (map.merges === undefined || merge === undefined || merge.isWidened || !hasHandedOff(map, merge)) return null;
      return { merges: map.merges.map((other) => (other === merge ? { ...merge, isWidened: true } : other)) };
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
  if (merge === undefined || !hasHandedOff(map, merge)) return null;
  return {
    groups: new Map([...map.groups].filter(([id]) => id !== merge.left.group && id !== merge.right.group)),
    merges: merges.filter((other) => other !== merge),
    retiredRevisions: retiredRevisions + revisions,
  };
}

function cancelTransfer(map: StoreMap, change: CancelTransfer): Partial<StoreMap> | null {
  const { group, restartOn: replicas } = change;
  const split = map.splits.find(({ heirs, isCancelable }) => isCancelable && heirs[0]?.group === group);
  if (split !== undefined) {
    const at = split.kept.to;
    const splits = map.splits.filter((other) => other !== split);
    const after = takeBack({ ...map, splits, mergeable: mergeableExcept(map, at) }, [split.kept], change);
    const shard = after.shards.find((one) => one.group === split.kept.group);
    if (replicas === undefined || shard === undefined) return after;
    return { ...after, ...changedFields(after, { type: 'split', shard, at, replicas, isCancelable: true }) };
  }
  const { merges = [], mergeable = [] } = map;
  const merge = merges.find(({ merged }) => merged.group === group);
  if (merge === undefined || hasHandedOff(map, merge)) return null;
  const after = takeBack(
    {
      ...map,
      merges: merges.filter((other) => other !== merge),
      mergeable: merge.isAutomatic ? [...mergeable, merge.right.from] : mergeable,
    },
    [merge.left, merge.right],
    change,
  );
  const [left, right] = after.shards.filter((one) => one.group === merge.left.group || one.group === merge.right.group);
  if (replicas === undefined || left === undefined || right === undefined) return after;
  return { ...after, ...beginMerge(after, { type: 'merge', left, right, replicas, isAutomatic: false }) };
}

/** Deletes the new group of a split or merge, and gives the sources an epoch above that of their handoff. */
function takeBack(map: StoreMap, sources: readonly Shard[], { group, cooldownUntilMs }: CancelTransfer): StoreMap {
  const isSource = (shard: Shard) => sources.some((source) => source.group === shard.group);
  const shards = map.shards.map((shard) => (isSource(shard) ? { ...shard, epoch: shard.epoch + 2 } : shard));
  const cooldowns = new Map([...(map.cooldowns ?? [])].filter(([id]) => map.groups.has(id)));
  if (cooldownUntilMs !== undefined) for (const source of sources) cooldowns.set(source.group, cooldownUntilMs);
  return {
    ...map,
    shards,
    groups: new Map([...map.groups].filter(([id]) => id !== group)),
    usedGroups: lastGroup(map),
    releases: withReleases(map, shards.filter(isSource)),
    cooldowns,
  };
}

/** Adds shards to the map's pending `releases`. A new entry replaces any earlier entry for the same group. */
function withReleases({ releases = [] }: StoreMap, shards: readonly Shard[]): Shard[] {
  return uniqueInMapOrder([...releases, ...shards]);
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
