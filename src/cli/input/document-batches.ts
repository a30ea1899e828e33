/**
 * Splits a file of any size into JSON documents. They may be JSON Lines, indented objects one after another, or the
 * elements of an array. Only strings and brackets are followed here, so the caller must validate each document.
 */
import { UsageError } from '../command.ts';
import { decodeLine, LINE_BYTES_MAX, type Line, textChunks } from './line-batches.ts';

/** White space, and the bytes of the byte order mark that files have in the middle if they were joined with `cat`. */
const BLANK = ' \t\n\xef\xbb\xbf';

/** `number` is the line on which the document starts. */
export interface DocumentText extends Line {
  /** Position in the array, from 1. Absent outside an array. */
  readonly element?: number;
}

/** A document whose end has not been read yet. */
interface OpenDocument {
  readonly line: number;
  /** What earlier chunks had of the document, with one character for each byte. */
  earlierBytes: string;
  /** Where the rest starts in the current chunk. */
  start: number;
  depth: number;
  state: 'betweenStrings' | 'inString' | 'afterBackslash';
}

/**
 * Yields the documents that each chunk completes.
 * @param name  names the file in errors
 */
export async function* documentBatches(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<DocumentText[]> {
  const splitter = new DocumentSplitter(name);
  for await (const chunk of textChunks(chunks, name)) yield splitter.split(chunk);
  yield splitter.end();
}

class DocumentSplitter {
  readonly #name: string;
  readonly #complete: DocumentText[] = [];
  #open: OpenDocument | null = null;
  #line = 1;
  #isAtLineStart = true;
  /** Number of complete elements of the open array, or null outside an array. */
  #elements: number | null = null;
  /** False after an object outside an array. A later array is then a malformed document. */
  #allowsArray = true;

  constructor(name: string) {
    this.#name = name;
  }

  split(chunk: string): DocumentText[] {
    for (let at = 0; at < chunk.length; at += 1) {
      const character = chunk.charAt(at);
      if (this.#open !== null && this.#endsBefore(this.#open, character))
        this.#finish(this.#open, chunk.slice(this.#open.start, at));
      if (this.#open === null) this.#readBetweenDocuments(character, at);
      if (this.#open !== null) advance(this.#open, character);
      this.#isAtLineStart = character === '\n';
      if (this.#isAtLineStart) this.#line += 1;
    }
    if (this.#open !== null) this.#keepRest(this.#open, chunk);
    return this.#complete.splice(0);
  }

  end(): DocumentText[] {
    if (this.#elements !== null) {
      const where = `document ${this.#elements + 1}, on line ${this.#open?.line ?? this.#line}`;
      throw new UsageError(`the array in ${this.#name} is not closed: the file is truncated or malformed at ${where}`);
    }
    if (this.#open !== null) this.#finish(this.#open, '');
    return this.#complete.splice(0);
  }

  #endsBefore({ depth, state }: OpenDocument, character: string): boolean {
    if (this.#elements !== null)
      return depth === 0 && state === 'betweenStrings' && (character === ',' || character === ']');
    if (character === '\n') return depth <= 0;
    // A nested object is indented. Without this rule, a truncated document would swallow all that follow it.
    return character === '{' && this.#isAtLineStart;
  }

  #readBetweenDocuments(character: string, at: number): void {
    const isInArray = this.#elements !== null;
    if (BLANK.includes(character) || (isInArray && character === ',')) return;
    if (isInArray && character === ']') {
      this.#elements = null;
    } else if (!isInArray && character === '[' && this.#allowsArray) {
      this.#elements = 0;
    } else {
      if (!isInArray && character === '{') this.#allowsArray = false;
      this.#open = { line: this.#line, earlierBytes: '', start: at, depth: 0, state: 'betweenStrings' };
    }
  }

  #finish({ line, earlierBytes }: OpenDocument, lastBytes: string): void {
    if (this.#elements !== null) this.#elements += 1;
    const text = decodeLine(earlierBytes + lastBytes);
    this.#complete.push({ number: line, text, ...(this.#elements !== null && { element: this.#elements }) });
    this.#open = null;
  }

  #keepRest(open: OpenDocument, chunk: string): void {
    open.earlierBytes += chunk.slice(open.start);
    open.start = 0;
    if (open.earlierBytes.length <= LINE_BYTES_MAX) return;
    const problem = `a document on line ${open.line} of ${this.#name} is longer than ${LINE_BYTES_MAX} bytes`;
    throw new UsageError(`${problem}: check that its quotes and brackets are closed`);
  }
}

function advance(open: OpenDocument, character: string): void {
  // JSON has no line breaks in strings, so a missing quote affects only its line.
  if (character === '\n') open.state = 'betweenStrings';
  else if (open.state === 'afterBackslash') open.state = 'inString';
  else if (open.state === 'inString') {
    if (character === '\\') open.state = 'afterBackslash';
    if (character === '"') open.state = 'betweenStrings';
  } else if (character === '"') open.state = 'inString';
  else if (character === '{' || character === '[') open.depth += 1;
  else if (character === '}' || character === ']') open.depth -= 1;
}
