/** Measures and frees the memory of this process. It changes V8's settings, so only the CLI may use it. */
import { PerformanceObserver, performance } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { anonymousMemoryBytes } from '../../../runtimes/host/machine-memory.ts';
import { nextTurn } from '../../../runtimes/host/time.ts';
import type { ProcessMemory } from './governor.ts';
import { releaseDataFilePages, trimMalloc } from './release.ts';

/** Share of the limit for V8's young generation, and its maximum size. V8 alone lets it grow to 128 MiB. */
const YOUNG_SHARE = 1 / 16;
const YOUNG_BYTES_MAX = 32 * 2 ** 20;
/** Heap and buffers may grow by this much between V8's own full collections. V8's default is up to 300%. */
const HEAP_GROWTH_PERCENT = 75;
/** Shrinking a larger heap would block the event loop for long enough to cause an election. */
const SHRUNK_HEAP_BYTES_MAX = 64 * 2 ** 20;
/** V8 prints an error for a flag that it lacks, and later versions may lack these. */
export const HAS_HEAP_FLAGS: boolean = Number.parseInt(process.versions.node, 10) <= 26;

type Collector = (options?: { type: 'major' | 'minor'; execution?: 'sync'; flavor?: 'last-resort' }) => void;

const SHRINKING_COLLECTION = { type: 'major', execution: 'sync', flavor: 'last-resort' } as const;

export class NodeProcessMemory implements ProcessMemory {
  readonly #youngBytesMax: number;
  #youngMayGrow = true;
  #collector: Collector | null = null;

  constructor(limitBytes: number) {
    this.#youngBytesMax = Math.min(YOUNG_SHARE * limitBytes, YOUNG_BYTES_MAX);
  }

  /** Limits the growth of the heap, and calls back after each garbage collection. Returns a function that stops the calls. */
  observe(onCollection: () => void): () => void {
    if (HAS_HEAP_FLAGS) {
      setFlagsFromString(`--heap-growing-percent=${HEAP_GROWTH_PERCENT}`);
      // When a burst of requests survives a collection, V8 would allocate the objects of all later requests in the old
      // generation. There they keep their buffers alive until a full collection.
      setFlagsFromString('--no-allocation-site-pretenuring');
    }
    const observer = new PerformanceObserver(() => {
      this.#limitYoungGeneration();
      onCollection();
    });
    observer.observe({ entryTypes: ['gc'] });
    return () => observer.disconnect();
  }

  ownBytes(): number {
    const anonymousBytes = anonymousMemoryBytes();
    if (anonymousBytes !== null) return anonymousBytes;
    const { total_physical_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    return heapBytes + bufferBytes;
  }

  bufferBytes(): number {
    return getHeapStatistics().external_memory;
  }

  returnFreeMemory(): void {
    trimMalloc();
  }

  busyMs(): number {
    return performance.eventLoopUtilization().active;
  }

  collect(): void {
    this.#runCollector();
    this.#finishCollection(youngBytes() > this.#youngBytesMax);
    trimMalloc();
  }

  /** Shrinks the heap and returns free memory, in steps between which requests and heartbeats are handled. */
  async shrink(): Promise<void> {
    this.#runCollector();
    await nextTurn();
    this.#finishCollection(true);
    await nextTurn();
    trimMalloc();
    await nextTurn();
    await releaseDataFilePages();
  }

  /**
   * Waits until V8 has freed dead buffers, which it does on another thread. Any further collection, even a minor one,
   * first waits for that.
   */
  #finishCollection(shrinksHeap: boolean): void {
    const shrinks = shrinksHeap && getHeapStatistics().used_heap_size <= SHRUNK_HEAP_BYTES_MAX;
    this.#runCollector(shrinks ? SHRINKING_COLLECTION : { type: 'minor' });
  }

  #runCollector(...options: Parameters<Collector>): void {
    this.#collector ??= exposeCollector();
    this.#collector(...options);
  }

  /**
   * V8 reads `--max-semi-space-size` only at its start, but the growth factor each time that it grows. Each new worker
   * thread resets a factor of 1 to 2, so that factor is set again after every collection.
   */
  #limitYoungGeneration(): void {
    const mayGrow = 2 * youngBytes() <= this.#youngBytesMax;
    if (!HAS_HEAP_FLAGS || (mayGrow && this.#youngMayGrow)) return;
    this.#youngMayGrow = mayGrow;
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
  }
}

/**
 * Frees the garbage of loading the code, and shrinks the young generation, which an idle member's heartbeats would
 * otherwise fill. It pauses the process, so call it before the member starts.
 */
export function shrinkHeapAtStart(): void {
  exposeCollector()(SHRINKING_COLLECTION);
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0;
}

function exposeCollector(): Collector {
  setFlagsFromString('--expose-gc');
  return runInNewContext('gc');
}
