/**
 * Keeps a running node from writing into a directory that is no longer its own, as after `rm -rf .data && node seed.js`.
 * The lock cannot do that, because its files go with the directory.
 *
 * Whatever acts by path calls `check` first, in the same thread and with no `await` in between. Either of two findings
 * means that the directory is lost:
 *   - The folder `wal` or `storage`, which the node holds open, is no longer at its path.
 *   - The last incarnation in identity.json is not this one. Then another store's files were copied over ours, or the
 *     node's thread has died with its lock, and a later start has the directory while our other threads still run.
 *
 * A starting node has neither yet, and relies on the claim file of its lock. Once it runs, missing lock files prove
 * nothing. Nor does a file that cannot be examined. A loss is final, for all threads.
 *
 * On Deno a descriptor is valid only in the thread that has opened it, so each thread holds the folders itself:
 *   1. The node's thread opens a folder (`hold`).
 *   2. Another thread opens the same path (`join`), and reports back.
 *   3. The node's thread checks. If its folder is still at the path, both threads hold the same folder. Otherwise the
 *      directory is lost for both. Only after this step may the other thread be given work in the folder.
 */
import { type BigIntStats, closeSync, fstatSync, openSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isError, isMissing } from '../disk.ts';

export const IDENTITY_FILE = 'identity.json';
export const WAL_FOLDER = 'wal';
type Folder = 'wal' | 'storage';
const FOLDERS: readonly Folder[] = [WAL_FOLDER, 'storage'];

/** The data directory was deleted or replaced while its node was running. */
export class DirectoryLostError extends Error {
  override readonly name = 'DirectoryLostError';
  readonly code = 'directoryLost';

  constructor(directory: string) {
    super(
      `the data directory "${directory}" was deleted, moved or replaced while the store was open, so the store has ` +
        'stopped and writes nothing more there. Open the store again to use what is there now. Close a store before ' +
        'you delete, move or replace its files',
    );
  }
}

const TIMES = ['ctimeNs', 'mtimeNs', 'birthtimeNs'] as const;
type Times = Pick<BigIntStats, (typeof TIMES)[number]>;

/**
 * A file's identity, usable in any thread. The file is immutable and held open, so its inode number cannot be reused.
 */
export interface HeldFile extends Pick<BigIntStats, 'dev' | 'ino'>, Times {
  readonly path: string;
}

/** A guard in a form that can be sent to another thread. */
export interface SharedGuard {
  /** The directory's absolute path, without symbolic links. */
  readonly path: string;
  /** The directory's path as the user wrote it, for messages. */
  readonly name: string;
  /** The claim file of the directory's lock, or null if it is not locked. */
  readonly claim: HeldFile | null;
  /** Shared memory that holds the guard's state, which folders are required, and the incarnation's name. */
  readonly memory: SharedArrayBuffer;
}

const [STATE, INCARNATION_BYTES, FIRST_FOLDER] = [0, 1, 2];
const INCARNATION_AT = (FIRST_FOLDER + FOLDERS.length) * Int32Array.BYTES_PER_ELEMENT;
const REQUIRED = 1;
/** The first field of each incarnation in identity.json, which lists the oldest first. */
const INCARNATION_NAME_FIELD = '"name"';
const MEMORY_BYTES = 64;
/** States of a guard. `ENDED` means that the directory is lost or closed, and every check then fails. */
const [STARTING, RUNNING, ENDED] = [0, 1, 2];

export class DirectoryGuard {
  readonly shared: SharedGuard;
  readonly #words: Int32Array;
  readonly #folders: readonly string[];
  /** This thread's descriptors of the folders, by path. */
  readonly #held = new Map<string, number>();
  readonly #identityFile: string;
  /** Timestamps of identity.json when this thread last verified the incarnation in it. */
  #identityTimes: Times | null = null;

  static create(path: string, name: string = path, claim: HeldFile | null = null): DirectoryGuard {
    return new DirectoryGuard({ path, name, claim, memory: new SharedArrayBuffer(MEMORY_BYTES) });
  }

  constructor(shared: SharedGuard) {
    this.shared = shared;
    this.#words = new Int32Array(shared.memory);
    this.#folders = FOLDERS.map((folder) => join(shared.path, folder));
    this.#identityFile = join(shared.path, IDENTITY_FILE);
  }

