import { isNestedTooDeeply, NESTED_TOO_DEEPLY } from '../../../kernel/data/nesting.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { type JsonRecord, jsonRecords, startsWholeJson } from '../../../kernel/text/json-records.ts';
import { splitLines } from '../../../kernel/text/text-file.ts';
import { HistoryError } from '../history.ts';
import { type Form, malformed } from './form.ts';

/**
 * Parses a JSON history in any of three layouts: one array of objects, one object per line, or a sequence of multi-line
 * objects as jq prints them.
 */
export function readJsonForms(text: string): Form[] {
  const lines = splitLines(text);
  const isWhole = startsWholeJson(lines.find((line) => line.trim() !== '') ?? '');
  const records = isWhole
    ? recordsOf(lines.join('\n'))
    : lines.flatMap((source, index) =>
        source.trim() === '' ? [] : { line: index + 1, text: source.replace(/,\s*$/, '') },
      );
  return Array.from(records, ({ line, text: source }) => ({ line, value: parse(source, line) }));
}

function recordsOf(text: string): Iterable<JsonRecord> {
  try {
    return jsonRecords(text);
  } catch (error) {
    throw new HistoryError('malformed', `the history is not valid JSON: ${errorMessage(error)}`);
  }
}

/** Fields that may hold nanoseconds since 1970, and are parsed as bigints if necessary. */
const TIMES = new Set(['time', 'invokeAt', 'completeAt']);

function parse(source: string, line: number): unknown {
  if (isNestedTooDeeply(source)) throw malformed(line, NESTED_TOO_DEEPLY);
  try {
    return JSON.parse(source, (name, value: unknown, { source: written = '' }: { readonly source?: string } = {}) => {
      const isLong = typeof value === 'number' && /^-?\d{16,}$/.test(written) && !Number.isSafeInteger(value);
      if (isLong && TIMES.has(name)) return BigInt(written);
      if (isLong && String(value) !== written) {
        throw malformed(line, `${written} is too large to represent exactly as a number: write it as a string`);
      }
      return value;
    });
  } catch (error) {
    if (error instanceof HistoryError) throw error;
    throw malformed(line, `not a JSON value (${errorMessage(error)}): each line must be one JSON object`);
  }
}
