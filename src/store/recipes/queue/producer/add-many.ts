/** Adds any number of jobs, in batches. */

import type { Operation } from '../../../api/kv_pb.ts';
import { RefusedError, UnavailableError } from '../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { asOutageOf } from '../../../client/kv/outage-errors.ts';
import { isTooLarge } from '../../../client/kv/transact/commit-if.ts';
import { type OpenTransaction, retryOnConflict } from '../../../client/kv/transact/transact.ts';
import { BatchSize } from '../../batch-size.ts';
import { bytesOf, countFitting } from '../batches.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { isOutcomeUnknown } from '../worker/worker-errors.ts';
import { withLaterValue } from './debounce.ts';
import type { Addition } from './new-jobs.ts';
import { addManyInTransaction, type Destination } from './queue-in-transaction.ts';

/** Batch limits, chosen to stay below etcd's defaults of 128 operations and 1.5 MiB per request. */
const BATCH_JOBS_MAX = 100;
const BATCH_BYTES_MAX = 1024 * 1024;

/**
 * Adds jobs in batches, and resolves with their ids. If several jobs share an id, only the first is added. Calls
 * `onDuplicate` for the others, and for ids that already exist. If several share a debounce key, the first is added
 * with the value of the last.
 */
export async function addMany(
  store: KeyValueStore,
  destination: Destination,
  additions: readonly Addition[],
  onDuplicate: (id: string) => void,
  options: CallOptions,
): Promise<string[]> {
  const { jobs, repeatedIds } = withoutRepeats(additions);
  const size = new BatchSize(BATCH_JOBS_MAX);
  /** Ids of the debounced jobs, known only after their commit, by the debounce key's group name. */
  const debouncedIds = new Map<string | undefined, string | undefined>();
  let isSizeChecked = false;
  for (let first = 0; first < jobs.length;) {
    const next = jobs.slice(first, first + size.items);
    const operations = next.map(({ txn }) => op.txn(txn()));
    const batch = next.slice(0, countFitting(operations, size.items, bytesOf, BATCH_BYTES_MAX));
    if (!isSizeChecked && batch.length < jobs.length) {
      await checkLargest(store, destination.keys, additions, options);
      isSizeChecked = true;
      continue;
    }
    try {
      if (batch.some(({ debounced }) => debounced !== null)) {
        const ids = await addFirstJobs(store, destination, batch, onDuplicate, options);
        for (const [index, { debounced }] of batch.slice(0, ids.length).entries())
          if (debounced !== null) debouncedIds.set(debounced.group, ids[index]);
        size.resize(2 * ids.length);
        first += ids.length;
      } else {
        const { results } = await store.commit({ success: operations.slice(0, batch.length) }, options);
        for (const [index, { id }] of batch.entries()) {
          const result = results[index];
          if (result?.type === 'txn' && !result.succeeded) onDuplicate(id);
        }
        first += batch.length;
      }
    } catch (error) {
      if (!size.halveIfTooLarge(error, batch.length)) throw error;
    }
  }
  for (const id of repeatedIds) onDuplicate(id);
  return additions.map(({ id, debounced }) => debouncedIds.get(debounced?.group) ?? id);
}

/**
 * Adds the first jobs, at least one, in a transaction, and resolves with their ids. Each conflict halves the batch,
 * because on a busy queue, workers and other producers constantly change one of a hundred debounce keys.
 */
function addFirstJobs(
  store: KeyValueStore,
  destination: Destination,
  jobs: readonly Addition[],
  onDuplicate: (id: string) => void,
  options: CallOptions,
): Promise<string[]> {
  let count = jobs.length;
  const add = async (transaction: OpenTransaction): Promise<string[]> => {
    const batch = jobs.slice(0, count);
    count = Math.ceil(count / 2);
    return addManyInTransaction(transaction, destination, batch, onDuplicate);
  };
  return retryOnConflict(store, add, options);
}

function withoutRepeats(additions: readonly Addition[]): { jobs: Addition[]; repeatedIds: string[] } {
  const distinct = new Map<string, Addition>();
  const repeatedIds: string[] = [];
  for (const addition of additions) {
    const { id, debounced } = addition;
    const name = debounced === null ? `id ${id}` : `key ${debounced.group}`;
    const earlier = distinct.get(name);
    if (earlier === undefined) distinct.set(name, addition);
    else if (earlier.debounced === null || debounced === null) repeatedIds.push(id);
    else distinct.set(name, { ...addition, debounced: withLaterValue(earlier.debounced, debounced) });
  }
  return { jobs: [...distinct.values()], repeatedIds };
}

/**
 * Checks that the store accepts the largest job. Only the store knows its size limit, so the job is sent in a
 * transaction whose condition is always false.
 */
async function checkLargest(
  store: KeyValueStore,
  keys: JobKeys,
  additions: readonly Addition[],
  options: CallOptions,
): Promise<void> {
  let largest: { readonly index: number; readonly bytes: number; readonly operation: Operation } | null = null;
  for (const [index, { txn }] of additions.entries()) {
    const operation = op.txn(txn());
    const bytes = bytesOf(operation);
    if (largest === null || bytes > largest.bytes) largest = { index, bytes, operation };
  }
  if (largest === null) return;
  try {
    await store.commit({ compares: [compare.version(keys.paused).lessThan(0)], success: [largest.operation] }, options);
  } catch (error) {
    if (isOutcomeUnknown(error))
      throw asOutageOf(store, new UnavailableError('not executed: no response arrived, and no job was added'));
    if (!(error instanceof RefusedError) || !isTooLarge(error)) throw error;
    const message = `${error.message}: jobs[${largest.index}] has about ${largest.bytes} bytes, and no job was added`;
    throw Object.assign(new RefusedError(error.code, message), { jobIndex: largest.index, cause: error });
  }
}
