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
 */

import { RangeRequest } from '../kv_pb.ts';
import { isFrontRank, type QueueKeys, rankOf } from '../queue-keys.ts';
import { successor } from '../span.ts';
import { readProgressLeniently } from './job-record.ts';
import { timeMs } from './job-time.ts';
import { keysBelow, type RangeResult, type ReadRanges } from './read-ranges.ts';

/** Values can take tens of kilobytes, so few are read: those of this many jobs in each of this many ranges. */
const JOBS_PER_RANGE = 16;
const FRONT_RANGES_MAX = 4;
const GROUPS_PER_PAGE = 32;
const GROUP_PAGES_MAX = 16;
const decoder = new TextDecoder();

interface Backlog {
  /** The first state keys of the delayed jobs, of the blocked jobs, and of the waiting jobs of each rank. */
  readonly heads: readonly RangeResult[];
  /** Whether there are active jobs, but no workers. */
  readonly isAbandoned: boolean;
}

/** Returns a wall-clock time, or null if no job is due. A producer's clock can put it after `nowMs`. */
export async function findDueSinceMs(
  read: ReadRanges,
  keys: QueueKeys,
  { heads, isAbandoned }: Backlog,
  nowMs: number,
): Promise<number | null> {
  const jobs = heads.flatMap(({ kvs }) => kvs.map(({ key }) => parseHead(keys, key)));
  const admitted = jobs
    .filter(({ isBlocked, state, atMs }) => !isBlocked && (state === 'delayed' ? atMs <= nowMs : Number.isFinite(atMs)))
    .sort((a, b) => a.atMs - b.atMs);
  const fronts = [...new Set(admitted.flatMap(({ front }) => front ?? []))].slice(0, FRONT_RANGES_MAX);
  const abandoned = isAbandoned ? keys.stateRanges('active').map(({ prefix }) => prefix) : [];
  const timesMs = [
    ...admitted.filter(({ front }) => front === null || !fronts.includes(front)).map(({ atMs }) => atMs),
    ...(await readDueTimesMs(read, keys, [...fronts, ...abandoned])),
    ...(jobs.some(({ isBlocked }) => isBlocked) ? await readGroupTimesMs(read, keys, nowMs) : []),
  ];
  return timesMs.length === 0 ? null : Math.min(...timesMs);
}

interface Head {
  readonly state: string;
  readonly isBlocked: boolean;
  readonly atMs: number;
  /** For a job with a front rank, the prefix of all state keys with that rank. */
  readonly front: string | null;
}

function parseHead(keys: QueueKeys, key: Uint8Array): Head {
  const text = decoder.decode(key);
  const { state, isBlocked, ownerOrTime } = keys.parse(text);
  const rank = rankOf(ownerOrTime);
  const range = keys.claimable.find(({ prefix }) => text.startsWith(prefix));
  const front = range !== undefined && isFrontRank(rank) ? range.prefix + rank : null;
  return { state, isBlocked, atMs: timeMs({ ownerOrTime }), front };
}

/** Returns the due times of the first jobs below each prefix. */
async function readDueTimesMs(read: ReadRanges, keys: QueueKeys, prefixes: readonly string[]): Promise<number[]> {
  if (prefixes.length === 0) return [];
  const pages = await read(prefixes.map((prefix) => firstBelow(prefix, JOBS_PER_RANGE)));
  return pages.flatMap((page) => dueTimesMs(keys, page));
}

/**
 * Returns the due times of blocked jobs whose turn has come, from the first page of groups that has any. Their groups
 * have a request for a check. Only workers know how many slots a group has, so a group with an admitted job counts as full.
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
      ...groups.map((group) => firstBelow(keys.blocked(group), 1)),
    ]);
    const unadmitted = results.slice(groups.length).filter((_, at) => results[at]?.kvs.length === 0);
    const timesMs = unadmitted.flatMap((head) => dueTimesMs(keys, head)).filter((atMs) => atMs <= nowMs);
    if (timesMs.length > 0 || !page.more) return timesMs;
    request = { ...request, key: successor(last.key) };
  }
  return [];
}

/** Returns '', which is no group's name, for a key that no client has written. */
function groupOfRequest(keys: QueueKeys, key: Uint8Array): string {
  try {
    return decodeURIComponent(decoder.decode(key).slice(keys.groupRequests().length).split('/', 1)[0] ?? '');
  } catch {
    return '';
  }
}

/** Returns for each state key the latest time that it records. */
function dueTimesMs(keys: QueueKeys, { kvs }: RangeResult): number[] {
  return kvs.flatMap(({ key, value }) => {
    const keyText = decoder.decode(key);
    const job = keys.parse(keyText);
    const progress = readProgressLeniently({ keyText, valueText: decoder.decode(value) });
    const { dueMicros = 0, startedAtMs = 0, finishedAtMs = 0 } = progress;
    const positionMs = job.state === 'active' ? 0 : timeMs(job);
    return Math.max(positionMs, Math.floor(dueMicros / 1_000), startedAtMs, finishedAtMs) || [];
  });
}

function firstBelow(prefix: string, limit: number): RangeRequest {
  return RangeRequest.of({ ...keysBelow(prefix), limit, uncounted: true });
}
