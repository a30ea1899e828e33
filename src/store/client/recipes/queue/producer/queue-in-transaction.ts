import { op } from '../../../kv/operations.ts';
import type { OpenTransaction } from '../../../kv/transact/transact.ts';
import type { JobKeys } from '../records/job-keys.ts';
import type { Addition, AddOptions, DuplicateOption, NewJob } from './new-jobs.ts';

/**
 * A queue as part of a transaction. Like `tx.put`, its calls are buffered: the jobs are added if and when the transaction
 * commits, and `onDuplicate` is called after that.
 */
export interface QueueInTransaction<T> {
  /** Adds a job, and returns its id. */
  add(value: T, options?: AddOptions & DuplicateOption): string;
  /** Adds jobs, and returns their ids in the same order. Each counts as one of the transaction's 20,000 writes. */
  addMany(jobs: readonly NewJob<T>[], options?: DuplicateOption): string[];
}

/** Of several jobs with one id, the first is added. Returns the job's id. */
export function addInTransaction(
  transaction: OpenTransaction,
  keys: JobKeys,
  { id, isIdGenerated, txn }: Addition,
  onDuplicate: ((id: string) => void) | null,
): string {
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
