/** Lets hooks add jobs to the transaction that they run in. */
import type { AddOptions, Queue } from 'coterie';
import { enclosingWork } from './writer.ts';

/** These options read keys that workers write without the adapter's lock, so a conflict could run the hook again. */
const OPTIONS_THAT_READ = ['debounceKey', 'onDuplicate'];

/**
 * Like `queue.add`. In a hook that runs in a transaction, the job exists only if that transaction commits. Elsewhere, as
 * in an `after` hook, the job is added at once.
 * @param queue  a queue of the store that was passed to `coterieAdapter`, or of a namespace in it
 */
export async function addJob<T, Result>(queue: Queue<T, Result>, value: T, options: AddOptions = {}): Promise<string> {
  const reading = OPTIONS_THAT_READ.find((name) => Reflect.get(options, name) !== undefined);
  if (reading !== undefined) {
    const reason = 'because it needs a read, which could make a hook run twice';
    throw new Error(`addJob() takes no ${reading}, ${reason}: call queue.add() in an after hook`);
  }
  for (const work of enclosingWork()) {
    if (work.isOpen) return queue.in(work.tx).add(value, options);
    if (!(await work.isCommitted)) throw new Error("the hook's transaction has failed, so its job was not added");
  }
  return queue.add(value, options);
}
