/** Reads a text file of any size line by line. */
import { splitLines } from '../../kernel/text/text-file.ts';
import { decodeText } from '../../runtimes/host/decode-text.ts';
import { UsageError } from '../command.ts';

/** Maximum size of a text that is parsed at once: a line, or a multi-line JSON document. */
export const LINE_BYTES_MAX: number = 64 * 2 ** 20;

export interface Line {
  /** 1-based line number. Blank lines are counted. */
  readonly number: number;
  /** The line's text, or null if it is not UTF-8. */
  readonly text: string | null;
}

/**
 * Yields the non-blank lines that each chunk completes, so a slow pipe delays no line that has arrived.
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
  let endedInReturn = false;
  let lineCount = 0;
  const toLines = (complete: readonly string[]): Line[] =>
    complete.flatMap((bytes) => {
      lineCount += 1;
      const text = decodeText(Buffer.from(bytes, 'latin1'));
      return text?.trim() === '' ? [] : [{ number: lineCount, text }];
    });
  for await (const chunk of chunks) {
    const bytes = Buffer.from(chunk).toString('latin1');
    // A chunk may end in the middle of a CRLF.
    const parts = splitLines(endedInReturn ? bytes.replace(/^\n/, '') : bytes);
    endedInReturn = bytes.endsWith('\r');
    const [first = ''] = parts;
    if (unfinished.length + first.length > LINE_BYTES_MAX)
      throw new UsageError(`line ${lineCount + 1} of ${name} is longer than ${LINE_BYTES_MAX} bytes: ${advice}`);
    parts[0] = unfinished + first;
    unfinished = parts.pop() ?? '';
    yield toLines(parts);
  }
  yield toLines([unfinished]);
}
