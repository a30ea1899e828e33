import { totalmem } from 'node:os';

/** Returns the memory limit of this process's container (its cgroup), or else the machine's memory. */
export function machineMemoryBytes(): number {
  return Math.min(containerMemoryBytes(), totalmem());
}

/** Returns the memory limit of this process's container, or more than any machine has if there is none. */
export function containerMemoryBytes(): number {
  // Without a limit, Node reports 0 or about 2^64, depending on the system.
  return process.constrainedMemory() || Number.POSITIVE_INFINITY;
}
