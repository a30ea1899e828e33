import { onAbort } from './abort.ts';

/** Waits for work that other callers may share. An abort ends the wait, but not the work. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    if (signal.aborted) reject(signal.reason);
    const stopListening = onAbort(signal, () => reject(signal.reason));
    void work.then(resolve, reject).then(stopListening);
  });
}
