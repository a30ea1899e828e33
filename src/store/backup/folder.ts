/**
 * The rule for the path of a new backup folder. A mistyped bucket such as `s3:bucket`, or a `~` that no shell has expanded,
 * is a valid relative path. A backup to it would seem to work, but lie in the working directory, which is often lost with
 * the store.
 */
import { stat } from 'node:fs/promises';
import { isAbsolute, sep } from 'node:path';
import { isMissing } from '../../runtimes/host/disk.ts';
import type { GivenPath } from '../../runtimes/host/given-path.ts';

const RELATIVE_STARTS = ['./', '../', `.${sep}`, `..${sep}`];

/**
 * Refuses a folder that does not exist, unless its path is clearly local. The error omits the path, which may hold a secret.
 * @param subject  names the flag or option
 */
export async function checkNewFolder(
  { name, path }: GivenPath,
  subject: string,
  ErrorClass: new (message: string) => Error,
): Promise<void> {
  // Refuse control characters. A config file with CRLF line ends leaves a carriage return, which would create a
  // different folder.
  const isValid = isClearlyLocal(name) && !/\p{Cc}/u.test(name);
  if (isValid || !(await stat(path).then(() => false, isMissing))) return;
  const rule = 'the path of a new one must start with /, ./, ../ or a drive, and have no control character';
  throw new ErrorClass(
    `${subject} names no existing folder, and ${rule}. For a continuous backup to a bucket, write s3://BUCKET/PREFIX`,
  );
}

/** Returns a path for messages, without what may be credentials, as in `s3:KEY:SECRET@host` or `:s3,secret=…:bucket`. */
export function withoutCredentials(path: string): string {
  if (isClearlyLocal(path)) return path;
  return /[?=]/.test(path) ? '…' : path.replace(/^.*@/s, '…@');
}

function isClearlyLocal(path: string): boolean {
  return isAbsolute(path) || RELATIVE_STARTS.some((start) => path.startsWith(start));
}
