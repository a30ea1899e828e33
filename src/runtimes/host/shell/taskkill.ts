import { type ChildProcess, spawnSync } from 'node:child_process';

/** Kills a child and its descendants on Windows. If `taskkill` is missing or fails, at least the child ends. */
export function taskkill(child: ChildProcess): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  spawnSync('taskkill', ['/pid', String(child.pid), '/t', '/f'], { windowsHide: true });
  child.kill('SIGKILL');
}
