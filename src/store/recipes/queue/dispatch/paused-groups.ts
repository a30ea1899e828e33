/**
 * Keeps a dispatcher from starting the jobs of paused groups.
 *
 * A step requires that each of its groups is still paused, or still not. Most queues have no paused group, so a dispatcher
 * assumes that until a step fails, and one compare covers all groups.
 *
 * The check of a paused group admits nothing, and deletes the requests. A job that was admitted before the pause returns to
 * its group when it reaches the head of the queue. So a paused group leaves no key that a dispatcher reads or watches.
 */
import type { Compare } from '../../../api/kv_pb.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { keysRead } from '../../../client/kv/results.ts';
import { commitEach, firstKeys } from '../batches.ts';
import { chosenGroup, isDebounceGroup } from '../records/debounce-keys.ts';
import { returnToGroup } from '../records/groups.ts';
import { type JobKeys, move, type StateKey } from '../records/job-keys.ts';
import type { QueueHead } from '../records/queue-head.ts';

/** The paused groups among those in a dispatch step, or null if the queue is assumed to have no paused group. */
export type PausedGroups = ReadonlySet<string> | null;

/** Returns the jobs at the head of the queue that belong to a group. */
export function jobsWithGroup(keys: JobKeys, { waiting }: QueueHead): StateKey[] {
  if (!keys.isQueue) return [];
  const { prefix } = keys.stateKeys('waiting');
  const jobs = waiting.filter(({ keyText }) => !keyText.startsWith(prefix)).map((kv) => keys.readLeniently(kv));
  return jobs.filter(({ progress }) => chosenGroup(progress) !== undefined);
}

/** Reads which of `groups` are paused. Resolves with null if the queue has no paused group at all. */
export async function readPausedGroups(
  store: KeyValueStore,
  keys: JobKeys,
  groups: readonly string[],
): Promise<PausedGroups> {
  const [any, ...each] = await commitEach(store, [
    firstKeys({ prefix: keys.pausedGroup() }, 1),
    ...groups.map((group) => op.get(keys.pausedGroup(group))),
  ]);
  return keysRead(any).length === 0 ? null : new Set(groups.filter((_, index) => keysRead(each[index]).length > 0));
}

export function isInPausedGroup(paused: PausedGroups, { progress: { group } }: StateKey): boolean {
  return paused !== null && group !== undefined && paused.has(group);
}

/** Returns compares that succeed only if each group's pause state still matches `paused`. */
export function arePausesUnchanged(keys: JobKeys, paused: PausedGroups, groups: readonly string[]): Compare[] {
  const chosen = groups.filter((group) => !isDebounceGroup(group));
  if (paused === null) return chosen.length === 0 ? [] : [compare.version({ prefix: keys.pausedGroup() }).equals(0)];
  return [...new Set(chosen)].map((group) => {
    const version = compare.version(keys.pausedGroup(group));
    return paused.has(group) ? version.greaterThan(0) : version.equals(0);
  });
}

/** Moves waiting jobs back to their groups, except where the group has been resumed. */
export function returnPausedJobs(store: KeyValueStore, keys: JobKeys, jobs: readonly StateKey[]): Promise<unknown> {
  const moves = jobs.flatMap((job) => {
    const { group } = job.progress;
    if (group === undefined) return [];
    return move(job, returnToGroup(keys, group, job), compare.version(keys.pausedGroup(group)).greaterThan(0));
  });
  return commitEach(store, moves);
}
