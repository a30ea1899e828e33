import { appendFile, fstatSync } from 'node:fs';
import { promisify } from 'node:util';
import { droppedLogLines } from '../../runtimes/host/log.ts';

/** Maximum size of the output that is buffered for a slow reader. */
const PENDING_LENGTH_MAX = 4 * 1024 * 1024;
/** Estimated memory overhead per pending write. */
const WRITE_OVERHEAD = 256;

/**
 * Returns a function that writes a line without waiting. While the reader is too far behind, lines are dropped. Their
 * number is reported once it has caught up.
 * @param write  resolves when the text has left this process
 */
export function lossyLines(write: (text: string) => Promise<void>): (line: string) => void {
  let pendingLength = 0;
  let dropped = 0;
  let isJson = false;
  const writeLine = (line: string): void => {
    if (dropped > 0 || pendingLength > PENDING_LENGTH_MAX) {
      dropped += 1;
      droppedLogLines.output += 1;
      isJson = line.startsWith('{');
      return;
    }
    pendingLength += WRITE_OVERHEAD + line.length;
    void write(`${line}\n`).then(() => {
      pendingLength -= WRITE_OVERHEAD + line.length;
      if (pendingLength > 0 || dropped === 0) return;
      const message = `dropped ${dropped} lines, because this output was not being read`;
      dropped = 0;
      const time = new Date().toISOString();
      writeLine(
        isJson ? JSON.stringify({ time, level: 'warn', event: 'linesDropped', message }) : `coterie: ${message}`,
      );
    });
  };
  return writeLine;
}

/** Like `lossyLines`, for a file or terminal, to which Node's own streams write synchronously. Writes in batches. */
export function backgroundLines(file: string | number): (line: string) => void {
  const pending: string[] = [];
  let written = Promise.resolve();
  const flush = (): Promise<void> => {
    const lines = pending.splice(0);
    return promisify(appendFile)(file, lines.join('')).catch(() => {
      droppedLogLines.output += lines.length;
    });
  };
  return lossyLines((text) => {
    if (pending.push(text) === 1) written = written.then(flush);
    return written;
  });
}

/** Writes lines to stdout or stderr, whatever they are connected to, without ever blocking. */
export function streamLines(stream: NodeJS.WriteStream & { fd: number }): (line: string) => void {
  const { fd, isTTY } = stream;
  if (isTTY || fstatSync(fd).isFile()) return backgroundLines(fd);
  const write = promisify<string, void>(stream.write.bind(stream));
  return lossyLines((text) =>
    write(text).catch(() => {
      droppedLogLines.output += 1;
    }),
  );
}
