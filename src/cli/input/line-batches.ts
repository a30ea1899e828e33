/** Reads a text file of any size line by line, in the encodings and with the line ends that `decodeText` accepts. */
import { isUtf8 } from 'node:buffer';
import { TextDecoder } from 'node:util';
import { errorMessage } from '../../kernel/realms.ts';
import { withoutByteOrderMark } from '../../kernel/text/text-file.ts';
import { MIXED_UTF16, readableEncoding } from '../../runtimes/host/decode-text.ts';
import { PACKING_BYTES } from '../../runtimes/host/packed-file.ts';
import { UsageError } from '../command.ts';

/** Above the largest request that a store can be configured to accept. */
export const LINE_BYTES_MAX: number = 17 * 2 ** 20;
const LINE_FEED = 0x0a;
/** A line of this length is enough to detect the encoding. */
const SHORTEST_SAMPLE_BYTES = 16;

export interface Line {
  /** Counts from 1, and includes blank lines. */
  readonly number: number;
  /** Null if the line is not UTF-8. */
  readonly text: string | null;
}

/**
 * Yields the lines that each chunk completes, without the blank ones. So a slow pipe delays no line that has arrived.
 * @param name  names the file in errors
 * @param advice  what to do about a line that is too long
 */
export async function* lineBatches(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  advice: string,
): AsyncGenerator<Line[]> {
  /** The start of the line that is not complete yet, with one character for each byte. */
  let unfinished = '';
  let lineCount = 0;
  const toLines = (complete: readonly string[]): Line[] =>
    complete.flatMap((bytes) => {
      lineCount += 1;
      const text = decodeLine(bytes);
      return text?.trim() === '' ? [] : [{ number: lineCount, text }];
    });
  for await (const bytes of textChunks(chunks, name)) {
    const parts = bytes.split('\n');
    const [first = ''] = parts;
    if (unfinished.length + first.length > LINE_BYTES_MAX)
      throw new UsageError(`line ${lineCount + 1} of ${name} is longer than ${LINE_BYTES_MAX} bytes: ${advice}`);
    parts[0] = unfinished + first;
    unfinished = parts.pop() ?? '';
    yield toLines(parts);
  }
  yield toLines([unfinished]);
}

/** Yields the file as UTF-8, with one character for each byte, and with LF for every line end. */
export async function* textChunks(chunks: AsyncIterable<Uint8Array>, name: string): AsyncGenerator<string> {
  let endedInReturn = false;
  for await (const chunk of asUtf8(chunks, name)) {
    if (chunk.length === 0) continue;
    const bytes = chunk.toString('latin1', endedInReturn && chunk[0] === LINE_FEED ? 1 : 0);
    endedInReturn = bytes.endsWith('\r');
    yield bytes.replace(/\r\n?/g, '\n');
  }
}

/** Decodes a part of what `textChunks` yields. Returns null if it is not UTF-8. */
export function decodeLine(latin1: string): string | null {
  const bytes = Buffer.from(latin1, 'latin1');
  // Files that were joined with `cat` have a byte order mark in the middle.
  return isUtf8(bytes) ? withoutByteOrderMark(bytes.toString()) : null;
}

/** Converts UTF-16, and passes anything else on. */
async function* asUtf8(chunks: AsyncIterable<Uint8Array>, name: string): AsyncGenerator<Buffer> {
  let decoder: TextDecoder | null | undefined;
  const orFail = <R>(read: () => R, problem?: string): R => {
    try {
      return read();
    } catch (cause) {
      throw new UsageError(`cannot read ${name}: ${problem ?? errorMessage(cause)}`, { cause });
    }
  };
  for await (const chunk of withLongFirstChunk(chunks)) {
    if (decoder === undefined) {
      const encoding = orFail(() => readableEncoding(chunk));
      decoder = encoding === 'utf-8' ? null : new TextDecoder(encoding, { fatal: true });
    }
    const text = orFail(() => decoder?.decode(chunk, { stream: true }), MIXED_UTF16);
    yield text === undefined ? chunk : Buffer.from(text);
  }
  orFail(() => decoder?.decode(), MIXED_UTF16);
}

/** Joins the first chunks until they show the encoding. */
async function* withLongFirstChunk(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let start: Buffer | null = Buffer.alloc(0);
  for await (const chunk of chunks) {
    if (start === null) {
      yield Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
      continue;
    }
    start = Buffer.concat([start, chunk]);
    if (start.length < PACKING_BYTES && !start.includes(LINE_FEED, SHORTEST_SAMPLE_BYTES)) continue;
    yield start;
    start = null;
  }
  if (start !== null) yield start;
}
