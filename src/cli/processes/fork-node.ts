import { type ChildProcess, fork } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Stream } from 'node:stream';

interface ForkOptions {
  /** The child's environment. Default: that of this process. */
  readonly env?: NodeJS.ProcessEnv;
  /** Whether the child has a process group of its own, and so does not get the terminal's Ctrl-C. Default: false. */
  readonly detached?: boolean;
  readonly stdin?: Stream | null;
}

/** Forks a module that runs one node with `node-host.ts`. */
export function forkNode(
  module: string,
  { env = process.env, detached = false, stdin }: ForkOptions = {},
): ChildProcess {
  return fork(module, {
    serialization: 'advanced',
    stdio: [stdin ?? 'ignore', 'ignore', 'inherit', 'ipc'],
    detached,
    // Share a compile cache, because all nodes load the same sources.
    env: { NODE_COMPILE_CACHE: join(tmpdir(), 'node-compile-cache'), ...env },
  });
}
