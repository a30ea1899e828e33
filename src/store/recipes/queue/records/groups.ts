/**
 * Job groups, which give per-key ordering. The jobs of a group wait under `x/blocked/`, and at most `concurrency` of
 * them are admitted to the queue at a time. An admitted job holds a slot until it completes, is cancelled or fails
 * permanently.
 *
 * Invariant: a group with a blocked job has no free slot, or is paused, or has a pending check request, or
 * `groupsChecked` is not `CHECKED`. The group of a debounce key has one slot, whatever the `concurrency`.
 *
 * A job in a group has priority 0, which takes effect only once it is admitted.
 */

import { type JobProgress, progressFormat } from '../../../api/calls/job-record.ts';
import type { Compare, Operation } from '../../../api/kv_pb.ts';
import { rankOf } from '../../../api/queue-keys.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { sortableTimestamp } from '../../names.ts';
import { frontPosition, type JobKeys, type StateKey } from './job-keys.ts';

/**
 * Index of a group's last lane. A lane is a time-ordered list of blocked jobs, and each producer whose clock lags the
 * others needs one more.
 */
export const LAST_LANE = 4;
export const CHECKED = 'checked';
const REVISION_DIGITS = String(Number.MAX_SAFE_INTEGER).length;

/**
 * Returns the writes that append a job to its group. They need no read, so they can be part of any transaction.
 * @param lastLane  0 if the transaction itself requires `hasNoLaterTime` of the first lane
 */
export function appendToGroup(
  keys: JobKeys,
  group: string,
  id: string,
  progress: JobProgress,
  micros: number,
  lastLane: number = LAST_LANE,
): Operation[] {
  const value = progressFormat.write(progress);
  const time = sortableTimestamp(micros);
  const intoLane = (lane: number): Operation[] => {
    const prefix = lanePrefix(keys, group, lane);
    const success = keys.withIndex(id, op.put(`${prefix}${time}/${id}`, value));
    if (lane === lastLane) return success;
    return [op.txn({ compares: [hasNoLaterTime(prefix, micros)], success, failure: intoLane(lane + 1) })];
  };
  const requests = keys.groupRequests(group);
  const hasNoRequest = compare.version({ prefix: requests }).equals(0);
  return [...intoLane(0), op.txn({ compares: [hasNoRequest], success: [op.put(requests + id, '')] })];
}

/** Returns a compare that succeeds if the lane with this prefix has no job at or after `micros`. */
export function hasNoLaterTime(prefix: string, micros: number): Compare {
  return compare.version({ from: prefix + sortableTimestamp(micros), to: `${prefix}~` }).equals(0);
}

/** Returns the state key for a job of a group that is known to have no blocked job. */
export function firstBlockedKey(keys: JobKeys, group: string, id: string, micros: number): string {
  return `${lanePrefix(keys, group, 0)}${sortableTimestamp(micros)}/${id}`;
}

/**
 * Returns the writes that put an admitted job ahead of the blocked jobs of its group, and free its slot. The job goes to the
 * front of the first lane, where a worker of 0.10 finds it too.
 */
export function returnToGroup(keys: JobKeys, group: string, { id, ownerOrTime, progress }: StateKey): Operation[] {
  const key = `${lanePrefix(keys, group, 0)}${frontPosition(timeIn(ownerOrTime))}/${id}`;
  return [op.delete(keys.slots(group) + id), ...keys.withIndex(id, op.put(key, progressFormat.write(progress)))];
}

/**
 * Returns the sort key of a group's blocked job: jobs moved back by a pause come first, then the others in commit
 * order.
 */
export function placeInGroup(keys: JobKeys, { keyText, createRevision }: KeyValue): string {
  const { ownerOrTime } = keys.parse(keyText);
  const hasReturned = rankOf(ownerOrTime).endsWith(`:0_${frontPosition('')}`);
  return String(hasReturned ? 0 : createRevision).padStart(REVISION_DIGITS, '0') + timeIn(ownerOrTime);
}

export function timeIn(position: string): string {
  return position.slice(rankOf(position).length);
}

/**
 * Ensures that the key `groupsChecked` exists, so that its deletion can wake a dispatcher. A producer needs this when
 * it blocks a job behind one that no dispatcher admitted. If no job is blocked, the key is created as `CHECKED`,
 * because there is nothing to repair.
 */
export function keepGroupsChecked(keys: JobKeys): Operation {
  const key = keys.groupsChecked;
  const create = volunteerForRepair(keys, '');
  const hasNoBlockedJob = compare.version({ prefix: keys.blocked() }).equals(0);
  const check = op.txn({ compares: [hasNoBlockedJob], success: [op.put(key, CHECKED)], failure: [create] });
  return op.txn({ compares: [compare.value(key).equals(CHECKED)], failure: [check] });
}

/**
 * Returns the writes that free a job's slot in its group, if it has one.
 * @param isStoreFull  whether the store is over its quota, so that the writes must all be deletes
 */
export function leaveGroup(keys: JobKeys, job: StateKey, isStoreFull: boolean = false): Operation[] {
  const { group } = job.progress;
  if (group === undefined || job.isBlocked || job.state === 'failed') return [];
  const worker = job.state === 'active' ? job.ownerOrTime : '';
  const request = isStoreFull ? op.delete(keys.groupsChecked) : requestCheck(keys, group, job.id, worker);
  return [op.delete(keys.slots(group) + job.id), request];
}

/**
 * Requests a check of a group after a job has freed its slot.
 * @param worker  the worker that finished the job, if any. It has a free slot, so it gets the first turn.
 */
export function requestCheck(keys: JobKeys, group: string, id: string, worker: string): Operation {
  return op.put(keys.groupRequests(group) + id, worker);
}

/** Creates `groupsChecked` with a worker's name, unless it exists. That worker's dispatcher then repairs the groups. */
export function volunteerForRepair({ groupsChecked }: JobKeys, worker: string): Operation {
  return op.txn({ compares: [compare.version(groupsChecked).equals(0)], success: [op.put(groupsChecked, worker)] });
}

/** Returns the groups of a page of requests or blocked jobs, which start with `prefix`. It skips malformed keys. */
export function groupsIn(page: readonly KeyValue[], prefix: string): string[] {
  const encoded = new Set(page.map(({ keyText }) => keyText.slice(prefix.length).split(/[:/]/, 1)[0] ?? ''));
  return [...encoded].flatMap((name) => {
    try {
      return decodeURIComponent(name);
    } catch {
      return [];
    }
  });
}

export function lanePrefix(keys: JobKeys, group: string, lane: number): string {
  return `${keys.blocked(group)}${lane}_`;
}
