/** The part of `AbortSignal` that requests use, so that a server can pass a cheaper implementation. */
export interface AbortSignalLike extends Pick<AbortSignal, 'aborted' | 'throwIfAborted'> {
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void, options?: { readonly once: true }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/** Calls `listener` when the signal aborts. Returns a function that removes the listener. */
export function onAbort(signal: AbortSignalLike, listener: () => void): () => void {
  signal.addEventListener('abort', listener, { once: true });
  return () => signal.removeEventListener('abort', listener);
}
