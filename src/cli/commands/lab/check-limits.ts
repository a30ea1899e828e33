/**
 * Default limits of a model check without `--states`. They stop it with an inconclusive verdict before memory runs out.
 */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { grouped } from '../../../runtimes/check/counted.ts';
import { containerMemoryBytes } from '../../../runtimes/host/container-memory.ts';
import { STATES_DEFAULT } from '../../flags/search-options.ts';

/** A state of 30 nodes can take kilobytes in the queue, so the number of states alone does not bound the memory. */
const RESIDENT_BYTES_MAX = 4 * 2 ** 30;
/** Share of the available memory that a search may fill. The rest is for growing tables and for the liveness check. */
const USABLE_SHARE = 0.75;

interface MemoryUse {
  readonly usedBytes: number;
  readonly limitBytes: number;
}

/** Returns the limit that a search has reached, or null if it may go on. */
export function exceededDefaultLimit(states: number): string | null {
  if (states >= STATES_DEFAULT) return `${grouped(STATES_DEFAULT)} states`;
  const full = measureMemory().find(({ usedBytes, limitBytes }) => usedBytes > limitBytes);
  return full === undefined ? null : `${grouped(full.limitBytes / 2 ** 20)} MiB of memory`;
}

function measureMemory(): readonly MemoryUse[] {
  const { used_heap_size: heapBytes, heap_size_limit: heapBytesMax } = getHeapStatistics();
  const machineBytes = Math.min(totalmem(), containerMemoryBytes());
  return [
    { usedBytes: heapBytes, limitBytes: USABLE_SHARE * heapBytesMax },
    { usedBytes: process.memoryUsage.rss(), limitBytes: Math.min(RESIDENT_BYTES_MAX, USABLE_SHARE * machineBytes) },
  ];
}
