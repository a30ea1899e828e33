import { onAbort } from '../../api/calls/abort.ts';

/**
 * Wraps a generator that may wait for ever for its next item. A plain generator queues `return()` and `throw()` behind a
 * pending `next()`, so a stream or an observable that unsubscribes would keep its watch until the next change. Here they
 * interrupt the wait, and the pending `next()` reports the end.
 *
 * @param start  its generator must throw the reason of the signal that it is given, once that signal aborts
 */
export function interruptible<T>(
  signal: AbortSignal | undefined,
  start: (signal: AbortSignal) => AsyncIterable<T>,
): AsyncGenerator<T, void> {
  const interrupted = new AbortController();
  // Each generator has its own abort reason, so that an outer generator can distinguish its own `return()` from that of
  // an inner one.
  const returned = Symbol('the iterator has returned');
  async function* generate(): AsyncGenerator<T, void> {
    const abort = (): void => interrupted.abort(signal?.reason);
    if (signal?.aborted) abort();
    const stopListening = signal && onAbort(signal, abort);
    try {
      yield* start(interrupted.signal);
    } catch (error) {
      if (error !== returned) throw error;
    } finally {
      stopListening?.();
    }
  }
  function afterInterrupt<Argument, Result>(end: (argument: Argument) => Result): (argument: Argument) => Result {
    return (argument) => {
      interrupted.abort(returned);
      return end(argument);
    };
  }
  const items = generate();
  return Object.assign(items, {
    return: afterInterrupt(items.return.bind(items)),
    throw: afterInterrupt(items.throw.bind(items)),
  });
}
