/**
 * Ties a program's immediates, which are real Node immediates (see `EventLoop`), to the program's lifetime and to
 * virtual time.
 */
import { ChainStep } from '../chain-step.ts';
import type { Program } from '../program.ts';

/** An immediate with the field in which Node keeps its callback. */
export interface NodeImmediate {
  _onImmediate: (...args: unknown[]) => void;
}

/** Immediates whose callbacks wait for virtual time. Node cannot clear them once it believes that it has run them. */
const delayed = new WeakMap<object, ChainStep>();

/** Assigns an immediate to a program. Call it while Node creates the immediate. */
export function adoptImmediate(program: Program, immediate: NodeImmediate): void {
  const callback = immediate._onImmediate;
  const step = new ChainStep(program);
  if (step.isDelayed) delayed.set(immediate, step);
  program.loop.awaitImmediate();
  immediate._onImmediate = (...args) => step.take(() => callback.apply(immediate, args));
}

export function cancelDelayedImmediate(immediate: unknown): void {
  delayed.get(immediate as object)?.cancel();
}
