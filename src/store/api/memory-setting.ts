/** The bounds of a member's memory setting, and its default. `store/server/memory/plan.ts` divides it. */

const MIB = 2 ** 20;

/** Minimum for a member that has a process of its own. Node and the member's code take about a third of it. */
export const SERVER_MEMORY_BYTES_MIN: number = 256 * MIB;
/** Minimum for an embedded store, whose setting sizes only its caches and buffers. */
export const EMBEDDED_MEMORY_BYTES_MIN: number = 64 * MIB;
/** The default memory setting on a machine with ample memory. */
export const MEMORY_BYTES_DEFAULT: number = 2048 * MIB;

/** Returns a server's default memory setting, which leaves a quarter of its container or machine to the page cache. */
export function defaultServerMemory(availableBytes: number): number {
  return limitedDefault(0.75 * availableBytes, SERVER_MEMORY_BYTES_MIN);
}

/**
 * Returns an embedded store's default memory setting, which leaves half of its container or machine to the application.
 */
export function defaultEmbeddedMemory(availableBytes: number): number {
  return limitedDefault(0.5 * availableBytes, EMBEDDED_MEMORY_BYTES_MIN);
}

function limitedDefault(bytes: number, bytesMin: number): number {
  return Math.max(bytesMin, Math.min(MEMORY_BYTES_DEFAULT, Math.floor(bytes / MIB) * MIB));
}
