/**
 * The directory lock, which ensures that at most one process writes to a data directory and is released even by a
 * crash.
 *
 * Node has no flock, so the lock consists of a listening socket (lock-socket.ts), which the kernel closes when its
 * owner dies, and a claim file that identifies the owner (lock-claim.ts). To take the lock, a process:
 *   1. Looks for a live holder or contender, and goes on only if there is none.
 *   2. Announces itself: it listens on a socket with a unique name, and then creates an empty claim.
 *   3. Lists the directory, and checks whether the owner of every other claim and socket is alive.
 *   4. Holds the lock if all of them are dead. It deletes their files, and writes a description of itself into its
 *      claim.
 * Otherwise it removes its own files. It fails if the other process holds the lock, and retries after a random backoff
 * if the other process is still acquiring it. An owner that cannot be checked, such as one on another machine, counts
 * as alive.
 *
 * Both files can be deleted under a running holder. So the lock is also refused while any process has the storage open,
 * which LMDB's own file lock shows (lmdb/users.ts).
 *
 * Each process announces itself before it checks for others, so of two that start together at least one sees the other.
 * Names are never reused, so deleting a dead owner's files cannot delete those of its successor, as could happen with a
 * single lock file.
 *
 * Step 1 is needed only for progress, and releases up to 0.7 omit it. Contenders that see each other all withdraw, so
 * they must rarely announce themselves together. The last listing of step 1 and the announcement therefore happen in one
 * turn of the event loop, however long the application makes each turn.
 */

import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, fstatSync, openSync, readdirSync, statSync, unlinkSync, writeSync } from 'node:fs';
import { readdir, readFile, unlink } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { assert } from '../../../kernel/assert.ts';
import { isError, isMissing } from '../disk.ts';
import { privateMode } from '../file-modes.ts';
import { isStorageOpen, wasStorageOpenedSince } from '../lmdb/users.ts';
import { realSleep } from '../time.ts';
import { type DataPath, dataPath } from './data-path.ts';
import { type HeldFile, isOpenAt } from './guard.ts';
import {
  type Claim,
  claimName,
  isLockFile,
  type Liveness,
  livenessOf,
  parseClaim,
  pidOfSocket,
  socketName,
} from './lock-claim.ts';
import { type LockDirectory, listenIn, probeSocket, type StopListening } from './lock-socket.ts';
import { type Location, locate, processStartId } from './lock-system.ts';

/** What is known about the process that holds a directory's lock. */
export interface HolderDetails {
  /** False if the pid may belong to another container or machine. Default: true. */
  readonly isPidLocal?: boolean;
  /**
   * If the holder's liveness cannot be checked, the claim file that an operator can delete to break the lock. Default:
   * null.
   */
  readonly unverifiedFile?: string | null;
}

/** Advice for a program that opens the same directory twice. */
export const REUSE_REMEDY: string =
  'Use the store that is already open, or close it first. If a development server reloads your modules, keep the store ' +
  'across reloads: const store = await (globalThis.store ??= open(directory))';

/** Suffix of the description in the claim file of a holder that serves other processes (private-socket.ts). */
const SHARED_SUFFIX = ', shared';
const NO_DESCRIPTION = 'it is starting, or left no description';

/** The data directory is locked by another process, or by another store in this process. */
export class DirectoryHeldError extends Error {
  override readonly name = 'DirectoryHeldError';
  readonly code = 'directoryHeld';
  /** The holder's pid, in the holder's pid namespace. 0 if the holder's lock files were deleted. */
  readonly pid: number;
  /** The message without its advice. @internal */
  readonly problem: string;
  /** How the other process holds the lock. @internal */
  readonly mode: 'exclusive' | 'shared' | 'acquiring' | 'unverified';

  constructor(directory: string, pid: number, description: string, details: HolderDetails = {}) {
    const { isPidLocal = true, unverifiedFile = null } = details;
    const local = pid === process.pid ? `this process (${pid})` : `process ${pid}`;
    const known = isPidLocal ? local : `process ${pid} of another container or machine`;
    const who = pid === 0 ? 'another process' : known;
    const isSelf = isPidLocal && pid === process.pid;
    const remedy = isSelf ? REUSE_REMEDY : 'Stop that process, or use another directory';
    const problem = `the data directory "${directory}" ${unverifiedFile === null ? 'is' : 'may be'} in use by ${who}: ${description}`;
    super(
      unverifiedFile === null
        ? `${problem}. ${remedy}`
        : `${problem}. Its lock cannot be checked from here. If that process is running, stop it. ` +
            `If you are sure that it is not, delete "${unverifiedFile}" and start again`,
    );
    this.pid = pid;
    this.problem = problem;
    this.mode = unverifiedFile === null ? modeOf(description) : 'unverified';
  }
}

