import type { Operation } from '../../api/kv_pb.ts';
import { DEFAULT_REQUEST_LIMITS } from '../../machine/validate.ts';
import { type Bytes, describe, toKey } from './bytes.ts';
import { InvalidArgumentError, RefusedError } from './errors.ts';
import type { KeyValue } from './key-value.ts';
import type { KeyValueStore } from './key-value-store.ts';
import { op, wholeNumber } from './operations.ts';
import type { GetOptions, ReadOptions } from './options/call-options.ts';
import { keysRead, type OperationResult } from './results.ts';
import { inGroups, isTooLarge } from './transact/commit-if.ts';

/** Bytes of keys per request, well below the request size limit. */
const BATCH_BYTES_MAX = 512 * 1024;

/** Reads keys in as many transactions as they need, all at the revision of the first. */
export async function getMany(
  store: Pick<KeyValueStore, 'commit'>,
  keys: readonly Bytes[],
  { revision: given, consistency = 'linearizable', signal }: GetOptions,
): Promise<(KeyValue | null)[]> {
  if (!Array.isArray(keys)) throw new InvalidArgumentError(`keys must be an array of keys: got ${describe(keys)}`);
  const batches = inBatches(Array.from(keys, (key) => toKey(key)));
  const requested = wholeNumber(given, 'revision');
  let hasTriedAtOnce = false;
  for (;;) {
    try {
      return await readAt(store, batches, requested, { consistency, signal });
    } catch (error) {
      // The revision of the first batch may be compacted before the last one is read.
      if (requested > 0 || !(error instanceof RefusedError && error.code === 'compacted')) throw error;
    }
    if (hasTriedAtOnce) continue;
    hasTriedAtOnce = true;
    try {
      return await readAtOnce(store, batches.flat(), { consistency, signal });
    } catch (error) {
      if (!isTooLarge(error)) throw error;
    }
  }
}

/** Reads all keys in one request of nested transactions. No compaction can come between them, but the response may be large. */
async function readAtOnce(
  store: Pick<KeyValueStore, 'commit'>,
  keys: readonly Uint8Array[],
  options: ReadOptions,
): Promise<(KeyValue | null)[]> {
  const nest = (operations: readonly Operation[]) => inGroups(operations).map((success) => op.txn({ success }));
  const found = (result: OperationResult): (KeyValue | null)[] =>
    result.type === 'txn' ? result.results.flatMap(found) : [keysRead(result)[0] ?? null];
  const success = nest(nest(keys.map((key) => op.get(key))));
  const { results } = await store.commit({ success }, options);
  return results.flatMap(found);
}

async function readAt(
  store: Pick<KeyValueStore, 'commit'>,
  batches: readonly (readonly Uint8Array[])[],
  requested: number,
  options: ReadOptions,
): Promise<(KeyValue | null)[]> {
  const found: (KeyValue | null)[] = [];
  let revision = requested;
  for (const batch of batches) {
    const success = batch.map((key) => op.get(key, { revision }));
    const result = await store.commit({ success }, options).catch((error: unknown) => {
      // A stale read may reach a member that is behind the one that served the first batch.
      const isBehind =
        options.consistency === 'stale' && error instanceof RefusedError && error.code === 'futureRevision';
      if (isBehind) return store.commit({ success }, { signal: options.signal });
      throw error;
    });
    revision ||= result.revision;
    for (const read of result.results) found.push(keysRead(read)[0] ?? null);
  }
  return found;
}

/** Returns at least one batch, so that a call without keys still notices a closed store or an aborted signal. */
function inBatches(keys: readonly Uint8Array[]): Uint8Array[][] {
  let batch: Uint8Array[] = [];
  const batches = [batch];
  let bytes = 0;
  for (const key of keys) {
    if (batch.length > 0 && !fitsBatch(batch.length, bytes, key)) {
      batch = [];
      batches.push(batch);
      bytes = 0;
    }
    batch.push(key);
    bytes += key.length;
  }
  return batches;
}

/** Whether one request can read `key` beside `count` other keys, whose names have `bytes` in all. */
export function fitsBatch(count: number, bytes: number, key: Uint8Array): boolean {
  return count < DEFAULT_REQUEST_LIMITS.txnOperationsMax && bytes + key.length <= BATCH_BYTES_MAX;
}
