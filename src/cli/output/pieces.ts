import type { Terminal } from '../terminal.ts';

const CHUNK_LENGTH = 64 * 1024;

/** Writes a text that may be longer than Node's longest string. It takes further pieces only as the reader keeps up. */
export async function writePieces(terminal: Terminal, pieces: Iterable<string> | AsyncIterable<string>): Promise<void> {
  let chunk = '';
  for await (const piece of pieces) {
    chunk += piece;
    if (chunk.length < CHUNK_LENGTH) continue;
    await terminal.write(chunk);
    chunk = '';
  }
  if (chunk !== '') await terminal.write(chunk);
}
