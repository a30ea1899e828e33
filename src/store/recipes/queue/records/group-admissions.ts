/**
 * Admits the oldest blocked jobs of groups to the queue.
 *
 * An admission compares only the keys of its jobs. Every dispatcher admits a group's oldest job first, so two
 * admissions that rely on the same free slot conflict on that job. Producers conflict only with the nested transaction
 * of `afterCheck`, which fails independently.
 */
import { assert } from '../../../../kernel/assert.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import type { Clock } from '../../../client/kv/clock.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { keysRead, type OperationResult } from '../../../client/kv/results.ts';
import { isInFuture, parseMicros, sortableTimestamp, wallMicros } from '../../names.ts';
import { commitEach, firstKeys } from '../batches.ts';
import { isDebounceGroup } from './debounce-keys.ts';
import { LAST_LANE, lanePrefix, placeInGroup, timeIn } from './groups.ts';
import { type JobKeys, waitingPosition } from './job-keys.ts';
import { type Candidate, type QueueHead, toCandidate } from './queue-head.ts';

/** Maximum number of jobs that one group admits in one transaction. */
const ADMISSIONS_MAX = 8;
/**
 * Maximum number of jobs with the same revision that are read to break ties, because etcd's sort by revision is not
 * stable.
 */
const TIES_MAX = 128;

/** A group as it was read at `revision`. */
export interface GroupState {
  readonly name: string;
  readonly revision: number;
  /** Number of free slots. Negative if the group has more admitted jobs than its concurrency allows. */
  readonly freeSlots: number;
  /** The position of the job that was admitted last, and the revision of its admission. */
  readonly lastMicros: number;
  readonly lastRevision: number;
  /** The oldest blocked jobs, oldest first. */
  readonly blocked: readonly KeyValue[];
  /** Whether more jobs may be blocked. */
  readonly hasMore: boolean;
}

export interface GroupsRead {
  readonly groups: readonly GroupState[];
  /**
   * Whether the key `groupsChecked` exists. It must exist before a job is admitted, so that a watch can see its
   * deletion.
   */
  readonly hasCheckedKey: boolean;
}

/** An admitted job, with its new state and position. Its key and revision are still those under `blocked/`. */
export interface Admission extends Candidate {
  readonly slot: Operation;
}

/**
 * Reads the slots and oldest blocked jobs of each group.
 * @param concurrency  the workers' `groupConcurrency`. If undefined, the value stored in each group's oldest blocked
 * job applies.
 */
export async function readGroups(
  store: KeyValueStore,
  keys: JobKeys,
  names: readonly string[],
  concurrency: number | undefined,
): Promise<GroupsRead> {
  const slotCount = (group: string, oldest?: KeyValue): number => {
    if (isDebounceGroup(group)) return 1;
    return concurrency ?? (oldest && keys.readLeniently(oldest).progress.producer?.groupConcurrency) ?? 1;
  };
  const lane = (group: string, number: number) => ({ prefix: lanePrefix(keys, group, number) });
  const read = (group: string, limit: number, laterLanes: readonly Operation[]): Operation => {
    const slots = op.get({ prefix: keys.slots(group) }, { limit: 1, sortBy: 'value', order: 'descend' });
    return op.txn({ success: [slots, firstKeys(lane(group, 0), limit), ...laterLanes] });
  };
  const quickLimit = (group: string): number => Math.min(slotCount(group), ADMISSIONS_MAX);
  // The later lanes are empty unless a producer's clock is behind, so at first one read covers them all.
  const quickRead = (group: string): Operation =>
    read(group, quickLimit(group), [firstKeys({ from: lanePrefix(keys, group, 1), to: `${keys.blocked(group)}~` }, 1)]);
  const fullRead = (group: string): Operation =>
    read(group, ADMISSIONS_MAX, [
      ...Array.from({ length: LAST_LANE - 1 }, (_, index) => firstKeys(lane(group, index + 1), ADMISSIONS_MAX)),
      firstKeys(lane(group, LAST_LANE), ADMISSIONS_MAX + TIES_MAX, { sortBy: 'create' }),
    ]);
  const toGroup = (name: string, result: OperationResult | undefined, limit: number) => {
    const { revision, results } = nestedRead(result);
    const [slots, ...lanes] = results;
    const found = lanes.flatMap(keysRead).sort((a, b) => byPlace(keys, a, b));
    const count = slotCount(name, found[0]);
    // Stop at the first job with a different group concurrency, and leave it for the next check.
    const other = found.slice(0, limit).findIndex((kv, index) => index > 0 && slotCount(name, kv) !== count);
    return {
      name,
      revision,
      freeSlots: count - (slots?.type === 'get' ? slots.count : 0),
      lastMicros: Number(keysRead(slots)[0]?.valueText) || 0,
      lastRevision: keysRead(slots)[0]?.modRevision ?? 0,
      blocked: found.slice(0, other < 0 ? limit : other),
      hasMore: found.length >= limit || other >= 0,
      needsFullRead: keysRead(lanes.at(-1)).length > 0 || limit < Math.min(count, ADMISSIONS_MAX),
    };
  };

  const quick = await commitEach(store, [...names.map(quickRead), op.get(keys.groupsChecked)]);
  const groups = new Map(names.map((name, index) => [name, toGroup(name, quick[index], quickLimit(name))]));
  const again = names.filter((name) => groups.get(name)?.needsFullRead);
  const full = await commitEach(store, again.map(fullRead));
  for (const [index, name] of again.entries()) groups.set(name, toGroup(name, full[index], ADMISSIONS_MAX));
  return { groups: [...groups.values()], hasCheckedKey: keysRead(quick.at(-1)).length > 0 };
}

