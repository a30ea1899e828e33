/** Parses the value of a numeric command-line flag. */
export function positiveInteger(flag: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`${flag} must be a positive integer (got "${text}")`);
  return Number(text);
}

export function positiveNumber(flag: string, text: string): number {
  const number = Number(text);
  if (!Number.isFinite(number) || number <= 0) throw new Error(`${flag} must be a positive number (got "${text}")`);
  return number;
}

/** Parses a comma-separated list of choices. An absent flag selects all. */
export function someOf(flag: string, text: string | undefined, choices: readonly string[]): readonly string[] {
  const chosen = text?.split(',') ?? choices;
  const unknown = chosen.find((choice) => !choices.includes(choice));
  if (unknown !== undefined) throw new Error(`${flag} takes some of ${choices.join(', ')} (got "${unknown}")`);
  return chosen;
}
