/** Reads the head of a queue: what a step must know for its claims. */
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

/** A claim has about this many keys as long as the job's: in a compare, a delete, a put and a read. */
const KEYS_PER_CLAIM = 4;

export interface QueueHead {
  /** Unless the head has just been `read`, a claim from it requires `isNotOvertaken`. */
  readonly source: 'read' | 'earlierRead' | 'watch';
  readonly revision: number;
  readonly isPaused: boolean;
  /** The first waiting jobs, in order. A cron's due schedules come first, and are claimed straight from `delayed/`. */
  readonly waiting: readonly KeyValue[];
  /** Whether more jobs may be waiting. */
  readonly hasMore: boolean;
  /** Includes the first delayed job of a queue. */
  readonly delayed: readonly KeyValue[];
  /** A page of the requests to check a group. */
  readonly requests: readonly KeyValue[];
  /** What the live workers of a cron are dedicated to. */
  readonly dedications: readonly string[];
}

export interface HeadOptions {
  /** Maximum number of waiting jobs. */
  readonly limit: number;
  /** The group after which the page of requests starts, or null for the first page. */
  readonly afterGroup: string | null;
  /** Gets the buckets of the queue's rate limits, which the same request then reads. */
  readonly onPermits: ((buckets: readonly KeyValue[]) => void) | null;
}

/** A job that a step may claim. */
export interface Candidate extends StateKey {
  readonly keyText: string;
  /** What the claim adds to a request and its response, which has the job's value. */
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
 * The conditions that nothing written after `head` must start before `job`: a waiting job, a job that is due, or one that a
 * check of its group would admit. The jobs of a watch are so new that those of concurrent producers may still arrive among
 * them, so there only a higher priority counts.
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
