/** Splits the input of an import into JSON texts. The caller must validate each of them. */
import { errorMessage } from '../../kernel/realms.ts';
import { type JsonRecord, jsonRecords, startsWholeJson } from '../../kernel/text/json-records.ts';
import { NOT_UTF8 } from '../../runtimes/host/decode-text.ts';
import { UsageError } from '../command.ts';
import { LINE_BYTES_MAX, type Line, lineBatches } from './line-batches.ts';

/** Number of malformed lines at the start of an input after which the import gives up, whatever follows. */
export const MALFORMED_START_MAX = 10;
const BATCH_DOCUMENTS = 2_000;
const NOT_JSON = 'it is not JSON: convert CSV or any other format to JSON Lines, with one object on each line';
const TO_LINES = "convert it to JSON Lines, with jq -c '.[]' for an array, or jq -c . for indented documents";

/** The text of one JSON document. `number` is the line on which it starts. */
export interface DocumentText extends Line {
  /** 1-based position of the document, if the input is not JSON Lines. */
  readonly element?: number;
}

/**
 * Like `lineBatches`, but first rejects an input in another encoding or format. The first batch contains at least one
 * line of JSON.
 */
export async function* jsonLineBatches(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  advice: string,
): AsyncGenerator<Line[]> {
  let start: Line[] | null = [];
  for await (const lines of lineBatches(chunks, name, advice)) {
    if (start === null) {
      yield lines;
      continue;
    }
    start = start.concat(lines);
    const first = start.slice(0, MALFORMED_START_MAX).find(({ text }) => text === null || startsJson(text));
    if (first?.text === null) throw new UsageError(`cannot read ${name}: ${NOT_UTF8}`);
    if (first !== undefined) {
      yield start;
      start = null;
    } else if (start.length >= MALFORMED_START_MAX) break;
  }
  if (start !== null && start.length > 0) throw new UsageError(`cannot read ${name}: ${NOT_JSON}`);
}

function startsJson(line: string | null): boolean {
  return /^\s*[{[]/.test(line ?? '');
}

/**
 * Yields the documents in batches. JSON Lines are streamed. An array or indented documents are first read and validated
 * as a whole.
 */
export async function* documentBatches(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<DocumentText[]> {
  let isWhole: boolean | undefined;
  let whole = '';
  let wholeBytes = 0;
  let lastNumber = 1;
  let previous: Line | undefined;
  for await (const lines of jsonLineBatches(chunks, name, TO_LINES)) {
    isWhole ??= startsWholeJson(lines.find(({ text }) => startsJson(text))?.text ?? '');
    if (!isWhole) {
      for (const line of lines) {
        // Reject a multi-line document: read line by line, an object nested in it could be mistaken for a document.
        if (previous !== undefined && continues(previous, line))
          throw new UsageError(`line ${previous.number} of ${name} starts a document of several lines: ${TO_LINES}`);
        previous = line;
      }
      yield lines;
      continue;
    }
    for (const { number, text } of lines) {
      if (text === null) throw new UsageError(`cannot read ${name}: ${NOT_UTF8}`);
      wholeBytes += number - lastNumber + Buffer.byteLength(text);
      if (wholeBytes > LINE_BYTES_MAX)
        throw new UsageError(`${name} is longer than ${LINE_BYTES_MAX} bytes: ${TO_LINES}`);
      whole += '\n'.repeat(number - lastNumber) + text;
      lastNumber = number;
    }
  }
  if (isWhole) yield* inBatches(recordsOf(whole, name));
}

/**
 * Returns whether a line continues the previous one: it is indented further, and the previous line ends where JSON
 * expects a value or a field.
 */
function continues({ text: previous }: Line, { text }: Line): boolean {
  if (previous === null || text === null) return false;
  return text.search(/\S/) > previous.search(/\S/) && /[{[,:]\s*$/.test(previous);
}

function recordsOf(text: string, name: string): Iterable<JsonRecord> {
  try {
    return jsonRecords(text);
  } catch (cause) {
    throw new UsageError(`${name} is truncated or malformed, so nothing was imported: ${errorMessage(cause)}`, {
      cause,
    });
  }
}

function* inBatches(records: Iterable<JsonRecord>): Generator<DocumentText[]> {
  const batch: DocumentText[] = [];
  let element = 0;
  for (const { line, text } of records) {
    element += 1;
    batch.push({ number: line, text, element });
    if (batch.length === BATCH_DOCUMENTS) yield batch.splice(0);
  }
  yield batch;
}
