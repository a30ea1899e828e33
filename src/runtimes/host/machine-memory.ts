import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { containerMemoryBytes } from './container-memory.ts';

/** Returns the memory limit of this process's container (its cgroup), or else the machine's memory. */
export function machineMemoryBytes(): number {
  return Math.min(containerMemoryBytes(), totalmem());
}

/**
 * Returns the resident memory of this process without its mapped files. Null unless this is Linux, /proc is mounted and
 * the process has a file descriptor left.
 */
export function anonymousMemoryBytes(): number | null {
  if (process.platform !== 'linux') return null;
  try {
    const [, kibibytes] = /^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1')) ?? [];
    return kibibytes === undefined ? null : Number(kibibytes) * 1024;
  } catch {
    return null;
  }
}

/** Returns the memory left for the kernel's page cache after this process's own use. */
export function pageCacheBytesMax(): number {
  return machineMemoryBytes() - (anonymousMemoryBytes() ?? 0);
}

export interface MemoryLimits {
  /** See `machineMemoryBytes`. */
  readonly machineBytes: number;
  /** V8's heap limit, at which this thread runs out of memory. */
  readonly heapBytes: number;
}

export function readMemoryLimits(): MemoryLimits {
  const { heap_size_limit: heapBytes } = process.getBuiltinModule('node:v8').getHeapStatistics();
  return { machineBytes: machineMemoryBytes(), heapBytes };
}
