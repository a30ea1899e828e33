import { AsyncLocalStorage, createHook } from 'node:async_hooks';

/** These kinds of resource wait for nothing but the event loop's next round, or for what is printed. */
const HARMLESS: ReadonlySet<string> = new Set([
  ...['Immediate', 'Microtask', 'PROMISE', 'TickObject'],
  ...['PIPEWRAP', 'SIGNALWRAP', 'TTYWRAP', 'WRITEWRAP'],
]);

/**
 * Notices what a simulated program begins outside of the simulation, such as a timer or a request of this machine. Once that
 * calls the program, the run depends on this machine's speed, and is never the same again.
 */
export class Outside implements Disposable {
  readonly #program = new AsyncLocalStorage<Outside>();
  readonly #begun = new Map<number, Error>();
  readonly #hook = createHook({
    trackPromises: false,
    init: (id, type) => {
      if (this.#program.getStore() !== this || HARMLESS.has(type)) return;
      this.#begun.set(id, new Error(`the program has begun this outside of the simulation: ${type}`));
    },
    before: (id) => {
      this.called ??= this.#begun.get(id) ?? null;
    },
  });
  /** Tells where the first thing was begun that has called the program. */
  called: Error | null = null;

  constructor() {
    this.#hook.enable();
  }

  /** Tells where the last thing was begun. */
  get last(): Error | undefined {
    return [...this.#begun.values()].at(-1);
  }

  run<R>(program: () => R): R {
    return this.#program.run(this, program);
  }

  [Symbol.dispose](): void {
    this.#hook.disable();
  }
}
