/** What differs between S3 and the XML API of Google Cloud Storage: how a request is signed, and made conditional. */
import { hash } from 'node:crypto';
import type { Credentials } from './credentials.ts';
import type { HttpRequest } from './http.ts';
import type { BucketSettings } from './settings.ts';
import { authorize } from './signature.ts';

/** Google ignores `If-None-Match` in a write, and refuses a request with both `x-goog` and `x-amz` headers. */
const DIALECTS = {
  s3: { scheme: 'AWS4', service: 's3', prefix: 'x-amz', ifAbsent: { 'if-none-match': '*' } },
  google: { scheme: 'GOOG4', service: 'storage', prefix: 'x-goog', ifAbsent: { 'x-goog-if-generation-match': '0' } },
} as const;

/** Returns the signed request, ready to send. Every PUT gets the precondition that its object does not exist. */
export function signRequest(
  request: HttpRequest,
  { dialect, region }: BucketSettings,
  credentials: Credentials,
): HttpRequest {
  const { method, url, body } = request;
  const { scheme, service, prefix, ifAbsent } = DIALECTS[dialect];
  const { sessionToken } = credentials;
  const bodyHash = hash('sha256', body ?? '');
  const timestamp = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const headers = {
    ...request.headers,
    ...(method === 'PUT' && ifAbsent),
    host: url.host,
    [`${prefix}-date`]: timestamp,
    [`${prefix}-content-sha256`]: bodyHash,
    ...(dialect === 's3' && sessionToken !== undefined && { 'x-amz-security-token': sessionToken }),
  };
  const signed = { method, target: url.pathname + url.search, headers, bodyHash, timestamp };
  const authorization = authorize(signed, { scheme, region, service }, credentials);
  return { ...request, headers: { ...headers, authorization } };
}
