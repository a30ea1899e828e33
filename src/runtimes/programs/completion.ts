import { AsyncResource } from 'node:async_hooks';
import { ChainStep } from './chain-step.ts';
import type { Program } from './program.ts';

/**
 * Calls back with the result of real work that a program has just started. The work's virtual duration comes from the
 * seed, and its real duration has no effect. Work with zero virtual duration completes in start order, when the event
 * loop is idle.
 * @param work  must not reject
 * @param costOf  returns the size of the work, as a multiple of a small operation
 */
export function complete<T>(
  program: Program,
  work: Promise<T> | T,
  callback: (result: T) => void,
  costOf: (result: T) => number = () => 1,
): void {
  if (!program.isAlive) return;
  const context = new AsyncResource('Completion');
  const step = new ChainStep(program);
  program.loop.whenIdle(async () => {
    const result = await work;
    const finish = (): void => context.runInAsyncScope(() => step.take(() => callback(result)));
    const durationMs = costOf(result) * program.faults.workMs();
    if (durationMs === 0) return program.enqueue(finish);
    program.pendingWorkCount += 1;
    program.enqueueAfter(durationMs, () => {
      program.pendingWorkCount -= 1;
      finish();
    });
  });
}

/** The promise form of `complete`. */
export function completed<T>(program: Program, work: Promise<T>, cost = 1): Promise<T> {
  return new Promise((resolve, reject) => {
    const outcome = work.then(
      (value) => () => resolve(value),
      (error: unknown) => () => reject(error),
    );
    complete(
      program,
      outcome,
      (settle) => settle(),
      () => cost,
    );
  });
}
