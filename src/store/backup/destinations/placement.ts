/** Checks whether a backup directory would be lost together with the store's data. */
import { realpath, stat } from 'node:fs/promises';
import { dirname, resolve, sep } from 'node:path';
import { isMissing } from '../../../runtimes/host/disk.ts';
import type { GivenPath } from '../../../runtimes/host/given-path.ts';
import { unfakedSleep } from '../../../runtimes/host/time.ts';
import type { DestinationSettings } from './settings.ts';

/** Timeout of the check. A network file system may never respond, and a store with data must start anyway. */
const CHECK_MS_MAX = 2_000;

/**
 * Returns a warning if the destination is on the data directory's file system, and else null.
 * @throws ErrorClass  if it is inside the data directory
 */
export async function checkPlacement(
  destination: DestinationSettings,
  data: GivenPath,
  ErrorClass: new (message: string) => Error,
): Promise<string | null> {
  if (destination.kind !== 'directory') return null;
  const locating = Promise.all([locate(resolve(destination.path)), locate(resolve(data.path))]);
  // Ignore errors here, because the uploader reports an unreadable destination.
  const found = await Promise.race([locating.catch(() => undefined), unfakedSleep(CHECK_MS_MAX)]);
  if (found === undefined) return null;
  const [ofBackup, ofData] = found;
  const subject = `the backup's destination "${destination.name}"`;
  if ((ofBackup.path + sep).startsWith(ofData.path + sep))
    throw new ErrorClass(`${subject} must be outside the data directory "${data.name}": use another disk, or a bucket`);
  if (ofBackup.device !== ofData.device) return null;
  return `${subject} is on the same disk as the data directory "${data.name}", so a failure of that disk loses both: use another disk, or a bucket`;
}

/**
 * Resolves the symlinks of an absolute path whose last components may not exist yet, and returns it with its device.
 */
async function locate(path: string): Promise<{ readonly path: string; readonly device: number }> {
  for (let existing = path; ; existing = dirname(existing)) {
    try {
      return { path: (await realpath(existing)) + path.slice(existing.length), device: (await stat(existing)).dev };
    } catch (error) {
      if (!isMissing(error) || existing === dirname(existing)) throw error;
    }
  }
}
