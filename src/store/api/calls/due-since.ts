/**
 * Finds since when a queue has had a job that a worker could start. Only workers move jobs, so without one, such a job
 * can be in any state but `failed`:
 *
 * | The job is | It is due since |
 * | --- | --- |
 * | Waiting | The time in its position, which is the due time for a job that was delayed |
 * | Waiting again after an interrupted attempt | That attempt, because its position has the time at which it was added |
 * | Delayed | Its due time, once that has passed |
 * | Blocked, and first in a group that has no admitted job | It was added, or its due time once that has passed |
 * | Active, in a queue without workers | The start of its attempt, because nothing records when the worker was lost |
 *
 * A job of a paused group is never due.
 */

import { RangeRequest } from '../kv_pb.ts';
import { isFrontRank, type ParsedStateKey, type QueueKeys, rankOf } from '../queue-keys.ts';
import { successor } from '../span.ts';
import { type JobProgress, readProgressLeniently } from './job-record.ts';
import { timeMs } from './job-time.ts';
import { keysBelow, type RangeResult, type ReadRanges } from './read-ranges.ts';

/**
 * Limits on reading job values: the jobs per range, and the ranges of jobs that were requeued at the front. They are
 * small, because a value can take tens of kilobytes.
 */
const JOBS_PER_RANGE = 16;
const FRONT_RANGES_MAX = 4;
const GROUPS_PER_PAGE = 32;
const GROUP_PAGES_MAX = 16;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

interface Backlog {
  /** The first state keys of the delayed jobs, of the blocked jobs, and of the waiting jobs of each rank. */
  readonly heads: readonly RangeResult[];
  /** Whether there are active jobs, but no workers. */
  readonly isAbandoned: boolean;
  readonly hasPausedGroups: boolean;
}

/**
 * Returns the wall-clock time since which a job has been due, or null if no job is due. A producer's clock skew can put
 * that time after `nowMs`.
 */
export async function findDueSinceMs(
  read: ReadRanges,
  keys: QueueKeys,
  { heads, isAbandoned, hasPausedGroups }: Backlog,
  nowMs: number,
): Promise<number | null> {
  // A job's group is only in its value, so keys that may belong to a paused group are read again with their values.
  const withGroups = (['waiting', 'delayed'] as const).map((state) => keys.newerStateKeys(state).prefix);
  const unsure = hasPausedGroups ? withGroups : [];
  const texts = heads.flatMap(({ kvs }) => kvs.map(({ key }) => decoder.decode(key)));
  const jobs = texts
    .filter((text) => !unsure.some((prefix) => text.startsWith(prefix)))
    .map((text) => parseHead(keys, text));
  const admitted = jobs
    .filter(({ isBlocked, state, atMs }) => !isBlocked && (state === 'delayed' ? atMs <= nowMs : Number.isFinite(atMs)))
    .sort((a, b) => a.atMs - b.atMs);
  const fronts = [...new Set(admitted.flatMap(({ front }) => front ?? []))].slice(0, FRONT_RANGES_MAX);
  const abandoned = isAbandoned ? keys.stateRanges('active').map(({ prefix }) => prefix) : [];
  const firstJobs = await readFirstJobs(read, keys, [...fronts, ...abandoned, ...unsure]);
  const due = firstJobs.filter((job) => job.state !== 'delayed' || timeMs(job) <= nowMs);
  const timesMs = [
    ...admitted.filter(({ front }) => front === null || !fronts.includes(front)).map(({ atMs }) => atMs),
    ...dueTimesMs(hasPausedGroups ? await withoutPausedGroups(read, keys, due) : due),
    ...(jobs.some(({ isBlocked }) => isBlocked) ? await readGroupTimesMs(read, keys, nowMs) : []),
  ];
  return timesMs.length === 0 ? null : Math.min(...timesMs);
}

interface Head {
  readonly state: string;
  readonly isBlocked: boolean;
  readonly atMs: number;
  /** For a job that was requeued at the front, the prefix of all state keys with its rank. Otherwise null. */
  readonly front: string | null;
}

