import { print } from '../data/print.ts';

const VALUE_LENGTH_MAX = 60;

/**
 * Describes what `choose` returned: the value if it is known and printable, and otherwise its position. A value that
 * has to be shortened keeps its position, so that different options stay distinguishable.
 */
export function describeChoice(index: number, options?: readonly unknown[]): string {
  const position = `option ${index + 1}`;
  if (options === undefined || typeof options[index] === 'function') return position;
  const value = print(options[index]);
  return value.length <= VALUE_LENGTH_MAX ? value : `${value.slice(0, VALUE_LENGTH_MAX)}… (${position})`;
}

/** Returns the clause that follows the description of a step, such as `, choosing true`. Empty without choices. */
export function describeChoices(values: readonly string[]): string {
  return values.length === 0 ? '' : `, choosing ${values.join(', then ')}`;
}
