import { AsyncResource } from 'node:async_hooks';
import { ChainStep } from '../../chain-step.ts';
import type { NetworkStack } from '../../network/stack.ts';
import type { Program } from '../../program.ts';

/** Captures the async context, in which a later callback runs. */
export function captureContext(): AsyncResource {
  return new AsyncResource('SimulatedNetwork');
}

/** Calls back in a later turn, as libuv completes a request. The program cannot exit before that. */
export function completeLater(program: Program, callback: () => void, context: AsyncResource = captureContext()): void {
  const release = program.keepAlive();
  const step = new ChainStep(program);
  program.enqueue(() => {
    release();
    context.runInAsyncScope(() => step.take(callback));
  });
}

/**
 * Takes the place of a libuv handle under Node's own `net` and `dgram` classes. The names of the public members of this
 * class and its subclasses are those that Node calls. A result of 0 is success, and a negative result is an error number.
 */
export abstract class Handle {
  readonly fd = -1;
  protected readonly program: Program;
  protected readonly stack: NetworkStack;
  protected context: AsyncResource = captureContext();
  protected isClosed: boolean;
  #isReferenced = true;
  #release: (() => void) | null = null;
  readonly #removeEndListener: () => void;

  constructor(program: Program) {
    this.program = program;
    this.stack = program.host.network;
    this.isClosed = !program.isAlive;
    this.#removeEndListener = program.onEnd(() => this.close());
  }

  ref(): void {
    this.#isReferenced = true;
    this.updateKeepAlive();
  }

  unref(): void {
    this.#isReferenced = false;
    this.updateKeepAlive();
  }

  hasRef(): boolean {
    return this.#isReferenced;
  }

  getAsyncId(): number {
    return this.context.asyncId();
  }

  close(callback?: () => void): void {
    // This may be called twice, because a TLS socket and the socket under it both close their handle.
    if (!this.isClosed) {
      this.isClosed = true;
      this.#removeEndListener();
      this.onClose();
    }
    if (callback !== undefined && this.program.isAlive) completeLater(this.program, callback, this.context);
    this.updateKeepAlive();
  }

  /** Releases the handle's resources in the simulated kernel. */
  protected abstract onClose(): void;

  protected abstract keepsProgramAlive(): boolean;

  protected updateKeepAlive(): void {
    if (!this.isClosed && this.keepsProgramAlive()) {
      this.#release ??= this.program.keepAlive();
    } else {
      this.#release?.();
      this.#release = null;
    }
  }
}
