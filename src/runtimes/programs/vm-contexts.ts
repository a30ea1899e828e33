/**
 * Gives programs their time and randomness also in a context of `node:vm`, which has its own `Date` and `Math`.
 *
 * Such a context does not follow a program's `TZ`.
 */
import { Script } from 'node:vm';
import { replaceMathRandom } from './randomness.ts';
import type { Replacements } from './replacements.ts';
import { replaceDate } from './time/time.ts';

const GLOBAL_OBJECT = new Script('this');

export function replaceInContexts(replacements: Replacements): void {
  const replaced = new WeakSet<object>();
  const { runInContext } = Script.prototype;
  // `vm.runInContext` and `runInNewContext` call this method too.
  replacements.method(Script.prototype, 'runInContext', ({ args: [context], real }) => {
    const global: typeof globalThis = runInContext.call(GLOBAL_OBJECT, context as object);
    if (replaced.has(global)) return real();
    replaced.add(global);
    const { Date: date, Math: math } = global;
    if (isOfOtherRealm(math)) replaceMathRandom(replacements, math);
    if (isOfOtherRealm(date)) replacements.value(global, 'Date', replaceDate(replacements, date));
    return real();
  });
}

/**
 * Returns whether a value was created in another realm, which distinguishes a context's own objects from those that the
 * program passed in.
 */
function isOfOtherRealm(value: unknown): boolean {
  return Object(value) === value && !(value instanceof Object);
}
