/**
 * The socket on which the holder of a data directory's lock serves the other processes of the same user.
 *
 * Connections are trusted, so the socket is created in a folder that only this user can enter. Each holder picks a new
 * name, because closing a socket deletes its file, which must never be that of a successor.
 *
 * Windows has a named pipe instead. By default, only its creator and administrators can write to a pipe ("Named Pipe
 * Security and Access Rights", Microsoft). An empty file publishes the random name once the pipe exists.
 */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { chmod, lstat, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { errorMessage } from '../../../kernel/realms.ts';
import { isError, tryRemove } from '../disk.ts';
import { environmentRemedy, RUN_AS_OWNER } from '../environment-errors.ts';
import type { GivenPath } from '../given-path.ts';
import { DirectoryError } from './directory.ts';
import type { DirectoryGuard } from './guard.ts';
import { listenOn, type StopListening, withAddress } from './lock-socket.ts';
import { processState, UNKNOWN } from './lock-system.ts';

const FOLDER = 'sockets';
const NAME = /^(program|command)-(\d+)-[0-9a-f]{16}$/;

export interface PrivateSocket {
  readonly folder: string;
  readonly name: string;
  /** The listener's pid, in its own pid namespace. */
  readonly pid: number;
  /** Whether the listener is a CLI command, which will soon exit. */
  readonly isCommand: boolean;
}

/**
 * Listens in a directory whose lock this process holds. Returns a function that stops listening.
 * @throws DirectoryError if the file system has no sockets, or does not keep them private
 */
export async function listenPrivately(
  guard: DirectoryGuard,
  isCommand: boolean,
  onConnection: (socket: Socket) => void,
): Promise<() => void> {
  const directory: GivenPath = guard.shared;
  const folder = join(directory.path, FOLDER);
  const name = `${isCommand ? 'command' : 'program'}-${process.pid}-${randomBytes(8).toString('hex')}`;
  const file = join(folder, name);
  let stop: StopListening | undefined;
  guard.check();
  try {
    await preparePrivateFolder(directory, folder);
    guard.check();
    stop = await listenOn(createServer(onConnection), { path: folder, id: FOLDER }, name);
    await (process.platform === 'win32' ? writeFile(file, '') : chmod(file, 0o600));
  } catch (error) {
    stop?.(false);
    guard.check();
    if (error instanceof DirectoryError) throw error;
    const problem = `cannot share "${directory.name}", because it cannot hold a private socket: ${errorMessage(error)}`;
    const remedy = environmentRemedy(error) ?? 'Move it to a local file system, or use it without sharing';
    throw new DirectoryError('directoryUnusable', `${problem}. ${remedy}`, error);
  }
  return () => {
    const isOwn = guard.isOwn();
    if (isOwn) tryRemove(file); // if it remains, the next holder deletes it
    stop(!isOwn);
  };
}

/** Returns false if the folder exists. Does not create its parent, which may just have been deleted. */
async function createFolder(folder: string): Promise<boolean> {
  try {
    await mkdir(folder, { mode: 0o700 });
    return true;
  } catch (error) {
    if (isError(error, 'EEXIST')) return false;
    throw error;
  }
}

async function preparePrivateFolder(directory: GivenPath, folder: string): Promise<void> {
  const isNew = await createFolder(folder);
  if (process.platform !== 'win32') {
    const found = await lstat(folder);
    const isOwn = found.uid === process.geteuid?.();
    // Advise on ownership only for an existing folder. If a newly created folder has another owner, the file system
    // ignores owners, and `chown` would not help. A later start finds that folder existing, but is refused earlier,
    // because of the identity file's owner.
    if (found.isDirectory() && !isOwn && !isNew) {
      const problem = `cannot share "${directory.name}", because its folder "${FOLDER}" belongs to uid ${found.uid}`;
      throw new DirectoryError('directoryUnusable', `${problem}. ${RUN_AS_OWNER}`);
    }
    if (!found.isDirectory() || !isOwn) throw new Error(`"${folder}" is not a folder of this user`);
    await chmod(folder, 0o700);
    if ((await lstat(folder)).mode & 0o077) throw new Error('its file system ignores permissions');
  }
  for (const name of await readdir(folder)) if (NAME.test(name)) await rm(join(folder, name), { force: true });
}

/**
 * Returns the directory's socket, which may be a leftover of a killed process, or null if there is none. Synchronous,
 * so that a reconnect does not wait for the application's work in Node's thread pool.
 */
export function findPrivateSocket(directory: string): PrivateSocket | null {
  const folder = join(directory, FOLDER);
  for (const name of namesIn(folder)) {
    const [, kind, digits] = NAME.exec(name) ?? [];
    if (digits === undefined) continue;
    const pid = Number(digits);
    // Skip a dead owner's pipe name, because any user can create a pipe under a name that has become free.
    if (process.platform === 'win32' && processState(pid, UNKNOWN) === 'dead') continue;
    return { folder, name, pid, isCommand: kind === 'command' };
  }
  return null;
}

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return []; // the lock check that follows reports the cause
  }
}

/** Connects to the socket without keeping the process alive. Returns null if the connection fails. */
export function dialPrivateSocket(at: PrivateSocket): Promise<Socket | null> {
  return withSocketPath(at, async (path) => {
    const socket = connect({ path }).unref();
    socket.on('error', () => undefined); // the socket may fail before the caller gets it
    await once(socket, 'connect');
    return socket;
  }).catch(() => null);
}

export async function acceptsConnections(at: PrivateSocket): Promise<boolean> {
  const socket = await dialPrivateSocket(at);
  socket?.destroy();
  return socket !== null;
}

/** Calls `use` with a path to the socket, which is valid until `use` has finished. */
export function withSocketPath<T>(
  { folder, name }: Pick<PrivateSocket, 'folder' | 'name'>,
  use: (path: string) => Promise<T>,
): Promise<T> {
  return withAddress({ path: folder, id: FOLDER }, name, use);
}