function parseHead(keys: QueueKeys, text: string): Head {
  const { state, isBlocked, ownerOrTime } = keys.parse(text);
  const rank = rankOf(ownerOrTime);
  const range = keys.claimable.find(({ prefix }) => text.startsWith(prefix));
  const front = range !== undefined && isFrontRank(rank) ? range.prefix + rank : null;
  return { state, isBlocked, atMs: timeMs({ ownerOrTime }), front };
}

interface Job extends ParsedStateKey {
  readonly progress: JobProgress;
}

/** Returns the first jobs below each prefix. */
async function readFirstJobs(read: ReadRanges, keys: QueueKeys, prefixes: readonly string[]): Promise<Job[]> {
  if (prefixes.length === 0) return [];
  const pages = await read(prefixes.map((prefix) => firstBelow(prefix, JOBS_PER_RANGE)));
  return pages.flatMap((page) => jobsIn(keys, page));
}

async function withoutPausedGroups(read: ReadRanges, keys: QueueKeys, jobs: readonly Job[]): Promise<Job[]> {
  const groups = [...new Set(jobs.flatMap(({ progress }) => progress.group ?? []))];
  const pauses = groups.length === 0 ? [] : await read(groups.map((group) => pauseOf(keys, group)));
  const paused = new Set<string | undefined>(groups.filter((_, at) => pauses[at]?.kvs.length));
  return jobs.filter(({ progress }) => !paused.has(progress.group));
}

/**
 * Returns the due times of blocked jobs that are next in their group, from the first page of groups that has any. Such
 * groups have a pending admission check. Only workers know a group's concurrency, so a group with an admitted job
 * counts as full.
 */
async function readGroupTimesMs(read: ReadRanges, keys: QueueKeys, nowMs: number): Promise<number[]> {
  let request = { ...firstBelow(keys.groupRequests(), GROUPS_PER_PAGE), keysOnly: true };
  for (let pages = 0; pages < GROUP_PAGES_MAX; pages += 1) {
    const [page] = await read([request]);
    const last = page?.kvs.at(-1);
    if (page === undefined || last === undefined) break;
    const groups = [...new Set(page.kvs.map(({ key }) => groupOfRequest(keys, key)))];
    const results = await read([
      ...groups.map((group) => firstBelow(keys.slots(group), 1)),
      ...groups.map((group) => pauseOf(keys, group)),
      ...groups.map((group) => firstBelow(keys.blocked(group), 1)),
    ]);
    const [slots = [], pauses = [], heads = []] = [0, 1, 2].map((part) => results.slice(part * groups.length));
    const unadmitted = heads.filter((_, at) => slots[at]?.kvs.length === 0 && pauses[at]?.kvs.length === 0);
    const timesMs = dueTimesMs(unadmitted.flatMap((head) => jobsIn(keys, head))).filter((atMs) => atMs <= nowMs);
    if (timesMs.length > 0 || !page.more) return timesMs;
    request = { ...request, key: successor(last.key) };
  }
  return [];
}

/**
 * Returns the group of an admission check's key. For a malformed key it returns '', which is not a valid group name.
 */
function groupOfRequest(keys: QueueKeys, key: Uint8Array): string {
  try {
    return decodeURIComponent(decoder.decode(key).slice(keys.groupRequests().length).split('/', 1)[0] ?? '');
  } catch {
    return '';
  }
}

function jobsIn(keys: QueueKeys, { kvs }: RangeResult): Job[] {
  return kvs.map(({ key, value }) => {
    const keyText = decoder.decode(key);
    return { ...keys.parse(keyText), progress: readProgressLeniently({ keyText, valueText: decoder.decode(value) }) };
  });
}

/** Returns for each job the latest time that its state key records. */
function dueTimesMs(jobs: readonly Job[]): number[] {
  return jobs.flatMap((job) => {
    const { dueMicros = 0, startedAtMs = 0, finishedAtMs = 0 } = job.progress;
    const positionMs = job.state === 'active' ? 0 : timeMs(job);
    return Math.max(positionMs, Math.floor(dueMicros / 1_000), startedAtMs, finishedAtMs) || [];
  });
}

function pauseOf(keys: QueueKeys, group: string): RangeRequest {
  return RangeRequest.of({ key: encoder.encode(keys.pausedGroup(group)) });
}

function firstBelow(prefix: string, limit: number): RangeRequest {
  return RangeRequest.of({ ...keysBelow(prefix), limit, uncounted: true });
}
