import type { StoreMap } from '../map.ts';
import { MergeTask } from '../merge/merge.ts';
import { ReleaseTask } from '../split/release.ts';
import { SplitTask } from '../split/split.ts';
import type { Task } from './task.ts';

/** Returns a new task for each split, merge and release in progress, under a name that is the same in every version of the map. */
export function transferTasks({ splits, merges = [], releases = [] }: StoreMap): Map<string, Task<unknown>> {
  return new Map<string, Task<unknown>>([
    ...splits.map((split) => [SplitTask.nameOf(split), new SplitTask(split)] as const),
    ...merges.map((merge) => [MergeTask.nameOf(merge), new MergeTask(merge)] as const),
    ...releases.map((shard) => [ReleaseTask.nameOf(shard), new ReleaseTask(shard)] as const),
  ]);
}
