import { existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Database, RootDatabase } from 'lmdb';
import { numberedStorage, storageNumber } from '../../../kernel/child-processes.ts';
import { withCloseOnExec } from '../close-on-exec.ts';
import { DirectoryGuard } from '../directory/guard.ts';
import { syncDirectoryNow } from '../disk.ts';
import type { StorageEngine } from '../durable-storage.ts';
import { closeToOthers } from '../file-modes.ts';
import { loadLmdb } from '../installation.ts';
import { renameSync } from '../rename.ts';
import { runBeforeExit } from '../thread.ts';
import { realSleep } from '../time.ts';
import { checkLockFile } from './check.ts';
import { currentEnvironment, fileBytesOf, measureFreePages, nextEnvironment } from './compaction.ts';
import { dataFileOf, lockFileOf, openEnvironment, PREFIX_BYTES, SHARED, storageDatabaseName } from './environment.ts';
import { Integrity } from './integrity.ts';
import { StorageOpenError } from './open-error.ts';
import { findOversizedMapping, Readahead } from './readahead.ts';
import { ShortageRetries } from './shortage.ts';
import { LmdbStorage } from './storage.ts';
import { DataFileFault } from './tree-check.ts';
import { LmdbWriter } from './writer.ts';
import type { Write } from './writes.ts';

export { StorageOpenError };

/**
 * If the storage directory exists, checks that its database file exists and is not empty. LMDB would silently treat
 * either as a new database.
 * @throws StorageOpenError
 */
export function checkDataFileExists(directory: string): void {
  if (!existsSync(directory)) return;
  const file = dataFileOf(currentEnvironment(directory));
  const found = statSync(file, { throwIfNoEntry: false });
  if (found === undefined) throw new StorageOpenError(directory, new DataFileFault(`"${file}" is missing`));
  if (found.size === 0)
    throw new StorageOpenError(directory, new DataFileFault(`"${file}" is damaged: the file is empty`));
}

const PIN_POLL_MS = 5;
/** Approximate number of flushes for which LMDB keeps replaced pages, for its readers and its older meta page. */
const REUSE_DELAY_FLUSHES = 3;

/** The guard and callbacks that a node provides to its engine. */
interface EngineOwner {
  readonly guard: DirectoryGuard;
  /** Whether `checkLargeFile` has checked the database file. Default: false. */
  readonly isChecked?: boolean;
  /** Called once the storage's directory exists. */
  readonly onCreated?: () => void;
  /** Called when a flush starts waiting for disk space or file descriptors. */
  readonly onFull: (cause?: unknown) => void;
}

/**
 * The default storage engine. It keeps all storages of a node in one LMDB environment, reading on the calling thread
 * and writing on a worker thread. LMDB's file never shrinks, so when most of it is free, the live data is copied to a
 * new environment that replaces it. Only flushes wait for that copy.
 */
export class LmdbEngine implements StorageEngine {
  readonly #directory: string;
  readonly #guard: DirectoryGuard;
  readonly #retries: ShortageRetries;
  readonly #integrity: Integrity;
  readonly #writer: LmdbWriter;
  readonly #readahead = new Readahead();
  #environment: string;
  #root: RootDatabase<Buffer, string>;
  readonly #storages = new Map<string, LmdbStorage>();
  readonly #databases = new Map<string, Database<Buffer, string>>();
  readonly #flushes = new Set<Promise<void>>(); // flushes that are running, or waiting for a compaction to finish
  /**
   * Flushes of child process storages that wait for the current transaction. They are committed together in the next
   * one.
   */
  readonly #queuedShared: Iterable<Write>[] = [];
  #lastShared: Promise<void> = Promise.resolve();
  #compaction: Promise<void> = Promise.resolve();
  #reclaims = 0;
  /**
   * Size of the file's free pages. Null if not measured since a database was opened, whose pages an earlier measurement
   * counted as free.
   */
  #reusableBytes: number | null = null;
  #unusableBytes = 0;
  /** Size of the file after the last flush. It is not measured before a flush, for the reason given in `#write`. */
  #fileBytes: number;
  #isClosing = false;

