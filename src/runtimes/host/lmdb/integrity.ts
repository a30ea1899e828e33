/**
 * Decides when the B-trees of the database file are checked, from the stamps that the last run has left (stamp.ts).
 *
 *     closed cleanly, and unmodified since      not at all
 *     as the last flush left it                 in a thread, while the node runs
 *     anything else                             before the file is opened, with the repair of keys
 *
 * Until the thread has passed the file, nothing is written to it: LMDB would spread the damage, and the log that could
 * be replayed would be cut. For the same reason, any later finding ends all flushes. A finding also removes the stamp.
 * So does, in effect, a second check that never finishes, because the damage may be what ends the process.
 */
import { type DirectoryGuard, DirectoryLostError } from '../directory/guard.ts';
import { startThread, type Thread } from '../thread.ts';
import { findDataFileFault } from './check.ts';
import { StorageOpenError } from './open-error.ts';
import { type ShortageRetries, withDescriptorsForThread } from './shortage.ts';
import { consumeStamp, removeStamp, writeStamp } from './stamp.ts';
import { DataFileFault } from './tree-check.ts';

const UNFINISHED_CHECKS_MAX = 2;

export interface IntegrityOptions {
  readonly directory: string;
  readonly guard: DirectoryGuard;
  readonly retries: ShortageRetries;
  /** Called if the check in the background fails. Null if there is no listener, so a check must block. */
  readonly onFailed: ((error: Error) => void) | null;
}

type CheckState = 'checking' | 'ended' | 'abandoned';

export class Integrity {
  readonly #options: IntegrityOptions;
  /** The database file at the start. No compaction replaces it before it has been checked. */
  readonly #file: string;
  readonly #checked = Promise.withResolvers<void>();
  #state: CheckState = 'ended';
  #thread: Thread | null = null;
  /** The first reason for doubt in the file, or null. */
  #doubt: unknown = null;

  /**
   * Checks as much of the file as is needed before LMDB opens it.
   * @throws DataFileFault
   */
  constructor(file: string, options: IntegrityOptions) {
    this.#options = options;
    this.#file = file;
    this.#checked.promise.catch(() => undefined); // there may be no flush to receive the error
    const { directory, onFailed } = options;
    const isClean = consumeStamp(directory, 'clean-close', file) !== null;
    const unfinished = consumeStamp(directory, 'last-flush', file)?.unfinishedChecks ?? UNFINISHED_CHECKS_MAX;
    const canDefer = !isClean && onFailed !== null && unfinished < UNFINISHED_CHECKS_MAX;
    if (isClean || canDefer) throwIfDamaged(file, findDataFileFault(file, 'header'));
    if (canDefer && writeStamp(directory, 'last-flush', file, unfinished + 1)) {
      this.#state = 'checking';
      return;
    }
    if (!isClean) throwIfDamaged(file, findDataFileFault(file, 'repair'));
    this.#pass();
  }

  get isChecking(): boolean {
    return this.#state === 'checking';
  }

  /** Resolves once the file has passed its check. Rejects if that has failed or was abandoned. */
  get checked(): Promise<void> {
    return this.#checked.promise;
  }

  /** Starts the check in the background, if the file needs one. It never keeps the process alive. */
  start(): void {
    const { directory, retries } = this.#options;
    if (!this.isChecking) return;
    retries
      .run(() => withDescriptorsForThread(directory, () => this.#checkInThread()))
      // A process that may not start threads still gets its check.
      .catch(() => (this.isChecking ? findDataFileFault(this.#file, 'inspect') : null))
      .then((fault) => this.#conclude(fault))
      .catch((error) => this.#fail(error));
  }

  /**
   * Finishes the check on this thread, for a write that cannot wait.
   * @throws StorageOpenError
   */
  finishNow(): void {
    try {
      this.#conclude(findDataFileFault(this.#file, 'inspect'));
    } catch (cause) {
      throw this.#fail(cause);
    }
  }

  /** Refuses further writes, and makes the next start check the file before it opens it. */
  distrust(cause: unknown): void {
    const { directory, guard } = this.#options;
    this.#doubt ??= cause;
    if (guard.isOwn()) removeStamp(directory, 'last-flush');
  }

  /** Throws the reason, if the file has given one for doubt. */
  requireTrust(): void {
    if (this.#doubt !== null) throw this.#doubt;
  }

  /** Ends the check, which stays unfinished. */
  async abandon(): Promise<void> {
    if (this.isChecking) {
      this.#state = 'abandoned';
      this.#checked.reject(new Error(`the storage was closed before "${this.#file}" had been checked`));
    }
    await this.#thread?.worker.terminate();
  }

  /** Leaves the stamp for the next start, after LMDB has closed `file`. */
  stampClosed(file: string): void {
    const { directory, guard } = this.#options;
    if (this.#state === 'abandoned' || !guard.isOwn()) return;
    if (this.#doubt !== null || writeStamp(directory, 'clean-close', file)) removeStamp(directory, 'last-flush');
  }

  async #checkInThread(): Promise<string | null> {
    if (!this.isChecking) return null;
    return new Promise((resolve, reject) => {
      this.#thread = startThread('lmdbCheck', { name: 'LMDB check', data: this.#file, onMessage: resolve });
      this.#thread.worker.unref();
      void this.#thread.ended.then(reject);
    });
  }

  #conclude(fault: string | null): void {
    if (!this.isChecking) return;
    this.#options.guard.check(); // the file may have been another store's
    throwIfDamaged(this.#file, fault);
    this.#pass();
  }

  #pass(): void {
    this.#state = 'ended';
    if (this.#doubt === null) writeStamp(this.#options.directory, 'last-flush', this.#file); // unless there is no file yet
    this.#checked.resolve();
  }

  #fail(cause: unknown): Error {
    const { directory, onFailed } = this.#options;
    const error = cause instanceof DirectoryLostError ? cause : new StorageOpenError(directory, cause);
    if (this.isChecking) {
      this.#state = 'ended';
      this.distrust(error);
      this.#checked.reject(error);
      onFailed?.(error);
    }
    return error;
  }
}

function throwIfDamaged(file: string, fault: string | null): void {
  if (fault !== null) throw new DataFileFault(`"${file}" is damaged: ${fault}`);
}
