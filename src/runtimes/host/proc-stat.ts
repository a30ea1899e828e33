import { readFileSync } from 'node:fs';

export interface ProcStat {
  /** The process state as one letter, such as `Z` for a zombie. */
  readonly state: string | undefined;
  readonly parent: number;
  readonly group: number;
  readonly majorFaults: number;
  /** CPU time outside the kernel, in clock ticks. */
  readonly userTicks: number;
  readonly threads: number;
  /** Clock ticks from the boot to the start of the process. */
  readonly startTicks: number;
}

/** Reads Linux's /proc/PID/stat. Field numbers follow proc_pid_stat(5). Throws if the file cannot be read. */
export function readProcStat(pid: number | 'thread-self'): ProcStat {
  const text = readFileSync(`/proc/${pid}/stat`, 'latin1');
  // Field 2, the command, may contain spaces and brackets.
  const fromThird = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const field = (number: number): number => Number(fromThird[number - 3]);
  return {
    state: fromThird[0],
    parent: field(4),
    group: field(5),
    majorFaults: field(12),
    userTicks: field(14),
    threads: field(20),
    startTicks: field(22),
  };
}
