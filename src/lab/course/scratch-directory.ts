import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import type { Writable } from 'node:stream';

/** Disposing removes the directory. */
export interface ScratchDirectory extends Disposable {
  readonly path: string;
  /**
   * A child process that has this pipe among its descriptors keeps the directory until it has ended too. Null on a
   * system without a shell.
   */
  readonly keepAlive: Writable | null;
}

/**
 * Creates a temporary directory that is also removed if this process is killed. No signal handler can run during a
 * grade, and SIGKILL runs none at all. So a shell removes the directory, when its input ends.
 */
export function scratchDirectory(prefix: string): ScratchDirectory {
  const path = mkdtempSync(resolve(tmpdir(), prefix));
  const watcher = spawn('/bin/sh', ['-c', 'read line; rm -rf "$0"', path], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  watcher.on('error', () => {});
  const isWatched = watcher.pid !== undefined;
  return {
    path,
    keepAlive: isWatched ? watcher.stdin : null,
    [Symbol.dispose]() {
      if (isWatched) watcher.kill('SIGKILL');
      rmSync(path, { recursive: true, force: true });
    },
  };
}
