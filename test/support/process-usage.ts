/** Measures processes. The CPU time and memory of another process come from /proc, so they need Linux. */
import { readFileSync } from 'node:fs';

/** Unit of the CPU times in /proc. It is the same on every Linux that Node runs on. */
const CLOCK_TICKS_PER_SECOND = 100;

/** Returns the CPU time that this process has used so far. */
export function ownCpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

export function cpuSecondsOf(pid: number): number {
  const [userTicks, systemTicks] = statOf(pid).slice(11);
  return (Number(userTicks) + Number(systemTicks)) / CLOCK_TICKS_PER_SECOND;
}

/** Returns the resident memory, or NaN for a zombie. `RssAnon` excludes mapped files, and `VmRSS` includes them. */
export function mebibytesOf(pid: number, field: 'RssAnon' | 'VmRSS' = 'RssAnon'): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(status)?.[1]) / 1024;
}

/** Returns whether a process is running. A zombie counts as dead, because some containers never reap orphans. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return process.platform !== 'linux' || statOf(pid)[0] !== 'Z';
  } catch {
    return false;
  }
}

/** Returns the fields of proc_pid_stat(5) that follow the command's name, which may contain spaces. */
export function statOf(pid: number | 'thread-self'): string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}