  /**
   * Moves the guard from starting to running. The folder `wal` must exist, and identity.json must name the incarnation.
   * @throws DirectoryLostError
   */
  start(incarnation: string): void {
    this.hold(WAL_FOLDER);
    this.check();
    this.#words[INCARNATION_BYTES] = Buffer.from(this.shared.memory).write(incarnation, INCARNATION_AT);
    Atomics.store(this.#words, STATE, RUNNING);
  }

  /** Makes later checks require this folder, which must exist. Threads that already use the guard must then `join`. */
  hold(folder: Folder): void {
    this.#open(join(this.shared.path, folder));
    Atomics.store(this.#words, FIRST_FOLDER + FOLDERS.indexOf(folder), REQUIRED);
  }

  /**
   * Opens, in this thread, the folders that the node's thread holds open. The node's thread must call `check`
   * afterwards.
   * @throws if a folder exists but cannot be opened, as when no descriptor is free
   */
  join(): void {
    try {
      for (const [index, path] of this.#folders.entries())
        if (Atomics.load(this.#words, FIRST_FOLDER + index) === REQUIRED) this.#open(path);
    } catch (error) {
      if (!isGone(error)) throw error;
      this.#markLost();
    }
  }

  /** Closes this thread's descriptors. Not every runtime does that when a thread ends. */
  leave(): void {
    for (const descriptor of this.#held.values()) closeSync(descriptor);
    this.#held.clear();
  }

  /** Makes all later checks fail, in all threads. */
  close(): void {
    this.#markLost();
    this.leave();
  }

  isOwn(): boolean {
    const state = Atomics.load(this.#words, STATE);
    if (state === STARTING && this.#hasClaim()) return true;
    if (state === RUNNING && this.#hasFolders() && !this.#hasOtherIdentity()) return true;
    this.#markLost();
    return false;
  }

  /** @throws DirectoryLostError */
  check(): void {
    if (!this.isOwn()) throw new DirectoryLostError(this.shared.name);
  }

  /**
   * Like `check`, and also checks that an open file is still at its path, because writes to a deleted file succeed and
   * are lost.
   * @throws DirectoryLostError
   */
  checkFile(descriptor: number, path: string): void {
    if (!isOpenAt(descriptor, path)) this.#markLost();
    this.check();
  }

  #markLost(): void {
    Atomics.store(this.#words, STATE, ENDED);
  }

  #open(folder: string): void {
    if (!this.#held.has(folder)) this.#held.set(folder, openSync(folder, 'r'));
  }

  #hasClaim(): boolean {
    const { claim } = this.shared;
    if (claim === null) return true;
    try {
      const found = statSync(claim.path, { bigint: true });
      // Fall back to timestamps, because inode numbers may be unstable (see `isOpenAt`).
      return hasSameInode(found, claim) || hasSameTimes(found, claim);
    } catch (error) {
      return !isGone(error);
    }
  }

  #hasFolders(): boolean {
    return this.#folders.every((path, index) => {
      if (Atomics.load(this.#words, FIRST_FOLDER + index) !== REQUIRED) return true;
      const descriptor = this.#held.get(path);
      // Until this thread has called `join`, it has no descriptor to compare, and can only check that the folder
      // exists.
      return descriptor === undefined ? mayExist(path) : isOpenAt(descriptor, path);
    });
  }

  #hasOtherIdentity(): boolean {
    try {
      const found = statSync(this.#identityFile, { bigint: true });
      if (this.#identityTimes !== null && hasSameTimes(found, this.#identityTimes)) return false;
      const identity = readFileSync(this.#identityFile);
      const incarnation = Buffer.from(this.shared.memory, INCARNATION_AT, Atomics.load(this.#words, INCARNATION_BYTES));
      const at = identity.indexOf(incarnation);
      if (at < 0) return identity.length > 0;
      if (identity.includes(INCARNATION_NAME_FIELD, at)) return true;
      this.#identityTimes = found;
      return false;
    } catch {
      return false;
    }
  }
}

/** Returns false if the path no longer exists, or names a different file than the descriptor. */
export function isOpenAt(descriptor: number, path: string): boolean {
  try {
    const held = fstatSync(descriptor, { bigint: true });
    const found = statSync(path, { bigint: true });
    if (hasSameInode(found, held)) return true;
    // Inode numbers are unstable on some mounts, so compare timestamps. Stat twice, because the file may be changing
    // right now.
    const heldLater = fstatSync(descriptor, { bigint: true });
    return heldLater.nlink > 0n && hasTimesBetween(found, held, heldLater);
  } catch (error) {
    return !isGone(error);
  }
}

function mayExist(path: string): boolean {
  try {
    statSync(path);
    return true;
  } catch (error) {
    return !isGone(error);
  }
}

function isGone(error: unknown): boolean {
  return isMissing(error) || isError(error, 'ENOTDIR') || isError(error, 'ESTALE');
}

function hasSameInode(found: BigIntStats, held: Pick<BigIntStats, 'dev' | 'ino'>): boolean {
  return found.ino === held.ino && found.dev === held.dev;
}

/**
 * Compares all times, because no single one always distinguishes a copy from its original: a copy can keep the
 * modification time, Deno reports the change time in whole seconds, and some file systems have no birth time. A copy
 * passes only on Deno without birth times, if it keeps the modification time and is made in the same second as the
 * original's last change.
 */
function hasTimesBetween(found: Times, before: Times, after: Times): boolean {
  return TIMES.every((time) => before[time] <= found[time] && found[time] <= after[time]);
}

function hasSameTimes(found: Times, known: Times): boolean {
  return hasTimesBetween(found, known, known);
}
