import { EventQueue } from '../../../kernel/event-queue.ts';
import { type Program, perProgram } from '../program.ts';
import { clockOf, toMicroseconds } from './clock.ts';

/** One scheduled firing. It is obsolete once it is no longer its timer's `deadline`. */
export interface Deadline {
  readonly timer: { readonly deadline: Deadline | null; fire(): void };
}

/** The deadlines of a program's timers. They share one timer of the machine, so that those due together fire in order. */
class Schedule {
  readonly #program: Program;
  /** Pending deadlines, ordered by microseconds on the machine's clock. */
  readonly #deadlines = new EventQueue<Deadline>();
  #wakesAtUs = Number.POSITIVE_INFINITY;
  #cancelWake: (() => void) | null = null;

  constructor(program: Program) {
    this.#program = program;
    program.onEnd(() => this.#cancelWake?.());
  }

  add(deadline: Deadline, delayMs: number): void {
    this.#deadlines.push(clockOf(this.#program).nowUs + toMicroseconds(delayMs), deadline);
    this.#sleep();
  }

  #sleep(): void {
    const deadlines = this.#deadlines;
    while (deadlines.next !== undefined && !isCurrent(deadlines.next)) deadlines.pop();
    if (deadlines.nextAt >= this.#wakesAtUs) return;
    const { host } = this.#program;
    this.#cancelWake?.();
    this.#wakesAtUs = deadlines.nextAt;
    const delayUs = Math.max(1, this.#wakesAtUs - toMicroseconds(host.now()));
    this.#cancelWake = host.setTimer(delayUs / 1_000, () => this.#wake());
  }

  #wake(): void {
    const program = this.#program;
    this.#wakesAtUs = Number.POSITIVE_INFINITY;
    this.#cancelWake = null;
    while (this.#deadlines.nextAt <= toMicroseconds(program.host.now())) {
      const deadline = this.#deadlines.pop();
      if (deadline === undefined || !isCurrent(deadline)) continue;
      program.enqueue(() => isCurrent(deadline) && deadline.timer.fire());
    }
    this.#sleep();
  }
}

export const scheduleOf: (program: Program) => Schedule = perProgram((program) => new Schedule(program));

function isCurrent(deadline: Deadline): boolean {
  return deadline.timer.deadline === deadline;
}
