import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { invocationOf } from '../../../runtimes/host/shell/batch-files.ts';
import { taskkill } from '../../../runtimes/host/shell/taskkill.ts';
import type { ChildPipes, Launch } from './messages.ts';

const IS_WINDOWS = process.platform === 'win32';

export interface ProcessGroup {
  readonly leader: ChildProcess;
  /** Kills the program and its descendants. */
  kill(): void;
}

/**
 * Starts a program in a process group of its own, which is killed when this process ends in any way.
 *
 * No signal handler can run while a search blocks the event loop, and SIGKILL runs none at all. So a shell waits for
 * the end of a pipe from this process, and then kills the group. On Windows, Node's job object has that effect.
 */
export function spawnGroup(
  { command, cwd, env }: Launch,
  pipes: Record<keyof ChildPipes, number> | null,
): ProcessGroup {
  const shell = typeof command === 'string';
  const { file, words, isBatchFile } = shell
    ? { file: command, words: [], isBatchFile: false }
    : invocationOf(command, cwd);
  const stdio = [pipes?.stdin ?? 'pipe', pipes?.stdout ?? 'pipe', 'pipe'] satisfies StdioOptions;
  const leader = spawn(file, words, {
    cwd,
    env,
    shell,
    stdio,
    detached: !IS_WINDOWS,
    windowsHide: true,
    windowsVerbatimArguments: isBatchFile,
  });
  const { pid } = leader;
  if (pid === undefined) return { leader, kill: () => {} };
  const watcher = IS_WINDOWS
    ? null
    : spawn('/bin/sh', ['-c', `read line; kill -s KILL -- -${pid}`], {
        detached: true,
        stdio: ['pipe', 'ignore', 'ignore'],
      });
  watcher?.on('error', () => {}); // without a shell, the program still sees the end of its input
  let isKilled = false;
  const kill = (): void => {
    if (isKilled) return;
    isKilled = true;
    // Until a failed spawn has been reported, `kill` would use an uninitialized pid.
    if (watcher?.pid !== undefined) watcher.kill('SIGKILL');
    try {
      if (IS_WINDOWS) taskkill(leader);
      else process.kill(-pid, 'SIGKILL');
    } catch {
      // The group is already empty.
    }
  };
  return { leader, kill };
}
