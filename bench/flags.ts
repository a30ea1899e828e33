/** Parses the value of a numeric command-line flag. */
export function positiveInteger(flag: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`${flag} must be a positive integer (got "${text}")`);
  return Number(text);
}
