/**
 * Keeps a running node from writing into a directory that is no longer its own, as after `rm -rf .data && node seed.js`.
 * The lock cannot do that, because its files go with the directory.
 *
 * Whatever acts by path calls `check` first, in the same thread and with no `await` in between. Either of two findings
 * means that the directory is lost:
 *   - The folder `wal` or `storage`, which the node holds open, is no longer at its path.
 *   - identity.json lacks the name of this incarnation, so another store's files were copied over ours.
 *
 * A starting node has neither yet, and relies on the claim file of its lock. Once it runs, missing lock files prove
 * nothing. Nor does a file that cannot be examined. A loss is final, for all threads.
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

/** A file that is held open, by any thread of this process. */
export interface HeldFile {
  readonly descriptor: number;
  readonly path: string;
}

/** A guard in a form that can be sent to another thread. */
export interface SharedGuard {
  /** Absolute, and without symbolic links. */
  readonly path: string;
  /** The directory as its user gave it, for messages. */
  readonly name: string;
  /** The claim file of the directory's lock, or null if it is not locked. */
  readonly claim: HeldFile | null;
  /** The state, the descriptors of the folders, and the name of the incarnation. */
  readonly memory: SharedArrayBuffer;
}

const [STATE, INCARNATION_BYTES, FIRST_DESCRIPTOR] = [0, 1, 2];
const INCARNATION_AT = (FIRST_DESCRIPTOR + FOLDERS.length) * Int32Array.BYTES_PER_ELEMENT;
const NOT_HELD = -1;
const MEMORY_BYTES = 64;
/** A guard has ended once its directory is lost or closed, and then fails every check. */
const [STARTING, RUNNING, ENDED] = [0, 1, 2];

export class DirectoryGuard {
  readonly shared: SharedGuard;
  readonly #words: Int32Array;
  readonly #folders: readonly string[];
  readonly #identityFile: string;
  /** The change time of identity.json when this thread last found the incarnation in it. */
  #identityChangedNs: bigint | null = null;

  static create(path: string, name: string = path, claim: HeldFile | null = null): DirectoryGuard {
    const memory = new SharedArrayBuffer(MEMORY_BYTES);
    new Int32Array(memory).fill(NOT_HELD, FIRST_DESCRIPTOR, FIRST_DESCRIPTOR + FOLDERS.length);
    return new DirectoryGuard({ path, name, claim, memory });
  }

  constructor(shared: SharedGuard) {
    this.shared = shared;
    this.#words = new Int32Array(shared.memory);
    this.#folders = FOLDERS.map((folder) => join(shared.path, folder));
    this.#identityFile = join(shared.path, IDENTITY_FILE);
  }

  /**
   * Ends the start. The folder `wal` must exist, and identity.json must name the incarnation.
   * @throws DirectoryLostError
   */
  start(incarnation: string): void {
    this.hold(WAL_FOLDER);
    this.check();
    this.#words[INCARNATION_BYTES] = Buffer.from(this.shared.memory).write(incarnation, INCARNATION_AT);
    Atomics.store(this.#words, STATE, RUNNING);
  }

  /** Makes later checks require this folder, which must exist. */
  hold(folder: Folder): void {
    const at = FIRST_DESCRIPTOR + FOLDERS.indexOf(folder);
    if (this.#words[at] === NOT_HELD) Atomics.store(this.#words, at, openSync(join(this.shared.path, folder), 'r'));
  }

  close(): void {
    Atomics.store(this.#words, STATE, ENDED);
    for (const index of FOLDERS.keys()) {
      const descriptor = Atomics.exchange(this.#words, FIRST_DESCRIPTOR + index, NOT_HELD);
      if (descriptor !== NOT_HELD) closeSync(descriptor);
    }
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
   * Also checks an open file, because writes to a deleted file succeed and are lost.
   * @throws DirectoryLostError
   */
  checkFile(descriptor: number, path: string): void {
    if (!isOpenAt(descriptor, path)) this.#markLost();
    this.check();
  }

  #markLost(): void {
    Atomics.store(this.#words, STATE, ENDED);
  }

  #hasClaim(): boolean {
    const { claim } = this.shared;
    return claim === null || isOpenAt(claim.descriptor, claim.path);
  }

  #hasFolders(): boolean {
    return this.#folders.every((path, index) => {
      const descriptor = Atomics.load(this.#words, FIRST_DESCRIPTOR + index);
      return descriptor === NOT_HELD || isOpenAt(descriptor, path);
    });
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
