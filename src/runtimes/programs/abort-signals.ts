/**
 * Releases the signals from `AbortSignal.any` after a run. Node retains such a signal as long as it has a listener, and
 * a program that ends during a wait never removes its listener, which would leak all of the run's memory.
 */
import { getEventListeners } from 'node:events';
import type { EventLoop } from './event-loop.ts';
import type { Replacements } from './replacements.ts';

const signalsByRun = new WeakMap<EventLoop, WeakRef<AbortSignal>[]>();

export function replaceAbortSignals(replacements: Replacements): void {
  replacements.method(AbortSignal, 'any', ({ program, real }) => {
    const signal = real() as AbortSignal;
    const signals = signalsByRun.get(program.loop) ?? [];
    signalsByRun.set(program.loop, signals);
    signals.push(new WeakRef(signal));
    return signal;
  });
}

/**
 * Removes the listeners from a run's signals. Call it only after the run, because until then the test may listen to a
 * crashed function's signal.
 */
export function releaseAbortSignals(loop: EventLoop): void {
  for (const signal of (signalsByRun.get(loop) ?? []).flatMap((reference) => reference.deref() ?? [])) {
    for (const listener of getEventListeners(signal, 'abort'))
      signal.removeEventListener('abort', listener as () => void);
  }
}
