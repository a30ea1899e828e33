import type { Terminal } from '../terminal.ts';

const CHUNK_LENGTH = 64 * 1024;

/** Writes a text in pieces, with backpressure. The whole text may exceed Node's maximum string length. */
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
