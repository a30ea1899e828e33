import { op } from '../../../kv/operations.ts';
import type { OpenTransaction } from '../../../kv/transact/transact.ts';
import type { JobKeys } from '../records/job-keys.ts';
import type { Debouncer } from './debounce.ts';
import type { Addition, AddOptions, DebounceOption, DuplicateOption, NewJob } from './new-jobs.ts';

/**
 * A queue as part of a transaction. Like `tx.put`, its calls are buffered: the jobs are added if and when the transaction
 * commits, and `onDuplicate` is called after that.
 */
export interface QueueInTransaction<T> {
  /** Adds a job, and returns its id. */
  add(value: T, options?: AddOptions & DuplicateOption & { readonly debounceKey?: undefined }): string;
  /** With a `debounceKey` the id is a promise, because the transaction first reads the key's jobs. */
  add(value: T, options: AddOptions & DuplicateOption & Required<DebounceOption>): Promise<string>;
  add(value: T, options: AddOptions & DuplicateOption & DebounceOption): string | Promise<string>;
  /** Adds jobs, and returns their ids in the same order. Each counts as one of the transaction's 20,000 writes. */
  addMany(jobs: readonly (NewJob<T> & { readonly debounceKey?: undefined })[], options?: DuplicateOption): string[];
  /** Returns a promise if any job has a `debounceKey`. */
  addMany(jobs: readonly (NewJob<T> & DebounceOption)[], options?: DuplicateOption): string[] | Promise<string[]>;
}

/** The queue that jobs are added to. */
export interface Destination {
  readonly keys: JobKeys;
  readonly debouncer: Debouncer;
}

/** Of several jobs with one id, the first is added. Returns the job's id. */
export function addInTransaction(
  transaction: OpenTransaction,
  { keys, debouncer }: Destination,
  { id, isIdGenerated, txn, debounced }: Addition,
  onDuplicate: ((id: string) => void) | null,
): string | Promise<string> {
  transaction.checkOpen();
  if (debounced !== null) return transaction.waitFor(debouncer.addIn(transaction, debounced));
  // A generated id is new. Without its compare, the most jobs that a transaction may add also fit a sharded store's limit.
  const isFirst = transaction.append(keys.body(id), () => op.txn({ ...txn(), ...(isIdGenerated && { compares: [] }) }));
  if (onDuplicate === null) return id;
  // The commit's response may be lost. A read, which the commit validates, also shows whether the id is taken.
  const report = async (): Promise<void> => {
    if (!isFirst || (await transaction.get(keys.body(id))) !== null) transaction.afterCommit(() => onDuplicate(id));
  };
  void transaction.waitFor(report());
  return id;
}

/** Like `addInTransaction` for each job. */
export function addManyInTransaction(
  transaction: OpenTransaction,
  destination: Destination,
  additions: readonly Addition[],
  onDuplicate: ((id: string) => void) | null,
): string[] | Promise<string[]> {
  const ids = additions.map((addition) => addInTransaction(transaction, destination, addition, onDuplicate));
  return ids.every((id) => typeof id === 'string') ? ids : transaction.waitFor(Promise.all(ids));
}
