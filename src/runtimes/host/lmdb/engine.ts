import { existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Database, RootDatabase } from 'lmdb';
import { numberedStorage, storageNumber } from '../../../kernel/child-processes.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { describeDenial } from '../directory/changed-user.ts';
import { IDENTITY_FILE } from '../directory/directory.ts';
import type { StorageEngine } from '../durable-storage.ts';
import { closeToOthers } from '../file-modes.ts';
import { loadLmdb } from '../installation.ts';
import { realSleep } from '../time.ts';
import { checkLockFile, DAMAGE_REMEDY, findDataFileFault } from './check.ts';
import {
  copyCompacted,
  currentEnvironment,
  measureFreePages,
  removeEnvironment,
  syncDirectoryNow,
} from './compaction.ts';
import { dataFileOf, lockFileOf, openEnvironment, PREFIX_BYTES, SHARED, storageDatabaseName } from './environment.ts';
import { consumeStamp, writeStamp } from './stamp.ts';
import { LmdbStorage } from './storage.ts';
import { LmdbWriter } from './writer.ts';
import type { Write } from './writes.ts';

/** The storage's database file is missing, damaged or inaccessible. */
export class StorageOpenError extends Error {
  override readonly name = 'StorageOpenError';
  readonly code = 'storageOpen';

  constructor(directory: string, cause: unknown) {
    const remedy = describeDenial(dirname(directory), IDENTITY_FILE, cause) ?? DAMAGE_REMEDY;
    super(`cannot open the storage in "${directory}": ${errorMessage(cause)}. ${remedy}`, { cause });
  }
}

/**
 * If the storage directory exists, checks that its database file exists and is not empty. LMDB would silently treat
 * either as a new database.
 * @throws StorageOpenError
 */
export function checkDataFileExists(directory: string): void {
  if (!existsSync(directory)) return;
  const file = dataFileOf(currentEnvironment(directory));
  const found = statSync(file, { throwIfNoEntry: false });
  if (found === undefined) throw new StorageOpenError(directory, `"${file}" is missing`);
  if (found.size === 0) throw new StorageOpenError(directory, `"${file}" is damaged: the file is empty`);
}

const PIN_POLL_MS = 5;

/**
 * The default storage engine. It keeps all storages of a node in one LMDB environment, reading on the calling thread
 * and writing on a worker thread. LMDB's file never shrinks, so when most of it is free, the live data is copied to a
 * new environment that replaces it. Only flushes wait for that copy.
 */
export class LmdbEngine implements StorageEngine {
  readonly #directory: string;
  readonly #onFull: () => void;
  #environment: string;
  #root: RootDatabase<Buffer, string>;
  #writer: LmdbWriter;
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
  /** Null if not measured since a database was opened, whose pages an earlier measurement took for free. */
  #reusableBytes: number | null = null;
  #isClosing = false;
  #hasFailedWrite = false;

  /**
   * Opens or creates the database in `directory`.
   * @param onFull  called when a flush starts waiting for free disk space
   * @throws StorageOpenError
   */
  static open(directory: string, onFull: () => void = () => undefined): LmdbEngine {
    loadLmdb(); // called before the constructor, which would misreport a failure to load the module as damaged data
    return new LmdbEngine(directory, onFull);
  }

