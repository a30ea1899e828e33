import { untilAborted } from '../../../api/calls/until-aborted.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import { op } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import type { OpenTransaction } from '../../../client/kv/transact/transact.ts';
import type { JobKeys } from '../records/job-keys.ts';
import type { Debouncer } from './debounce.ts';
import type { Addition, AddOptions, DebounceOption, DuplicateOption, NewJob } from './new-jobs.ts';
import { type JobChange, UsedIds } from './used-ids.ts';

/**
 * A queue as part of a transaction. Like `tx.put`, its calls are buffered: jobs are added, cancelled and moved if and
 * when the transaction commits, and `onDuplicate` is called after that.
 */
export interface QueueInTransaction<T> {
  /** Adds a job, and returns its id. */
  add(value: T, options?: AddOptions & DuplicateOption & { readonly debounceKey?: undefined }): string;
  /** With a `debounceKey` the id is a promise, because the transaction first reads the key's jobs. */
  add(value: T, options: AddOptions & DuplicateOption & Required<DebounceOption>): Promise<string>;
  add(value: T, options: AddOptions & DuplicateOption & DebounceOption): string | Promise<string>;
  /** Adds jobs, and returns their ids in the same order. Each counts as one of the transaction's 20,000 writes. */
  addMany(jobs: readonly (NewJob<T> & { readonly debounceKey?: undefined })[], options?: DuplicateOption): string[];
  /** Returns a promise if any job has a `debounceKey`. If it rejects, the transaction fails, even if you catch that. */
  addMany(jobs: readonly (NewJob<T> & DebounceOption)[], options?: DuplicateOption): string[] | Promise<string[]>;
  /**
   * Like `Queue.cancel`. It reads the job, so the transaction runs again if that job is claimed, ends or changes before
   * the commit. Any other operation on this id in the transaction is refused: to move a job, use `changeDelay`.
   */
  cancel(id: string, options?: CallOptions): Promise<boolean>;
  /** Like `Queue.changeDelay`, with the same conflicts and refusals as `cancel`. The delay counts from the call. */
  changeDelay(id: string, delayMs: number, options?: CallOptions): Promise<boolean>;
}

/** The queue that jobs are added to. */
export interface Destination {
  readonly keys: JobKeys;
  readonly debouncer: Debouncer;
}

/** Buffers an add in a transaction, and returns the job's id. If several jobs share an id, only the first is added. */
export function addInTransaction(
  transaction: OpenTransaction,
  destination: Destination,
  addition: Addition,
  onDuplicate: ((id: string) => void) | null,
): string | Promise<string> {
  useIds(transaction, destination, [addition]);
  return bufferAddition(transaction, destination, addition, onDuplicate);
}

/** Like `addInTransaction` for each job. */
export function addManyInTransaction(
  transaction: OpenTransaction,
  destination: Destination,
  additions: readonly Addition[],
  onDuplicate: ((id: string) => void) | null,
): string[] | Promise<string[]> {
  useIds(transaction, destination, additions);
  const ids = additions.map((addition) => bufferAddition(transaction, destination, addition, onDuplicate));
  if (ids.every((id) => typeof id === 'string')) return ids;
  const allIds = Promise.all(ids);
  // Some jobs are already buffered, so an error must fail the transaction. Register an extra wait that the
  // transaction's callback cannot catch.
  void transaction.waitFor(allIds);
  return transaction.waitFor(allIds);
}

/**
 * Cancels or moves a job, and resolves with whether the commit will change it.
 * @param prepare  reads the job, and resolves with the write, or with null if there is nothing to change
 */
export async function changeInTransaction(
  transaction: OpenTransaction,
  keys: JobKeys,
  { call, id, signal }: CallOptions & { readonly call: JobChange; readonly id: string },
  prepare: () => Promise<Operation | null>,
): Promise<boolean> {
  transaction.checkOpen();
  const usedIds = new UsedIds(transaction, keys);
  usedIds.use([id], call);
  try {
    const write = await untilAborted(prepare(), signal);
    return write !== null && transaction.append(keys.body(id), () => write);
  } catch (error) {
    usedIds.release(id);
    throw error;
  }
}

/**
 * Records that the transaction adds these job ids. Debounced jobs have no id yet, and the `Debouncer` records them
 * later.
 */
function useIds(transaction: OpenTransaction, { keys }: Destination, additions: readonly Addition[]): void {
  if (additions.length > 0) transaction.checkOpen();
  const ids = additions.filter(({ debounced }) => debounced === null).map(({ id }) => id);
  new UsedIds(transaction, keys).use(ids, 'add()');
}

function bufferAddition(
  transaction: OpenTransaction,
  { keys, debouncer }: Destination,
  { id, isIdGenerated, txn, debounced }: Addition,
  onDuplicate: ((id: string) => void) | null,
): string | Promise<string> {
  if (debounced !== null) return transaction.waitFor(debouncer.addIn(transaction, debounced));
  // A generated id is always new, so omit its compare. That lets a transaction with the maximum number of adds fit a
  // sharded store's limit.
  const isFirst = transaction.append(keys.body(id), () => op.txn({ ...txn(), ...(isIdGenerated && { compares: [] }) }));
  if (onDuplicate === null) return id;
  // Detect a duplicate id with a read, which the commit validates, because the commit's response may be lost.
  const report = async (): Promise<void> => {
    if (!isFirst || (await transaction.get(keys.body(id))) !== null) transaction.afterCommit(() => onDuplicate(id));
  };
  void transaction.waitFor(report());
  return id;
}
