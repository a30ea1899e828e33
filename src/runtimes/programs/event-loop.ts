import { AsyncResource } from 'node:async_hooks';
import { setImmediate } from 'node:timers';
import { RealIoDetector } from './io/real-io.ts';
import { outsidePrograms } from './program.ts';

const realSetImmediate = setImmediate;

/**
 * The event loop that the programs of one simulation share. Each turn runs one callback, and then all of the promise
 * continuations and `process.nextTick` callbacks that follow from it. Their order depends only on the code, so real
 * time and other simulations in the same process cannot affect a run.
 *
 * A turn is a real immediate. Node runs those in the order of their creation, so turns and the immediates of programs
 * (also those that Node's internals start for them) form one queue. Virtual time advances only when it is empty.
 */
export class EventLoop implements Disposable {
  readonly realIo: RealIoDetector = new RealIoDetector();
  /** Error for the first operation of a program that cannot be simulated. Its stack shows where. */
  failure: Error | null = null;
  /** Advice about operations that programs attempted without success. It is shown in a failure's report. */
  readonly advice: Set<string> = new Set();
  /** Host names that programs failed to resolve. */
  readonly unknownHosts: Set<string> = new Set();
  /** Whether native code queues immediates of its own, as that of HTTP/2 does. No hook reports those. */
  hasNativeImmediates = false;
  /** Number of callbacks in the chain that has led to the current turn, or 0 if it belongs to none: see `ChainStep`. */
  chainLength = 0;
  readonly #wake: () => void;
  /** The current call of `run`, or null if there is none. */
  #run: { readonly context: AsyncResource; readonly reject: (error: unknown) => void } | null = null;
  /** Turns that wait for a call of `run`. */
  readonly #heldTurns: (() => void)[] = [];
  /** Tasks queued by `whenIdle`. */
  readonly #idleTasks: (() => Promise<void> | void)[] = [];
  /** Whether an immediate is queued after the next idleness check, so the loop is not idle yet. */
  #isBusy = false;

  /** @param wake  called when a turn is queued, which must run before virtual time advances */
  constructor(wake: () => void) {
    this.#wake = wake;
  }

  enqueue(turn: () => void): void {
    this.#schedule(turn);
    this.#wake();
  }

  /** Keeps virtual time from advancing until a real immediate, which a program has just started, has run. */
  awaitImmediate(): void {
    this.#isBusy = true;
  }

  /**
   * Runs a task once no turn is left, after the tasks given earlier. Nothing else happens until its promise resolves,
   * so it may wait for real work of any duration without affecting the run.
   */
  whenIdle(task: () => Promise<void> | void): void {
    this.#idleTasks.push(task);
    this.#wake();
  }

  fail(error: Error): void {
    this.failure ??= error;
  }

  /** Runs the queued turns, and calls `onIdle` whenever none is left, until that returns false or a failure is reported. */
  run(onIdle: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const context = outsidePrograms(() => new AsyncResource('EventLoop'));
      let waitsForNative = false;
      const scheduleCheck = (): void => {
        this.#isBusy = false;
        context.runInAsyncScope(realSetImmediate, null, check);
      };
      const stop = (): void => {
        this.#run = null;
        resolve();
      };
      const fail = (error: unknown): void => {
        this.#run = null;
        reject(error);
      };
      const check = (): void => {
        this.failure ??= this.realIo.firstCallback;
        if (this.failure !== null || this.#run === null) return stop();
        // Native immediates run at the start of the next round, so the loop must be idle for two rounds in a row.
        waitsForNative = this.hasNativeImmediates && !this.#isBusy && !waitsForNative;
        if (this.#isBusy || waitsForNative) return scheduleCheck();
        this.chainLength = 0;
        try {
          const task = this.#idleTasks.shift();
          if (task !== undefined) Promise.resolve(task()).then(scheduleCheck, fail);
          else if (onIdle()) scheduleCheck();
          else stop();
        } catch (error) {
          fail(error);
        }
      };
      this.#run = { context, reject: fail };
      for (const turn of this.#heldTurns.splice(0)) this.#schedule(turn);
      scheduleCheck();
    });
  }

  #schedule(turn: () => void): void {
    if (this.#run === null) return void this.#heldTurns.push(turn);
    this.#isBusy = true;
    this.#run.context.runInAsyncScope(realSetImmediate, null, this.#take, turn);
  }

  readonly #take = (turn: () => void): void => {
    if (this.#run === null) return void this.#heldTurns.push(turn);
    if (this.failure !== null) return;
    this.chainLength = 0;
    try {
      turn();
    } catch (error) {
      this.#run.reject(error);
    }
  };

  [Symbol.dispose](): void {
    this.realIo[Symbol.dispose]();
  }
}
