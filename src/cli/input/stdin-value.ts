import { collectLimited } from '../../runtimes/host/read-limited.ts';
import { REQUEST_BYTES_HIGHEST } from '../../store/api/request-size.ts';
import { UsageError } from '../command.ts';
import type { Terminal } from '../terminal.ts';

/**
 * Reads a value from stdin, byte for byte. Rejects empty input, which usually means that the command feeding the pipe
 * failed.
 */
export async function readStdinValue(terminal: Terminal): Promise<Buffer> {
  const chunks = terminal.inputChunks?.() ?? null;
  if (chunks === null)
    throw new UsageError('--stdin needs a pipe or a file, but stdin is a terminal: add < FILE, or give VALUE instead');
  const value = await collectLimited(chunks, 'stdin', REQUEST_BYTES_HIGHEST, UsageError);
  if (value.length > 0) return value;
  throw new UsageError('stdin is empty, so nothing was written: to store an empty value, give "" in place of --stdin');
}
