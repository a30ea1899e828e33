/** Checks the options that name a destination, and completes them from AWS's environment variables. */
import { absolutePath, type GivenPath } from '../../../runtimes/host/given-path.ts';
import { withoutCredentials } from '../folder.ts';
import { type DestinationOptions, describeUrl } from '../target.ts';
import { type Credentials, type CredentialsSource, PRINTABLE_LINE, toCredentialsSource } from './credentials.ts';

/** Resolved settings of a backup destination. `transfer.ts` passes them to a thread. */
export type DestinationSettings = DirectorySettings | BucketSettings;

export interface DirectorySettings extends GivenPath {
  readonly kind: 'directory';
}

export interface BucketSettings {
  readonly kind: 'bucket';
  /** `s3://BUCKET/PREFIX`, for messages. */
  readonly name: string;
  /** The URL of the bucket, without a final slash. */
  readonly url: string;
  /** Prefix of every key. It is empty, or ends with a slash. */
  readonly prefix: string;
  readonly dialect: 's3' | 'google';
  readonly region: string;
  readonly credentials: Credentials | CredentialsSource;
  /** Shared memory of a `BucketContact`. Present if process exit may wait for this bucket. */
  readonly contact?: SharedArrayBuffer;
}

/** The context from which the options come: the environment, the working directory and the options' names. */
export interface OptionSource {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The base of a relative path: a result of `workingDirectory`. */
  readonly workingDirectory: string;
  /** The flag or option with which the user sets each value, if there is one. */
  readonly names: { readonly to: string } & Readonly<Partial<Record<BucketOption | 'credentials', string>>>;
  readonly ErrorClass: new (message: string) => Error;
}

type BucketOption = Exclude<keyof DestinationOptions, 'to' | 'credentials'>;

/** Environment variables for each option. The first that is set applies. */
const VARIABLES: Readonly<Record<BucketOption, readonly string[]>> = {
  endpoint: ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'],
  region: ['AWS_REGION', 'AWS_DEFAULT_REGION'],
  accessKeyId: ['AWS_ACCESS_KEY_ID'],
  secretAccessKey: ['AWS_SECRET_ACCESS_KEY'],
  sessionToken: ['AWS_SESSION_TOKEN'],
};
const KEYS = ['accessKeyId', 'secretAccessKey', 'sessionToken'] as const;
const BUCKET_OPTIONS = ['endpoint', 'region', 'credentials', ...KEYS] as const;
const DEFAULT_REGION = 'us-east-1';
const BUCKET_URL = /^s3:\/\/([a-z0-9][\w.-]{1,253}[a-z0-9])(?:\/(.*))?$/is;
/** Bucket names that can be part of a host name covered by AWS's certificates. */
const HOST_LABEL = /^[a-z0-9-]{3,63}$/;
/** The domains of AWS's other partitions, by the start of their regions' names. */
const AWS_DOMAINS: Readonly<Record<string, string>> = {
  'cn-': 'amazonaws.com.cn',
  'eusc-': 'amazonaws.eu',
  'eu-isoe-': 'cloud.adc-e.uk',
  'us-iso-': 'c2s.ic.gov',
  'us-isob-': 'sc2s.sgov.gov',
  'us-isof-': 'csp.hci.ic.gov',
};

/**
 * Validates the options, and returns the destination's settings. No error quotes a URL or a credential, because a
 * mistyped value may contain a secret.
 */
export function resolveDestination(options: DestinationOptions, source: OptionSource): DestinationSettings {
  const { to } = options;
  const { names, ErrorClass } = source;
  const url = describeUrl(to);
  if (url?.toLowerCase() === 's3://…') return resolveBucket(options, source);
  if (url !== null || to.trim() === '')
    throw new ErrorClass(`${names.to} must be a directory or s3://BUCKET/PREFIX: got ${url ?? 'an empty string'}`);
  const option = BUCKET_OPTIONS.find((name) => options[name] !== undefined);
  if (option !== undefined)
    throw new ErrorClass(`${names[option]} is for a bucket, but ${names.to} is a directory: write s3://BUCKET/PREFIX`);
  return { kind: 'directory', path: absolutePath(to, source.workingDirectory), name: withoutCredentials(to) };
}

function resolveBucket(options: DestinationOptions, source: OptionSource): BucketSettings {
  const { bucket, folders } = parseBucketUrl(options.to.trim(), source);
  // An empty endpoint, as from an unset variable, would send the backup to AWS.
  const empty = (['endpoint', 'region'] as const).find((name) => options[name]?.trim() === '');
  if (empty !== undefined)
    throw new source.ErrorClass(`${source.names[empty]} must not be empty: give a value, or leave it out`);
  const region = lookUp('region', options, source);
  if (region !== null && !/^[\w-]+$/.test(region.value))
    throw new source.ErrorClass(`${region.from} must be the name of a region, such as eu-west-1`);
  const regionName = region?.value ?? DEFAULT_REGION;
  const endpoint = lookUp('endpoint', options, source);
  const url = endpoint === null ? urlAtAws(bucket, regionName) : `${parseEndpoint(endpoint, source)}/${bucket}`;
  const isGoogle = /\.googleapis\.com\.?$/.test(URL.parse(url)?.hostname ?? '');
  return {
    kind: 'bucket',
    name: `s3://${[bucket, ...folders].join('/')}`,
    url,
    prefix: folders.map((folder) => `${folder}/`).join(''),
    dialect: isGoogle ? 'google' : 's3',
    region: isGoogle ? 'auto' : regionName,
    credentials: resolveCredentials(options, source),
  };
}

