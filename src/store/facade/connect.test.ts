import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { serveMember } from '../server/served.fixture.ts';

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
