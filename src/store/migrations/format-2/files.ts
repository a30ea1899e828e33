/**
 * Moves the files of a data directory through a migration, so that a crash at any step loses nothing.
 *   1. The new storage and identity are built in `migrating/`. Release 0.1 can still run, so a later attempt discards them.
 *   2. The commit point: `identity.json` is replaced by a marker that every release refuses.
 *   3. The old files move to `format-2/`, and the new ones into place, the identity last. This step can be repeated.
 */
import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { BASE_FORMAT } from '../../../runtimes/host/directory/format.ts';
import { makeDirectory, replaceDurably, syncDirectory } from '../../../runtimes/host/disk.ts';
import { rename } from '../../../runtimes/host/rename.ts';

export const IDENTITY = 'identity.json';
export const ORIGINAL = 'format-2';
export const STAGING = 'migrating';
/** Returns the directory's migration stage: still in format 2, past the commit point, or neither. */
export async function stageOf(directory: string): Promise<'format2' | 'committed' | 'other'> {
  try {
    const { format, migrating } = JSON.parse(await readFile(join(directory, IDENTITY), 'utf8'));
    return format === 2 ? 'format2' : migrating === true ? 'committed' : 'other';
  } catch {
    return 'other'; // the error is reported later, when the directory is opened
  }
}

export async function commit(directory: string): Promise<void> {
  await makeDirectory(join(directory, ORIGINAL));
  replaceDurably(join(directory, ORIGINAL, IDENTITY), await readFile(join(directory, IDENTITY), 'utf8'));
  replaceDurably(join(directory, IDENTITY), `${JSON.stringify({ format: BASE_FORMAT, migrating: true })}\n`);
}

export async function moveIntoPlace(directory: string): Promise<void> {
  const [original, staging] = [join(directory, ORIGINAL), join(directory, STAGING)];
  if (existsSync(join(staging, 'storage'))) {
    for (const name of ['wal', 'peers.json', 'storage'])
      if (existsSync(join(directory, name))) await move(name, directory, original);
    await move('storage', staging, directory);
  }
  if (existsSync(join(staging, 'wal'))) await move('wal', staging, directory);
  await move(IDENTITY, staging, directory);
  await rm(staging, { recursive: true });
}

async function move(name: string, from: string, to: string): Promise<void> {
  await rename(join(from, name), join(to, name));
  await syncDirectory(to);
  await syncDirectory(from);
}
