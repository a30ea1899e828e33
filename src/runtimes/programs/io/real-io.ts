import { AsyncLocalStorage, AsyncResource, createHook } from 'node:async_hooks';
import { captureStack, describeCallSite, errorAt } from '../call-site.ts';
import { isHarmless, isThreadPoolWork } from '../node-internals/resource-types.ts';
import { currentProgram } from '../program.ts';

/**
 * Lazily creates the error that reports an operation, because formatting a stack is slow and most operations are never
 * reported.
 */
type Report = () => Error;

const realCall = new AsyncLocalStorage<Report | undefined>();

/** Lets a program do something that cannot be simulated. If it calls back, the run fails with the given report. */
export function doReally<R>(report: Report, code: () => R): R {
  return realCall.run(report, code);
}

export function isInRealCall(): boolean {
  return realCall.getStore() !== undefined;
}

/**
 * Detects real I/O that a simulated program starts. Once such a resource calls back, the run depends on the speed of the
 * real machine and is no longer reproducible.
 */
export class RealIoDetector implements Disposable {
  readonly #scope = new AsyncLocalStorage<RealIoDetector>();
  /** Reports for the real I/O that programs have started, by the resource's async id. */
  readonly #started = new Map<number, Report>();
  readonly #hook = createHook({
    trackPromises: false,
    init: (id, type, _triggerId, resource) => {
      if (isHarmless(type) || resource instanceof AsyncResource || this.#scope.getStore() !== this) return;
      const program = currentProgram();
      if (program === undefined) return;
      const report = realCall.getStore() ?? (isThreadPoolWork(type) ? null : reportOf(program.host.name, type));
      if (report !== null) this.#started.set(id, report);
    },
    before: (id) => {
      const report = this.#started.get(id);
      if (report !== undefined) this.#calledBack ??= report;
    },
  });
  #calledBack: Report | null = null;

  constructor() {
    this.#hook.enable();
  }

  /** An error that shows where a program started the first real I/O that has called back, or null if none has. */
  get firstCallback(): Error | null {
    return this.#calledBack?.() ?? null;
  }

  /** An error that shows where a program started its most recent real I/O. */
  get lastStarted(): Error | undefined {
    return [...this.#started.values()].at(-1)?.();
  }

  /** Runs `program`, and tracks the resources that it and its continuations start. */
  run<R>(program: () => R): R {
    return this.#scope.run(this, program);
  }

  /** Stops tracking a resource whose callback the simulation controls. */
  allow(asyncId: number): void {
    this.#started.delete(asyncId);
  }

  [Symbol.dispose](): void {
    this.#hook.disable();
  }
}

function reportOf(machine: string, type: string): Report {
  const captured = captureStack();
  return () => {
    const operation = `"${machine}" started a real I/O operation (${type})${describeCallSite(captured)}`;
    return errorAt(captured, `${operation}, which the simulation cannot control: replace it with a fake in this test`);
  };
}
