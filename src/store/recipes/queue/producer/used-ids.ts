/**
 * The job ids on which a transaction has operated. An id that it cancels or moves allows no other operation, because
 * each is decided from the snapshot and does not see the others: an add after a cancellation would be dropped as a
 * duplicate. The rule ignores the job's state, so that a program which passes its tests is not refused later.
 */
import { InvalidArgumentError } from '../../../client/kv/errors.ts';
import type { OpenTransaction } from '../../../client/kv/transact/transact.ts';
import type { JobKeys } from '../records/job-keys.ts';

export type JobChange = 'cancel()' | 'changeDelay()';
/** An add with a `debounceKey` operates on all jobs that its key has. */
type JobAddition = 'add()' | 'add() with its debounceKey';
type JobOperation = JobChange | JobAddition;

/** Operations by transaction, and then by the job's body key. Module-level, because one queue may have many objects. */
const operations = new WeakMap<OpenTransaction, Map<string, JobOperation>>();

export class UsedIds {
  readonly #keys: JobKeys;
  readonly #operations: Map<string, JobOperation>;

  constructor(transaction: OpenTransaction, keys: JobKeys) {
    this.#keys = keys;
    this.#operations = operations.get(transaction) ?? new Map();
    operations.set(transaction, this.#operations);
  }

  /** Records an operation on all of the ids, or throws and records nothing. Only adds may share an id. */
  use(ids: readonly string[], operation: JobOperation): void {
    for (const id of ids) {
      const earlier = this.#operations.get(this.#keys.body(id));
      if (earlier !== undefined && (isChange(earlier) || isChange(operation))) throw refusal(id, earlier, operation);
    }
    for (const id of ids) this.#operations.set(this.#keys.body(id), operation);
  }

  /** Releases the id of a cancel or delay change that failed, and so writes nothing. */
  release(id: string): void {
    this.#operations.delete(this.#keys.body(id));
  }
}

function isChange(operation: JobOperation): boolean {
  return operation === 'cancel()' || operation === 'changeDelay()';
}

function refusal(id: string, earlier: JobOperation, later: JobOperation): InvalidArgumentError {
  const rule = 'a transaction that cancels or moves a job can do nothing else with its id';
  const remedy = 'To move a job, call only changeDelay(id, delayMs). To replace it, add the new job with another id';
  return new InvalidArgumentError(`${rule}: job '${id}' got ${earlier} and then ${later}. ${remedy}`);
}
