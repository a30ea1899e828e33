import { MAX_KEY } from '../../../kernel/storage.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import type { Compare, DeleteRequest, PutRequest } from '../../api/kv_pb.ts';
import { justAfter, overlap, type Span, spanOf } from '../../api/span.ts';
import { NO_BYTES } from '../../api/wire.ts';
import { leaseDigits } from '../../machine/lease/leases.ts';
import { type Shard, type StoreMap, shardsForSpan, uniqueInMapOrder } from '../map.ts';
import type { ExpiredLease } from '../messages.ts';

export interface Lock {
  readonly span: Span;
  readonly isExclusive: boolean;
}

/**
 * Everything that a request may read or write, in both branches and in nested transactions, whether or not the keys
 * exist.
 */
export interface ReadWriteSet {
  readonly keys: Lock[];
  readonly compares: Compare[];
  readonly writes: (PutRequest | DeleteRequest)[];
}

export function readWriteSetOf(
  request: StoreRequest,
  into: ReadWriteSet = { keys: [], compares: [], writes: [] },
): ReadWriteSet {
  if ('key' in request) into.keys.push({ span: requestSpan(request), isExclusive: request.type !== 'range' });
  if (request.type === 'put' || request.type === 'delete') into.writes.push(request);
  if (request.type !== 'txn') return into;
  for (const compare of request.compares) {
    into.keys.push({ span: spanOf(compare), isExclusive: false });
    into.compares.push(compare);
  }
  for (const operation of request.success) readWriteSetOf(operation, into);
  for (const operation of request.failure) readWriteSetOf(operation, into);
  return into;
}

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

export function requestSpan({ key, end = NO_BYTES }: { readonly key: Uint8Array; readonly end?: Uint8Array }): Span {
  return spanOf({ key, end });
}

export function singleKeySpan(key: string): Span {
  return { single: true, from: key, to: justAfter(key) };
}

/** Returns the pseudo-key under which a lease is locked. It sorts after all real keys. */
export function leaseSpan(lease: bigint): Span {
  return singleKeySpan(MAX_KEY + leaseDigits(lease));
}

export function locksConflict(some: readonly Lock[], others: readonly Lock[]): boolean {
  for (const a of some)
    for (const b of others) if ((a.isExclusive || b.isExclusive) && overlap(a.span, b.span)) return true;
  return false;
}
