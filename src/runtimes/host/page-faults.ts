/**
 * Detects whether a thread was delayed by major page faults. LMDB maps its file into memory, so a read of a page that is
 * not in RAM is such a fault: the thread waits for the disk without making a system call.
 */
import { readProcStat } from './proc-stat.ts';

/**
 * Longest plausible duration of one major fault, with readahead on a busy cloud volume. It bounds the delay that faults
 * can explain.
 */
const FAULT_MS_MAX = 20;
/** Unit of the CPU times in /proc. It is the same on every Linux that Node runs on. */
const CLOCK_TICK_MS = 10;

export interface ThreadUsage {
  readonly majorFaults: number;
  /** User-mode CPU time. Kernel time is excluded, because it includes the handling of page faults. */
  readonly userMs: number;
}

/**
 * Returns this thread's totals, or null if they are unknown. Only Linux counts for each thread, so other systems give
 * the totals of the process. Windows does not distinguish major faults from minor ones.
 */
export function readThreadUsage(): ThreadUsage | null {
  if (process.platform === 'win32') return null;
  try {
    if (process.platform !== 'linux') {
      const { majorPageFault, userCPUTime } = process.resourceUsage();
      return { majorFaults: majorPageFault, userMs: userCPUTime / 1_000 };
    }
    const { majorFaults, userTicks } = readProcStat('thread-self');
    return { majorFaults, userMs: userTicks * CLOCK_TICK_MS };
  } catch {
    return null; // for example without /proc, without a free file descriptor, or under Node's permission model
  }
}

/** Returns the major page faults of all threads, or 0 if they are unknown. It costs far less than `readThreadUsage`. */
export function processMajorFaults(): number {
  return process.platform === 'win32' ? 0 : (process.resourceUsage?.().majorPageFault ?? 0);
}

/** Returns whether page faults can explain most of a delay, and the thread's own CPU time cannot. */
export function isDueToFaults(delayMs: number, { majorFaults, userMs }: ThreadUsage): boolean {
  return majorFaults * FAULT_MS_MAX >= delayMs / 2 && userMs < delayMs / 2;
}
