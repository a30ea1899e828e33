/** The shards, leases and locks that a request needs. `api/read-write-set.ts` finds its keys. */
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { type Lock, readWriteSetOf, requestSpan } from '../../api/read-write-set.ts';
import type { Shard } from '../../api/shard.ts';
import { justAfter, overlap, type Span } from '../../api/span.ts';
import { leaseDigits } from '../../machine/lease/leases.ts';
import { type StoreMap, shardsForSpan, uniqueInMapOrder } from '../map.ts';
import type { ExpiredLease } from '../messages.ts';

/** Returns the shards that may own the keys of a request, in map order. */
export function shardsForRequest(map: StoreMap, request: StoreRequest): readonly Shard[] {
  if ('key' in request) return shardsForSpan(map, requestSpan(request));
  const shards: Shard[] = [];
  for (const { span } of readWriteSetOf(request).keys) for (const shard of shardsForSpan(map, span)) shards.push(shard);
  return uniqueInMapOrder(shards);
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

export function locksConflict(some: readonly Lock[], others: readonly Lock[]): boolean {
  for (const a of some)
    for (const b of others) if ((a.isExclusive || b.isExclusive) && overlap(a.span, b.span)) return true;
  return false;
}
