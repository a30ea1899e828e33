import { type Program, perProgram } from '../program.ts';

/** Number of clock reads at one virtual instant above which a program is assumed to be busy-waiting. */
const FREE_READINGS = 100_000;

/**
 * The clocks of a program. They are its machine's, except after a busy wait. Virtual time stands still while code runs,
 * so `while (Date.now() < end)` would never end. Each reading of such a loop therefore takes a microsecond, and the
 * program's clocks then stand still until the machine's have caught up.
 */
class ProgramClock {
  readonly #program: Program;
  /** The machine's clock at the latest reading. */
  #machineUs = Number.NaN;
  /** Number of readings at `#machineUs`. */
  #readingCount = 0;
  #busyUntilUs = Number.NEGATIVE_INFINITY;

  constructor(program: Program) {
    this.#program = program;
  }

  /** The monotonic clock, in whole microseconds. Unlike the other methods, it does not count as a reading. */
  get nowUs(): number {
    return Math.max(toMicroseconds(this.#program.host.now()), this.#busyUntilUs);
  }

  /** Whole microseconds since the program's start. */
  uptimeUs(): number {
    this.#read();
    return this.nowUs - toMicroseconds(this.#program.startedAtMs);
  }

  /** Whole milliseconds since 1970. */
  dateMs(): number {
    this.#read();
    return Math.floor(this.#program.host.dateMs() + (this.nowUs - this.#machineUs) / 1_000);
  }

  #read(): void {
    const machineUs = toMicroseconds(this.#program.host.now());
    this.#readingCount = machineUs === this.#machineUs ? this.#readingCount + 1 : 1;
    this.#machineUs = machineUs;
    if (this.#readingCount > FREE_READINGS) this.#busyUntilUs = this.nowUs + 1;
  }
}

export const clockOf: (program: Program) => ProgramClock = perProgram((program) => new ProgramClock(program));

export function toMicroseconds(ms: number): number {
  return Math.round(ms * 1_000);
}
