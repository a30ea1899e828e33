/** What the client, the server and the command line share about backups that leave the machine. */

/** The next bytes of a streamed backup. */
export interface BackupPart {
  readonly chunk: Uint8Array;
  /** The revision of the store that the whole backup holds. */
  readonly revision: number;
  /** A reader that asks for more after the last part confirms that it has delivered the backup. */
  readonly isLast: boolean;
}

/** The option `backup` of `open()`. The endpoint, the region and the credentials are only for a bucket. */
export interface ContinuousBackupOptions {
  /** `s3://BUCKET/PREFIX` for an S3-compatible bucket, or a directory. A new one starts with `/`, `./`, `../` or a drive. */
  readonly to: string;
  /** How far back a restore must remain possible, such as `'7d'`. Default: nothing is deleted. */
  readonly keep?: string | undefined;
  /** The least time between two uploads of changes, at most an hour. Default: 1000. */
  readonly intervalMs?: number | undefined;
  /** The URL of a server other than AWS. Default: `AWS_ENDPOINT_URL_S3`, or else `AWS_ENDPOINT_URL`. */
  readonly endpoint?: string | undefined;
  /** Default: `AWS_REGION`, or else `AWS_DEFAULT_REGION`, or else `us-east-1`. */
  readonly region?: string | undefined;
  /** Default: `AWS_ACCESS_KEY_ID`. If any credential is an option, none is read from the environment. */
  readonly accessKeyId?: string | undefined;
  /** Default: `AWS_SECRET_ACCESS_KEY`. */
  readonly secretAccessKey?: string | undefined;
  /** For temporary credentials. Default: `AWS_SESSION_TOKEN`. */
  readonly sessionToken?: string | undefined;
  /**
   * Gives credentials that are renewed, in place of fixed keys. It is called again shortly before `expiration`, and
   * when the server refuses the credentials, so it must not cache them. With AWS's SDK, write
   * `() => defaultProvider({ ignoreCache: true })()`.
   * If it fails or takes over ten seconds, the destination counts as down once the old credentials have expired.
   */
  readonly credentials?:
    | (() => Promise<{
        readonly accessKeyId: string;
        readonly secretAccessKey: string;
        readonly sessionToken?: string | undefined;
        /** A `Date`. */
        readonly expiration?: { getTime(): number } | undefined;
      }>)
    | undefined;
}

export const INTERVAL_MS_MAX = 3_600_000;

/** Where a continuous backup is kept. */
export type DestinationOptions = Omit<ContinuousBackupOptions, 'keep' | 'intervalMs'>;

/** A single letter is a Windows drive. One slash is enough, because `path.join` removes the second. */
const URL_START = /^\s*([a-z][a-z0-9+.-]+):\//i;

/** Returns `SCHEME://…` if `path` is a URL, and else null. The rest is left out, because it may hold credentials. */
export function describeUrl(path: string): string | null {
  const [, scheme] = URL_START.exec(path) ?? [];
  return scheme === undefined ? null : `${scheme}://…`;
}

export const UPLOAD_EXAMPLE = 'coterie backup - | aws s3 cp - s3://BUCKET/store.backup';
export const DOWNLOAD_EXAMPLE = 'aws s3 cp s3://BUCKET/store.backup - | coterie restore -';