  /**
   * Opens or creates the database in `directory`.
   * @param onFull  called when a flush starts waiting for free disk space or file descriptors
   * @throws StorageOpenError
   */
  static open(directory: string, onFull: (cause?: unknown) => void = () => undefined): LmdbEngine {
    // A guard that is never started passes every check.
    return LmdbEngine.openFor(directory, { guard: DirectoryGuard.create(directory), onFull });
  }

  /** Opens the engine of a running node. @internal */
  static openFor(directory: string, owner: EngineOwner): LmdbEngine {
    loadLmdb(); // load first, so that a failure to load lmdb is not blamed on this directory
    owner.guard.check();
    try {
      return new LmdbEngine(directory, owner);
    } catch (error) {
      throw new StorageOpenError(directory, error);
    }
  }

  private constructor(directory: string, { guard, isChecked = false, onCreated, onFull }: EngineOwner) {
    const retries = new ShortageRetries(guard, onFull);
    this.#directory = directory;
    this.#guard = guard;
    this.#retries = retries;
    this.#environment = currentEnvironment(directory);
    this.#integrity = new Integrity(this.file, directory, guard, isChecked);
    this.#writer = new LmdbWriter({
      directory,
      guard,
      retries,
      stamp: this.#integrity.flushStamp,
      onDamage: (error) => this.#integrity.distrust(error),
    });
    checkLockFile(lockFileOf(this.#environment));
    this.#root = openAsReader(this.#environment);
    try {
      this.#fileBytes = fileBytesOf(this.#root);
      for (const made of [directory, dirname(directory)]) syncDirectoryNow(made); // LMDB does not sync directories
      onCreated?.();
      this.#renewReadahead();
    } catch (error) {
      void this.#root.close();
      throw error;
    }
  }

  get file(): string {
    return dataFileOf(this.#environment);
  }

  /** Size of the file's free pages, as measured after the last flush, or measured now if there is no such value. */
  get reusableBytes(): number {
    if (this.#isClosing) return this.#reusableBytes ?? 0;
    this.#reusableBytes ??= measureFreePages(this.#root, [...this.#databases.values()]).bytes;
    return this.#reusableBytes;
  }

  /** @internal */
  get unusableBytes(): number {
    return Math.min(this.#unusableBytes, this.reusableBytes);
  }

  storage(name: string): LmdbStorage {
    let storage = this.#storages.get(name);
    if (storage === undefined) {
      const number = storageNumber(name);
      const write = (writes: Iterable<Write>): Promise<void> =>
        number === null ? this.#flush(name, writes) : this.#flushShared(writes);
      const prefix = number === null ? '' : prefixOf(number);
      const onTreeDamage = (error: unknown): void => this.#integrity.distrust(error);
      storage = new LmdbStorage(this.#database(name), this.file, write, prefix, onTreeDamage, this.#readahead);
      this.#storages.set(name, storage);
    }
    return storage;
  }

  *storages(): Iterable<string> {
    for (let number = 0; ;) {
      const [key] = this.#database(SHARED).getKeys({ start: prefixOf(number + 1), limit: 1 });
      if (key === undefined) return;
      number = Buffer.from(key, 'latin1').readUInt32BE();
      yield numberedStorage(number);
    }
  }

  async erase(name: string): Promise<void> {
    const number = storageNumber(name);
    await this.#storages.get(name)?.close();
    this.#storages.delete(name);
    if (number !== null && !this.#isClosing) await this.#flushShared([[prefixOf(number), null]]);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.#retries.stop();
    for (const storage of this.#storages.values()) await storage.close();
    await this.#lastShared.catch(() => undefined);
    await this.#compaction;
    await this.#writer.close();
    await this.#root.close();
    this.#integrity.stampClosed(this.file);
  }

  #database(storage: string): Database<Buffer, string> {
    const name = storageNumber(storage) === null ? storage : SHARED;
    let database = this.#databases.get(name);
    if (database === undefined) {
      // Opening a database for the first time writes to the file.
      this.#guard.check();
      database = openDatabase(this.#root, name);
      this.#databases.set(name, database);
      this.#reusableBytes = null;
      this.#renewReadahead();
    }
    return database;
  }

  /**
   * Re-evaluates the readahead setting. Call it after each write, which may grow the file beyond the memory or make
   * LMDB remap it.
   */
  #renewReadahead(): void {
    this.#readahead.control(findOversizedMapping(this.file, fileBytesOf(this.#root)));
  }

  #flushShared(writes: Iterable<Write>): Promise<void> {
    if (this.#queuedShared.push(writes) > 1) return this.#lastShared;
    this.#lastShared = this.#lastShared.then(() => this.#flush(SHARED, joined(this.#queuedShared.splice(0))));
    return this.#lastShared;
  }

  async #flush(name: string, writes: Iterable<Write>): Promise<void> {
    const before = { fileBytes: this.#fileBytes, reusableBytes: this.#reusableBytes ?? 0 };
    const flush = this.#compaction.then(() => this.#write(name, writes));
    this.#flushes.add(flush);
    try {
      await flush;
    } finally {
      this.#flushes.delete(flush);
    }
    const { bytes, isMostlyFree } = measureFreePages(this.#root, [...this.#databases.values()]);
    this.#reusableBytes = bytes;
    this.#fileBytes = fileBytesOf(this.#root);
    const growthBytes = this.#fileBytes - before.fileBytes;
    if (growthBytes > 0) this.#unusableBytes = Math.min(before.reusableBytes, REUSE_DELAY_FLUSHES * growthBytes);
    this.#renewReadahead();
    if (!isMostlyFree || this.#flushes.size > 0 || this.#reclaims > 0 || this.#isPinned) return;
    this.#compaction = this.#compact().catch(() => undefined); // on failure the old environment stays in use, and a later flush retries
  }

  async #write(name: string, writes: Iterable<Write>): Promise<void> {
    this.#integrity.requireTrust();
    try {
      await this.#writer.write(this.#environment, name, writes, () => ({
        oversized: this.#readahead.mapping,
        // Report no reusable space while a snapshot may still read the free pages. Use the cached size, because
        // measuring a damaged file would fail before the writer can report the damage.
        reusableBytes: this.#isPinned ? 0 : (this.#reusableBytes ?? 0),
      }));
    } catch (error) {
      this.#integrity.distrust(error);
      throw error;
    }
  }

  /** Compacts the database file, once no snapshot is pinned. Rejects if the disk has no space for a copy. */
  async reclaim(): Promise<void> {
    while (this.#isPinned) await realSleep(PIN_POLL_MS);
    if (this.#isClosing) return;
    // Compact after the flushes that are running now, and make later flushes wait for the compaction. Waiting for a
    // moment without any flush could take forever on a node with many storages.
    this.#reclaims += 1;
    const compaction = Promise.allSettled([this.#compaction, ...this.#flushes]).then(() => this.#compact());
    this.#compaction = compaction.catch(() => undefined);
    await compaction.finally(() => {
      this.#reclaims -= 1;
    });
  }

  /**
   * Whether any storage has a pinned snapshot. A snapshot reads from the current environment, which then cannot be
   * replaced.
   */
  get #isPinned(): boolean {
    return [...this.#storages.values()].some(({ isPinned }) => isPinned);
  }

  /**
   * Replaces the environment with a compacted copy. Flushes wait meanwhile, so the copy stays equal to the original
   * until one of them is deleted.
   */
  async #compact(): Promise<void> {
    this.#integrity.requireTrust();
    const original = { environment: this.#environment, root: this.#root };
    const { copy, unfinished } = nextEnvironment(this.#directory, original.environment);
    try {
      await this.#writer.copy(original.environment, unfinished, fileBytesOf(original.root) - this.reusableBytes);
      // There must be no await between this check and the switch. A process could otherwise pin a snapshot of the old
      // environment, and lose it.
      if (this.#isPinned) return;
      this.#guard.check();
      renameSync(unfinished, copy);
      await this.#switchTo(copy, unfinished);
    } finally {
      if (this.#root === original.root) await this.#writer.remove(unfinished);
      else await original.root.close();
    }
    await this.#writer.remove(original.environment);
    currentEnvironment(this.#directory); // deletes what an earlier compaction has failed to delete
  }

  /**
   * Switches to a copy that was just renamed to be the current environment. If the copy cannot be opened, undoes the
   * rename.
   */
  async #switchTo(copy: string, unfinished: string): Promise<void> {
    let openFailure: unknown = null;
    try {
      this.#readFrom(copy);
    } catch (error) {
      openFailure = error;
    }
    try {
      if (openFailure !== null) renameSync(copy, unfinished);
      await this.#writer.confirm(this.#environment);
    } catch (error) {
      this.#integrity.distrust(error); // it is unclear which environment the next start will use
      throw error;
    }
    if (openFailure !== null) throw openFailure;
  }

  /** Moves all reads to another environment. If it throws, nothing has changed. */
  #readFrom(environment: string): void {
    const root = openAsReader(environment);
    try {
      const databases = [...this.#databases.keys()].map((name) => [name, openDatabase(root, name)] as const);
      for (const [name, database] of databases) this.#databases.set(name, database);
    } catch (error) {
      void root.close();
      throw error;
    }
    this.#root = root;
    this.#environment = environment;
    this.#reusableBytes = 0;
    this.#unusableBytes = 0;
    this.#fileBytes = fileBytesOf(root);
    this.#renewReadahead();
    for (const [name, storage] of this.#storages) storage.moveTo(this.#database(name), this.file);
  }
}

/**
 * Opens an environment and takes a reader slot at once, which shows other processes that the storage is open. See
 * users.ts.
 */
function openAsReader(environment: string): RootDatabase<Buffer, string> {
  mkdirSync(environment, { recursive: true, mode: 0o700 });
  const root = runBeforeExit(() => withCloseOnExec(dataFileOf(environment), () => openEnvironment(environment)));
  // LMDB creates world-readable files, so restrict them. `openNodeData` reports any that cannot be restricted.
  for (const path of [dataFileOf(environment), lockFileOf(environment)]) closeToOthers(path);
  // An exit that has waited for the open terminates this thread now, and lmdb would abort the process inside this call.
  runBeforeExit(() => root.useReadTransaction().done());
  return root;
}

function* joined(flushes: readonly Iterable<Write>[]): Iterable<Write> {
  for (const writes of flushes) yield* writes;
}

function prefixOf(number: number): string {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(number);
  return prefix.toString('latin1');
}

/** Opens a storage's named database. Like opening an environment, this runs a write transaction. */
function openDatabase(root: RootDatabase<Buffer, string>, storage: string): Database<Buffer, string> {
  // lmdb's types allow `keyEncoder` only for the root database. Passing the options in a variable avoids that check.
  const options = { name: storageDatabaseName(storage), encoding: 'binary', keyEncoder: BYTE_STRINGS } as const;
  return runBeforeExit(() => root.openDB<Buffer, string>(options));
}

/** Encodes keys as Latin-1, one byte per character, so that LMDB's order matches `<` on strings. */
const BYTE_STRINGS = {
  /** lmdb-js passes bytes instead of a string for an open range bound. */
  writeKey(key: string | Uint8Array, target: Buffer, start: number): number {
    if (typeof key !== 'string') {
      target.set(key, start);
      return start + key.length;
    }
    // Most keys are so short that a loop is faster than a call into Node.
    for (let at = 0; at < key.length; at += 1) target[start + at] = key.charCodeAt(at);
    return start + key.length;
  },
  readKey(source: Buffer, start: number, end: number): string {
    return source.toString('latin1', start, end);
  },
};
