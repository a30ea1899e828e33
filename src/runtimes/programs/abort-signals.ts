/**
 * Node keeps a signal from `AbortSignal.any` for as long as it has a listener. A program that ends during a wait never
 * removes its listener, which would keep all of the run's memory.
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

/** Call it when the run is over. Before that, the test may listen to a signal of a function that has crashed. */
export function releaseAbortSignals(loop: EventLoop): void {
  for (const signal of (signalsByRun.get(loop) ?? []).flatMap((reference) => reference.deref() ?? [])) {
    for (const listener of getEventListeners(signal, 'abort'))
      signal.removeEventListener('abort', listener as () => void);
  }
}
