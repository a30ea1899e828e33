import type { StoreRequest } from './command_pb.ts';
import type { Compare, DeleteRequest, PutRequest, RangeRequest } from './kv_pb.ts';
import { type Span, spanOf } from './span.ts';
import { NO_BYTES } from './wire.ts';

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

/** Returns the range requests of both branches and of nested transactions. */
export function rangesOf(request: StoreRequest, into: RangeRequest[] = []): RangeRequest[] {
  if (request.type === 'range') into.push(request);
  if (request.type !== 'txn') return into;
  for (const operation of request.success) rangesOf(operation, into);
  for (const operation of request.failure) rangesOf(operation, into);
  return into;
}

export function requestSpan({ key, end = NO_BYTES }: { readonly key: Uint8Array; readonly end?: Uint8Array }): Span {
  return spanOf({ key, end });
}

/** Whether a request has no compare and no operation, and so only fetches the current revision, as a new watch does. */
export function touchesNoKeys(request: StoreRequest): boolean {
  return request.type === 'txn' && request.compares.length === 0 && request.success.every(touchesNoKeys);
}
