/**
 * Keeps most of one client's waiters for a semaphore away from the store. A waiter cannot get a permit while `permits`
 * others wait ahead of it. So it neither reads nor watches the queue until then, and a release does not wake it.
 */
import { toByteString } from '../../api/byte-string.ts';
import { onAbort } from '../../api/calls/abort.ts';

interface Waiter {
  readonly createRevision: number;
  readonly wake: () => void;
}

/** For each store or namespace, the waiters of each semaphore, sorted by create revision. */
const waitersByStore = new WeakMap<object, Map<string, Waiter[]>>();

/** Calls `wait` once fewer than `permits` of this client's waiters are ahead, or when the signal aborts. */
export async function behindLocalWaiters<T>(
  store: object,
  {
    name,
    permits,
    createRevision,
  }: { readonly name: Uint8Array; readonly permits: number; readonly createRevision: number },
  signal: AbortSignal,
  wait: () => Promise<T>,
): Promise<T> {
  const semaphores = waitersByStore.get(store) ?? new Map<string, Waiter[]>();
  waitersByStore.set(store, semaphores);
  const id = `${permits}/${toByteString(name)}`;
  const waiters = semaphores.get(id) ?? [];
  semaphores.set(id, waiters);

  const { promise, resolve: wake } = Promise.withResolvers<void>();
  const waiter = { createRevision, wake };
  const position = waiters.findLastIndex((other) => other.createRevision < createRevision) + 1;
  waiters.splice(position, 0, waiter);
  if (position < permits || signal.aborted) wake();
  const stopListening = onAbort(signal, wake);
  try {
    await promise;
    return await wait();
  } finally {
    stopListening();
    waiters.splice(waiters.indexOf(waiter), 1);
    waiters[permits - 1]?.wake();
    if (waiters.length === 0) semaphores.delete(id);
  }
}
