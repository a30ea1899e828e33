import { totalmem } from 'node:os';
import { containerMemoryBytes } from './container-memory.ts';

/** Returns the memory limit of this process's container (its cgroup), or else the machine's memory. */
export function machineMemoryBytes(): number {
  return Math.min(containerMemoryBytes(), totalmem());
}
