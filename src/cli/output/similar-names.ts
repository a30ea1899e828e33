/** Finds what a user may have meant by a name that does not exist. */
import { isMisspelling, nearest } from '../../kernel/text/nearest.ts';

/** For each name, the other words under which people know the same thing. */
export type Synonyms = Readonly<Record<string, readonly string[]>>;

const SUGGESTIONS_MAX = 6;
/** Two edits turn a shorter word into an unrelated one, such as `zab` into `cap`. */
const TWO_TYPOS_LENGTH_MIN = 6;
const ABBREVIATION_LENGTH_MIN = 3;

/**
 * Returns the best matches for `typed`, ignoring case and punctuation. The first of these rules that matches decides:
 * the same name or a synonym, one word of a name or one typo, an abbreviation, a name among other words, more typos.
 */
export function similarNames(typed: string, names: readonly string[], synonyms: Synonyms = {}): string[] {
  const wanted = compact(typed);
  const words = wordsOf(typed);
  const spellingsOf = (name: string): string[] => [name, ...(synonyms[name] ?? [])].map(compact);
  const closest = wanted.length < TWO_TYPOS_LENGTH_MIN ? null : nearest(wanted, names.map(compact));
  const isLongEnough = wanted.length >= ABBREVIATION_LENGTH_MIN;
  const rules: readonly ((name: string) => boolean)[] = [
    (name) => spellingsOf(name).includes(wanted),
    (name) => wordsOf(name).includes(wanted) || isMisspelling(wanted, compact(name)),
    (name) => isLongEnough && [compact(name), ...wordsOf(name)].some((word) => word.startsWith(wanted)),
    (name) => spellingsOf(name).some((spelling) => words.includes(spelling)),
    (name) => compact(name) === closest,
    (name) =>
      wanted.length >= TWO_TYPOS_LENGTH_MIN &&
      [...spellingsOf(name), ...wordsOf(name)].some((word) => isMisspelling(wanted, word)),
  ];
  const candidates = [...new Set(names)];
  const matches = rules.values().map((rule) => candidates.filter(rule));
  return matches.find((found) => found.length > 0)?.slice(0, SUGGESTIONS_MAX) ?? [];
}

/** Formats suggestions as a question, or returns null if there are none. */
export function didYouMean(suggestions: readonly string[]): string | null {
  const last = suggestions.at(-1);
  if (last === undefined) return null;
  return `did you mean ${suggestions.length === 1 ? '' : `${suggestions.slice(0, -1).join(', ')} or `}${last}?`;
}

function wordsOf(text: string): string[] {
  return text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
}

function compact(text: string): string {
  return wordsOf(text).join('');
}
