/** What the client, the server and the command line share about backups that leave the machine. */

/** The next bytes of a streamed backup. */
export interface BackupPart {
  readonly chunk: Uint8Array;
  /** The revision of the store that the whole backup holds. */
  readonly revision: number;
}

/** A single letter is a Windows drive. One slash is enough, because `path.join` removes the second. */
const URL_START = /^\s*([a-z][a-z0-9+.-]+):\//i;

/** Returns `SCHEME://…` if `path` is a URL, and else null. The rest is left out, because it may hold credentials. */
export function describeUrl(path: string): string | null {
  const [, scheme] = URL_START.exec(path) ?? [];
  return scheme === undefined ? null : `${scheme}://…`;
}

export const UPLOAD_EXAMPLE = 'coterie backup - | aws s3 cp - s3://BUCKET/store.backup';
export const DOWNLOAD_EXAMPLE = 'aws s3 cp s3://BUCKET/store.backup - | coterie restore -';
