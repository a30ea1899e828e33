import { ClosedError } from '../../kv/errors.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import type { Lease } from '../../kv/lease.ts';
import type { HeldJob } from './held-job.ts';
import type { JobKeys } from './job-keys.ts';

const RETRY_DELAY_MS = 1_000;

/** The jobs that a worker runs under one lease. Aborts their signals when the lease is lost or they are cancelled. */
export class RunningJobs<T> {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #lease: Lease;
  readonly #worker: string;
  readonly #jobs: Set<HeldJob<T>> = new Set();
  /** The cancellation keys that exist. One can arrive before the response to the claim. */
  readonly #cancellations: Set<string> = new Set();
  #watching: Promise<void> | null = null;

  constructor(store: KeyValueStore, keys: JobKeys, lease: Lease, worker: string) {
    this.#store = store;
    this.#keys = keys;
    this.#lease = lease;
    this.#worker = worker;
    lease.signal.addEventListener('abort', () => {
      for (const job of this.#jobs) job.lose(lease.signal.reason);
    });
  }

  add(job: HeldJob<T>): void {
    this.#jobs.add(job);
    if (this.#cancellations.size > 0 && this.#cancellations.has(this.#cancellationOf(job))) job.cancel();
  }

  /** Call this once the job has no write in flight, because a write needs the cancellation key to learn its outcome. */
  delete(job: HeldJob<T>): void {
    this.#jobs.delete(job);
    if (job.isCancelled) this.#store.delete(this.#cancellationOf(job)).catch(() => {}); // otherwise it ends with the lease
  }

  #cancellationOf(job: HeldJob<T>): string {
    return this.#keys.cancellation(this.#worker, job);
  }

  /** Watches until the lease ends. The watch has no events unless a job of this worker is cancelled. */
  watchCancellations(): void {
    this.#watching ??= this.#watch();
  }

  async #watch(): Promise<void> {
    const { signal } = this.#lease;
    const prefix = this.#keys.cancellation(this.#worker);
    while (!signal.aborted) {
      try {
        for await (const { keyText, kv } of this.#store.watch({ prefix }, { initial: true, signal })) {
          if (kv === null) {
            this.#cancellations.delete(keyText);
          } else {
            this.#cancellations.add(keyText);
            for (const job of this.#jobs)
              if (keyText.endsWith(job.id) && this.#cancellationOf(job) === keyText) job.cancel();
          }
        }
      } catch (error) {
        if (error instanceof ClosedError) return;
      }
      await this.#store.clock.wait(RETRY_DELAY_MS, signal).catch(() => {});
    }
  }
}
