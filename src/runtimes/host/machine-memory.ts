import { totalmem } from 'node:os';
import { containerMemoryBytes } from './container-memory.ts';

/** Returns the memory limit of this process's container (its cgroup), or else the machine's memory. */
export function machineMemoryBytes(): number {
  return Math.min(containerMemoryBytes(), totalmem());
}

export interface MemoryLimits {
  /** See `machineMemoryBytes`. */
  readonly machineBytes: number;
  /** The size of V8's heap at which this thread fails. */
  readonly heapBytes: number;
}

export function readMemoryLimits(): MemoryLimits {
  const { heap_size_limit: heapBytes } = process.getBuiltinModule('node:v8').getHeapStatistics();
  return { machineBytes: machineMemoryBytes(), heapBytes };
}
