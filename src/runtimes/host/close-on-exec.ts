/**
 * Keeps child processes from inheriting a file that a native module has opened without close-on-exec, as LMDB does with
 * its data file. Node has no binding for `fcntl`, and `node:ffi` would print an ExperimentalWarning in the user's program,
 * so this needs the optional package koffi.
 */
import { readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { loadLibrary } from './glibc.ts';

const DESCRIPTORS = '/proc/self/fd';
const F_SETFD = 2;
const FD_CLOEXEC = 1;

/** On other systems, and on Bun, a child process gets only the descriptors that are passed to it. */
const ARE_INHERITED = process.platform === 'linux' && !('bun' in process.versions);

/** Runs `open`, and then sets close-on-exec on this process's descriptors of `file`. */
export function withCloseOnExec<Result>(file: string, open: () => Result): Result {
  // Loaded first, because another thread may start a child process between the open and the `fcntl`.
  const fcntl = ARE_INHERITED ? loadFcntl() : null;
  const result = open();
  if (fcntl !== null) for (const descriptor of descriptorsOf(file)) fcntl(descriptor, F_SETFD, 'int', FD_CLOEXEC);
  return result;
}

function loadFcntl(): ((descriptor: number, command: number, type: 'int', argument: number) => number) | null {
  try {
    return loadLibrary('libc.so.6').func('int fcntl(int descriptor, int command, ...)');
  } catch {
    return null;
  }
}

/** Returns no descriptors if /proc is not mounted. */
function descriptorsOf(file: string): number[] {
  try {
    const path = realpathSync.native(file);
    return readdirSync(DESCRIPTORS)
      .map(Number)
      .filter((descriptor) => pathOf(descriptor) === path);
  } catch {
    return [];
  }
}

function pathOf(descriptor: number): string | null {
  try {
    return readlinkSync(`${DESCRIPTORS}/${descriptor}`);
  } catch {
    return null; // closed since the listing
  }
}
