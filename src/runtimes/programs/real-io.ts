import { AsyncLocalStorage, createHook } from 'node:async_hooks';

/** Async resources that wait only for the next turn of the event loop, or for console output. */
const HARMLESS: ReadonlySet<string> = new Set([
  ...['Immediate', 'Microtask', 'PROMISE', 'TickObject'],
  ...['PIPEWRAP', 'SIGNALWRAP', 'TTYWRAP', 'WRITEWRAP'],
]);

/**
 * Detects real timers and I/O that a simulated program starts. Once such a resource calls back, the run depends on the
 * speed of the real machine and is no longer reproducible.
 */
export class RealIoDetector implements Disposable {
  readonly #scope = new AsyncLocalStorage<RealIoDetector>();
  /** For each resource, by async id, an error whose stack shows where it was started. */
  readonly #started = new Map<number, Error>();
  readonly #hook = createHook({
    trackPromises: false,
    init: (id, type) => {
      if (this.#scope.getStore() !== this || HARMLESS.has(type)) return;
      this.#started.set(
        id,
        new Error(
          `the program started a real timer or I/O operation (${type}) here, which the simulation cannot control`,
        ),
      );
    },
    before: (id) => {
      this.firstCallback ??= this.#started.get(id) ?? null;
    },
  });
  /**
   * An error whose stack shows where the program started the first real timer or I/O that has called back. Null if none
   * has called back.
   */
  firstCallback: Error | null = null;

  constructor() {
    this.#hook.enable();
  }

  /** An error whose stack shows where the program started its most recent real timer or I/O. */
  get lastStarted(): Error | undefined {
    return [...this.#started.values()].at(-1);
  }

  /** Runs `program`, and tracks the resources that it and its continuations start. */
  run<R>(program: () => R): R {
    return this.#scope.run(this, program);
  }

  [Symbol.dispose](): void {
    this.#hook.disable();
  }
}
