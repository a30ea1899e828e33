import leven, { closestMatch } from 'leven';

/**
 * Returns the candidate closest to a mistyped word, for a "did you mean" hint. Returns null if no candidate is close.
 */
export function nearest(word: string, candidates: readonly string[]): string | null {
  // Two swapped letters are two edits. A word whose every letter must change is another word.
  const maxDistance = Math.min(Math.max(2, Math.floor(word.length / 3)), word.length - 1);
  return closestMatch(word, [...candidates], { maxDistance }) ?? null;
}

/** Returns whether `word` is `meant` with at most one typo, in any case. */
export function isMisspelling(word: string, meant: string): boolean {
  if (Math.abs(word.length - meant.length) > 1) return false;
  const [typed, right] = [word.toLowerCase(), meant.toLowerCase()];
  const swapped = (at: number): string =>
    right.slice(0, at) + right.charAt(at + 1) + right.charAt(at) + right.slice(at + 2);
  return leven(typed, right) <= 1 || [...right].some((_, at) => swapped(at) === typed);
}
