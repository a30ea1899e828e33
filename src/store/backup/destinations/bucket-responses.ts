/** Reads the responses of an S3 server. Its error texts are never passed on, because they may quote credentials. */
import { isError } from '../../../kernel/realms.ts';
import type { HttpResponse } from './http.ts';

const CHECK_ENDPOINT = 'Check the endpoint, and that its server runs';
const CHECK_REGION = 'Check the region';
const CHECK_KEYS = 'Check the access key, its secret and the session token';
const RENEW =
  'The temporary credentials have expired. Only those from the option backup.credentials or from --aws-credentials are renewed';
/**
 * Error code of R2's bucket lock, which refuses to overwrite or delete an object before it evaluates any precondition.
 */
const LOCKED = 'ObjectLockedByBucketPolicy';
const ADVICE: ReadonlyMap<string, string> = new Map([
  ['NoSuchBucket', 'Create the bucket, or check its name and the endpoint'],
  ['AccessDenied', 'Check that the access key may list the bucket, and get, put and delete its objects'],
  ['InvalidAccessKeyId', CHECK_KEYS],
  ['SignatureDoesNotMatch', CHECK_KEYS],
  ['InvalidToken', CHECK_KEYS],
  ['InvalidSecurity', CHECK_KEYS],
  ['ExpiredToken', RENEW],
  ['TokenRefreshRequired', RENEW],
  [LOCKED, "Check the bucket's lock rules, which must end before the backup's retention does"],
  ['RequestTimeTooSkewed', "Set this machine's clock"],
  ['PermanentRedirect', CHECK_REGION],
  ['TemporaryRedirect', CHECK_REGION],
  ['AuthorizationHeaderMalformed', CHECK_REGION],
  ['IllegalLocationConstraintException', CHECK_REGION],
]);
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

export interface ListingPage {
  /** Names of the objects and folders, without the prefix. */
  readonly names: readonly string[];
  /** Continuation token for the next page, or null on the last page. */
  readonly nextToken: string | null;
}

/**
 * Parses one page of a listing. Returns null unless it is complete and valid, so that another web server's response is
 * not mistaken for an empty bucket.
 */
export function parseListing({ status, body }: HttpResponse, prefix: string): ListingPage | null {
  const xml = body.toString();
  if (status !== 200 || !xml.includes('</ListBucketResult>')) return null;
  const folders = contentsOf(xml, 'CommonPrefixes').flatMap((element) => textsOf(element, 'Prefix'));
  const keys = [...textsOf(xml, 'Key'), ...folders];
  if (!keys.every((key) => key.startsWith(prefix))) return null;
  // Some tools represent a folder by an empty object whose key is the prefix.
  const names = keys.map((key) => key.slice(prefix.length).replace(/\/$/, '')).filter((name) => name !== '');
  if (textsOf(xml, 'IsTruncated')[0] !== 'true') return { names, nextToken: null };
  const [nextToken] = textsOf(xml, 'NextContinuationToken');
  return nextToken ? { names, nextToken } : null;
}

/** Returns S3's error code, such as `NoSuchKey` or `KMS.DisabledException`, or null if the response has none. */
export function errorCodeOf({ status, body }: HttpResponse): string | null {
  const [code = ''] = status < 300 ? [] : textsOf(body.toString(), 'Code');
  return /^[A-Za-z][A-Za-z\d.]{2,60}$/.test(code) ? code : null;
}

/**
 * Returns whether a response is retryable. S3 responds with 409 while another request changes the same key, and with
 * 400 if a body has arrived too slowly.
 */
export function isTransient(response: HttpResponse): boolean {
  const { status } = response;
  if (status >= 500) return !isNotImplemented(response);
  if (status === 409) return !isLocked(response);
  return status === 408 || status === 429 || errorCodeOf(response) === 'RequestTimeout';
}

export function isLocked(response: HttpResponse): boolean {
  return errorCodeOf(response) === LOCKED;
}

export function isNotImplemented(response: HttpResponse): boolean {
  return response.status === 501 || errorCodeOf(response) === 'NotImplemented';
}

/**
 * Returns whether a response may mean expired credentials. Servers report that in different ways, and some only deny
 * access.
 */
export function mayRefuseCredentials(response: HttpResponse): boolean {
  return response.status === 401 || response.status === 403 || /Token/.test(errorCodeOf(response) ?? '');
}

export function describeRefusal(response: HttpResponse): string {
  const code = errorCodeOf(response);
  const responded = `the server responded with ${response.status}${code === null ? '' : ` ${code}`}`;
  if (response.status >= 500 || response.status === 429) return `${responded}. Check the server's health`;
  if (code === null) return `${responded}, but not as S3 does. Check the endpoint`;
  const advice = ADVICE.get(code) ?? "Check the bucket's settings";
  const region = String(response.headers['x-amz-bucket-region'] ?? '');
  const isRegionKnown = advice === CHECK_REGION && /^[a-z0-9-]{1,30}$/.test(region);
  return `${responded}. ${advice}${isRegionKnown ? `: the bucket is in ${region}` : ''}`;
}

/** Returns an explanation for a request that got no response. */
export function describeFailure(error: unknown): string {
  const code = isError(error) && 'code' in error ? String(error.code) : 'unknown error';
  if (code === 'ETIMEDOUT') return `the server does not respond. ${CHECK_ENDPOINT}`;
  if (code === 'EPROTO') return 'the server does not speak TLS. Check whether the endpoint must start with http://';
  if (/CERT|_SIGNATURE/.test(code))
    return `the server's certificate is not trusted (${code}). For a private CA, set NODE_EXTRA_CA_CERTS`;
  return `the connection failed (${code}). ${CHECK_ENDPOINT}`;
}

/**
 * Returns the contents of all XML elements with this name. A regular expression suffices, because these elements have
 * no attributes and are never nested.
 */
function contentsOf(xml: string, element: string): string[] {
  return Array.from(xml.matchAll(new RegExp(`<${element}>(.*?)</${element}>`, 'gs')), ([, content = '']) => content);
}

function textsOf(xml: string, element: string): string[] {
  return contentsOf(xml, element).map((text) => text.replace(/&(#x[\da-f]{1,5}|#\d{1,6}|[a-z]+);/gi, decodeEntity));
}

function decodeEntity(entity: string, name: string): string {
  return name.startsWith('#') ? String.fromCodePoint(Number(`0${name.slice(1)}`)) : (ENTITIES[name] ?? entity);
}
