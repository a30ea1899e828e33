/**
 * Keeps a running node from writing into a directory that is no longer its own, as after `rm -rf .data && node seed.js`.
 * The lock cannot do that, because its files go with the directory.
 *
 * Whatever acts by path calls `check` first, in the same thread and with no `await` in between. Either of two findings
 * means that the directory is lost:
 *   - The folder `wal`, which the node holds open, is no longer at its path.
 *   - identity.json lacks the name of this incarnation, so another store's files were copied over ours.
 *
 * A file that cannot be examined proves nothing, and neither do missing lock files. A loss is final, for all threads.
 */
import { type BigIntStats, closeSync, fstatSync, openSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isError, isMissing } from '../disk.ts';

export const IDENTITY_FILE = 'identity.json';
export const WAL_FOLDER = 'wal';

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

/** A guard in a form that can be sent to another thread. */
export interface SharedGuard {
  /** Absolute, and without symbolic links. */
  readonly path: string;
  /** The directory as its user gave it, for messages. */
  readonly name: string;
  /** The state, the descriptor of the folder `wal`, and the name of the incarnation. */
  readonly memory: SharedArrayBuffer;
}

const [STATE, DESCRIPTOR, INCARNATION_BYTES] = [0, 1, 2];
const INCARNATION_AT = 3 * Int32Array.BYTES_PER_ELEMENT;
const MEMORY_BYTES = 64;
/** A starting node has just locked the directory, and its checks pass. Those of a closed node fail. */
const [STARTING, RUNNING, LOST, CLOSED] = [0, 1, 2, 3];

export class DirectoryGuard {
  readonly shared: SharedGuard;
  readonly #words: Int32Array;
  readonly #walFolder: string;
  readonly #identityFile: string;
  /** Null unless this object has opened the folder. */
  #descriptor: number | null = null;
  /** The change time of identity.json when this thread last found the incarnation in it. */
  #identityChangedNs: bigint | null = null;

  static create(path: string, name: string = path): DirectoryGuard {
    return new DirectoryGuard({ path, name, memory: new SharedArrayBuffer(MEMORY_BYTES) });
  }

  constructor(shared: SharedGuard) {
    this.shared = shared;
    this.#words = new Int32Array(shared.memory);
    this.#walFolder = join(shared.path, WAL_FOLDER);
    this.#identityFile = join(shared.path, IDENTITY_FILE);
  }

  /** Starts guarding. The folder `wal` must exist, and identity.json must name the incarnation. */
  start(incarnation: string): void {
    this.#descriptor ??= openSync(this.#walFolder, 'r');
    this.#words[DESCRIPTOR] = this.#descriptor;
    this.#words[INCARNATION_BYTES] = Buffer.from(this.shared.memory).write(incarnation, INCARNATION_AT);
    Atomics.store(this.#words, STATE, RUNNING);
  }

  close(): void {
    Atomics.store(this.#words, STATE, CLOSED);
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  isOwn(): boolean {
    const state = Atomics.load(this.#words, STATE);
    if (state !== RUNNING) return state === STARTING;
    if (isOpenAt(Atomics.load(this.#words, DESCRIPTOR), this.#walFolder) && !this.#hasOtherIdentity()) return true;
    this.#markLost();
    return false;
  }

  /** @throws DirectoryLostError */
  check(): void {
    if (!this.isOwn()) throw new DirectoryLostError(this.shared.name);
  }

  /**
   * Also checks an open file, because writes to a deleted file succeed and are lost.
   * @throws DirectoryLostError
   */
  checkFile(descriptor: number, path: string): void {
    if (!isOpenAt(descriptor, path)) this.#markLost();
    this.check();
  }

  #markLost(): void {
    Atomics.compareExchange(this.#words, STATE, RUNNING, LOST);
  }

  #hasOtherIdentity(): boolean {
    try {
      const { ctimeNs } = statSync(this.#identityFile, { bigint: true });
      if (ctimeNs === this.#identityChangedNs) return false;
      const identity = readFileSync(this.#identityFile);
      const incarnation = Buffer.from(this.shared.memory, INCARNATION_AT, Atomics.load(this.#words, INCARNATION_BYTES));
      if (!identity.includes(incarnation)) return identity.length > 0;
      this.#identityChangedNs = ctimeNs;
      return false;
    } catch {
      return false;
    }
  }
}

/** Returns false if the path leads to nothing, or to another file than the descriptor. */
export function isOpenAt(descriptor: number, path: string): boolean {
  try {
    const held = fstatSync(descriptor, { bigint: true });
    const found = statSync(path, { bigint: true });
    if (held.ino === found.ino && held.dev === found.dev) return true;
    // Inode numbers are unstable on some mounts. No copy has the change time of its original, which may be changing now.
    return isChangedBetween(found, held, fstatSync(descriptor, { bigint: true }));
  } catch (error) {
    // The descriptor is closed if the thread that opened it has ended.
    return !(isMissing(error) || ['ENOTDIR', 'ESTALE', 'EBADF'].some((code) => isError(error, code)));
  }
}

function isChangedBetween({ ctimeNs }: BigIntStats, before: BigIntStats, after: BigIntStats): boolean {
  return after.nlink > 0n && before.ctimeNs <= ctimeNs && ctimeNs <= after.ctimeNs;
}
