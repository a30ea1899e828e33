/**
 * Finds the jobs of one group. Blocked jobs and slots are stored by group, and the index leads from a slot to its job,
 * unless a worker holds the job. So only the failed jobs, and a list of the active ones, need a scan of other groups' jobs.
 */
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op } from '../../../client/kv/operations.ts';
import type { CallOptions, ReadOptions } from '../../../client/kv/options/call-options.ts';
import { keysRead } from '../../../client/kv/results.ts';
import { scan } from '../../../client/kv/scan.ts';
import { LAST_LANE, lanePrefix, placeInGroup } from '../records/groups.ts';
import type { JobKeys, JobState } from '../records/job-keys.ts';
import { inOrder } from '../records/queue-head.ts';
import { retryIfCompacted } from './find-job.ts';
import { merge } from './merge.ts';

/** A group's admitted jobs, at one revision. */
interface AdmittedJobs {
  /** State keys of the group's admitted jobs that are waiting, in order. `delayed` has those that are delayed. */
  readonly waiting: readonly KeyValue[];
  readonly delayed: readonly KeyValue[];
  readonly activeCount: number;
  readonly revision: number;
}

export function readAdmittedJobs(
  store: KeyValueStore,
  keys: JobKeys,
  group: string,
  options: ReadOptions,
): Promise<AdmittedJobs> {
  return retryIfCompacted(async () => {
    const prefix = keys.slots(group);
    const { results, revision } = await store.commit({ success: [op.get({ prefix }, { keysOnly: true })] }, options);
    const getExisting = async (wanted: readonly string[]): Promise<KeyValue[]> =>
      (await store.getMany(wanted, { ...options, revision })).filter((kv) => kv !== null);
    const ids = keysRead(results[0]).map(({ keyText }) => keyText.slice(prefix.length));
    const indexes = await getExisting(ids.map((id) => keys.index(id)));
    const unclaimed = inOrder(keys, await getExisting(indexes.map((index) => keys.indexed(index))));
    const { waiting = [], delayed = [] } = Object.groupBy(unclaimed, ({ keyText }) => keys.parse(keyText).state);
    return { waiting, delayed, activeCount: ids.length - unclaimed.length, revision };
  });
}

export function countUnfinishedJobs(
  store: KeyValueStore,
  keys: JobKeys,
  group: string,
  options: ReadOptions,
): Promise<Record<Exclude<JobState, 'failed'>, number>> {
  return retryIfCompacted(async () => {
    const { waiting, delayed, activeCount, revision } = await readAdmittedJobs(store, keys, group, options);
    const blockedCount = await store.count({ prefix: keys.blocked(group) }, { ...options, revision });
    return { waiting: waiting.length + blockedCount, delayed: delayed.length, active: activeCount };
  });
}

export async function countFailedJobs(
  store: KeyValueStore,
  keys: JobKeys,
  group: string,
  options: ReadOptions,
): Promise<number> {
  let count = 0;
  for await (const _ of groupStateKeys(store, keys, group, 'failed', options)) count += 1;
  return count;
}

/** Yields the state keys of a group's jobs in one state. Waiting jobs come in the order in which they will start. */
export async function* groupStateKeys(
  store: KeyValueStore,
  keys: JobKeys,
  group: string,
  state: JobState,
  options: CallOptions,
): AsyncGenerator<KeyValue> {
  if (state === 'active' || state === 'failed') {
    for await (const kv of scan(store, keys.newerStateKeys(state), options))
      if (keys.readLeniently(kv).progress.group === group) yield kv;
    return;
  }
  const admitted = (await readAdmittedJobs(store, keys, group, options))[state];
  yield* admitted;
  if (state === 'delayed') return;
  const idOf = ({ keyText }: KeyValue): string => keys.parse(keyText).id;
  // Deduplicate: an admitted job of a paused group may have moved back to the blocked jobs since it was listed.
  const listed = new Set(admitted.map(idOf));
  const lanes = Array.from({ length: LAST_LANE + 1 }, (_, lane) =>
    scan(store, { prefix: lanePrefix(keys, group, lane) }, options),
  );
  for await (const kv of merge(lanes, (each) => placeInGroup(keys, each))) if (!listed.has(idOf(kv))) yield kv;
}
