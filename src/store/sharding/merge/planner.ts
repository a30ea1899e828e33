import type { GroupId } from '../../api/shard.ts';
import { isSplittingOrMerging, type StoreMap } from '../map.ts';
import type { MapChange } from '../messages.ts';
import { hasEnoughVoters } from '../placement/admin-requests.ts';
import type { ClusterView, Layout } from '../placement/layout.ts';
import type { GroupView } from '../placement/messages.ts';
import { DEFAULT_MERGE_AFTER_MS } from '../placement/settings.ts';

/**
 * Two ranges merge only if their sum is within this fraction of the split thresholds. The merged range must therefore
 * grow fourfold before it splits, and the halves of a split must shrink as much before they merge.
 */
const SPLIT_THRESHOLD_SHARE = 1 / 4;

/**
 * Chooses automatic merges for the placer. Its state is not logged, so its timers restart when the core gets a new
 * leader.
 */
export class MergePlanner {
  /** For each boundary between two small, idle ranges: the time since which both have been small and idle. */
  sinceMs: Map<string, number> = new Map();

  /**
   * @param busy  groups that must not merge now, such as those for which the placer is about to propose a split or a move
   * @param blockedMerges  number of merges that wait for a group that is down, and so do not count against the limit
   */
  plan(
    map: StoreMap,
    view: ClusterView,
    layout: Layout,
    busy: ReadonlySet<GroupId>,
    nowMs: number,
    blockedMerges = 0,
  ): MapChange[] {
    const { splitBytes, splitLoad, movesMax, mergeAfterMs = DEFAULT_MERGE_AFTER_MS } = view.settings;
    const mergeable = new Set(mergeAfterMs === 0 ? [] : map.mergeable);
    const groups = new Map(view.groups.map((group) => [group.group, group]));
    const taken = new Set(busy);
    const isReady = ({ group, leader, isFilled, move, replicas }: GroupView) =>
      leader !== null &&
      isFilled &&
      move === null &&
      layout.hasQuorum({ group, move, replicas }) &&
      !taken.has(group) &&
      !isSplittingOrMerging(map, group);
    const before = this.sinceMs;
    this.sinceMs = new Map();
    const changes: MapChange[] = [];
    for (const [index, right] of map.shards.entries()) {
      const left = map.shards[index - 1];
      if (left === undefined || !mergeable.has(right.from)) continue;
      const pair = [left, right].flatMap(({ group }) => groups.get(group) ?? []);
      const sum = (of: 'bytes' | 'load') => pair.reduce((total, group) => total + group[of], 0);
      if (sum('bytes') > SPLIT_THRESHOLD_SHARE * splitBytes || sum('load') > SPLIT_THRESHOLD_SHARE * splitLoad)
        continue;
      const sinceMs = before.get(right.from) ?? nowMs;
      this.sinceMs.set(right.from, sinceMs);
      if (nowMs - sinceMs < mergeAfterMs || layout.isOutage) continue;
      if ((map.merges?.length ?? 0) - blockedMerges + changes.length >= movesMax || !pair.every(isReady)) continue;
      const replicas = layout.placeNewGroup(sum('bytes'));
      if (!hasEnoughVoters(replicas, view)) continue;
      changes.push({ type: 'merge', left, right, replicas, isAutomatic: true });
      taken.add(left.group).add(right.group);
    }
    return changes;
  }
}