function modeOf(description: string): 'exclusive' | 'shared' | 'acquiring' {
  if (description === NO_DESCRIPTION) return 'acquiring';
  return description.endsWith(SHARED_SUFFIX) ? 'shared' : 'exclusive';
}

const ATTEMPTS_MAX = 20;
/** The maximum retry delay grows by this much with each attempt. */
const BACKOFF_STEP_MS = 20;

/** Another process that holds the lock or is trying to, and is not known to be dead. */
interface Contender extends HolderDetails {
  readonly pid: number;
  /** The description in its claim file, or null while it is still acquiring the lock. */
  readonly description: string | null;
}

export class DirectoryLock {
  /** Closes the lock's socket. Null if the lock has no socket. */
  readonly #stopListening: StopListening | null;
  readonly #claimPath: string;
  readonly #socketPath: string;
  /** The claim file, held open to distinguish it from a copy. Null until it is created. */
  #claim: number | null = null;
  #isReleased = false;

  private constructor(stopListening: StopListening | null, claimPath: string, socketPath: string) {
    this.#stopListening = stopListening;
    this.#claimPath = claimPath;
    this.#socketPath = socketPath;
  }

  /**
   * Acquires the directory lock.
   * @param isShared  tells other processes that the holder is about to serve them
   * @throws DirectoryHeldError
   */
  static async take(given: string | DataPath, isShared = false): Promise<DirectoryLock> {
    const { path, name } = dataPath(given);
    const here = await locate(path);
    const directory = { path, id: here.directoryId };
    const self = { ...here, pid: process.pid, start: processStartId(process.pid), isWorker: !isMainThread };
    for (let attempt = 1; ; attempt += 1) {
      const found = (await lookForContender(directory, here)) ?? (await DirectoryLock.#contend(name, directory, self));
      if (found instanceof DirectoryLock) {
        found.#describe(describeSelf() + (isShared ? SHARED_SUFFIX : ''));
        return found;
      }
      if (found !== null && (found.description !== null || attempt >= ATTEMPTS_MAX))
        throw new DirectoryHeldError(name, found.pid, found.description ?? NO_DESCRIPTION, found);
      if (attempt >= ATTEMPTS_MAX)
        throw new Error(
          `cannot lock "${name}": the lock files are deleted as soon as they are created. Check whether another program is cleaning this directory`,
        );
      await realSleep(Math.random() * attempt * BACKOFF_STEP_MS);
    }
  }

  /**
   * Creates this process's socket and claim file, and returns the lock if no other contender is alive. Otherwise
   * removes them, and returns the other contender, or null if someone had deleted this process's files.
   */
  static async #contend(
    directoryName: string,
    directory: LockDirectory,
    self: Omit<Claim, 'token' | 'hasSocket'>,
  ): Promise<DirectoryLock | Contender | null> {
    const token = randomBytes(8).toString('hex');
    const socket = socketName({ pid: self.pid, token });
    const stopListening = await listenIn(directory, socket);
    const claim = claimName({ ...self, token, hasSocket: stopListening !== null });
    const lock = new DirectoryLock(stopListening, join(directory.path, claim), join(directory.path, socket));
    let isHeld = false;
    try {
      lock.#claim = openSync(lock.#claimPath, 'wx', privateMode(lock.#claimPath));
      const others = lockFilesIn(directory).filter((name) => name !== claim && name !== socket);
      const { contender, stale } = await inspect(directory, self, others);
      if (contender !== null || !lock.#isIntact) return contender;
      if (isStorageOpen(directory.path))
        throw new DirectoryHeldError(directoryName, 0, 'it has the storage open, but its lock files are gone');
      isHeld = true;
      // Best effort: another user's files must not prevent a start.
      await Promise.allSettled(stale.map((name) => unlink(join(directory.path, name))));
      return lock;
    } finally {
      if (!isHeld) await lock.release();
    }
  }

  /** The claim file, which stays open until the lock is released. */
  get claim(): HeldFile {
    assert(this.#claim !== null, 'a lock that is held has a claim file');
    const { dev, ino, ctimeNs, mtimeNs, birthtimeNs } = fstatSync(this.#claim, { bigint: true });
    return { path: this.#claimPath, dev, ino, ctimeNs, mtimeNs, birthtimeNs };
  }

  /**
   * True if this lock's claim file and socket still exist. Another process that took the lock can have deleted the
   * socket: if it probed between this process's `bind` and `listen`, the socket looked like that of a dead owner.
   */
  get #isIntact(): boolean {
    const hasSocketFile = this.#stopListening !== null && process.platform !== 'win32';
    return existsSync(this.#claimPath) && (!hasSocketFile || existsSync(this.#socketPath));
  }

  #describe(description: string): void {
    try {
      if (this.#claim !== null) writeSync(this.#claim, description);
    } catch {
      // The description is not needed for safety, and a full disk must not prevent a start.
    }
  }

  /**
   * Releases the lock. If a copy has replaced the directory, deletes nothing there, although its files have the same
   * names.
   */
  async release(): Promise<void> {
    if (this.#isReleased) return;
    this.#isReleased = true;
    const claim = this.#claim;
    const isCopy = claim !== null && existsSync(this.#claimPath) && !isOpenAt(claim, this.#claimPath);
    try {
      if (claim !== null) closeSync(claim);
      if (!isCopy) removeIfPresent(this.#claimPath);
    } finally {
      this.#stopListening?.(isCopy);
      if (!isCopy) removeIfPresent(this.#socketPath);
    }
  }
}

/** Returns an error that describes the live holder of the directory, or null if none is confirmed. Read-only. */
export async function findHolder(given: string | DataPath): Promise<DirectoryHeldError | null> {
  const { path, name } = dataPath(given);
  const here = await locate(path);
  const { contender } = await inspect({ path, id: here.directoryId }, here, await readdir(path));
  if (contender === null || contender.description === null || contender.unverifiedFile) return null;
  return new DirectoryHeldError(name, contender.pid, contender.description, contender);
}

/**
 * Finds a live holder or contender. Returns null only if a listing made in the current event-loop turn shows no lock
 * files except those of dead owners.
 */
async function lookForContender(directory: LockDirectory, here: Location): Promise<Contender | null> {
  for (;;) {
    const names = lockFilesIn(directory);
    const { contender } = await inspect(directory, here, names);
    if (contender !== null || lockFilesIn(directory).every((name) => names.includes(name))) return contender;
  }
}

function lockFilesIn(directory: LockDirectory): string[] {
  return readdirSync(directory.path).filter(isLockFile);
}

/**
 * Finds the lock's holder or, failing that, any other contender. If there is none, `stale` lists the files of dead
 * owners.
 */
async function inspect(
  directory: LockDirectory,
  here: Location,
  names: readonly string[],
): Promise<{ contender: Contender | null; stale: string[] }> {
  const stale: string[] = [];
  let contender: Contender | null = null;
  for (const name of names) {
    const claim = parseClaim(name, here);
    if (claim === null) continue;
    const file = join(directory.path, name);
    const socket = claim.hasSocket ? await probeSocket(directory, socketName(claim)) : null;
    const liveness = livenessOf(claim, here, socket, () => livenessByStorage(directory.path, file));
    if (liveness === 'dead') {
      stale.push(name);
      continue;
    }
    // In releases 0.1 and 0.2, a description in a claim file does not mean that its owner holds the lock. Those
    // releases write the description first, and create a separate `lock-` file once they hold the lock.
    const isOldClaim = name.startsWith('claim-') && name !== claimName(claim);
    const description = isOldClaim ? null : (await readFile(file, 'utf8').catch(() => '')) || null;
    const isPidLocal = claim.boot === here.boot && claim.pidNamespace === here.pidNamespace;
    contender = { pid: claim.pid, description, isPidLocal, unverifiedFile: liveness === 'unknown' ? file : null };
    if (description !== null) break;
  }
  // A process that listens on a lock socket is alive and may hold the lock, even if its claim file was deleted.
  for (const name of names) {
    const pid = pidOfSocket(name);
    if (pid === null || contender !== null) continue;
    if ((await probeSocket(directory, name)) === 'listening') contender = { pid, description: null };
    else stale.push(name);
  }
  return { contender, stale };
}

/**
 * Infers the liveness of a claim's owner from LMDB's lock. A closed storage proves the owner dead only if the owner had
 * opened it.
 */
function livenessByStorage(directory: string, claimFile: string): Liveness {
  const claim = statSync(claimFile, { throwIfNoEntry: false });
  if (claim === undefined) return 'dead'; // the owner has just released the lock
  if (!wasStorageOpenedSince(directory, claim.mtimeMs)) return 'unknown';
  return isStorageOpen(directory) ? 'alive' : 'dead';
}

function removeIfPresent(path: string): void {
  try {
    unlinkSync(path);
  } catch (error) {
    if (!isMissing(error) && !isError(error, 'ENOTDIR')) throw error;
  }
}

/**
 * Describes this process for its claim file. Command-line flags are omitted because they may contain a password, and
 * other processes show this text in their errors.
 */
function describeSelf(): string {
  const [command] = process.argv.join(' ').split(' -');
  return `"${command}", since ${new Date().toISOString()}, on host ${hostname()}`;
}
