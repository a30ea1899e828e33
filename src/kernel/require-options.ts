/** Applies the rule of `options.ts` in the runtimes and checkers, which cannot import the store's errors. */
import { type OptionTable, optionsProblem } from './options.ts';

/**
 * @param subject  what has the options, as users write it: `explore()`, or `"limits"` for an option that has its own
 * @throws TypeError  with the code `invalidArgument`, for an unknown option or a value of the wrong type
 */
export function requireOptions(subject: string, options: unknown, table: OptionTable): void {
  const problem = optionsProblem(subject, options, table);
  if (problem !== null) throw invalidArgument(problem);
}

export function invalidArgument(message: string): TypeError {
  return Object.assign(new TypeError(message), { code: 'invalidArgument' });
}

/** Like `{ ...defaults, ...given }`, except that an option that is `undefined` keeps its default. */
export function withDefaults<Options extends object>(defaults: Options, given: Partial<Options> = {}): Options {
  return { ...defaults, ...Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) };
}
