import type { Backend, BackupOptions, SavedBackup } from '../backends/backend.ts';
import { describe } from './bytes.ts';
import { InvalidArgumentError } from './errors.ts';
import { positive } from './operations.ts';
import { type OptionNames, warnOfUnknownOptions } from './options/unknown-options.ts';

const BACKUP_OPTIONS: OptionNames<BackupOptions> = { keep: true, signal: true };
const NOT_EMBEDDED =
  "backup() needs a store whose data is in this process, but this store is a client: run 'coterie backup FILE " +
  "--endpoints HOST:PORT' instead, or for etcd 'etcdctl snapshot save FILE'";

/** Takes a store's backups one at a time, because two that prune one directory could delete each other's file. */
export class Backups {
  readonly #backend: Backend;
  readonly #closing = new AbortController();
  #last: Promise<unknown> = Promise.resolve();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  take(path: string, options: BackupOptions): Promise<SavedBackup> {
    warnOfUnknownOptions('backup', options, BACKUP_OPTIONS);
    if (typeof path !== 'string' || path === '' || path.includes('\0'))
      throw new InvalidArgumentError(`path must name a file or a directory: got ${describe(path)}`);
    const { keep } = options;
    if (keep !== undefined) positive(keep, 'keep');
    const signal = AbortSignal.any([this.#closing.signal, ...(options.signal ? [options.signal] : [])]);
    const saved = this.#last.then(() => {
      signal.throwIfAborted();
      if (this.#backend.backup === undefined) throw new InvalidArgumentError(NOT_EMBEDDED);
      return this.#backend.backup(path, { keep, signal });
    });
    this.#last = saved.catch(() => {});
    return saved;
  }

  /** Aborts the backups, and waits until the one in progress has deleted its partial file. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#last;
  }
}
