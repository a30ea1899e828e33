import { isNestedTooDeeply, NESTED_TOO_DEEPLY } from '../../../kernel/data/nesting.ts';
import { toJson } from '../../../kernel/index.ts';
import { HistoryError, type Operation } from '../history.ts';
import type { Call } from './call.ts';
import { readEdn } from './edn.ts';
import { callsOfEvents, isEvent } from './events.ts';
import { type Form, malformed, withPlainNames } from './form.ts';
import { callsOfOperations } from './whole-operations.ts';

/**
 * Reads a history: JSON lines or EDN, of events that begin and end operations, or of whole operations. Which it is can
 * be seen from the text. Throws `HistoryError`, which names the line.
 */
export function readHistory(text: string): Call[] {
  const read = /^\s*[{[]\s*(\{\s*)?"/.test(text) ? readJsonLines(text) : readEdn(text).map(withPlainNames);
  const forms = read.map(({ line, value }) => ({ line, value: inOneOrder(value) }));
  const [first] = forms;
  if (first === undefined) throw new HistoryError('malformed', 'there is no operation in it');
  return isEvent(first.value) ? callsOfEvents(forms) : callsOfOperations(forms);
}

/** Writes operations as lines of JSON that `readHistory` reads. */
export function formatHistory(operations: readonly Operation[]): string {
  return operations
    .map(({ client, invokeAt, completeAt, input, output }) =>
      JSON.stringify({ client, invokeAt, completeAt, input, output }),
    )
    .map((line) => `${line}\n`)
    .join('');
}

/** Reads a JSON object a line; empty lines are left out. */
export function readJsonLines(text: string): Form[] {
  return text.split('\n').flatMap((source, index) => {
    const line = index + 1;
    return source.trim() === '' ? [] : [{ line, value: parse(source, line) }];
  });
}

/** These fields may hold nanoseconds since 1970. */
const TIMES = new Set(['time', 'invokeAt', 'completeAt']);

function parse(source: string, line: number): unknown {
  if (isNestedTooDeeply(source)) throw malformed(line, NESTED_TOO_DEEPLY);
  try {
    return JSON.parse(source, (name, value: unknown, { source: written = '' }: { readonly source?: string } = {}) => {
      const isLong = typeof value === 'number' && /^-?\d{16,}$/.test(written) && !Number.isSafeInteger(value);
      if (isLong && TIMES.has(name)) return BigInt(written);
      if (isLong && String(value) !== written) {
        throw malformed(line, `${written} is more than JavaScript holds exactly: write it as a string`);
      }
      return value;
    });
  } catch (error) {
    if (error instanceof HistoryError) throw error;
    const why = error instanceof Error ? error.message : String(error);
    const what = `line ${line}: not a JSON value (${why}): each line is one JSON object`;
    throw new HistoryError('malformed', what);
  }
}

/**
 * Gives one form to values that differ only in the order of the keys of a map or of the elements of a set, which means
 * nothing in EDN, nor in JSON, nor does the sign of a zero: versions are told apart by their text, which has an order.
 */
export function inOneOrder(value: unknown): unknown {
  if (value === 0) return 0;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(inOneOrder);
  if (value instanceof Set) return new Set(sorted([...value].map(inOneOrder), (item) => item));
  const isMap = value instanceof Map;
  const pairs = [...(isMap ? value : Object.entries(value))];
  const ordered = sorted(
    pairs.map(([name, item]): [unknown, unknown] => [inOneOrder(name), inOneOrder(item)]),
    ([name]) => name,
  );
  return isMap ? new Map(ordered) : Object.fromEntries(ordered);
}

/** Sorts items by the text of a part of each; of those with the same text, one is kept. */
function sorted<Item>(items: readonly Item[], partOf: (item: Item) => unknown): Item[] {
  const byText = new Map(items.map((item) => [JSON.stringify(toJson(partOf(item))), item]));
  return [...byText].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, item]) => item);
}
