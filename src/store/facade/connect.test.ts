import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { serveMember } from '../server/served.fixture.ts';
import { connect } from './connect.ts';

/** Writes and reads a key, then prints the URL of every module that was loaded. */
const PROGRAM = `
import { registerHooks } from 'node:module';
const loaded = [];
registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) });
const { connect } = await import(${JSON.stringify(new URL('../../exports/coterie.ts', import.meta.url).href)});
const store = connect(process.argv[1]);
await store.put('key', 'value');
await store.get('key');
await store.close();
console.log(loaded.join('\\n'));
`;

test('connect() loads neither the server nor the storage engine', async ({ signal }) => {
  await using served = await serveMember();
  const args = ['--input-type=module', '--eval', PROGRAM, served.address];
  const { stdout } = await promisify(execFile)(process.execPath, args, { signal });
  const loaded = stdout.split('\n');
  assert.ok(loaded.some((url) => url.endsWith('/store/client/backends/native.ts')));
  assert.deepEqual(
    loaded.filter((url) => /\/store\/server\/|\/node_modules\/(@lmdb|lmdb)\//.test(url)),
    [],
  );
});

test('connect() refuses options and endpoints that disagree about TLS', () => {
  const [bare, http, https] = ['', 'http://', 'https://'].map((scheme) => `${scheme}127.0.0.1:1`);
  for (const [endpoints, options, message] of [
    [bare, { ssl: true }, /connect\(\) has no option "ssl". Valid options: tls/],
    [bare, { tls: 'true' }, /"tls" of connect\(\) must be true or false/],
    [bare, { tls: { ca: 'ca.pem' } }, /must be true or false/],
    [http, { tls: true }, /starts with http:.*the option "tls" asks for TLS/],
    [[bare, http], { tls: true }, /starts with http:/],
    [[http, https], {}, /starts with http:.*an https:\/\/ address asks for TLS/],
    [https, { tls: false }, /"tls" is false, but an https:\/\/ address asks/],
    ...['ca', 'cert', 'key', 'crl'].flatMap((name) => [
      [http, { [name]: 'file.pem' }, new RegExp(`starts with http:.*"${name}" asks`)],
      [bare, { [name]: 'file.pem', tls: false }, new RegExp(`"tls" is false, but the option "${name}" asks`)],
      ...['', null, false].map((value) => [bare, { [name]: value }, /must be a path, or PEM/]),
    ]),
    [bare, { user: 'ann', password: 1234 }, /got string and number$/],
  ])
    assert.throws(() => connect(endpoints, options), { code: 'invalidArgument', message });
});

test('connect() accepts options and endpoints that agree about TLS', async () => {
  for (const [endpoints, options] of [
    ['http://127.0.0.1:1,127.0.0.1:2', { tls: false, ca: undefined }],
    ['https://127.0.0.1:1,127.0.0.1:2', { tls: undefined, timeoutMs: undefined, discover: undefined }],
    ['https://127.0.0.1:1', { tls: true }],
  ])
    await connect(endpoints, options).close();
});