/**
 * Admits up to `count` blocked jobs of a group. They go to the end of the queue, so that groups are served round-robin.
 */
export function admit(clock: Clock, keys: JobKeys, head: QueueHead, group: GroupState, count: number): Admission[] {
  // A slot stores its job's position, so that the next job is queued behind it despite clock skew between dispatchers.
  let micros = group.lastMicros;
  const lastWaiting = head.waiting.at(-1);
  const lastWaitingMicros = (): number => (lastWaiting ? microsIn(keys.parse(lastWaiting.keyText).ownerOrTime) : 0);
  return group.blocked.slice(0, Math.max(0, count)).map((kv) => {
    const job = toCandidate(keys, kv);
    const { dueMicros = 0, priority } = job.progress;
    micros = Math.max(micros + 1, endOfQueue(clock, microsIn(job.ownerOrTime), lastWaitingMicros));
    const isDelayed = dueMicros > 0 && dueMicros > wallMicros(clock);
    return {
      ...job,
      state: isDelayed ? 'delayed' : 'waiting',
      ownerOrTime: isDelayed ? sortableTimestamp(dueMicros) : waitingPosition(micros, priority),
      progress: { ...job.progress, group: group.name, dueMicros: undefined },
      slot: op.put(keys.slots(group.name) + job.id, String(micros)),
    };
  });
}

/** Returns the writes that enqueue an admitted job that no worker claims immediately. They do not include its slot. */
export function enqueue(keys: JobKeys, { key, state, ownerOrTime, id, progress }: Admission): Operation[] {
  return [op.delete(key), ...keys.putIndexed(state, ownerOrTime, id, progress)];
}

/**
 * Returns the writes that maintain the invariant of `groups.ts` after a check of a group.
 * @param left  the group's state after the admissions: `noJob` if no job is blocked, else `noSlot` if no slot is free,
 * else `both`
 * @param newRequest  the check request for a slot that the same transaction frees, if any
 */
export function afterCheck(
  keys: JobKeys,
  { name, revision }: GroupState,
  left: 'noSlot' | 'noJob' | 'both',
  hasRequest: boolean,
  newRequest: readonly Operation[],
): readonly Operation[] {
  if (left === 'both') return newRequest;
  if (left === 'noSlot' && !hasRequest) return [];
  // A producer writes no check request if one exists. So if a request must stay while a slot is free, renew it:
  // otherwise a concurrent check that saw the slot taken could delete it.
  const unchanged = left === 'noJob' ? keys.blocked(name) : keys.groupRequests(name);
  const compares = [compare.modRevision({ prefix: unchanged }).lessThan(revision + 1)];
  return [op.txn({ compares, success: [op.delete({ prefix: keys.groupRequests(name) })], failure: newRequest })];
}

/**
 * Returns the position at the end of the queue. If a job's own time is in the future, so are its producer's other jobs,
 * and a wall-clock position would overtake them all.
 */
function endOfQueue(clock: Clock, addedMicros: number, lastWaitingMicros: () => number): number {
  const micros = wallMicros(clock);
  return isInFuture(addedMicros, micros) ? Math.max(addedMicros, lastWaitingMicros() + 1) : micros;
}

function nestedRead(result: OperationResult | undefined): Extract<OperationResult, { type: 'txn' }> {
  assert(result?.type === 'txn', `the read of a group has a result of type ${result?.type}`);
  return result;
}

function byPlace(keys: JobKeys, a: KeyValue, b: KeyValue): number {
  const [first, second] = [placeInGroup(keys, a), placeInGroup(keys, b)];
  return first < second ? -1 : Number(first > second);
}

function microsIn(position: string): number {
  return parseMicros(timeIn(position)) || 0;
}
