/** Returns the memory limit of this process's container. Without a limit, the result exceeds any machine's memory. */
export function containerMemoryBytes(): number {
  // Without a limit, Node reports 0 or about 2^64, depending on the system.
  return process.constrainedMemory() || Number.POSITIVE_INFINITY;
}
