import { existsSync } from 'node:fs';
import { type FileHandle, mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isError } from '../../../kernel/realms.ts';
import { explainFileError } from '../error.ts';

/**
 * Saves a backup that arrives as a stream to a private file, and calls `use` with its path and size.
 * @param what  how messages refer to the stream
 */
export async function withTemporaryFile<T>(
  chunks: AsyncIterable<Uint8Array>,
  what: string,
  use: (file: string, bytes: number) => Promise<T>,
): Promise<T> {
  const failToSave = (error: unknown): never => {
    const remedy = 'Set TMPDIR to a writable directory with room for the backup';
    throw explainFileError(error, `cannot save ${what} in "${tmpdir()}"`, remedy);
  };
  const directory = await mkdtemp(join(tmpdir(), 'coterie-input-')).catch(failToSave);
  try {
    const path = join(directory, 'backup');
    await using handle = await open(path, 'wx', 0o600).catch(failToSave);
    const file = (await unlinkWhileOpen(handle, directory)) ?? path;
    await writeFile(handle, chunks).catch(failToSave);
    return await use(file, (await handle.stat()).size).catch((error) => {
      // The temporary path means nothing to the user.
      if (isError(error)) error.message = error.message.replaceAll(`"${file}"`, what);
      throw error;
    });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/**
 * Deletes the directory of an open file, so that not even a killed process leaves the data behind. Returns the path
 * under which Linux still opens the file. Elsewhere, deletes nothing and returns null.
 */
async function unlinkWhileOpen(handle: FileHandle, directory: string): Promise<string | null> {
  const byDescriptor = `/proc/self/fd/${handle.fd}`;
  if (!existsSync(byDescriptor)) return null;
  await rm(directory, { recursive: true }).catch(() => {}); // NFS keeps the directory while the file is open
  return byDescriptor;
}
