/**
 * Gives a file its name without replacing another, on a file system that has no hard links. It relies on this: a folder
 * cannot be renamed to a folder that has contents.
 *
 *   1. A writer puts its file into a new folder, and renames that folder to the claim, whose name is derived from the
 *      target's. So the claim holds at most one file, and files reach the target only from there.
 *   2. Anybody who has seen a file in the claim, and afterwards no target, moves that file to the target.
 *
 * No target can appear while that file is still in the claim, so step 2 replaces nothing. A writer that is killed between
 * the steps blocks nobody, because the next one completes its work.
 */
import { hash } from 'node:crypto';
import { basename, dirname } from 'node:path';
import { isMissing } from '../../../runtimes/host/disk.ts';
import type { Files } from './files.ts';

/** Maximum attempts to rename a folder to the claim. The rename can fail for other reasons than a competing writer. */
const ATTEMPTS_MAX = 10;

interface Target {
  readonly file: string;
  /** Identifies the target for all of its writers, although their machines may mount it at different paths. */
  readonly id: string;
  /** The contents that the target should have. */
  readonly body: Uint8Array;
}

/**
 * @param temporary  a file with a unique name, in the folder that all writers of the target use
 * @returns false if the target exists
 */
export async function renameUnlessExists(files: Files, temporary: string, target: Target): Promise<boolean> {
  // fail early if the folder is missing, while the caller can still create it and retry
  await files.lstat(dirname(target.file));
  const name = basename(temporary);
  const claim = `${dirname(temporary)}/${hash('sha256', target.id).slice(0, 32)}.claim`;
  const own = `${temporary}.folder`;
  await files.mkdir(own, { mode: 0o700 });
  try {
    await files.rename(temporary, `${own}/${name}`);
    if (!(await takeClaim(files, own, claim, target.file))) return false;
    await completeClaim(files, claim, target.file);
    if (await succeeds(files.unlink(`${claim}/${name}`))) return false;
    // The file is no longer in the claim folder. It was moved to the target, unless it was deleted as abandoned.
    return (await files.readFile(target.file)).equals(target.body);
  } finally {
    await files.rm(own, { recursive: true, force: true });
    await files.rmdir(claim).catch(() => {}); // fails if the claim folder is gone, or is another writer's
  }
}

/** Renames this writer's folder to the claim (step 1). Returns false if the target already exists. */
async function takeClaim(files: Files, own: string, claim: string, target: string): Promise<boolean> {
  for (let attempt = 1; !(await succeeds(files.lstat(target))); attempt += 1) {
    try {
      await files.rename(own, claim);
      return true;
    } catch (error) {
      if (attempt === ATTEMPTS_MAX) throw error;
    }
    await completeClaim(files, claim, target);
    await files.rmdir(claim).catch(() => {}); // Windows does not replace even an empty folder
  }
  return false;
}

async function completeClaim(files: Files, claim: string, target: string): Promise<void> {
  const [name] = await files.readdir(claim).catch((error) => (isMissing(error) ? [] : Promise.reject(error)));
  if (name !== undefined && !(await succeeds(files.lstat(target))))
    await succeeds(files.rename(`${claim}/${name}`, target));
}

/** Returns false if a call fails because its file is missing. */
function succeeds(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    (error) => (isMissing(error) ? false : Promise.reject(error)),
  );
}
