/** Hides a test's fake timers (Jest, Vitest, sinon, node:test) from programs, and leaves them to all other code. */
import { performance } from 'node:perf_hooks';
import timers, * as timerExports from 'node:timers';
import promises, * as promiseExports from 'node:timers/promises';
import { currentProgram } from '../program.ts';
import type { Replacements } from '../replacements.ts';

/** Returns a timer module's real functions. Fake timers patch the module object, but not its named exports. */
function namedExports(exports: object): Record<string, unknown> {
  return Object.fromEntries(Object.entries(exports).filter(([key]) => /^(set|clear)/.test(key)));
}

const REAL_MODULES: readonly (readonly [owner: object, real: Record<string, unknown>])[] = [
  [timers, namedExports(timerExports)],
  [promises, namedExports(promiseExports)],
];
const REAL_GLOBALS = { ...namedExports(timerExports), performance, Intl };

export function hideFakeTimers(replacements: Replacements): void {
  for (const [owner, real] of [...REAL_MODULES, [globalThis, REAL_GLOBALS] as const]) {
    for (const [key, value] of Object.entries(real)) {
      if (Reflect.get(owner, key) !== value) showToPrograms(replacements, owner, key, value);
    }
  }
}

/** Gives a property another value for programs. The test may still assign or redefine it, as it does to remove fakes. */
export function showToPrograms(replacements: Replacements, owner: object, key: string, value: unknown): void {
  const before = Object.getOwnPropertyDescriptor(owner, key);
  const initial: unknown = Reflect.get(owner, key);
  let outside = initial;
  const get = (): unknown => (currentProgram() === undefined ? outside : value);
  // Vitest swaps the timer functions and puts them back whenever it talks to its main process.
  const set = (assigned: unknown): void => {
    if (currentProgram() === undefined || assigned !== value) outside = assigned;
  };
  Object.defineProperty(owner, key, { get, set, configurable: true });
  replacements.onRestore(() => {
    if (before === undefined || Object.getOwnPropertyDescriptor(owner, key)?.get !== get) return;
    Object.defineProperty(owner, key, before);
    if (outside !== initial) Reflect.set(owner, key, outside);
  });
}

/** Runs code while the timer modules have their real functions, so that it cannot copy a fake that outlives its test. */
export function withoutFakeTimers(code: () => void): void {
  const undo: (() => void)[] = [];
  for (const [owner, real] of REAL_MODULES) {
    for (const [key, value] of Object.entries(real)) {
      const before = Object.getOwnPropertyDescriptor(owner, key);
      if (before === undefined) continue;
      Object.defineProperty(owner, key, { value });
      undo.push(() => Object.defineProperty(owner, key, before));
    }
  }
  code();
  for (const restore of undo) restore();
}
