/** Limits requests by number of operations and by bytes, and splits requests that the store rejects as too large. */

import type { Operation, RangeRequest } from '../../api/kv_pb.ts';
import { afterUnfaked } from '../../client/kv/after-unfaked.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { op, type ReadShape } from '../../client/kv/operations.ts';
import type { CallOptions } from '../../client/kv/options/call-options.ts';
import type { OperationResult } from '../../client/kv/results.ts';
import type { Selection } from '../../client/kv/selection.ts';
import { isTooLarge } from '../../client/kv/transact/commit-if.ts';
import { BatchSize } from '../batch-size.ts';
import { LIMITS } from './limits.ts';

/** An upper estimate of the encoded size of an operation or a compare, without its key and value. */
const OVERHEAD_BYTES = 24;
const CHUNK_OPERATIONS_MAX = 12;

/** Reads the first keys of a range, without the cost of counting the rest. */
export function firstKeys(range: Selection, limit: number, shape: ReadShape = {}): RangeRequest {
  return { ...op.get(range, shape), limit, uncounted: true };
}

export function bytesOf(operation: Operation): number {
  if (operation.type === 'put') return OVERHEAD_BYTES + operation.key.length + operation.value.length;
  if (operation.type !== 'txn') return OVERHEAD_BYTES + operation.key.length + operation.end.length;
  let bytes = OVERHEAD_BYTES;
  for (const { key, end, value } of operation.compares)
    bytes += OVERHEAD_BYTES + key.length + end.length + value.length;
  for (const nested of operation.success) bytes += bytesOf(nested);
  for (const nested of operation.failure) bytes += bytesOf(nested);
  return bytes;
}

/** Returns how many of the first items fit into one batch. The first item always does. */
export function countFitting<Item>(
  items: readonly Item[],
  countMax: number,
  sizeOf: (item: Item) => number,
  bytesMax: number = LIMITS.batchBytes,
): number {
  let count = 0;
  let bytes = 0;
  for (const item of items) {
    bytes += sizeOf(item);
    if (count >= countMax || (count > 0 && bytes > bytesMax)) break;
    count += 1;
  }
  return count;
}

/**
 * Cuts a scan into batches.
 * @param bytesFor  the bytes that a key adds to its batch's request or response
 */
export async function* inBatches(
  kvs: AsyncIterable<KeyValue> | Iterable<KeyValue>,
  countMax: () => number = () => LIMITS.pageKeys,
  bytesFor: (kv: KeyValue) => number = ({ key, value }) => key.length + value.length,
): AsyncGenerator<readonly KeyValue[]> {
  const batch: KeyValue[] = [];
  let bytes = 0;
  for await (const kv of kvs) {
    bytes += bytesFor(kv);
    if (batch.push(kv) < countMax() && bytes < LIMITS.batchBytes) continue;
    yield batch.splice(0);
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

/** Yields to the event loop, which an embedded store may otherwise never do between requests. */
export function yieldToEventLoop({ clock }: KeyValueStore): Promise<void> {
  const turn = new Promise<void>((resolve) => afterUnfaked(clock, 1, resolve));
  return turn.finally(clock.keepProcess());
}

/** Splits a long list of operations into nested transactions, because the store limits the operations per list. */
export function inChunks(operations: readonly Operation[]): readonly Operation[] {
  if (operations.length <= CHUNK_OPERATIONS_MAX) return operations;
  const chunks: Operation[] = [];
  for (let at = 0; at < operations.length; at += CHUNK_OPERATIONS_MAX)
    chunks.push(op.txn({ success: operations.slice(at, at + CHUNK_OPERATIONS_MAX) }));
  return chunks;
}

/**
 * Commits independent operations in order, in as few transactions as the store accepts, and resolves with their results.
 * An operation that is too large by itself fails the call, but only after all the others have been committed.
 */
export async function commitEach(
  store: KeyValueStore,
  operations: readonly Operation[],
  options: CallOptions = {},
): Promise<OperationResult[]> {
  const results: OperationResult[] = [];
  const size = new BatchSize(operations.length);
  let refusal: unknown = null;
  for (let rest = operations; rest.length > 0;) {
    const count = countFitting(rest, size.items, bytesOf, 2 * LIMITS.batchBytes);
    try {
      const { results: own, revision } = await store.commit({ success: rest.slice(0, count) }, options);
      results.push(...own.map((result) => ({ ...result, revision }))); // etcd gives a nested transaction no revision
    } catch (error) {
      if (size.halveIfTooLarge(error, count)) continue;
      if (!isTooLarge(error)) throw error;
      refusal = error;
    }
    rest = rest.slice(count);
  }
  if (refusal !== null) throw refusal;
  return results;
}
