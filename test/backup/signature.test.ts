/** The vectors are AWS's signing test suite, from awslabs/aws-c-auth under Apache-2.0. Their file names the commit. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { test } from 'node:test';
import { AwsV4Signer } from 'aws4fetch';
import { bucketSettings } from '../../src/store/backup/destinations/bucket.fixture.ts';
import { signRequest } from '../../src/store/backup/destinations/dialects.ts';
import { authorize, uriEncode } from '../../src/store/backup/destinations/signature.ts';
import { ROOT } from '../support/paths.ts';

const { cases } = JSON.parse(readFileSync(join(ROOT, 'test/backup/aws-signing-test-suite.json'), 'utf8'));

/** Parses a test vector's HTTP request. Repeated headers are joined with commas, as in HTTP. */
function parseRequest(text: string) {
  const [head = '', body = ''] = text.split('\n\n');
  const [first = '', ...lines] = head.trimEnd().split(/\n(?! )/);
  const [, method, target] = /^(\w+) (.*) HTTP\/1\.1$/.exec(first);
  const headers: Record<string, string> = {};
  for (const line of lines) {
    const [, name, value] = /^([^:]+):(.*)$/s.exec(line);
    const key = name.toLowerCase();
    headers[key] = key in headers ? `${headers[key]},${value}` : value;
  }
  return { method, target, headers, bodyHash: hash('sha256', body) };
}

test("the signer passes each of AWS's test vectors", () => {
  assert.equal(Object.keys(cases).length, 38);
  for (const [name, { context, signedRequest }] of Object.entries(cases)) {
    const request = parseRequest(signedRequest);
    const { authorization, ...headers } = request.headers;
    if (context.omit_session_token) delete headers['x-amz-security-token'];
    // Services other than S3 normalize the path before they sign it.
    const target = context.normalize ? posix.normalize(request.target) : request.target;
    const { access_key_id: accessKeyId, secret_access_key: secretAccessKey } = context.credentials;
    const signed = authorize(
      { ...request, target, headers, timestamp: headers['x-amz-date'] },
      { scheme: 'AWS4', region: context.region, service: context.service },
      { accessKeyId, secretAccessKey },
    );
    assert.equal(signed, authorization, name);
  }
});

test('a request with special characters gets the same signature as from aws4fetch', async () => {
  const credentials = { accessKeyId: 'id', secretAccessKey: 'se/cr+et', sessionToken: 'to ken=' };
  const settings = bucketSettings({ to: 's3://shop', endpoint: 'http://127.0.0.1:9/base', ...credentials });
  const awkward = uriEncode(`a b+c&<d>'(é)*!~%2F#=@😀`);
  for (const resource of [`${awkward}/x`, `?list-type=2&prefix=&continuation-token=${awkward}`]) {
    const url = new URL(`${settings.url}/${resource}`);
    const request = { method: 'PUT', url, headers: {}, body: Buffer.of(1) };
    const { authorization, host: _, ...headers } = signRequest(request, settings, credentials).headers;
    const options = { method: 'PUT', url: url.href, headers, datetime: headers['x-amz-date'], ...credentials };
    const expected = await new AwsV4Signer({ ...options, service: 's3', region: settings.region }).authHeader();
    assert.equal(authorization, expected);
  }
});

test("Google's signature has its own prefix in the key, the scope and the algorithm", () => {
  const [timestamp, bodyHash] = ['20270101T000000Z', hash('sha256', '')];
  const headers = { host: 'storage.googleapis.com', 'x-goog-date': timestamp };
  // Computed with Python's hmac. It is not a vector of Google's.
  const signature = '16ba173d5dc6a3afd1b4762f2f9efcf6b9e337223b26716453a3a725ff62ad8f';
  assert.equal(
    authorize(
      { method: 'GET', target: '/shop/a', headers, bodyHash, timestamp },
      { scheme: 'GOOG4', region: 'auto', service: 'storage' },
      { accessKeyId: 'id', secretAccessKey: 'secret' },
    ),
    `GOOG4-HMAC-SHA256 Credential=id/20270101/auto/storage/goog4_request, SignedHeaders=host;x-goog-date, Signature=${signature}`,
  );
});

test('a cached signing key is not used for another secret, date, region, service or scheme', () => {
  const credentials = { accessKeyId: 'id', secretAccessKey: 'secret' };
  const request = { method: 'GET', target: '/', headers: { host: 'a' }, bodyHash: '', timestamp: '20270101T235959Z' };
  const scope = { scheme: 'AWS4', region: 'a', service: 's3' };
  for (const [object, change] of [
    [credentials, { secretAccessKey: 'other' }],
    [request, { timestamp: '20270102T000000Z' }],
    [scope, { region: 'b' }],
    [scope, { service: 'storage' }],
    [scope, { scheme: 'GOOG4' }],
  ]) {
    authorize(request, scope, credentials);
    Object.assign(object, change);
    assert.equal(authorize(request, scope, credentials), authorize(request, scope, { ...credentials }));
  }
});
