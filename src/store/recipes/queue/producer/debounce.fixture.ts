import type { Job, Namespace, Queue } from '../../../../exports/coterie.ts';

/**
 * Starts a worker whose handlers block until the test finishes or fails them. `queue` may come from the previous
 * release.
 */
export function steppedWorker<T>(queue: Queue<T>, options = {}) {
  const seen: T[] = [];
  const starts: PromiseWithResolvers<{ job: Job<T>; finish(): void; fail(error: unknown): void }>[] = [];
  const startAt = (index: number) => (starts[index] ??= Promise.withResolvers());
  const worker = queue.work(
    (job) =>
      new Promise((resolve, fail) =>
        startAt(seen.push(job.value) - 1).resolve({ job, finish: () => resolve(job.value), fail }),
      ),
    { concurrency: 4, ttlSeconds: 60, onError: () => {}, ...options },
  );
  let taken = 0;
  return {
    seen,
    /** Resolves with the next attempt that starts. */
    next: () => startAt(taken++).promise,
    [Symbol.asyncDispose]: () => worker.close({ timeoutMs: 0 }),
  };
}

/**
 * Returns the keys without a lease that debounced jobs have left behind. Group check requests remain until a worker
 * deletes them.
 */
export async function leftovers(store: Namespace, name: string): Promise<string[]> {
  const kvs = await Array.fromAsync(store.range({ prefix: `queue/${name}/` }));
  return kvs.filter(({ keyText, lease }) => /debounce(:|%2F)/.test(keyText) && !lease).map(({ keyText }) => keyText);
}
