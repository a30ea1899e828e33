import { assert } from '../../../kernel/assert.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import type { OperationResponse, TxnRequest, TxnResponse } from '../../api/kv_pb.ts';
import { DEFAULT_REQUEST_LIMITS } from '../../machine/validate.ts';
import { type Bytes, toKey } from './bytes.ts';
import { getRequest, type RawKeyValue, type ReadSender } from './direct-reads.ts';
import { InvalidArgumentError, RefusedError } from './errors.ts';
import { op, wholeNumber } from './operations.ts';
import { GET_OPTIONS, type GetOptions, type ReadOptions } from './options/call-options.ts';
import { checkOptions } from './options/check-options.ts';
import { senderFor } from './transact/checked-reads.ts';
import { isTooLarge, nested } from './transact/commit-if.ts';

/** Bytes of keys per request, well below the request size limit. */
const BATCH_BYTES_MAX = 512 * 1024;

/** Reads keys in as many transactions as they need, all at the revision of the first. */
export async function getMany(
  store: ReadSender,
  keys: readonly Bytes[],
  options: GetOptions,
): Promise<(RawKeyValue | null)[]> {
  checkOptions('getMany()', options, GET_OPTIONS);
  const { revision: given, consistency = 'linearizable', signal } = options;
  if (!Array.isArray(keys)) throw new InvalidArgumentError(`keys must be an array of keys: got ${describe(keys)}`);
  const batches = inBatches(keys);
  const requested = wholeNumber(given, 'revision');
  const sender = senderFor(store, options);
  let hasTriedAtOnce = false;
  for (;;) {
    try {
      return await readAt(sender, batches, requested, { consistency, signal });
    } catch (error) {
      // The revision of the first batch may be compacted before the last one is read.
      if (requested > 0 || !(error instanceof RefusedError && error.code === 'compacted')) throw error;
    }
    if (hasTriedAtOnce) continue;
    hasTriedAtOnce = true;
    try {
      return await readAtOnce(sender, batches.flat(), { consistency, signal });
    } catch (error) {
      if (!isTooLarge(error)) throw error;
    }
  }
}

/** Reads all keys in one request of nested transactions. No compaction can come between them, but the response may be large. */
async function readAtOnce(
  store: ReadSender,
  keys: readonly Uint8Array[],
  options: ReadOptions,
): Promise<(RawKeyValue | null)[]> {
  const found = (response: OperationResponse): (RawKeyValue | null)[] =>
    response.type === 'txn' ? response.responses.flatMap(found) : [firstKeyOf(response)];
  const success = nested(nested(keys.map((key) => op.get(key))));
  return found(await store.sendRead(op.txn({ success }), options));
}

async function readAt(
  store: ReadSender,
  batches: readonly (readonly Uint8Array[])[],
  requested: number,
  options: ReadOptions,
): Promise<(RawKeyValue | null)[]> {
  const found: (RawKeyValue | null)[] = [];
  let revision = requested;
  const unread = batches.toReversed();
  for (let batch = unread.pop(); batch !== undefined; batch = unread.pop()) {
    try {
      const result = await readBatch(store, getManyRequest(batch, revision), options);
      revision ||= result.revision;
      for (const read of result.responses) found.push(firstKeyOf(read));
    } catch (error) {
      // Split the batch if its values exceed the size limit of one response.
      if (batch.length <= 1 || !isTooLarge(error)) throw error;
      const half = Math.ceil(batch.length / 2);
      unread.push(batch.slice(half), batch.slice(0, half));
    }
  }
  return found;
}

function readBatch(store: ReadSender, request: TxnRequest, options: ReadOptions): Promise<TxnResponse> {
  return store.sendRead(request, options).catch((error: unknown) => {
    // A stale read may reach a member that is behind the one that served the first batch.
    const isBehind =
      options.consistency === 'stale' && error instanceof RefusedError && error.code === 'futureRevision';
    if (isBehind) return store.sendRead(request, { signal: options.signal });
    throw error;
  });
}

export function getManyRequest(keys: readonly Uint8Array[], revision: number): TxnRequest {
  return { type: 'txn', compares: [], success: keys.map((key) => getRequest(key, revision)), failure: [] };
}

export function firstKeyOf(response: OperationResponse): RawKeyValue | null {
  assert(response.type === 'range', 'a read has the response of a read');
  return response.kvs[0] ?? null;
}

/** Returns at least one batch, so that a call without keys still notices a closed store or an aborted signal. */
function inBatches(keys: readonly Bytes[]): Uint8Array[][] {
  let batch: Uint8Array[] = [];
  const batches = [batch];
  let bytes = 0;
  for (const given of keys) {
    const key = toKey(given);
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

/** Whether `key` fits into a batch that already has `count` keys with a total length of `bytes`. */
export function fitsBatch(count: number, bytes: number, key: Uint8Array): boolean {
  return count < DEFAULT_REQUEST_LIMITS.txnOperationsMax && bytes + key.length <= BATCH_BYTES_MAX;
}
