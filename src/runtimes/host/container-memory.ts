/** Returns the memory limit of this process's container, or more than any machine has if there is none. */
export function containerMemoryBytes(): number {
  // Without a limit, Node reports 0 or about 2^64, depending on the system.
  return process.constrainedMemory() || Number.POSITIVE_INFINITY;
}
