/**
 * Reports constant resource usage, as of an idle machine, to every program. Real measurements would affect load
 * shedding and logs nondeterministically.
 */
import os from 'node:os';
import perfHooks, { performance } from 'node:perf_hooks';
import v8 from 'node:v8';
import type { Replacements } from './replacements.ts';

const MIB = 2 ** 20;
const MEMORY = { rss: 64 * MIB, heapTotal: 32 * MIB, heapUsed: 16 * MIB, external: 2 * MIB, arrayBuffers: MIB };
const FREE_BYTES = 4_096 * MIB;
const TOTAL_BYTES = 8_192 * MIB;
/** Node's default sampling interval for `monitorEventLoopDelay`. */
const RESOLUTION_MS = 10;

export function replaceResourceUsage(replacements: Replacements): void {
  replacements.method(process.memoryUsage, 'rss', () => MEMORY.rss);
  replacements.method(process, 'memoryUsage', () => ({ ...MEMORY }));
  replacements.method(process, 'availableMemory', () => FREE_BYTES);
  for (const key of ['cpuUsage', 'threadCpuUsage']) replacements.method(process, key, ({ real }) => zeroed(real()));
  replacements.method(process, 'resourceUsage', ({ real }) => ({ ...zeroed(real()), maxRSS: MEMORY.rss / 1_024 }));
  replacements.method(os, 'freemem', () => FREE_BYTES);
  replacements.method(os, 'totalmem', () => TOTAL_BYTES);
  replacements.method(os, 'loadavg', () => [0, 0, 0]);
  replacements.method(os, 'cpus', ({ real }) =>
    (real() as os.CpuInfo[]).map(({ model, times }) => ({ model, speed: 0, times: zeroed(times) })),
  );
  replacements.method(v8, 'getHeapSpaceStatistics', ({ real }) =>
    (real() as v8.HeapSpaceInfo[]).map((space) => ({ ...zeroed(space), space_name: space.space_name })),
  );
  replacements.method(v8, 'getHeapStatistics', ({ real }) => ({
    ...zeroed(real()),
    total_heap_size: MEMORY.heapTotal,
    total_physical_size: MEMORY.heapTotal,
    total_available_size: FREE_BYTES - MEMORY.heapUsed,
    used_heap_size: MEMORY.heapUsed,
    heap_size_limit: FREE_BYTES,
    external_memory: MEMORY.external,
  }));

  for (const owner of [Object.getPrototypeOf(performance), perfHooks]) {
    replacements.method(owner, 'eventLoopUtilization', ({ args }) => {
      const [first, second] = args as ({ idle: number } | undefined)[];
      const idle = first && second ? first.idle - second.idle : performance.now() - (first?.idle ?? 0);
      return { idle, active: 0, utilization: 0 };
    });
  }
  replacements.method(perfHooks, 'monitorEventLoopDelay', ({ args }) =>
    punctualHistogram((args[0] as { resolution?: number } | undefined)?.resolution ?? RESOLUTION_MS),
  );
}

/**
 * Returns an event-loop delay histogram that always holds one on-time sample. Load shedders treat an empty histogram as
 * a blocked loop.
 */
function punctualHistogram(resolutionMs: number): object {
  const histogram = perfHooks.createHistogram();
  const clear = histogram.reset.bind(histogram);
  let isEnabled = false;
  const switchTo = (wanted: boolean) => (): boolean => {
    const changes = isEnabled !== wanted;
    isEnabled = wanted;
    return changes;
  };
  const reset = (): void => {
    clear();
    histogram.record(resolutionMs * 1e6);
  };
  reset();
  return Object.assign(histogram, {
    reset,
    enable: switchTo(true),
    disable: switchTo(false),
    [Symbol.dispose]: switchTo(false),
  });
}

function zeroed(measurements: unknown): Record<string, number> {
  return Object.fromEntries(Object.keys(measurements as object).map((key) => [key, 0]));
}
