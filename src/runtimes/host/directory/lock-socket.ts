/**
 * The part of the directory lock that the operating system holds: a listening Unix socket in the directory, or a named
 * pipe on Windows. The kernel accepts connections for as long as the holder exists, even while it is stopped, and
 * refuses them once it is gone. That works across pid, network and user namespaces.
 */

import { once } from 'node:events';
import { chmodSync, closeSync, mkdtempSync, openSync, rmSync, symlinkSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { isError, isOutOfDescriptors } from '../disk.ts';
import { isVisible } from '../is-visible.ts';

export type SocketState = 'listening' | 'refused' | 'missing' | 'unknown';

export interface LockDirectory {
  /** Absolute path. */
  readonly path: string;
  /** Hash of device and inode: the same under every path to the directory, and different for a copy. */
  readonly id: string;
}

/**
 * Closes a listening socket, which deletes its file.
 * @param keepsFile  true if the file at the socket's path may be a copy, in a directory that has replaced this one
 */
export type StopListening = (keepsFile: boolean) => void;

/** `sun_path` has 104 bytes on macOS and 108 on Linux, including the terminator. */
const SOCKET_PATH_BYTES_MAX = 103;
const DESCRIPTORS = '/proc/self/fd';

/**
 * Listens on a Unix socket in the directory. Returns null if the file system or a sandbox does not allow sockets. The
 * socket does not keep the Node.js process alive. Resolves within the current turn of the event loop.
 */
export async function listenIn(directory: LockDirectory, name: string): Promise<StopListening | null> {
  const server = createServer((connection) => connection.destroy()).unref();
  let stop: StopListening;
  try {
    stop = await listenOn(server, directory, name);
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    return null;
  }
  try {
    // Connecting needs write permission, and the next process to start may belong to another user.
    chmodSync(join(directory.path, name), 0o666);
  } catch {
    // A named pipe has no file, and a socket's file may have been deleted already.
  }
  return stop;
}

/**
 * Makes a server listen on a socket in the directory. On close, Node unlinks the socket's path, even if the directory
 * has been replaced. So on Linux the path goes through a descriptor of the directory, which can be closed first to
 * prevent that.
 */
export async function listenOn(server: Server, directory: LockDirectory, name: string): Promise<StopListening> {
  const listen = async (path: string): Promise<void> => {
    // Without `exclusive`, the primary process of node:cluster would own the socket.
    await once(server.listen({ path, exclusive: true }), 'listening');
    server.on('error', () => undefined); // a failed accept leaves the socket listening
  };
  if (hasDescriptorPaths()) {
    const descriptor = openSync(directory.path, 'r');
    try {
      await listen(`${DESCRIPTORS}/${descriptor}/${name}`);
      return (keepsFile) => {
        if (keepsFile) closeSync(descriptor);
        server.close();
        if (!keepsFile) closeSync(descriptor);
      };
    } catch {
      closeSync(descriptor); // a sandbox may still allow the plain path
    }
  }
  await withAddress(directory, name, listen);
  return () => void server.close();
}

/**
 * Connects to a lock socket to find its state.
 * @throws if there is no free file descriptor, which says nothing about the socket
 */
export async function probeSocket(directory: LockDirectory, name: string): Promise<SocketState> {
  return withAddress(directory, name, async (path): Promise<SocketState> => {
    const socket = connect({ path });
    try {
      await once(socket, 'connect');
      return 'listening';
    } catch (error) {
      if (isError(error, 'EAGAIN')) return 'listening'; // the lock's holder exists but is suspended, so its listen backlog is full
      if (isError(error, 'ECONNREFUSED')) return 'refused';
      if (isOutOfDescriptors(error)) throw error;
      return isError(error, 'ENOENT') ? 'missing' : 'unknown';
    } finally {
      socket.destroy();
    }
  }).catch((error) => (isOutOfDescriptors(error) ? Promise.reject(error) : 'unknown'));
}

/**
 * Calls `use` with a path to the socket that fits the length limit of Unix socket paths (about 100 bytes), however long
 * the directory's own path is. It adds no turn of the event loop.
 */
export async function withAddress<T>(
  directory: LockDirectory,
  name: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  if (process.platform === 'win32') return use(`\\\\.\\pipe\\coterie-${directory.id}-${name}`);
  const direct = join(directory.path, name);
  if (Buffer.byteLength(direct) <= SOCKET_PATH_BYTES_MAX) return use(direct);
  if (hasDescriptorPaths()) {
    const descriptor = openSync(directory.path, 'r');
    try {
      return await use(`${DESCRIPTORS}/${descriptor}/${name}`);
    } finally {
      closeSync(descriptor);
    }
  }
  const temporary = mkdtempSync('/tmp/coterie-'); // `os.tmpdir()` could itself be too long for a socket path
  try {
    symlinkSync(directory.path, join(temporary, 'link'));
    return await use(join(temporary, 'link', name));
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

function hasDescriptorPaths(): boolean {
  return process.platform === 'linux' && isVisible(DESCRIPTORS);
}
