import { type OptionTable, optionsProblem } from '../../../../kernel/options.ts';
import { InvalidArgumentError } from '../errors.ts';

/**
 * Applies the rule of `kernel/options.ts` to a call of the store.
 * @param subject  what has the options, as users write it: `put()`, or `"backup"` for an option that has its own
 * @throws InvalidArgumentError  for an unknown option, or a value of the wrong type
 */
export function checkOptions(subject: string, options: unknown, table: OptionTable): void {
  const problem = optionsProblem(subject, options, table);
  if (problem !== null) throw new InvalidArgumentError(problem);
}
