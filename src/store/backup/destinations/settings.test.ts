import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isAtAws, resolveDestination } from './settings.ts';

const KEYS = { AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'hunter2\n' };
const names = {
  to: 'to',
  endpoint: 'endpoint',
  region: 'region',
  credentials: 'credentials',
  sessionToken: 'sessionToken',
};
const resolve = (options, env: object = KEYS) =>
  resolveDestination(options, { env, workingDirectory: process.cwd(), names, ErrorClass: TypeError });

test('the endpoint defaults to AWS, unless an option or an environment variable sets another', () => {
  const urlOf = (options, env = {}) => resolve({ to: 's3://shop', ...options }, { ...KEYS, ...env }).url;
  assert.equal(urlOf({}), 'https://shop.s3.us-east-1.amazonaws.com');
  assert.equal(urlOf({ to: 's3://a.b' }, { AWS_DEFAULT_REGION: 'eu-1' }), 'https://s3.eu-1.amazonaws.com/a.b');
  assert.equal(urlOf({ region: 'cn-north-1' }), 'https://shop.s3.cn-north-1.amazonaws.com.cn');
  assert.equal(urlOf({ region: 'eusc-de-east-1' }), 'https://shop.s3.eusc-de-east-1.amazonaws.eu');
  assert.equal(urlOf({ region: 'us-isob-east-1' }), 'https://shop.s3.us-isob-east-1.sc2s.sgov.gov');
  assert(isAtAws(resolve({ to: 's3://shop', region: 'eusc-de-east-1' })));
  assert(!isAtAws(resolve({ to: 's3://shop', endpoint: 'http://option' })));
  const general = { AWS_ENDPOINT_URL: 'http://general:9000/' };
  const both = { ...general, AWS_ENDPOINT_URL_S3: 'https://special/path' };
  assert.equal(urlOf({}, general), 'http://general:9000/shop');
  assert.equal(urlOf({}, both), 'https://special/path/shop');
  assert.equal(urlOf({ endpoint: 'http://option' }, both), 'http://option/shop');
});

test("Google's request dialect is used only for Google's endpoints", () => {
  const dialectOf = (endpoint) => resolve({ to: 's3://shop', endpoint }).dialect;
  assert.equal(dialectOf('https://storage.googleapis.com'), 'google');
  assert.equal(dialectOf('https://storage.europe-west3.rep.googleapis.com/'), 'google');
  assert.equal(dialectOf('https://storage.googleapis.com.example/storage.googleapis.com'), 's3');
  assert.equal(dialectOf(undefined), 's3');
});

test('extra slashes in a prefix name the same destination', () => {
  const { name, prefix } = resolve({ to: 's3://shop//a/b/' });
  assert.deepEqual([name, prefix], ['s3://shop/a/b', 'a/b/']);
  assert.equal(resolve({ to: 's3://shop/' }).prefix, '');
});

test('credentials come from the options or from the environment, and are never mixed', () => {
  const env = { ...KEYS, AWS_SESSION_TOKEN: 'token' };
  const credentials = ({ credentials: { accessKeyId, secretAccessKey, sessionToken } }) => [
    accessKeyId,
    secretAccessKey,
    sessionToken,
  ];
  assert.deepEqual(credentials(resolve({ to: 's3://shop' }, env)), ['key', 'hunter2', 'token']);
  const options = { to: 's3://shop', accessKeyId: 'a', secretAccessKey: 'b' };
  assert.deepEqual(credentials(resolve(options, env)), ['a', 'b', undefined]);
  assert.throws(() => resolve({ to: 's3://shop', accessKeyId: 'a' }, env), /needs an access key and its secret/);
  assert.throws(() => resolve({ to: 's3://shop' }, {}), /set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY/);
});

test('an invalid destination is refused without echoing it in the error', () => {
  for (const [options, expected] of [
    [{ to: 's3://key:hunter2@shop/a' }, /must not contain credentials/],
    [{ to: 's3://key:a/hunter2@shop/a' }, /must not contain credentials/],
    [{ to: 's3://shop/a?secret=hunter2' }, /must not contain credentials/],
    [{ to: 's3://hunter2:9000/shop' }, /with the name of a bucket/],
    [{ to: 's3:/shop/hunter2' }, /with the name of a bucket/],
    [{ to: 's3://shop/../hunter2' }, /must not contain "\."/],
    [{ to: 'https://key:hunter2@host/shop' }, /must be a directory or s3:\/\/BUCKET\/PREFIX: got https:\/\/…/],
    [{ to: '' }, /got an empty string/],
    [{ to: 's3://shop', endpoint: 'https://key:hunter2@host' }, /endpoint must not contain credentials/],
    [{ to: 's3://shop', endpoint: 'hunter2:9000' }, /endpoint must be a URL/],
    [{ to: 's3://shop', region: 'hunter2/' }, /region must be the name of a region/],
    [{ to: 's3://shop', accessKeyId: 'a\nhunter2', secretAccessKey: 'b' }, /must be one line/],
    [{ to: 'shop/backups', region: 'hunter2' }, /region is for a bucket/],
    [{ to: 'shop/backups', credentials: () => {} }, /credentials is for a bucket/],
    [
      { to: 's3://shop', credentials: () => {}, sessionToken: 'hunter2' },
      /credentials cannot be combined with sessionToken/,
    ],
  ] as const) {
    assert.throws(
      () => resolve(options),
      ({ message }: Error) => expected.test(message) && !message.includes('hunter2'),
      options.to,
    );
  }
});
