/**
 * Warns of a write that the body of a transaction makes outside that transaction. A store and its namespaces count
 * as one.
 *
 * An `AsyncLocalStorage` shows cheaply whether code descends from a running body. That also holds for timers, workers and
 * other tasks that the body has merely started. So the asynchronous stack trace decides: it has the frame that called the
 * body only if the body is making the call, or is waiting for the code that makes it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { describePrefix, prefixOf, rootOf } from '../scope.ts';
import { warnOnce, wouldWarn } from '../warnings.ts';

const ADVICE = {
  'store.put()': 'write tx.put(key, value)',
  'store.delete()': 'write tx.delete(key)',
  'store.increment()': 'write tx.add(key, by), or await tx.increment(key, by) for the result',
  'store.txn(), store.commit() or a recipe that writes':
    'write tx.put(key, value), tx.delete(key) or queue.in(tx).add(value), or move the call out of the function',
  'a nested transact()': 'pass the outer tx to that code, and write tx.put(key, value)',
  'namespace.clear()': 'call it after the transaction',
  'queue.add()': 'write queue.in(tx).add(value)',
  'queue.addMany()': 'write queue.in(tx).addMany(jobs)',
  'queue.cancel()': 'write await queue.in(tx).cancel(id)',
  'queue.changeDelay()': 'write await queue.in(tx).changeDelay(id, delayMs)',
  'topic.publish()': 'write topic.in(tx).publish(value)',
  'collection.put()': 'write await collection.in(tx).put(key, value)',
  'collection.delete()': 'write collection.in(tx).delete(key)',
  'collection.update()': 'write await collection.in(tx).update(key, change)',
  'deleteMany() or updateMany()': 'call it after the transaction, or change each entry through collection.in(tx)',
  'job.done() or job.transact()':
    'make the outer call job.transact(async (tx) => …), which completes the job when the function returns',
} as const;

export type WriteCall = keyof typeof ADVICE;

interface Body {
  /** The root of the transaction's store. Null once the body has ended, so that a task that outlives it does not retain the store. */
  store: object | null;
}

/** The bodies from which the current code descends. Node tracks no context until the first `run`. */
const bodies = new AsyncLocalStorage<readonly Body[]>();
const NO_BODIES: readonly Body[] = [];

/** A computed name survives minification. */
const FRAME_NAME = 'coterieTransactionBody';
const FRAMES_MAX = 200;
const frames = {
  async [FRAME_NAME]<R>(body: Body, work: () => R | PromiseLike<R>): Promise<R> {
    try {
      return await work();
    } finally {
      body.store = null;
    }
  },
};

/** Runs a user's function as the body of a transaction of `store`. */
export function asBody<R>(store: object, work: () => R | PromiseLike<R>): Promise<R> {
  const body = { store: rootOf(store) };
  const outer = (bodies.getStore() ?? NO_BODIES).filter((other) => other.store !== null);
  return bodies.run([...outer, body], frames[FRAME_NAME]<R>, body, work);
}

/** Returns the number of running bodies of this store's transactions from which the current code descends. */
export function nestingDepth(store: object): number {
  return bodies.getStore()?.filter((body) => body.store === rootOf(store)).length ?? 0;
}

/**
 * Runs a public call that writes to `store`, and warns if the body of a transaction is making it. The writes of which the
 * call consists cause no further warning. Call it before the first `await`.
 * @param call  null for a call that is harmless to repeat
 */
export function asWrite<R>(store: object, call: WriteCall | null, write: () => R): R {
  if (nestingDepth(store) === 0) return write();
  if (call !== null) warnIfInBody(store, call);
  return bodies.run(bodies.getStore()?.filter((body) => body.store !== rootOf(store)) ?? NO_BODIES, write);
}

/** Like `asWrite`, for a call that consists of no other public calls. */
export function warnIfInBody(store: object, call: WriteCall): void {
  if (nestingDepth(store) === 0) return;
  if (wouldWarn('outsideTransaction', call) && isCalledByBody(store)) warnOfOutsideWrite(store, call);
}

/** False in a task that the body has started and does not await, whose stack lacks the body's frame. */
export function isCalledByBody(store: object): boolean {
  if (nestingDepth(store) === 0) return false;
  const { stackTraceLimit } = Error;
  Reflect.set(Error, 'stackTraceLimit', FRAMES_MAX);
  const trace = new Error();
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  return String(trace.stack).includes(FRAME_NAME);
}

export function warnOfOutsideWrite(store: object, call: WriteCall): void {
  const effect = 'it takes effect even if the transaction fails, and again each time that the function is retried';
  const message = `${call} was called inside the function of transact(), but is not part of its transaction`;
  const prefix = prefixOf(store);
  const scope = `. The call was made in ${describePrefix(prefix)}, but a key passed to tx is relative to the transaction's own store or namespace`;
  warnOnce(
    'outsideTransaction',
    call,
    `${message}: ${effect}. Instead, ${ADVICE[call]}${prefix.length > 0 ? scope : ''}`,
  );
}
