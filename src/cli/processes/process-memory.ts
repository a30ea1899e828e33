/** Measures and frees the memory of this process. It changes V8's settings, so only the CLI may use it. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { PerformanceObserver, performance } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { ProcessMemory } from './memory-governor.ts';

/** Share of the limit for V8's young generation, and the size to which it grows by default. */
const YOUNG_SHARE = 1 / 16;
const YOUNG_BYTES_DEFAULT = 128 * 2 ** 20;
/** Share of the limit by which heap and buffers may grow between V8's own full collections. */
const GARBAGE_SHARE = 1 / 8;
/** V8 takes that growth as a percentage of the live data. Less than 50% would keep it collecting, and 300% is its default. */
const GROWTH_PERCENT = { step: 50, max: 300 };
/** Shrinking a larger heap would block the event loop for long enough to cause an election. */
const SHRUNK_HEAP_BYTES_MAX = 64 * 2 ** 20;
/** V8 prints an error for a flag that it lacks, and later versions may lack these. */
const HAS_HEAP_FLAGS = Number.parseInt(process.versions.node, 10) <= 24;

type Collector = (options?: { type: 'major' | 'minor'; execution?: 'sync'; flavor?: 'last-resort' }) => void;

/** The part of the optional package koffi that calls a C function. */
interface Koffi {
  load(library: string): { func(prototype: string): (argument: number) => number };
}

export class NodeProcessMemory implements ProcessMemory {
  readonly #youngBytesMax: number;
  readonly #garbageBytesMax: number;
  /** The V8 flags that were set. Each change makes V8 reject its caches of compiled code, so none is set needlessly. */
  readonly #flags = new Map([
    ['semi-space-growth-factor', 2],
    ['heap-growing-percent', 0],
  ]);
  #collector: Collector | null = null;
  #trimMalloc: (() => void) | null = null;

  constructor(limitBytes: number) {
    this.#youngBytesMax = YOUNG_SHARE * limitBytes;
    this.#garbageBytesMax = GARBAGE_SHARE * limitBytes;
  }

  /** Limits the growth of the heap, and calls back after each garbage collection. Returns a function that stops the calls. */
  observe(onCollection: () => void): () => void {
    const observer = new PerformanceObserver(() => {
      this.#limitYoungGeneration();
      this.#limitGarbage();
      onCollection();
    });
    observer.observe({ entryTypes: ['gc'] });
    return () => observer.disconnect();
  }

  ownBytes(): number {
    const kibibytes = process.platform === 'linux' ? anonymousKibibytes() : null;
    if (kibibytes !== null) return kibibytes * 1024;
    const { total_physical_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    return heapBytes + bufferBytes;
  }

  busyMs(): number {
    return performance.eventLoopUtilization().active;
  }

  collect(): void {
    this.#collect(youngBytes() > this.#youngBytesMax);
  }

  shrink(): void {
    this.#collect(true);
  }

  #collect(shrinksHeap: boolean): void {
    this.#collector ??= exposeCollector();
    this.#collector();
    // V8 frees dead buffers on another thread. The next collection, even a minor one, first waits for that.
    if (shrinksHeap && getHeapStatistics().used_heap_size <= SHRUNK_HEAP_BYTES_MAX)
      this.#collector({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    else this.#collector({ type: 'minor' });
    this.#trimMalloc ??= loadMallocTrim();
    this.#trimMalloc();
  }

  /** V8 reads `--max-semi-space-size` only at its start, but the growth factor each time that it grows. */
  #limitYoungGeneration(): void {
    const mayGrow = 2 * youngBytes() <= this.#youngBytesMax || this.#youngBytesMax >= YOUNG_BYTES_DEFAULT;
    this.#setFlag('semi-space-growth-factor', mayGrow ? 2 : 1);
  }

  /** V8 reads the percentage at the end of its next full collection. It is chosen as if all data survived that. */
  #limitGarbage(): void {
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    const { step, max } = GROWTH_PERCENT;
    const percent = step * Math.ceil((100 * this.#garbageBytesMax) / (heapBytes + bufferBytes) / step);
    this.#setFlag('heap-growing-percent', percent >= max ? 0 : percent);
  }

  #setFlag(name: string, value: number): void {
    if (!HAS_HEAP_FLAGS || this.#flags.get(name) === value) return;
    this.#flags.set(name, value);
    setFlagsFromString(`--${name}=${value}`);
  }
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0;
}

/** Returns null if /proc is not mounted, or the process is out of file descriptors. */
function anonymousKibibytes(): number | null {
  try {
    const [, kibibytes] = /^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1')) ?? [];
    return kibibytes === undefined ? null : Number(kibibytes);
  } catch {
    return null;
  }
}

function exposeCollector(): Collector {
  setFlagsFromString('--expose-gc');
  return runInNewContext('gc');
}

/**
 * Buffers come from malloc. glibc returns freed memory only from the end of its heap, so one live allocation there keeps
 * the peak resident. `malloc_trim` returns all free pages, but Node has no binding for it.
 */
function loadMallocTrim(): () => void {
  try {
    const koffi: Koffi = createRequire(import.meta.url)('koffi');
    const trim = koffi.load('libc.so.6').func('int malloc_trim(size_t pad)');
    return () => void trim(0);
  } catch {
    return () => undefined; // another C library, or the package is not installed
  }
}
