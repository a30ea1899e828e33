import { AsyncResource } from 'node:async_hooks';
import { ChainStep } from './chain-step.ts';
import type { Program } from './program.ts';

/**
 * Calls back with the result of real work that a program has just started. The work takes no virtual time, and
 * completions arrive in the order of their start, each when the event loop has nothing else to do.
 * @param work  must not reject
 */
export function complete<T>(program: Program, work: Promise<T> | T, callback: (result: T) => void): void {
  if (!program.isAlive) return;
  const context = new AsyncResource('Completion');
  const step = new ChainStep(program);
  program.loop.whenIdle(async () => {
    const result = await work;
    program.enqueue(() => context.runInAsyncScope(() => step.take(() => callback(result))));
  });
}

/** The promise form of `complete`. */
export function completed<T>(program: Program, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const outcome = work.then(
      (value) => () => resolve(value),
      (error: unknown) => () => reject(error),
    );
    complete(program, outcome, (settle) => settle());
  });
}
