import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { asGiven, givenPath } from '../../../runtimes/host/given-path.ts';
import type { Backend, BackupOptions, SavedBackup } from '../../client/backends/backend.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { positive } from '../../client/kv/operations.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';
import { warn } from '../../client/kv/warnings.ts';
import { describeUrl, UPLOAD_EXAMPLE } from '../target.ts';
import type { Sink } from './sinks.ts';
import { writeBackup } from './write-backup.ts';

const BACKUP_OPTIONS: OptionTypes<BackupOptions> = { keep: 'number', signal: 'signal' };
const NOT_EMBEDDED =
  "backup() needs a store whose data is in this process, but this store is a client: run 'coterie backup FILE " +
  "--endpoints HOST:PORT' instead, with - as FILE for a pipe, or for etcd 'etcdctl snapshot save FILE'";

/** Runs a store's backups, and aborts them when it closes. */
export class Backups {
  readonly #backend: Backend;
  readonly #closing = new AbortController();
  readonly #streaming = new Set<Promise<unknown>>();
  #lastSaved: Promise<unknown> = Promise.resolve();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Saves a backup to a file. Backups run one at a time, so that each prunes those before it. */
  save(path: string | URL, options: BackupOptions): Promise<SavedBackup> {
    checkOptions('backup()', options, BACKUP_OPTIONS);
    checkPath(path);
    const target = givenPath(path);
    const { keep } = options;
    if (keep !== undefined) positive(keep, 'keep');
    const signal = this.#signalFor(options);
    const saved = this.#lastSaved.then(async () => {
      signal.throwIfAborted();
      if (this.#backend.backup === undefined) throw new InvalidArgumentError(NOT_EMBEDDED);
      const { warnings, ...backup } = await this.#backend.backup(target, { keep, signal });
      for (const warning of warnings) warn('backupsProtected', warning);
      return { ...backup, file: asGiven(backup.file, target) };
    });
    this.#lastSaved = saved.catch(() => {});
    return saved;
  }

  /**
   * Writes a backup to a stream. It runs concurrently with other backups, so that a slow reader delays only its own
   * backup.
   */
  stream(sink: Sink, options: BackupOptions): Promise<Omit<SavedBackup, 'file'>> {
    checkOptions('backup()', options, BACKUP_OPTIONS);
    if (options.keep !== undefined)
      throw new InvalidArgumentError('"keep" needs a directory, but this backup goes to a stream: leave it out');
    if (this.#backend.backupParts === undefined) throw new InvalidArgumentError(NOT_EMBEDDED);
    const signal = this.#signalFor(options);
    const written = writeBackup(this.#backend.backupParts(signal), sink, this.#backend.clock, signal);
    this.#streaming.add(written);
    return written.finally(() => this.#streaming.delete(written));
  }

  /** Aborts the backups, and waits until they have released their snapshots and deleted their partial files. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.allSettled([this.#lastSaved, ...this.#streaming]);
  }

  #signalFor({ signal }: BackupOptions): AbortSignal {
    return AbortSignal.any([this.#closing.signal, ...(signal ? [signal] : [])]);
  }
}

function checkPath(path: string | URL): asserts path is string {
  const url = describeUrl(String(path));
  if (url !== null) {
    const remedy = `For a continuous backup to a bucket, pass "backup" to open(). To upload one backup, pass a writable stream, as in store.backup(stream), or use a pipe: ${UPLOAD_EXAMPLE}`;
    throw new InvalidArgumentError(`path must be a local path, not a URL: got ${url}. ${remedy}`);
  }
  if (typeof path === 'string' && path !== '' && path !== '-' && !path.includes('\0')) return;
  const hint = path === '-' ? '. For standard output, pass process.stdout' : '';
  throw new InvalidArgumentError(`path must name a file or a directory: got ${describe(path)}${hint}`);
}
