/** The shards, leases and locks that a request needs. `api/read-write-set.ts` finds its keys. */
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { type Lock, type ReadWriteSet, readWriteSetOf, requestSpan } from '../../api/read-write-set.ts';
import type { Shard } from '../../api/shard.ts';
import { justAfter, overlap, type Span } from '../../api/span.ts';
import { leaseDigits } from '../../machine/lease/leases.ts';
import { type StoreMap, shardsForSpan, uniqueInMapOrder } from '../map.ts';
import type { ExpiredLease } from '../messages.ts';
import { cachedIfLarge } from './request-cache.ts';
import { SortedSpans } from './sorted-spans.ts';

export const cachedReadWriteSet: (request: StoreRequest) => ReadWriteSet = cachedIfLarge(readWriteSetOf);

/** Returns the shards that may own the keys of a request, in map order. */
export function shardsForRequest(map: StoreMap, request: StoreRequest): readonly Shard[] {
  if ('key' in request) return shardsForSpan(map, requestSpan(request));
  const shards = new Set<Shard>();
  for (const { span } of cachedReadWriteSet(request).keys) {
    for (const shard of shardsForSpan(map, span)) shards.add(shard);
    if (shards.size === map.shards.length) break;
  }
  return uniqueInMapOrder([...shards]);
}

/** Returns the leases to which a request attaches keys, or the lease that a lease request names. */
export function leasesOf(request: StoreRequest, into: bigint[] = []): bigint[] {
  if (request.type === 'put') {
    if (request.lease !== 0n) into.push(request.lease);
  } else if (request.type === 'txn') {
    for (const operation of request.success) leasesOf(operation, into);
    for (const operation of request.failure) leasesOf(operation, into);
  } else if ('id' in request) into.push(request.id);
  return into;
}

/** Returns the leases that a request revokes, including those that its `prepare` command adds to it. */
export function revokedLeases(request: StoreRequest, otherLeases: readonly ExpiredLease[] = []): bigint[] {
  return request.type === 'leaseRevoke' ? [request.id, ...otherLeases.map(({ id }) => id)] : [];
}

export function singleKeySpan(key: string): Span {
  return { single: true, from: key, to: justAfter(key) };
}

/** Contains the pseudo-keys of all leases. */
export const ALL_LEASES: Span = { single: false, from: MAX_KEY, to: MAX_KEY + MAX_KEY };

/** Returns the pseudo-key under which a lease is locked. It sorts after all real keys. */
export function leaseSpan(lease: bigint): Span {
  return singleKeySpan(MAX_KEY + leaseDigits(lease));
}

/** Lists of at most this many locks are compared pairwise, which is faster than sorting them. */
const PAIRWISE_LOCKS_MAX = 16;

interface SortedLocks {
  readonly all: SortedSpans;
  readonly exclusive: SortedSpans;
}

// Cache of sorted lock lists, outside of any machine's state. Locks are stored in the order of their request, and one
// list is compared many times.
const sortedLocks = new WeakMap<readonly Lock[], SortedLocks>();

/** Whether two locks overlap, one from each list, and at least one of them is exclusive. The lists must never change. */
export function locksConflict(some: readonly Lock[], others: readonly Lock[]): boolean {
  if (Math.max(some.length, others.length) > PAIRWISE_LOCKS_MAX) {
    const [a, b] = [sortLocks(some), sortLocks(others)];
    return a.exclusive.overlaps(b.all) || a.all.overlaps(b.exclusive);
  }
  for (const a of some)
    for (const b of others) if ((a.isExclusive || b.isExclusive) && overlap(a.span, b.span)) return true;
  return false;
}

function sortLocks(locks: readonly Lock[]): SortedLocks {
  let sorted = sortedLocks.get(locks);
  if (sorted === undefined) {
    const all = new SortedSpans(locks.map(({ span }) => span));
    const exclusive = locks.filter(({ isExclusive }) => isExclusive).map(({ span }) => span);
    sorted = { all, exclusive: exclusive.length === locks.length ? all : new SortedSpans(exclusive) };
    sortedLocks.set(locks, sorted);
  }
  return sorted;
}
