/** Reads the head of a queue: all that a worker must know for a claim. */
import type { RangeRequest } from '../../../../api/kv_pb.ts';
import { toKey, toText } from '../../../../client/kv/bytes.ts';
import type { Clock } from '../../../../client/kv/clock.ts';
import type { KeyValue } from '../../../../client/kv/key-value.ts';
import { op } from '../../../../client/kv/operations.ts';
import type { TxnResult } from '../../../../client/kv/results.ts';
import { firstKeys } from '../../batches.ts';
import { LIMITS } from '../../limits.ts';
import type { JobKeys, StateKey } from '../../records/job-keys.ts';
import { dueMs } from './due-jobs.ts';

/** What a worker needs to know for one claim. It is dropped afterwards. */
export interface QueueHead {
  readonly revision: number;
  readonly isPaused: boolean;
  /**
   * The first waiting jobs, in order. The store may have left out those of other workers' shares. A cron's due schedules
   * come first, and are claimed straight from `delayed/`.
   */
  readonly waiting: readonly KeyValue[];
  /** Whether `waiting` starts with the jobs of an earlier head, which may be gone at `revision`. */
  readonly isContinued: boolean;
  /** Whether this is the copy of the worker's watch, and not a read. */
  readonly isWatched: boolean;
  /** The share for which `waiting` was read, or null. */
  readonly share: Share | null;
  /** After a read for a share, the first waiting jobs of any share. */
  readonly first: readonly KeyValue[];
  /** The monotonic time at which the head was read. */
  readonly readAtMs: number;
  /** Whether more jobs may be waiting. */
  readonly hasMore: boolean;
  /** Includes the first delayed job of a queue. */
  readonly delayed: readonly KeyValue[];
  /** The first page of the requests to check a group. */
  readonly requests: readonly KeyValue[];
  /** The keys of the live workers of a cron. */
  readonly workers: readonly KeyValue[];
}

/** The jobs whose id hashes to one of the workers. */
export interface Share {
  readonly workerIndex: number;
  readonly workerCount: number;
}

export interface HeadOptions {
  readonly limit: number;
  /** Lets Coterie leave out the other jobs; etcd returns them. */
  readonly share: Share | null;
}

export function headReads(keys: JobKeys, { limit, share }: HeadOptions): RangeRequest[] {
  const { isQueue } = keys;
  return [
    op.get(keys.paused),
    isQueue ? firstKeys({ prefix: keys.groupRequests() }, LIMITS.pageKeys) : op.get({ prefix: keys.worker() }),
    ...keys.stateRanges('delayed').map((range) => firstKeys(range, isQueue ? 1 : limit, { keysOnly: isQueue })),
    ...keys.claimable.map((range) => ({ ...firstKeys(range, limit), ...share })),
    ...(share === null ? [] : keys.claimable.map((range) => firstKeys(range, 1))),
  ];
}

/** @param found  the keys that each of `headReads` has returned */
export function toHead(
  clock: Clock,
  keys: JobKeys,
  { limit, share }: HeadOptions,
  found: readonly (readonly KeyValue[])[],
  revision: number,
): QueueHead {
  const { isQueue } = keys;
  const [paused = [], requestsOrWorkers = [], delayed = [], newerDelayed = [], waiting = [], newer = [], ...first] =
    found;
  const both = newer.length === 0 ? waiting : inOrder(keys, [...waiting, ...newer]);
  const nowMs = clock.date().getTime();
  const due = isQueue ? [] : delayed.filter((kv) => dueMs(keys, kv) <= nowMs);
  return {
    revision,
    isPaused: paused.length > 0,
    waiting: [...due, ...both.slice(0, limit)],
    isContinued: false,
    isWatched: false,
    share,
    first: first.flat(),
    readAtMs: clock.now(),
    hasMore: both.length >= limit,
    delayed: isQueue ? [...delayed, ...newerDelayed] : [],
    requests: isQueue ? requestsOrWorkers : [],
    workers: isQueue ? [] : requestsOrWorkers,
  };
}

/** Returns the head of a queue that is not paused, and has nothing to do but these jobs. */
export function watchedHead(clock: Clock, keys: JobKeys, waiting: readonly KeyValue[], revision: number): QueueHead {
  const empty = toHead(clock, keys, { limit: 1, share: null }, [], revision);
  return { ...empty, waiting: inOrder(keys, waiting), isWatched: true };
}

function inOrder(keys: JobKeys, waiting: readonly KeyValue[]): KeyValue[] {
  const position = ({ keyText }: KeyValue): string => keys.parse(keyText).ownerOrTime;
  return waiting.toSorted((a, b) => (position(a) < position(b) ? -1 : 1));
}

/**
 * Returns what a head that was read during a claim shows of the queue after that claim. Returns null if the claim was lost
 * after the read, because some of its jobs may still be waiting, and no job must overtake those.
 */
export function afterClaim(head: QueueHead, jobs: readonly StateKey[], result: TxnResult): QueueHead | null {
  if (head.revision >= result.revision && !head.isContinued) return head;
  if (!result.succeeded) return null;
  // A head that is used again or continued has the very keys of the claim, and usually starts with them.
  if (jobs.every(({ key }, at) => key === head.waiting[at]?.key))
    return { ...head, waiting: head.waiting.slice(jobs.length) };
  const claimed = new Set(jobs.map(({ key }) => toText(toKey(key))));
  return { ...head, waiting: head.waiting.filter(({ keyText }) => !claimed.has(keyText)) };
}

export function isEmpty({ waiting, first }: QueueHead): boolean {
  return waiting.length === 0 && first.length === 0;
}
