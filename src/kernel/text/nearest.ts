/**
 * Returns the candidate closest to a mistyped word, for a "did you mean" hint. Returns null if no candidate is close.
 */
export function nearest(word: string, candidates: readonly string[]): string | null {
  let best: string | null = null;
  let bestDistance = Math.max(2, Math.floor(word.length / 3)) + 1;
  for (const candidate of candidates) {
    const distance = editDistance(word, candidate);
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/** Returns whether `word` is `meant` with at most one typo, in any case. */
export function isMisspelling(word: string, meant: string): boolean {
  if (Math.abs(word.length - meant.length) > 1) return false;
  const [typed, right] = [word.toLowerCase(), meant.toLowerCase()];
  const swapped = (at: number): string =>
    right.slice(0, at) + right.charAt(at + 1) + right.charAt(at) + right.slice(at + 2);
  return editDistance(typed, right) <= 1 || [...right].some((_, at) => swapped(at) === typed);
}

/** Levenshtein distance, computed one row at a time (Wagner and Fischer, 1974). */
export function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, column) => column);
  for (let line = 1; line <= from.length; line += 1) {
    const next = [line];
    for (let column = 1; column <= to.length; column += 1) {
      const substitution = (row[column - 1] ?? 0) + (from[line - 1] === to[column - 1] ? 0 : 1);
      next.push(Math.min(substitution, (row[column] ?? 0) + 1, (next[column - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[to.length] ?? 0;
}
