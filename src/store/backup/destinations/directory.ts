/**
 * A destination in a directory, which may be on a network file system. An object is written to a temporary file, and
 * then linked to its name: unlike a rename, a link fails if the name exists.
 */
import { randomBytes } from 'node:crypto';
import { dirname, join } from 'node:path';
import { copyOwner, isError, isMissing } from '../../../runtimes/host/disk.ts';
import type { GivenPath } from '../../../runtimes/host/given-path.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { explainFileError } from '../error.ts';
import type { Destination } from './destination.ts';
import { type Files, POOLED_FILES } from './files.ts';
import { renameUnlessExists } from './rename-unless-exists.ts';

/** Folder for temporary files, so that those of a killed process can be found. */
const INCOMPLETE = '.incomplete';
/** Age at which a temporary file is deleted. If its writer is still running, that writer's request fails. */
const ABANDONED_MS = 10 * 60_000;
/** Error codes with which `link` fails on FAT, exFAT, and some network and FUSE file systems. */
const NO_LINKS = ['EPERM', 'ENOTSUP', 'ENOSYS', 'EINVAL', 'EISDIR'];
/** Bounds the attempts to create an object in a folder that `remove` keeps deleting. */
const ATTEMPTS_MAX = 5;
const REMEDY = 'Check that the directory is mounted, belongs to this user, and has free space';

export class DirectoryDestination implements Destination {
  readonly name: string;
  readonly #root: string;
  readonly #files: Files;
  /** When this process last deleted abandoned files, by the file system's clock. */
  #sweptAtMs = Number.NEGATIVE_INFINITY;

  constructor({ path, name }: GivenPath, files: Files = POOLED_FILES) {
    this.name = name;
    this.#root = path;
    this.#files = files;
  }

  create(path: string, body: Uint8Array, signal: AbortSignal): Promise<boolean> {
    return this.#request(`write ${path} in`, signal, async () => {
      const temporary = this.#pathOf(`${INCOMPLETE}/${randomBytes(8).toString('hex')}`);
      const file = this.#pathOf(path);
      try {
        await inFolder(this.#files, temporary, () =>
          this.#files.writeFile(temporary, body, { flag: 'wx', mode: 0o600, flush: true }),
        );
        copyOwner(dirname(temporary), temporary);
        await this.#sweep((await this.#files.lstat(temporary)).mtimeMs);
        const isCreated = await inFolder(this.#files, file, () => this.#publish(temporary, path, body));
        // sync even if the object exists, because its creator may have been killed before its own sync
        await syncFolder(this.#files, dirname(file));
        return isCreated || ((await unlessMissing(this.#files.readFile(file), null))?.equals(body) ?? false);
      } finally {
        await this.#files.unlink(temporary).catch(() => {}); // if this fails, a later sweep deletes the file
      }
    });
  }

  read(path: string, signal: AbortSignal): Promise<Uint8Array | null> {
    return this.#request(`read ${path} in`, signal, () =>
      unlessMissing(this.#files.readFile(this.#pathOf(path)), null),
    );
  }

  list(folder: string, signal: AbortSignal): Promise<string[]> {
    return this.#request(folder === '' ? 'list' : `list ${folder} in`, signal, async () => {
      const names = await unlessMissing(this.#files.readdir(this.#pathOf(folder)), []);
      return names.filter((name) => name !== INCOMPLETE);
    });
  }

  remove(path: string, signal: AbortSignal): Promise<void> {
    return this.#request(`delete ${path} in`, signal, async () => {
      await unlessMissing(this.#files.unlink(this.#pathOf(path)), undefined);
      for (let folder = dirname(path); folder !== '.'; folder = dirname(folder)) {
        const isGone = await this.#files.rmdir(this.#pathOf(folder)).then(() => true, isMissing);
        if (!isGone) return;
      }
    });
  }

  async #publish(temporary: string, path: string, body: Uint8Array): Promise<boolean> {
    const file = this.#pathOf(path);
    try {
      await this.#files.link(temporary, file);
      return true;
    } catch (error) {
      // NFS also reports EEXIST when it has retransmitted a request that succeeded
      if (isError(error, 'EEXIST')) return false;
      if (!NO_LINKS.some((code) => isError(error, code))) throw error;
      return await renameUnlessExists(this.#files, temporary, { file, id: path, body });
    }
  }

  async #sweep(nowMs: number): Promise<void> {
    if (Math.abs(nowMs - this.#sweptAtMs) < ABANDONED_MS) return;
    this.#sweptAtMs = nowMs;
    const folder = this.#pathOf(INCOMPLETE);
    for (const name of await this.#files.readdir(folder)) {
      const entry = await unlessMissing(this.#files.lstat(join(folder, name)), null);
      if (entry !== null && nowMs - entry.mtimeMs > ABANDONED_MS)
        await this.#files.rm(join(folder, name), { recursive: true, force: true }).catch(() => {}); // the next sweep tries again
    }
  }

  /**
   * Returns an object's full path. Avoids `join`, which would resolve a `link/..` in the root differently from the
   * operating system.
   */
  #pathOf(path: string): string {
    return `${this.#root}/${path}`;
  }

  /**
   * Runs a file system operation, and explains its errors. It cannot be cancelled, so after an abort it continues in
   * the background.
   */
  async #request<T>(action: string, signal: AbortSignal, run: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    const explain = (error: unknown): unknown => explainFileError(error, `cannot ${action} "${this.name}"`, REMEDY);
    const work = run().catch((error) => Promise.reject(explain(error)));
    return await untilAborted(work, signal);
  }
}

/** Runs `create`, which creates `file`. If the file's folder is missing, creates that and retries. */
async function inFolder<T>(files: Files, file: string, create: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      if (attempt > 1) await makeFolder(files, dirname(file));
      return await create();
    } catch (error) {
      if (!isMissing(error) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/**
 * Creates a folder and its parents. Folders that root creates get their parent's owner, so that a service can write
 * there after `sudo … --take-over`.
 */
async function makeFolder(files: Files, folder: string): Promise<void> {
  const parent = dirname(folder);
  if (parent !== folder && (await unlessMissing(files.lstat(parent), null)) === null) await makeFolder(files, parent);
  try {
    await files.mkdir(folder, { mode: 0o700 });
    copyOwner(parent, folder);
  } catch (error) {
    if (!isError(error, 'EEXIST')) throw error;
  }
  await syncFolder(files, parent);
}

/**
 * Syncs a folder. Tolerates network file systems that refuse this, because they have already made the change durable.
 */
async function syncFolder(files: Files, folder: string): Promise<void> {
  try {
    await files.syncDirectory(folder);
  } catch (error) {
    if (!isError(error, 'EINVAL') && !isError(error, 'ENOTSUP')) throw error;
  }
}

function unlessMissing<T, Fallback>(result: Promise<T>, fallback: Fallback): Promise<T | Fallback> {
  return result.catch((error) => (isMissing(error) ? fallback : Promise.reject(error)));
}
