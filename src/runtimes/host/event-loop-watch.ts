import type { Activity } from './activity.ts';
import type { Log } from './log.ts';
import { isDueToFaults, readThreadUsage, type ThreadUsage } from './page-faults.ts';
import { NODE_TICK_MS } from './tick.ts';

const LATE_MS_MIN = 500;
/**
 * Minimum interval between repeats of the advice. An embedded store emits it as a process warning, which has no rate
 * limit of its own.
 */
const ADVICE_INTERVAL_MS = 600_000;
/** Number of recent stalls to remember. A few suffice, because a log write spans only a few event-loop turns. */
const DELAYS_KEPT = 8;

/** The delay of a late tick, which indicates an event-loop stall. */
interface Delay {
  readonly ms: number;
  readonly endMs: number;
  /** Major page faults since the previous tick, or null if unknown. */
  readonly majorFaults: number | null;
  readonly isDueToFaults: boolean;
}

interface WatchOptions {
  /** The data directory's path as the user wrote it, or null if there is none. */
  readonly directory: string | null;
  readonly onLog?: Log | undefined;
  readonly onTick: () => void;
  readonly readUsage?: () => ThreadUsage | null;
}

/**
 * Ticks while the node handles events, and logs a tick that is late: an event loop stall, whether caused by page faults,
 * synchronous work, an overloaded machine or a paused process. A stall of an idle node goes unreported.
 */
export class EventLoopWatch {
  readonly stop: () => void;
  readonly #options: WatchOptions;
  readonly #readUsage: () => ThreadUsage | null;
  #tickedAtMs = 0;
  #usageAtTick: ThreadUsage | null = null;
  /** The latest delays that were due to page faults, oldest first. */
  readonly #faultDelays: Delay[] = [];
  #adviceDueMs = 0;

  constructor(activity: Activity, options: WatchOptions) {
    this.#options = options;
    this.#readUsage = options.readUsage ?? readThreadUsage;
    const restart = (): void => this.#restart(this.#readUsage());
    restart();
    this.stop = activity.repeat({
      intervalMs: () => NODE_TICK_MS,
      onInterval: () => this.#onTick(),
      onResume: restart,
    });
  }

  /** Returns how many of the last `ms` milliseconds the event loop was blocked by page faults. May underestimate. */
  faultingMsWithin(ms: number): number {
    const current = this.#measure(this.#readUsage());
    const startMs = current.endMs - ms;
    const delays = current.isDueToFaults ? [...this.#faultDelays, current] : this.#faultDelays;
    return delays.reduce((sum, delay) => sum + Math.max(0, Math.min(delay.ms, delay.endMs - startMs)), 0);
  }

  #onTick(): void {
    const usage = this.#readUsage();
    const delay = this.#measure(usage);
    this.#restart(usage);
    if (delay.isDueToFaults && this.#faultDelays.push(delay) > DELAYS_KEPT) this.#faultDelays.shift();
    if (delay.ms > LATE_MS_MIN) this.#log(delay);
    this.#options.onTick();
  }

  #restart(usage: ThreadUsage | null): void {
    this.#tickedAtMs = performance.now();
    this.#usageAtTick = usage;
  }

  #measure(usage: ThreadUsage | null): Delay {
    const endMs = performance.now();
    const elapsedMs = endMs - this.#tickedAtMs;
    const ms = Math.round(elapsedMs - NODE_TICK_MS);
    const before = this.#usageAtTick;
    if (usage === null || before === null) return { ms, endMs, majorFaults: null, isDueToFaults: false };
    const used = { majorFaults: usage.majorFaults - before.majorFaults, userMs: usage.userMs - before.userMs };
    return { ms, endMs, majorFaults: used.majorFaults, isDueToFaults: ms > 0 && isDueToFaults(elapsedMs, used) };
  }

  #log({ ms, endMs, majorFaults, isDueToFaults }: Delay): void {
    const { directory, onLog } = this.#options;
    const cause = isDueToFaults
      ? `it waited for the disk in ${majorFaults} major page faults. If this persists, give the machine or container more memory`
      : 'check for CPU overload or swapping';
    onLog?.(`the event loop was blocked for ${ms} ms, and no request or heartbeat was handled: ${cause}`, {
      level: 'warn',
      event: 'eventLoopHeld',
      ms,
      ...(majorFaults === null ? {} : { majorFaults }),
    });
    if (!isDueToFaults || directory === null || endMs < this.#adviceDueMs) return;
    this.#adviceDueMs = endMs + ADVICE_INTERVAL_MS;
    onLog?.(
      `the store in "${directory}" was blocked for ${ms} ms by ${majorFaults} major page faults, because the data that ` +
        'it reads is not in memory. Such waits can cause timeouts, elections and lost locks. If they persist, give the ' +
        'machine or container more memory. A higher memory setting of the store does not help',
      { level: 'warn', event: 'pageFaults', ms, majorFaults },
    );
  }
}
