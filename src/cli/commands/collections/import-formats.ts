/** The two kinds of file that `collection import` reads: the entries of an export, and plain documents. */
import { parseDocument } from '../../../store/recipes/collection/transfer/document.ts';
import {
  EntryFieldsError,
  type ParsedEntryLine,
  parseEntryLine,
} from '../../../store/recipes/collection/transfer/entry-line.ts';
import type { ImportLine } from '../../../store/recipes/collection/transfer/import.ts';
import { findUnsafeInteger } from '../../../store/recipes/collection/transfer/json-text.ts';
import type { Arguments } from '../../arguments.ts';
import { UsageError } from '../../command.ts';
import { documentBatches, jsonLineBatches } from '../../input/document-batches.ts';
import type { Line } from '../../input/line-batches.ts';
import { printWarning } from '../../output/json.ts';
import type { Terminal } from '../../terminal.ts';

const FOR_DOCUMENTS = "For plain documents, name the key's field, as in --key-field _id";
const FROM_ARRAY = `convert an array of entries with jq -c '.[]'. ${FOR_DOCUMENTS}`;

export interface ImportFormat {
  /** What the report calls one item of the file. */
  readonly unit: 'line' | 'document';
  /** Error text printed after the file's name if its first items are all malformed. */
  readonly mismatch: string;
  split(chunks: AsyncIterable<Uint8Array>, name: string): AsyncIterable<readonly ImportLine[]>;
  parse(text: string): ParsedEntryLine;
}

export function parseImportFormat(given: Arguments, terminal: Terminal): ImportFormat {
  if (given.isTyped('key') && !given.has('cert'))
    throw new UsageError(`--key is the private key for TLS, and needs --cert. ${FOR_DOCUMENTS}`);
  const keyField = given.text('key-field');
  if (keyField === undefined) return ENTRIES;
  return documents(keyField, (message) => printWarning(given, terminal, message));
}

const ENTRIES: ImportFormat = {
  unit: 'line',
  mismatch: `must be JSON Lines, but its first lines are no entries. ${FOR_DOCUMENTS}`,
  split: jsonLines,
  parse(text) {
    try {
      return parseEntryLine(text);
    } catch (error) {
      if (error instanceof EntryFieldsError) error.message += `. ${FOR_DOCUMENTS}`;
      throw error;
    }
  },
};

function documents(keyField: string, warn: (message: string) => void): ImportFormat {
  let hasWarned = false;
  return {
    unit: 'document',
    mismatch: `must be JSON documents with a key in "${keyField}", but its first ones are not: check --key-field`,
    split: documentBatches,
    parse(text) {
      const entry = parseDocument(text, keyField);
      const integer = hasWarned ? undefined : findUnsafeInteger(entry.text);
      if (integer === undefined) return entry;
      hasWarned = true;
      warn(
        `integers beyond 2^53, such as ${integer} in '${entry.key}', are stored with all their digits, but JavaScript ` +
          'rounds them when it reads or indexes an entry. If your program uses them, export such fields as strings',
      );
      return entry;
    },
  };
}

/**
 * Splits JSON Lines input. Rejects a file that is a single JSON document, because some of its lines may look like
 * entries.
 */
async function* jsonLines(chunks: AsyncIterable<Uint8Array>, name: string): AsyncGenerator<Line[]> {
  let first: Line | undefined;
  for await (const lines of jsonLineBatches(chunks, name, `put each entry on its own line, and ${FROM_ARRAY}`)) {
    first ??= lines[0];
    const text = first?.text?.trim() ?? '';
    const problem = `${name} must be JSON Lines, with one entry on each line, but line ${first?.number} starts`;
    if (text.startsWith('[')) throw new UsageError(`${problem} an array: ${FROM_ARRAY}`);
    if (text === '{')
      throw new UsageError(`${problem} an object of several lines: convert entries with 'jq -c .'. ${FOR_DOCUMENTS}`);
    yield lines;
  }
}
