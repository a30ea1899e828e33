/** Writes long output to a file or to standard output, such that no failure goes unnoticed. */
import { randomBytes } from 'node:crypto';
import { open, realpath, rm, stat } from 'node:fs/promises';
import { errorMessage } from '../../kernel/realms.ts';
import { rename } from '../../runtimes/host/rename.ts';
import { CommandFailure } from '../command.ts';
import type { Terminal } from '../terminal.ts';

export type WriteText = (text: string) => Promise<void>;

/** Returns a writer for stdout, which escapes text for a terminal and writes exact bytes to a pipe or a file. */
export function stdoutWriter(terminal: Terminal): WriteText {
  return async (text) => {
    if (terminal.isTty) return await terminal.write(text);
    const bytes = Buffer.from(text);
    await (terminal.writeChecked?.(bytes) ?? terminal.write(bytes));
  };
}

/**
 * Replaces `file` atomically once `fill` has succeeded, so that a failure leaves the old file intact. Only the owner
 * can read the new file. A device or a named pipe is written directly.
 */
export async function withOutputFile<R>(file: string, fill: (write: WriteText) => Promise<R>): Promise<R> {
  const fail = failToWrite(`'${file}'`);
  const existing = await stat(file).catch(() => null);
  if (existing !== null && !existing.isFile()) {
    await using device = await open(file, 'w').catch(fail);
    return await fill((text) => device.writeFile(text).catch(fail));
  }
  const target = existing === null ? file : await realpath(file).catch(fail);
  const partial = `${target}.${randomBytes(4).toString('hex')}.part`;
  const handle = await open(partial, 'wx', 0o600).catch(fail);
  try {
    const result = await fill((text) => handle.writeFile(text).catch(fail));
    await handle.sync().catch(fail);
    await handle.close().catch(fail);
    await rename(partial, target).catch(fail);
    return result;
  } finally {
    await handle.close();
    await rm(partial, { force: true });
  }
}

function failToWrite(what: string): (cause: unknown) => never {
  return (cause) => {
    // Strip the path from the end of Node's message, because it may be the temporary file's.
    throw new CommandFailure(`cannot write to ${what}: ${errorMessage(cause).replace(/, \w+ '.*/s, '')}`, { cause });
  };
}
