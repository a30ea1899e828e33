import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import type { Simulation } from '../../src/runtimes/sim/simulation.ts';

/** Alternates between a simulation and the asynchronous code that its machines host. */
export class VirtualTime {
  readonly simulation: Simulation;
  #isWoken = false;

  constructor(simulation: Simulation) {
    this.simulation = simulation;
  }

  /** Lets promise continuations run before time advances. */
  readonly wake = (): void => {
    this.#isWoken = true;
  };

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.simulation.after(ms, () => resolve(this.wake())));
  }

  /** Advances time until `result` has settled, which must happen before `untilMs`. */
  async run<R>(result: Promise<R>, untilMs: number): Promise<R> {
    let isOver = false;
    void Promise.allSettled([result]).then(() => {
      isOver = true;
    });
    while (!isOver) {
      this.#isWoken = false;
      assert.equal(this.simulation.run({ until: () => this.#isWoken, untilMs }), 'condition', 'the run must end');
      await setImmediate();
    }
    return result;
  }
}
