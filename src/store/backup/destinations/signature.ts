/**
 * Signature Version 4, as S3 uses it: the path is not normalized, and is encoded once. Google Cloud Storage has the same
 * algorithm under other names. It is synchronous, whereas Web Crypto waits for Node's thread pool.
 *
 * https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_sigv-create-signed-request.html
 * https://cloud.google.com/storage/docs/authentication/signatures
 */
import { createHmac, createSecretKey, hash, type KeyObject } from 'node:crypto';
import { unescape as decode } from 'node:querystring';

export interface RequestToSign {
  readonly method: string;
  /** The path and the query, as they are sent. */
  readonly target: string;
  /** The headers, with names in lower case. All are signed, and `host` must be among them. */
  readonly headers: Readonly<Record<string, string>>;
  /** SHA-256 of the body, in hexadecimal. */
  readonly bodyHash: string;
  /** Request time, such as `20150830T123600Z`. */
  readonly timestamp: string;
}

export interface SigningScope {
  readonly scheme: 'AWS4' | 'GOOG4';
  readonly region: string;
  readonly service: string;
}

interface SigningCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

/**
 * Cache of the last signing key for each set of credentials, with the inputs from which it was derived. Deriving a key
 * takes four HMACs.
 */
const signingKeys = new WeakMap<SigningCredentials, { readonly inputs: string; readonly key: KeyObject }>();

/** Returns the value of the header `authorization`. */
export function authorize(
  { method, target, headers, bodyHash, timestamp }: RequestToSign,
  { scheme, region, service }: SigningScope,
  credentials: SigningCredentials,
): string {
  const [path, query] = splitAt('?', target);
  const sorted = Object.entries(headers).sort(([a], [b]) => compare(a, b));
  const signedHeaders = sorted.map(([name]) => name).join(';');
  const canonicalRequest = [
    method,
    path.split('/').map(canonicalize).join('/'),
    canonicalQuery(query),
    sorted.map(([name, value]) => `${name}:${value.trim().replace(/\s+/g, ' ')}\n`).join(''),
    signedHeaders,
    bodyHash,
  ].join('\n');

  const algorithm = `${scheme}-HMAC-SHA256`;
  const scope = [timestamp.slice(0, 'YYYYMMDD'.length), region, service, `${scheme.toLowerCase()}_request`];
  const stringToSign = [algorithm, timestamp, scope.join('/'), hash('sha256', canonicalRequest)].join('\n');
  const signature = createHmac('sha256', signingKey(credentials, scheme, scope))
    .update(stringToSign)
    .digest('hex');
  return `${algorithm} Credential=${credentials.accessKeyId}/${scope.join('/')}, SignedHeaders=${signedHeaders}, Signature=${signature}`;
}

/** Escapes all but the unreserved characters of RFC 3986. */
export function uriEncode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`);
}

function signingKey(credentials: SigningCredentials, scheme: string, scope: readonly string[]): KeyObject {
  const secret = scheme + credentials.secretAccessKey;
  const inputs = [...scope, secret].join('\n');
  const cached = signingKeys.get(credentials);
  if (cached?.inputs === inputs) return cached.key;
  const key = createSecretKey(scope.reduce(hmac, Buffer.from(secret)));
  signingKeys.set(credentials, { inputs, key });
  return key;
}

function canonicalQuery(query: string): string {
  if (query === '') return '';
  return query
    .split('&')
    .map((parameter) => splitAt('=', parameter))
    .map(([name, value]) => ({ name: canonicalize(name), value: canonicalize(value) }))
    .sort((a, b) => compare(a.name, b.name) || compare(a.value, b.value))
    .map(({ name, value }) => `${name}=${value}`)
    .join('&');
}

function canonicalize(component: string): string {
  return uriEncode(decode(component));
}

function splitAt(separator: string, text: string): readonly [string, string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)];
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
}