  private constructor(directory: string, onFull: () => void) {
    this.#onFull = onFull;
    this.#directory = directory;
    this.#environment = currentEnvironment(directory);
    try {
      const fault = findDataFileFault(this.file, consumeStamp(directory, this.file));
      if (fault !== null) throw new Error(`"${this.file}" is damaged: ${fault}`);
      checkLockFile(lockFileOf(this.#environment));
      this.#root = openAsReader(this.#environment);
      for (const made of [directory, dirname(directory)]) syncDirectoryNow(made); // LMDB does not sync directories
    } catch (error) {
      throw new StorageOpenError(directory, error);
    }
    this.#writer = new LmdbWriter(this.#environment, onFull);
  }

  get file(): string {
    return dataFileOf(this.#environment);
  }

  /** As measured after the last flush, or else now. */
  get reusableBytes(): number {
    if (this.#isClosing) return this.#reusableBytes ?? 0;
    this.#reusableBytes ??= measureFreePages(this.#root, [...this.#databases.values()]).bytes;
    return this.#reusableBytes;
  }

  storage(name: string): LmdbStorage {
    let storage = this.#storages.get(name);
    if (storage === undefined) {
      const number = storageNumber(name);
      storage =
        number === null
          ? new LmdbStorage(this.#database(name), this.file, (writes) => this.#flush(name, writes))
          : new LmdbStorage(this.#database(name), this.file, (writes) => this.#flushShared(writes), prefixOf(number));
      this.#storages.set(name, storage);
    }
    return storage;
  }

  *storages(): Iterable<string> {
    for (let number = 0; ; ) {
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
    this.#writer.prepareToClose();
    for (const storage of this.#storages.values()) await storage.close();
    await this.#lastShared.catch(() => undefined);
    await this.#compaction;
    await this.#writer.close();
    await this.#root.close();
    const needsCheck = this.#hasFailedWrite || this.#storages.values().some((storage) => storage.hasKeysOutOfOrder);
    if (!needsCheck) await writeStamp(this.#directory, this.file);
  }

  #database(storage: string): Database<Buffer, string> {
    const name = storageNumber(storage) === null ? storage : SHARED;
    if (!this.#databases.has(name)) this.#reusableBytes = null;
    const database = this.#databases.get(name) ?? openDatabase(this.#root, name);
    this.#databases.set(name, database);
    return database;
  }

  #flushShared(writes: Iterable<Write>): Promise<void> {
    if (this.#queuedShared.push(writes) > 1) return this.#lastShared;
    this.#lastShared = this.#lastShared.then(() => this.#flush(SHARED, joined(this.#queuedShared.splice(0))));
    return this.#lastShared;
  }

  async #flush(name: string, writes: Iterable<Write>): Promise<void> {
    const flush = this.#compaction.then(() => this.#writer.write(name, writes));
    this.#flushes.add(flush);
    try {
      await flush;
    } catch (error) {
      this.#hasFailedWrite = true;
      throw error;
    } finally {
      this.#flushes.delete(flush);
    }
    const { bytes, isMostlyFree } = measureFreePages(this.#root, [...this.#databases.values()]);
    this.#reusableBytes = bytes;
    if (!isMostlyFree || this.#flushes.size > 0 || this.#reclaims > 0 || this.#isPinned) return;
    this.#compaction = this.#compact().catch(() => undefined); // on failure the old environment stays in use, and a later flush retries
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

  /** A pinned snapshot reads from the current environment, which therefore cannot be replaced. */
  get #isPinned(): boolean {
    return [...this.#storages.values()].some(({ isPinned }) => isPinned);
  }

  #compact(): Promise<void> {
    return copyCompacted(
      this.#root,
      this.#directory,
      () => !this.#isPinned,
      (copy) => this.#moveTo(copy),
    );
  }

  async #moveTo(copy: string): Promise<void> {
    const [root, writer, environment] = [this.#root, this.#writer, this.#environment];
    this.#root = openAsReader(copy);
    this.#writer = new LmdbWriter(copy, this.#onFull);
    this.#environment = copy;
    this.#reusableBytes = 0;
    for (const name of this.#databases.keys()) this.#databases.set(name, openDatabase(this.#root, name));
    for (const [name, storage] of this.#storages) storage.moveTo(this.#database(name), this.file);
    await writer.close();
    await root.close();
    await removeEnvironment(environment);
  }
}

/** Takes a reader slot at once, which shows other processes that the storage is open. See users.ts. */
function openAsReader(environment: string): RootDatabase<Buffer, string> {
  mkdirSync(environment, { recursive: true, mode: 0o700 });
  const root = openEnvironment(environment);
  // LMDB creates files that everybody can read. `openNodeData` reports those that cannot be closed.
  for (const path of [dataFileOf(environment), lockFileOf(environment)]) closeToOthers(path);
  root.useReadTransaction().done();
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

function openDatabase(root: RootDatabase<Buffer, string>, storage: string): Database<Buffer, string> {
  return root.openDB<Buffer, string>({
    name: storageDatabaseName(storage),
    encoding: 'binary',
    keyEncoder: BYTE_STRINGS,
  } as { name: string }); // the cast is needed because lmdb's types allow `keyEncoder` for the root database only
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
