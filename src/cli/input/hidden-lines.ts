import type { Readable, Writable } from 'node:stream';

/**
 * Asks for one line per prompt on a terminal, without echoing what is typed. Returns fewer lines if Ctrl-D ends the
 * input. Ctrl-C restores the terminal and interrupts the process.
 */
export async function readHiddenLines(
  prompts: readonly string[],
  input: Readable,
  output: Writable,
): Promise<string[]> {
  // Without an output stream, readline edits the line and shows nothing.
  const reader = process.getBuiltinModule('node:readline').createInterface({ input, terminal: true, historySize: 0 });
  reader.on('SIGCONT', () => reader.resume());
  reader.on('SIGINT', () => {
    reader.close();
    output.write('\n');
    process.kill(process.pid, 'SIGINT');
  });
  const typed = reader[Symbol.asyncIterator]();
  const lines: string[] = [];
  try {
    for (const prompt of prompts) {
      output.write(prompt);
      const { done, value } = await typed.next();
      output.write('\n');
      if (done) break;
      lines.push(value);
    }
  } finally {
    reader.close();
  }
  return lines;
}
