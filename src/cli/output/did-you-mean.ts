import { nearest } from '../../kernel/text/nearest.ts';

/**
 * Asks whether the user meant the name that is closest to `typed`. Returns null if no name is close.
 * @param names  in lower case
 * @param format  shows a name as the user would type it
 */
export function didYouMean(
  typed: string,
  names: readonly string[],
  format: (name: string) => string = (name) => name,
): string | null {
  const name = nearest(typed.toLowerCase(), names);
  return name === null ? null : `did you mean ${format(name)}?`;
}
