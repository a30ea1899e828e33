import { setImmediate } from 'node:timers';
import { RealIoDetector } from './real-io.ts';

const realSetImmediate = setImmediate;

/**
 * The event loop that the programs of one simulation share. Each turn runs one callback, and then all of the promise
 * continuations and `process.nextTick` callbacks that follow from it. Their order depends only on the code, so real
 * time and other simulations in the same process cannot affect a run.
 */
export class EventLoop implements Disposable {
  readonly realIo: RealIoDetector = new RealIoDetector();
  /** The first thing that a program did which cannot be simulated. Its stack shows where. */
  failure: Error | null = null;
  readonly #turns: (() => void)[] = [];
  readonly #wake: () => void;

  /** @param wake  called when a turn is queued, which must run before virtual time advances */
  constructor(wake: () => void) {
    this.#wake = wake;
  }

  enqueue(turn: () => void): void {
    this.#turns.push(turn);
    this.#wake();
  }

  fail(error: Error): void {
    this.failure ??= error;
  }

  /**
   * Runs the queued turns, and calls `onIdle` whenever none is left, until that returns false or a failure is reported.
   * Each turn starts from the real event loop, so that `process.nextTick` precedes promises as it does in Node.
   */
  run(onIdle: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const step = (): void => {
        try {
          if (this.#step(onIdle)) realSetImmediate(step);
          else resolve();
        } catch (error) {
          reject(error);
        }
      };
      realSetImmediate(step);
    });
  }

  #step(onIdle: () => boolean): boolean {
    this.failure ??= this.realIo.firstCallback;
    if (this.failure !== null) return false;
    const turn = this.#turns.shift();
    if (turn === undefined) return onIdle();
    turn();
    return true;
  }

  [Symbol.dispose](): void {
    this.realIo[Symbol.dispose]();
  }
}
