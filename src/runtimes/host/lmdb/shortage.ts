/**
 * Retries storage operations while disk space or file descriptors are exhausted, since both shortages may be temporary.
 */
import { closeSync, openSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { errorMessage } from '../../../kernel/realms.ts';
import type { DirectoryGuard } from '../directory/guard.ts';
import { FULL_RETRY_MS, isFullDisk, isOutOfDescriptors } from '../disk.ts';

/** Number of free file descriptors needed to start a thread or open an environment, with a margin for other threads. */
const SPARE_DESCRIPTORS = 8;
/**
 * Matches file descriptor exhaustion in an error message. Node gives no code for it when it fails to start a thread,
 * read a package.json or load an addon.
 */
const SHORTAGE_REPORT = /E[MN]FILE|too many open files|file table overflow/i;
/**
 * Attempts to start a thread. Running out of descriptors during the start may surface as another error, such as a
 * missing module.
 */
const THREAD_ATTEMPTS_MAX = 3;

/**
 * Throws EMFILE or ENFILE unless several descriptors are free. Call it before steps that do not fail cleanly without
 * them: lmdb-js may crash if it can open only some of its files.
 */
export function requireDescriptors(directory: string, count: number = SPARE_DESCRIPTORS): void {
  const descriptors: number[] = [];
  try {
    while (descriptors.length < count) descriptors.push(openSync(directory, 'r'));
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor);
  }
}

/** Runs `work`, which starts a thread and rejects if that fails. Throws EMFILE or ENFILE if that may be the cause. */
export async function withDescriptorsForThread<Result>(
  directory: string,
  work: () => Promise<Result>,
): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    requireDescriptors(directory);
    try {
      return await work();
    } catch (error) {
      const message = errorMessage(error);
      if (SHORTAGE_REPORT.test(message)) throw Object.assign(new Error(message, { cause: error }), { code: 'EMFILE' });
      if (attempt === THREAD_ATTEMPTS_MAX) throw error;
    }
  }
}

export class ShortageRetries {
  readonly #guard: DirectoryGuard;
  readonly #onShortage: (cause: unknown) => void;
  readonly #stop = new AbortController();

  constructor(guard: DirectoryGuard, onShortage: (cause: unknown) => void) {
    this.#guard = guard;
    this.#onShortage = onShortage;
  }

  /**
   * Repeats `work` while it fails for lack of disk space or descriptors. The pauses do not keep the process alive.
   * @throws DirectoryLostError in place of any error that the loss of the directory may have caused
   */
  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    const { signal } = this.#stop;
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await work();
      } catch (error) {
        this.#guard.check();
        if (signal.aborted || !(isFullDisk(error) || isOutOfDescriptors(error))) throw error;
        if (attempt === 1) this.#onShortage(error);
      }
      await wait(FULL_RETRY_MS, undefined, { ref: false, signal }).catch(() => undefined);
    }
  }

  /** Stops retrying: interrupts the backoff sleeps, and makes each operation's next attempt its last. */
  stop(): void {
    this.#stop.abort();
  }
}
