import { nearest } from '../../kernel/text/nearest.ts';

/**
 * Returns a "did you mean" hint with the name closest to `typed`, or null if no name is close.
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
