import { parseTrace, type Trace, TraceError } from '../../kernel/traces/trace.ts';
import { type CommandFailure, UsageError } from '../command.ts';
import { readText } from './text-input.ts';

/**
 * Reads and parses a trace file.
 *
 * @param what  description of the file, for the error if it cannot be read
 */
export async function readTrace(
  file: string,
  what: string,
  ErrorClass: typeof CommandFailure | typeof UsageError = UsageError,
): Promise<Trace> {
  const text = await readText(file, what, ErrorClass);
  try {
    return parseTrace(text);
  } catch (error) {
    if (!(error instanceof TraceError)) throw error;
    throw new UsageError(`${file} is not a valid trace: ${error.message}`, { cause: error });
  }
}
