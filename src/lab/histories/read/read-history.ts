import { toJson } from '../../../kernel/data/json.ts';
import { withoutByteOrderMark } from '../../../kernel/text/text-file.ts';
import { HistoryError, type Operation } from '../history.ts';
import type { Call } from './call.ts';
import { readEdn } from './edn.ts';
import { isEvent, parseEvents } from './events.ts';
import { withPlainNames } from './form.ts';
import { readJsonForms } from './json.ts';
import { parseOperations } from './whole-operations.ts';

/**
 * Parses a history in JSON lines, a JSON array or EDN. The records are either Jepsen events (an invocation and a
 * completion per operation) or complete operations, as `formatHistory` writes them. The format is detected
 * automatically. Throws a `HistoryError` that names the offending line.
 */
export function readHistory(text: string): Call[] {
  const source = withoutByteOrderMark(text);
  const read = isJson(source) ? readJsonForms(source) : readEdn(source).map(withPlainNames);
  const forms = read.map(({ line, value }) => ({ line, value: canonicalize(value) }));
  const [first] = forms;
  if (first === undefined) throw new HistoryError('malformed', 'the history contains no operations');
  return isEvent(first.value) ? parseEvents(forms) : parseOperations(forms);
}

/** Matches a comment of any common syntax, or a character that `isJson` looks for. */
const FORMAT_HINT = /\/\*[\s\S]*?(?:\*\/|$)|(?:\/\/|;|# ).*|[{":]/g;

/** The first field decides: JSON quotes its name, and EDN starts it with a colon. */
function isJson(source: string): boolean {
  let isInRecord = false;
  for (const [hint] of source.matchAll(FORMAT_HINT)) {
    if (hint === '{') isInRecord = true;
    else if (isInRecord && (hint === '"' || hint === ':')) return hint === '"';
  }
  return false;
}

/** Formats operations as JSON lines, which `readHistory` and `coterie verify` accept. */
export function formatHistory(operations: readonly Operation[]): string {
  return operations
    .map(({ client, invokeAt, completeAt, input, output }) =>
      JSON.stringify({ client, invokeAt, completeAt, input, output }),
    )
    .map((line) => `${line}\n`)
    .join('');
}

/**
 * Returns the canonical form of a value: map keys and set elements are sorted, and -0 becomes 0. The checkers compare
 * values by their serialized text, so equal values must serialize identically.
 */
export function canonicalize(value: unknown): unknown {
  if (value === 0) return 0;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(canonicalize);
  if (value instanceof Set) return new Set(sorted([...value].map(canonicalize), (item) => item));
  const isMap = value instanceof Map;
  const pairs = [...(isMap ? value : Object.entries(value))];
  const ordered = sorted(
    pairs.map(([name, item]): [unknown, unknown] => [canonicalize(name), canonicalize(item)]),
    ([name]) => name,
  );
  return isMap ? new Map(ordered) : Object.fromEntries(ordered);
}

/** Sorts items by the serialized text of `partOf(item)`, and removes duplicates. */
function sorted<Item>(items: readonly Item[], partOf: (item: Item) => unknown): Item[] {
  const byText = new Map(items.map((item) => [JSON.stringify(toJson(partOf(item))), item]));
  return [...byText].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, item]) => item);
}
