/**
 * Finds the names of nodes in a sentence, so that the page can set them off. Many are also English words, as in "what
 * does a do" or "the first message reaches second", so the neighbouring words decide. In doubt a word is not a name,
 * and the author of a lesson puts the name between backticks.
 */
import type { NodeId } from '../../kernel/address.ts';
import { clientNames } from '../../protocols/sizing.ts';

export interface TextPart {
  readonly type: 'text' | 'code' | 'node';
  readonly text: string;
}

const words = (list: string): ReadonlySet<string> => new Set(list.split(/\s+/));

const AUXILIARIES = 'is was are were has have had do does did can cannot could may might must will would should';
const CONNECTIVES = 'and or nor but so then while when if because although until unless than as';
const PREPOSITIONS = 'to from at by with without for of in on after before about behind between via through';

/** Words that cannot continue a noun phrase, so that neither an article nor an adjective comes before them. */
const AFTER_NAME = words(
  `${AUXILIARIES} ${CONNECTIVES} ${PREPOSITIONS} a an the its it that whose which how neither itself ahead yet`,
);
/** Words that cannot be part of the noun phrase that follows them. */
const BEFORE_NAME = words(`${AUXILIARIES} ${CONNECTIVES} ${PREPOSITIONS} only both`);
/** What follows these may be a participle or an adjective, as in "has left" and "is right". */
const BE_OR_HAVE = words('is was are were has have had');
const ADVERBS = words('also already still now soon again too alone never only both first not');
/** A verb such as "sends". Few singular nouns and adjectives end like this: "process", "status" and "basis" do not. */
const VERB = /^(?!(?:its|yes|series|lens|bias)$)[a-z]+[^siu'-]s$/;
/** A past tense that is no adjective, as in "voted for" or "sent 2", unlike "crashed server". */
const PAST =
  /^ (?:[a-z]{2,}[^e\W]ed|sent|got|wrote|won|told)(?:$|[.;:?]| (?:\d|(?:a|the|its|for|to|at|in|before|after)\b))/;
const PEOPLE: readonly string[] = clientNames(8);

/** Code, a quoted value, or a word, which may have hyphens, dots and slashes inside. */
const TOKEN = /`[^`]*`|"[^"]*"|\B'[^']*'\B|[\p{L}\p{N}_]+(?:[-./][\p{L}\p{N}_]+)*/gu;

/** Splits a text into plain text, code between backticks, and the names of `nodes`. */
export function partsOf(text: string, nodes: readonly NodeId[]): readonly TextPart[] {
  const parts: TextPart[] = [];
  let end = 0;
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    const isCode = token.startsWith('`');
    const word = isCode ? token.slice(1, -1) : token;
    const isNode =
      nodes.includes(word.split('/')[0] ?? '') &&
      (isCode || isName(word, text.slice(0, index), text.slice(index + word.length)));
    if (!isCode && !isNode) continue;
    parts.push({ type: 'text', text: text.slice(end, index) }, { type: isNode ? 'node' : 'code', text: word });
    end = index + token.length;
  }
  parts.push({ type: 'text', text: text.slice(end) });
  return parts.filter((part) => part.text !== '');
}

function isName(word: string, before: string, after: string): boolean {
  if (word === 'a') return endsPhrase(after) && !(/\b(?:for|after) $/i.test(before) && after.startsWith(' while'));
  if (word.length === 1 || /[^a-z]/.test(word) || PEOPLE.includes(word)) return true;
  // A plural, such as "files", needs no article, so its neighbours prove nothing.
  return !word.endsWith('s') && beginsPhrase(before) && endsPhrase(after);
}

function beginsPhrase(before: string): boolean {
  const [, previous] = /([\p{L}\p{N}'-]+)\s+$/u.exec(before) ?? [];
  if (previous === undefined) return true;
  return !BE_OR_HAVE.has(previous) && (BEFORE_NAME.has(previous.toLowerCase()) || VERB.test(previous));
}

function endsPhrase(after: string): boolean {
  if (/^(?:$|[.,;:?!)\]]|'s\b| [(=<>→]| no longer\b)/.test(after)) return true;
  const [spaced = '', next = ''] = /^ ([\p{L}'-]+)/u.exec(after) ?? [];
  if (ADVERBS.has(next)) return endsPhrase(after.slice(spaced.length));
  return AFTER_NAME.has(next) || VERB.test(next) || PAST.test(after);
}
