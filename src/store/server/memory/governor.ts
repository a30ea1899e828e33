/**
 * Keeps a server process within its memory setting, and returns memory to the system when the load ends.
 *
 * The member bounds what it holds (`plan.ts`). The rest of a process's memory is garbage that V8 has
 * not collected, and freed memory that V8 and malloc keep for reuse. Neither is released while the process is idle.
 *
 *     idle       No timer. Memory use is checked after each garbage collection, which an idle process does not have.
 *     watching   Samples the event loop's load until the process has been quiet for a while. Near the limit, it collects.
 *                It also returns the memory of buffers that the load no longer needs.
 *     releasing  Drops the member's caches, shrinks the heap and returns free memory. Then the governor is idle again.
 */
import type { Log } from '../../../runtimes/host/log.ts';
import type { Environment } from '../environment.ts';
import { IdleDetector, QUIET_MS } from './idle-detector.ts';

export const CHECK_MS = 100;
/** The process is quiet while its event loop works for less than this share of the time. */
const QUIET_UTILIZATION = 0.05;
/** Minimum memory growth since the last release before memory is released again. */
const GROWTH_BYTES_MIN = 32 * 2 ** 20;
/**
 * Fraction of the limit at which a garbage collection is forced. The rest is headroom for allocations until the next
 * check.
 */
const PRESSURE_SHARE = 0.75;
/** Fraction of the limit above which the member's caches are dropped, measured after a garbage collection. */
const TRIM_SHARE = 0.9;
/** Minimum growth since the last forced garbage collection before the next, as a fraction of the limit. */
const GARBAGE_SHARE_MIN = 1 / 16;
/**
 * Fraction of the time that forced garbage collections may take. Slowing the load down is intended backpressure, but
 * they get less time if they fail to bring memory below the limit.
 */
const COLLECTION_TIME_SHARE = { withinLimit: 0.5, overLimit: 0.1 };
const WARNING_INTERVAL_MS = 600_000;
/**
 * The memory of freed buffers is returned once this much of it has not been needed for a whole period. A steady load
 * reuses that memory, and would otherwise pay a page fault for each page.
 */
const UNUSED_BYTES_MIN = 16 * 2 ** 20;
export const UNUSED_MS = 1_000;

/** The memory of this process. `process-memory.ts` implements it. */
export interface ProcessMemory {
  /** Resident memory without the pages of mapped files. */
  ownBytes(): number;
  /** Size of all buffers, including those that are garbage. */
  bufferBytes(): number;
  /** Returns the memory of freed buffers to the system. */
  returnFreeMemory(): void;
  /** Total time for which the event loop has worked. */
  busyMs(): number;
  /** Collects garbage, and returns free memory to the system. */
  collect(): void;
  /** Like `collect`, but also shrinks the heap and unmaps the data file's pages, which slows the next burst of load. */
  shrink(): Promise<void>;
}

export interface GovernedMember {
  /** Whether large responses are being built or sent. */
  readonly isSendingResponses: boolean;
  /** Drops the caches. */
  trim(): Promise<void>;
}

export interface GovernorOptions {
  readonly limitBytes: number;
  readonly member: GovernedMember;
  readonly memory: ProcessMemory;
  readonly environment: Pick<Environment, 'setTimer' | 'realNow'>;
  readonly onLog: Log;
}

export class MemoryGovernor {
  readonly #options: GovernorOptions;
  readonly #detector: IdleDetector;
  #state: 'idle' | 'watching' | 'releasing' | 'closed' = 'idle';
  /** Lowest memory seen while idle, since the last release. */
  #idleBytes: number;
  /** The event loop's working time at the last sample, plus that of the forced collections since. */
  #sampledBusyMs = 0;
  /** Lowest memory seen since the last forced collection. */
  #collectedBytes = 0;
  #nextCollectionMs = 0;
  #nextWarningMs = 0;
  /** Peak size of all buffers since free memory was last returned. */
  #keptBufferBytes = 0;
  /** Peak size of all buffers in the current period of `UNUSED_MS`. */
  #period = { endMs: 0, bufferBytes: 0 };

