/** Reads the head of a queue: the first waiting jobs, and the other state that a dispatcher needs to claim them. */
import type { Compare } from '../../../api/kv_pb.ts';
import { rankOf } from '../../../api/queue-keys.ts';
import { prefixEnd, toKey } from '../../../client/kv/bytes.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { keysRead } from '../../../client/kv/results.ts';
import type { Selection } from '../../../client/kv/selection.ts';
import { sortableTimestamp } from '../../names.ts';
import { firstKeys } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import { dueMs, type JobKeys, type StateKey } from './job-keys.ts';

/** Number of times that a claim repeats a key about as long as the job's: in a compare, a delete, a put and a read. */
const KEYS_PER_CLAIM = 4;

export interface QueueHead {
  /**
   * Where the head came from. Unless it was just `read`, a claim based on it must include the `isNotOvertaken`
   * compares.
   */
  readonly source: 'read' | 'earlierRead' | 'watch';
  readonly revision: number;
  readonly isPaused: boolean;
  /** The first waiting jobs, in order. A cron's due schedules come first, and are claimed straight from `delayed/`. */
  readonly waiting: readonly KeyValue[];
  /** Whether more jobs may be waiting. */
  readonly hasMore: boolean;
  /** Delayed jobs. For a queue, this includes the one that is due first. */
  readonly delayed: readonly KeyValue[];
  /** A page of the requests to check a group. */
  readonly requests: readonly KeyValue[];
  /** For each live worker of a cron, the id of the schedule that it serves. */
  readonly dedications: readonly string[];
}

export interface HeadOptions {
  /** Maximum number of waiting jobs. */
  readonly limit: number;
  /** The group after which the page of requests starts, or null for the first page. */
  readonly afterGroup: string | null;
  /** If set, the same request also reads the buckets of the queue's rate limits, and passes them to this callback. */
  readonly onPermits: ((buckets: readonly KeyValue[]) => void) | null;
}

/** A job that a step may claim. */
export interface Candidate extends StateKey {
  readonly keyText: string;
  /** Bytes that claiming this job adds to the request and its response, including the job's value. */
  readonly bytes: number;
}

export async function readHead(store: KeyValueStore, keys: JobKeys, options: HeadOptions): Promise<QueueHead> {
  const { limit, afterGroup, onPermits } = options;
  const { isQueue } = keys;
  const { results, revision } = await store.commit({
    success: [
      op.get(keys.paused),
      isQueue
        ? firstKeys(
            rangeAfter((group) => keys.groupRequests(group), afterGroup),
            LIMITS.pageKeys,
          )
        : op.get({ prefix: keys.worker() }),
      ...keys.stateRanges('delayed').map((range) => firstKeys(range, isQueue ? 1 : limit, { keysOnly: isQueue })),
      ...keys.claimable.map((range) => firstKeys(range, limit)),
      ...(onPermits === null ? [] : [op.get({ prefix: keys.rateLimit })]),
    ],
  });
  const [paused = [], requestsOrWorkers = [], delayed = [], newerDelayed = [], waiting = [], newer = [], buckets = []] =
    results.map(keysRead);
  onPermits?.(buckets);
  const both = newer.length === 0 ? waiting : inOrder(keys, [...waiting, ...newer]);
  const nowMs = store.clock.date().getTime();
  const due = isQueue ? [] : delayed.filter((kv) => dueMs(keys, kv) <= nowMs);
  return {
    source: 'read',
    revision,
    isPaused: paused.length > 0,
    waiting: [...due, ...both.slice(0, limit)],
    hasMore: both.length >= limit,
    delayed: isQueue ? [...delayed, ...newerDelayed] : [],
    requests: isQueue ? requestsOrWorkers : [],
    dedications: isQueue ? [] : requestsOrWorkers.map(({ valueText }) => valueText),
  };
}

/** Selects the keys of the groups that sort after one group, or of all groups. */
export function rangeAfter(prefixOf: (group?: string) => string, after: string | null): Selection {
  const prefix = prefixOf();
  return after === null ? { prefix } : { from: prefixEnd(toKey(prefixOf(after))), to: prefixEnd(toKey(prefix)) };
}

export function inOrder(keys: JobKeys, waiting: readonly KeyValue[]): KeyValue[] {
  const positioned = waiting.map((kv) => ({ kv, position: keys.parse(kv.keyText).ownerOrTime }));
  return positioned.sort((a, b) => (a.position < b.position ? -1 : 1)).map(({ kv }) => kv);
}

export function toCandidate(keys: JobKeys, kv: KeyValue): Candidate {
  const job = keys.readLeniently(kv);
  const bytes = KEYS_PER_CLAIM * kv.key.length + kv.value.length + (job.progress.bodyBytes ?? 0);
  return Object.assign(job, { keyText: kv.keyText, bytes });
}

/**
 * Returns compares that fail if a job written after `head` should start before `job`: a waiting job, a due job, or one
 * that a group check would admit. If the head comes from the watch, only a higher priority counts, because its jobs are
 * so new that concurrent producers may still insert among them.
 */
export function isNotOvertaken(keys: JobKeys, job: StateKey, head: QueueHead, nowMs: number): Compare[] {
  if (head.source === 'read') return [];
  const hasNoNewKey = (range: Selection) => compare.modRevision(range).lessThan(head.revision + 1);
  const hasNoNewKeyBefore =
    (position: string) =>
    ({ prefix }: { readonly prefix: string }) =>
      hasNoNewKey({ from: prefix, to: prefix + position });
  const position = head.source === 'watch' ? rankOf(job.ownerOrTime) : job.ownerOrTime;
  return [
    ...keys.claimable.map(hasNoNewKeyBefore(position || sortableTimestamp(0))),
    ...keys.stateRanges('delayed').map(hasNoNewKeyBefore(sortableTimestamp(1_000 * nowMs))),
    hasNoNewKey({ prefix: keys.groupRequests() }),
  ];
}