function parseBucketUrl(url: string, source: OptionSource): { bucket: string; folders: string[] } {
  const { names, ErrorClass } = source;
  // A secret key may contain slashes, so also look for credentials beyond the first slash.
  if (/^s3:\/+([^/]*@|[^/]*:.*@)/is.test(url) || url.includes('?'))
    throw new ErrorClass(`${names.to} must not contain credentials or a query: ${howToGiveCredentials(source)}`);
  const [, bucket, prefix = ''] = BUCKET_URL.exec(url) ?? [];
  if (bucket === undefined) {
    const server = `For a server other than AWS, set ${names.endpoint} or AWS_ENDPOINT_URL`;
    throw new ErrorClass(`${names.to} must be s3://BUCKET/PREFIX, with the name of a bucket. ${server}`);
  }
  const folders = prefix.split('/').filter((folder) => folder !== '');
  if (folders.some((folder) => /^\.\.?$|\p{Cc}|\p{Cs}/u.test(folder)))
    throw new ErrorClass(`the prefix in ${names.to} must not contain ".", ".." or control characters`);
  return { bucket, folders };
}

/** Returns whether the bucket is at AWS, and so needs no endpoint setting. */
export function isAtAws({ url, region }: BucketSettings): boolean {
  return url.includes(`.${awsDomainOf(region)}`);
}

function awsDomainOf(region: string): string {
  return Object.entries(AWS_DOMAINS).find(([start]) => region.startsWith(start))?.[1] ?? 'amazonaws.com';
}

function urlAtAws(bucket: string, region: string): string {
  const host = `s3.${region}.${awsDomainOf(region)}`;
  return HOST_LABEL.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`;
}

function parseEndpoint({ value, from }: Found, source: OptionSource): string {
  if (value.includes('@') || value.includes('?'))
    throw new source.ErrorClass(`${from} must not contain credentials or a query: ${howToGiveCredentials(source)}`);
  const url = URL.parse(value);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new source.ErrorClass(`${from} must be a URL that starts with https:// or http://`);
  return url.origin + url.pathname.replace(/\/+$/, '');
}

/**
 * Resolves the credentials, all from one source, because a key from the options never matches a token from the
 * environment.
 */
function resolveCredentials(options: DestinationOptions, source: OptionSource): BucketSettings['credentials'] {
  const { names, ErrorClass } = source;
  const keyOption = KEYS.find((name) => options[name] !== undefined);
  if (options.credentials !== undefined) {
    if (keyOption !== undefined)
      throw new ErrorClass(`${names.credentials} cannot be combined with ${names[keyOption]}: give only one`);
    return toCredentialsSource(options.credentials, names.credentials ?? 'credentials');
  }
  const [accessKeyId, secretAccessKey, sessionToken] = KEYS.map((name) => {
    const found = lookUp(name, options, keyOption === undefined ? source : { ...source, env: {} });
    if (found !== null && !PRINTABLE_LINE.test(found.value))
      throw new ErrorClass(`${found.from} must be one line of printable ASCII characters`);
    return found?.value;
  });
  if (accessKeyId !== undefined && secretAccessKey !== undefined) return { accessKeyId, secretAccessKey, sessionToken };
  const remedy = `${howToGiveCredentials(source)}. For a role or a profile in ~/.aws, use ${names.credentials}`;
  throw new ErrorClass(`a bucket needs an access key and its secret: ${remedy}`);
}

function howToGiveCredentials({ names: { accessKeyId, secretAccessKey } }: OptionSource): string {
  const options = accessKeyId === undefined ? '' : `, or both ${accessKeyId} and ${secretAccessKey}`;
  return `set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY${options}`;
}

interface Found {
  readonly value: string;
  /** The option, flag or variable that has the value. */
  readonly from: string;
}

/**
 * Looks up a setting in the options and then in the environment. Empty values are ignored. Values are trimmed, because
 * secret files often end with a line break.
 */
function lookUp(option: BucketOption, options: DestinationOptions, { env, names }: OptionSource): Found | null {
  const candidates = [
    { value: options[option], from: names[option] ?? option },
    ...VARIABLES[option].map((variable) => ({ value: env[variable], from: variable })),
  ];
  for (const { value, from } of candidates) if (value?.trim()) return { value: value.trim(), from };
  return null;
}