  constructor(options: GovernorOptions) {
    this.#options = options;
    this.#idleBytes = options.memory.ownBytes();
    this.#detector = new IdleDetector({
      environment: options.environment,
      intervalMs: CHECK_MS,
      quietLoadMax: QUIET_UTILIZATION * QUIET_MS,
      sampleLoad: () => this.#check(),
      onIdle: () => void this.#release(),
    });
  }

  /** Called after each garbage collection. */
  onActivity(): void {
    if (this.#state === 'watching') return this.#relievePressure();
    if (this.#state !== 'idle') return;
    const bytes = this.#options.memory.ownBytes();
    this.#idleBytes = Math.min(this.#idleBytes, bytes);
    if (bytes < this.#idleBytes + GROWTH_BYTES_MIN) return;
    this.#state = 'watching';
    this.#check();
    this.#detector.watch();
  }

  close(): void {
    this.#state = 'closed';
    this.#detector.close();
  }

  /** Collects garbage if necessary, and returns the event loop's working time since the last check. */
  #check(): number {
    const { memory, member } = this.#options;
    this.#relievePressure();
    this.#returnUnused();
    const before = this.#sampledBusyMs;
    this.#sampledBusyMs = memory.busyMs();
    return member.isSendingResponses ? Number.POSITIVE_INFINITY : this.#sampledBusyMs - before;
  }

  #returnUnused(): void {
    const { environment, memory } = this.#options;
    const period = this.#period;
    period.bufferBytes = Math.max(period.bufferBytes, memory.bufferBytes());
    this.#keptBufferBytes = Math.max(this.#keptBufferBytes, period.bufferBytes);
    const nowMs = environment.realNow();
    if (nowMs < period.endMs) return;
    this.#period = { endMs: nowMs + UNUSED_MS, bufferBytes: 0 };
    if (this.#keptBufferBytes < period.bufferBytes + UNUSED_BYTES_MIN) return;
    this.#keptBufferBytes = 0;
    memory.returnFreeMemory();
  }

  #relievePressure(): void {
    const { environment, memory, member, limitBytes } = this.#options;
    const startMs = environment.realNow();
    if (startMs < this.#nextCollectionMs) return;
    const before = memory.ownBytes();
    this.#collectedBytes = Math.min(this.#collectedBytes, before);
    if (before < Math.max(PRESSURE_SHARE * limitBytes, this.#collectedBytes + GARBAGE_SHARE_MIN * limitBytes)) return;
    memory.collect();
    const tookMs = environment.realNow() - startMs;
    this.#sampledBusyMs += tookMs; // collections are not load, or they could postpone the release forever
    const bytes = memory.ownBytes();
    this.#collectedBytes = bytes;
    this.#nextCollectionMs = startMs + tookMs / COLLECTION_TIME_SHARE[bytes > limitBytes ? 'overLimit' : 'withinLimit'];
    if (bytes > TRIM_SHARE * limitBytes) void member.trim();
    if (bytes > limitBytes) this.#warn(bytes, startMs);
  }

  #warn(bytes: number, nowMs: number): void {
    if (nowMs < this.#nextWarningMs) return;
    this.#nextWarningMs = nowMs + WARNING_INTERVAL_MS;
    const { limitBytes, onLog } = this.#options;
    const [used, limit] = [bytes, limitBytes].map((each) => Math.round(each / 2 ** 20));
    onLog(
      `uses ${used} MiB of memory after collecting garbage, more than its setting of ${limit} MiB: raise --memory, or reduce the connections, watches and leases`,
      { level: 'warn', event: 'memoryExceeded', bytes, limitBytes },
    );
  }

  async #release(): Promise<void> {
    const { memory, member } = this.#options;
    this.#state = 'releasing';
    await member.trim();
    if (this.#state !== 'releasing') return;
    await memory.shrink();
    if (this.#state !== 'releasing') return;
    this.#idleBytes = memory.ownBytes();
    this.#state = 'idle';
  }
}
