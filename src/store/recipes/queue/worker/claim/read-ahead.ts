/**
 * Reads the head of a queue beside a claim. The store usually answers before that claim has committed, so a plain read
 * returns its jobs again, with all others that the worker has seen. This read continues behind those, unless a key has
 * been written among them. A deletion goes unnoticed, and fails the claim of that job, as with any hint.
 */
import { compareBytes } from '../../../../api/byte-string.ts';
import type { Operation, RangeRequest } from '../../../../api/kv_pb.ts';
import { successor } from '../../../../api/span.ts';
import type { KeyValue } from '../../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../../client/kv/operations.ts';
import { keysRead } from '../../../../client/kv/results.ts';
import type { JobKeys } from '../../records/job-keys.ts';
import { type HeadOptions, headReads, type QueueHead, toHead } from './queue-head.ts';

/** Fewer jobs are simply read again, which keeps the request of a quiet queue small. */
const CONTINUED_JOBS_MIN = 8;

/**
 * Resolves with null after an error.
 * @param earlier  a head to continue, or null
 */
export async function readAhead(
  store: KeyValueStore,
  keys: JobKeys,
  options: HeadOptions,
  earlier: QueueHead | null,
): Promise<QueueHead | null> {
  const reads = headReads(keys, options);
  const mayContinue = earlier !== null && earlier.share === null && options.share === null;
  const seen = mayContinue ? earlier.waiting : [];
  const success = mayContinue ? reads.map((read) => continued(read, earlier)) : reads;
  const response = await store.commit({ success }).catch(() => null);
  if (response === null) return null;

  const { results, revision } = response;
  const found = results.map((result) => {
    if (result.type !== 'txn') return keysRead(result);
    const read = keysRead(result.results[0]);
    return result.succeeded ? [...seen, ...read] : read;
  });
  const isContinued = results.some((result) => result.type === 'txn' && result.succeeded);
  return { ...toHead(store.clock, keys, options, found, revision), isContinued };
}

/** Returns `read` itself unless its range holds all waiting jobs of the head. */
function continued(read: RangeRequest, { waiting, revision }: QueueHead): Operation {
  const isInRange = ({ key }: KeyValue): boolean => compareBytes(key, read.key) >= 0 && compareBytes(key, read.end) < 0;
  const last = waiting.at(-1);
  if (last === undefined || waiting.length < CONTINUED_JOBS_MIN || !waiting.every(isInRange)) return read;
  const next = successor(last.key);
  return op.txn({
    compares: [compare.modRevision({ from: read.key, to: next }).lessThan(revision + 1)],
    success: [{ ...read, key: next, limit: Math.max(1, read.limit - waiting.length) }],
    failure: [read],
  });
}
