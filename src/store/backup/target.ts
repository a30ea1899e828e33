/** Types and helpers for streamed and continuous backups, shared by the client, the server and the command line. */

/** The next bytes of a streamed backup. */
export interface BackupPart {
  readonly chunk: Uint8Array;
  /** The revision of the store that the whole backup holds. */
  readonly revision: number;
  /**
   * Whether this is the last part. By requesting another part after it, a reader confirms that it has delivered the
   * backup.
   */
  readonly isLast: boolean;
}

/** The option `backup` of `open()`. The endpoint, the region and the credentials are only for a bucket. */
export interface ContinuousBackupOptions {
  /**
   * The destination: `s3://BUCKET/PREFIX` for an S3-compatible bucket, or a directory. The path of a new directory must
   * start with `/`, `./`, `../` or a drive.
   */
  readonly to: string;
  /** How far back a restore must remain possible, such as `'7d'`. Default: nothing is deleted. */
  readonly keep?: string | undefined;
  /** Minimum time between two uploads of changes, at most an hour. Default: 1000. */
  readonly intervalMs?: number | undefined;
  /** The URL of a server other than AWS. Default: `AWS_ENDPOINT_URL_S3`, or else `AWS_ENDPOINT_URL`. */
  readonly endpoint?: string | undefined;
  /** The bucket's region. Default: `AWS_REGION`, or else `AWS_DEFAULT_REGION`, or else `us-east-1`. */
  readonly region?: string | undefined;
  /**
   * The access key id. Default: `AWS_ACCESS_KEY_ID`. If any credential is given as an option, none is read from the
   * environment.
   */
  readonly accessKeyId?: string | undefined;
  /** The secret access key. Default: `AWS_SECRET_ACCESS_KEY`. */
  readonly secretAccessKey?: string | undefined;
  /** The session token of temporary credentials. Default: `AWS_SESSION_TOKEN`. */
  readonly sessionToken?: string | undefined;
  /**
   * A provider of renewable credentials, in place of fixed keys. It is called again shortly before `expiration`, and
   * when the server refuses the credentials, so it must not cache them. With AWS's SDK, write
   * `() => defaultProvider({ ignoreCache: true })()`.
   * If it fails or takes over ten seconds, the destination counts as down once the old credentials have expired.
   */
  readonly credentials?:
    | (() => Promise<{
        readonly accessKeyId: string;
        readonly secretAccessKey: string;
        readonly sessionToken?: string | undefined;
        /** When the credentials expire, as a `Date`. */
        readonly expiration?: { getTime(): number } | undefined;
      }>)
    | undefined;
}

export const INTERVAL_MS_MAX = 3_600_000;

/** Where a continuous backup is kept. */
export type DestinationOptions = Omit<ContinuousBackupOptions, 'keep' | 'intervalMs'>;

/**
 * Matches a URL's scheme. A single letter is excluded, because it is a Windows drive. One slash is enough, because
 * `path.join` removes the second.
 */
const URL_START = /^\s*([a-z][a-z0-9+.-]+):\//i;

/** Returns `SCHEME://…` if `path` is a URL, and else null. The rest is left out, because it may hold credentials. */
export function describeUrl(path: string): string | null {
  const [, scheme] = URL_START.exec(path) ?? [];
  return scheme === undefined ? null : `${scheme}://…`;
}

export const UPLOAD_EXAMPLE = 'coterie backup - | aws s3 cp - s3://BUCKET/store.backup';
export const DOWNLOAD_EXAMPLE = 'aws s3 cp s3://BUCKET/store.backup - | coterie restore -';
