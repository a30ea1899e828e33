/**
 * Turns this process into a machine that is `slowdown` times slower, by time dilation: its monotonic clock and its timers
 * run that much slower, and its main thread gets that fraction of a core. By its own clock, the process then has one
 * whole core, so it saturates and forms batches as it would on a machine of its own.
 *
 * The thread pays for its CPU time by sleeping when it next reads the clock, which a member does for every event.
 */

/** By the slow clock: the CPU time that the thread may use before it sleeps. */
const QUANTUM_MS = 1;
/** By the slow clock: the lateness that the thread may make up for, as after waiting for a real core. */
const CREDIT_MS = 2;
/** In real time. Reading the thread's CPU time takes system calls, which count against it. */
const CHECK_INTERVAL_MS = 0.5;
const DELAY_MS_MAX = 2 ** 31 - 1;

/** `setUp` leaves the process as it is. `warmUp` slows its clock, and `measure` its main thread too. */
export type Phase = 'setUp' | 'warmUp' | 'measure';

const realNow = performance.now.bind(performance);

export class SlowMachine {
  readonly #slowdown: number;
  readonly #sleeper = new Int32Array(new SharedArrayBuffer(4));
  #phase: Phase = 'setUp';
  /** Both clocks at the start of the phase. */
  #start = { realMs: 0, slowMs: 0 };
  /** The real time at which the thread has paid for `#usedMs`. */
  #paidAtMs = 0;
  #usedMs = 0;
  #checkedAtMs = 0;

  /** Replaces the global clock and timers. */
  constructor(slowdown: number) {
    this.#slowdown = slowdown;
    performance.now = () => this.#now();
    process.uptime = () => this.#now() / 1_000;
    slowTimer('setTimeout', () => this.#clockFactor);
    slowTimer('setInterval', () => slowdown); // an interval outlives the phase in which it is set
  }

  enter(phase: Phase): void {
    this.#start = { slowMs: this.#now(), realMs: realNow() };
    this.#phase = phase;
    this.#usedMs = threadCpuMs();
  }

  get #clockFactor(): number {
    return this.#phase === 'setUp' ? 1 : this.#slowdown;
  }

  #now(): number {
    let realMs = realNow();
    if (this.#phase === 'measure' && realMs - this.#checkedAtMs > CHECK_INTERVAL_MS) {
      this.#payForCpu(realMs);
      realMs = realNow();
      this.#checkedAtMs = realMs;
    }
    return this.#start.slowMs + (realMs - this.#start.realMs) / this.#clockFactor;
  }

  #payForCpu(realMs: number): void {
    const usedMs = threadCpuMs();
    const fromMs = Math.max(this.#paidAtMs, realMs - CREDIT_MS * this.#slowdown);
    this.#paidAtMs = fromMs + (usedMs - this.#usedMs) * this.#slowdown;
    this.#usedMs = usedMs;
    const debtMs = this.#paidAtMs - realMs;
    if (debtMs > QUANTUM_MS * this.#slowdown) Atomics.wait(this.#sleeper, 0, 0, debtMs);
  }
}

export function threadCpuMs(): number {
  process.cpuUsage(); // makes Linux update the thread's counter, which otherwise lags by up to a scheduler tick
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

function slowTimer(name: 'setTimeout' | 'setInterval', factor: () => number): void {
  const set = globalThis[name];
  const slowed = (call: (...args: unknown[]) => void, delayMs = 1, ...args: unknown[]): NodeJS.Timeout =>
    set(call, Math.min(DELAY_MS_MAX, Math.max(1, delayMs) * factor()), ...args);
  Object.assign(globalThis, { [name]: slowed });
}
