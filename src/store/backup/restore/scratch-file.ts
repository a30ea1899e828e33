import { randomBytes } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decode } from '../../../kernel/data/decode.ts';
import { encode } from '../../../kernel/data/encode.ts';
import { bytesAt } from '../../../runtimes/host/read-at.ts';
import { explainFileError } from '../file/backup-file.ts';

/** The location of a value in a scratch file. */
export interface Extent {
  readonly at: number;
  readonly length: number;
}

/**
 * Holds values that do not fit in memory, in a private file in the temporary directory. The file is created with the
 * first value and deleted while it is open, so that not even a killed process leaves the data behind.
 */
export class ScratchFile<Value> implements AsyncDisposable {
  #handle: FileHandle | null = null;
  #bytes = 0;

  /** Appends a value, and returns its location. Calls must not overlap. */
  async append(value: Value): Promise<Extent> {
    const body = encode(value);
    try {
      this.#handle ??= await openDeleted();
      await this.#handle.appendFile(body);
    } catch (error) {
      const remedy = 'Set TMPDIR to a writable directory with room for twice the data, plus the changes to replay';
      throw explainFileError(error, `cannot write a temporary file in "${tmpdir()}"`, remedy);
    }
    this.#bytes += body.length;
    return { at: this.#bytes - body.length, length: body.length };
  }

  async read({ at, length }: Extent): Promise<Value> {
    if (this.#handle === null) throw new Error('the scratch file is closed');
    return decode(await bytesAt(this.#handle, at, length)) as Value;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const handle = this.#handle;
    this.#handle = null;
    await handle?.close();
  }
}

async function openDeleted(): Promise<FileHandle> {
  const path = join(tmpdir(), `coterie-restore-${randomBytes(8).toString('hex')}`);
  const handle = await open(path, 'ax+', 0o600);
  await rm(path).catch(() => {}); // ignore failures: some systems cannot delete an open file, but it is still usable
  return handle;
}
