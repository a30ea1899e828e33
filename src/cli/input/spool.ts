import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorMessage } from '../../kernel/realms.ts';
import { CommandFailure } from '../command.ts';

/** Saves a stream in a temporary file. The file has no name, so nothing is left behind however the process ends. */
export async function spool(chunks: AsyncIterable<Uint8Array>): Promise<FileHandle> {
  const path = join(tmpdir(), `coterie-input-${randomUUID()}`);
  const handle = await open(path, 'wx+', 0o600).catch(failToSave);
  try {
    await rm(path).catch(failToSave);
    for await (const chunk of chunks) await handle.writeFile(chunk).catch(failToSave);
    return handle;
  } catch (error) {
    await handle.close();
    throw error;
  }
}

function failToSave(cause: unknown): never {
  const problem = `cannot save the input in a temporary file: ${errorMessage(cause)}`;
  throw new CommandFailure(`${problem}. Give a file in place of the pipe, or set TMPDIR`, { cause });
}
