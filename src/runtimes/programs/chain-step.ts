import { AsyncResource } from 'node:async_hooks';
import type { Program } from './program.ts';

/** Number of chained callbacks that take no virtual time. */
const FREE_STEPS = 10_000;
/** Number of chained callbacks per virtual millisecond, once a chain exceeds `FREE_STEPS`. */
const STEPS_PER_MS = 20;

/**
 * A callback that normally takes no virtual time: an immediate, or the completion of work on the thread pool. If each
 * such callback starts another, time would stand still for ever, so a long chain of them is slowed down.
 */
export class ChainStep {
  readonly #program: Program;
  readonly #position: number;
  #isCancelled = false;

  /** Create the step when the program starts the operation, so that it continues the current chain. */
  constructor(program: Program) {
    this.#program = program;
    this.#position = program.loop.chainLength + 1;
  }

  /** Whether `take` waits for virtual time. */
  get isDelayed(): boolean {
    return this.#position > FREE_STEPS && this.#position % STEPS_PER_MS === 0;
  }

  /** Calls back as the program, in the current async context. */
  take(callback: () => void): void {
    const program = this.#program;
    const call = (): void => {
      program.loop.chainLength = this.#position;
      if (!this.#isCancelled) program.call(callback);
    };
    if (!this.isDelayed || !program.isAlive) return call();
    const context = new AsyncResource('ChainStep');
    program.enqueueAfter(1, () => context.runInAsyncScope(call));
  }

  cancel(): void {
    this.#isCancelled = true;
  }
}
