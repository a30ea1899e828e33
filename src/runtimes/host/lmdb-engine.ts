import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { Database, RootDatabase } from 'lmdb';
import type { StorageEngine } from './durable-storage.ts';
import { faultOfDataFile } from './lmdb-check.ts';
import {
  copyCompacted,
  currentEnvironment,
  isMostlyFree,
  removeEnvironment,
  syncDirectoryNow,
} from './lmdb-compaction.ts';
import { openEnvironment, storageDatabaseName } from './lmdb-environment.ts';
import { LmdbStorage } from './lmdb-storage.ts';
import { LmdbWriter } from './lmdb-writer.ts';
import type { Write } from './lmdb-writes.ts';

export class StorageOpenError extends Error {
  override readonly name = 'StorageOpenError';
  readonly code = 'storageOpen';

  constructor(directory: string, cause: unknown) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    super(
      `cannot open the storage in "${directory}": ${reason}. If its files are damaged, restore the data directory ` +
        "of a store of one; in a cluster, let a new member take this one's place: 'coterie member replace'",
      { cause },
    );
  }
}

const LOOK_MS = 5;

/**
 * All storages of a node, in one LMDB environment: read here, written by a thread. LMDB's file never shrinks, so when most of
 * it is free what is left is copied to a new environment, which takes the old one's place. Flushes wait meanwhile, and
 * nothing else does.
 */
export class LmdbEngine implements StorageEngine {
  readonly #directory: string;
  readonly #onFull: () => void;
  #environment: string;
  #root: RootDatabase<Buffer, string>;
  #writer: LmdbWriter;
  readonly #storages = new Map<string, LmdbStorage>();
  #flushes = 0; // under way, or waiting for a compaction
  #compaction: Promise<void> = Promise.resolve();
  #isClosing = false;

  /**
   * @param onFull  the disk has no room for a flush, which waits until it has
   * @throws StorageOpenError
   */
  static open(directory: string, onFull: () => void = () => undefined): LmdbEngine {
    return new LmdbEngine(directory, onFull);
  }

  private constructor(directory: string, onFull: () => void) {
    this.#onFull = onFull;
    this.#directory = directory;
    this.#environment = currentEnvironment(directory);
    const fault = faultOfDataFile(join(this.#environment, 'data.mdb'));
    if (fault !== null) throw new StorageOpenError(directory, fault);
    try {
      this.#root = openEnvironment(this.#environment);
      for (const made of [directory, dirname(directory)]) syncDirectoryNow(made); // which LMDB leaves to its user
    } catch (error) {
      throw new StorageOpenError(directory, error);
    }
    this.#writer = new LmdbWriter(this.#environment, onFull);
  }

  storage(name: string): LmdbStorage {
    let storage = this.#storages.get(name);
    if (storage === undefined) {
      storage = new LmdbStorage(openDatabase(this.#root, name), (writes) => this.#flush(name, writes));
      this.#storages.set(name, storage);
    }
    return storage;
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.#writer.prepareToClose();
    for (const storage of this.#storages.values()) await storage.close();
    await this.#compaction;
    await this.#writer.close();
    await this.#root.close();
  }

  async #flush(name: string, writes: Iterable<Write>): Promise<void> {
    this.#flushes += 1;
    try {
      await this.#compaction;
      await this.#writer.write(name, writes);
    } finally {
      this.#flushes -= 1;
    }
    const databases = [...this.#storages.values()].map(({ database }) => database);
    if (this.#flushes > 0 || this.#isPinned || !isMostlyFree(this.#root, databases)) return;
    this.#compaction = this.#compact().catch(() => undefined); // the old environment stays, and a later flush tries again
  }

  /** @throws Error  there is no room for a copy */
  async reclaim(): Promise<void> {
    while (this.#flushes > 0 || this.#isPinned) await setTimeout(LOOK_MS);
    if (this.#isClosing) return;
    const compaction = this.#compaction.then(() => this.#compact());
    this.#compaction = compaction.catch(() => undefined);
    await compaction;
  }

  /** A pinned state is read from the old environment, which has to stay for it. */
  get #isPinned(): boolean {
    return [...this.#storages.values()].some(({ isPinned }) => isPinned);
  }

  async #compact(): Promise<void> {
    const copy = await copyCompacted(this.#root, this.#directory, () => !this.#isPinned);
    if (copy === null) return;
    const [root, writer, environment] = [this.#root, this.#writer, this.#environment];
    this.#root = openEnvironment(copy);
    this.#writer = new LmdbWriter(copy, this.#onFull);
    this.#environment = copy;
    for (const [name, storage] of this.#storages) storage.moveTo(openDatabase(this.#root, name));
    await writer.close();
    await root.close();
    await removeEnvironment(environment);
  }
}

function openDatabase(root: RootDatabase<Buffer, string>, storage: string): Database<Buffer, string> {
  return root.openDB<Buffer, string>({
    name: storageDatabaseName(storage),
    encoding: 'binary',
    keyEncoder: BYTE_STRINGS,
  } as { name: string }); // lmdb's types allow a key encoder for the root database only
}

/** Keys are byte strings: one byte a character, so that LMDB orders them as `<` does. */
const BYTE_STRINGS = {
  /** The library itself passes bytes where there is no key. */
  writeKey(key: string | Uint8Array, target: Buffer, start: number): number {
    if (typeof key !== 'string') {
      target.set(key, start);
      return start + key.length;
    }
    return start + target.write(key, start, 'latin1');
  },
  readKey(source: Buffer, start: number, end: number): string {
    return source.toString('latin1', start, end);
  },
};
