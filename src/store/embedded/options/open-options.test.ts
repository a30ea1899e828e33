import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';
import { open } from '../open.ts';

const instance = (address = '127.0.0.1:1') => ({ name: 'a', cluster: { a: address } });
const BUCKET = { to: 's3://bucket/shop', accessKeyId: 'id', secretAccessKey: 'hunter2' };

test('open() refuses unknown, mistyped and contradictory options, shows no secret, and creates nothing', async (t) => {
  const parent = temporaryDirectory(t);
  // A call that passes the checks by mistake must not go on to contact anything.
  const signal = AbortSignal.abort(new Error('the options were accepted'));
  for (const [options, message] of [
    [{ backups: { to: './b' } }, /open\(\) has no option "backups". Valid options: .*backup/],
    [{ tls: true }, /no option "tls"/],
    [{ insecure: 'false' }, /"insecure" of open\(\) must be true or false/],
    [{ allowAnonymous: 'false' }, /"allowAnonymous" of open\(\) must be true or false/],
    [{ allowedHosts: null }, /allowedHosts must list/],
    [{ cert: '' }, /"cert" must be a path/],
    [{ ca: null }, /"ca" must be a path/],
    [{ user: 'ann' }, /user and password must both be strings/],
    [{ backup: { to: './b', retention: '7d' } }, /"backup" has no option "retention"/],
    [{ backup: { ...BUCKET, credentials: 'id:hunter2' } }, /takes a function as "credentials"/],
    [{ backup: '' }, /backup must be false, or an object/],
    [{ console: { port: 0, writes: true } }, /"console" has no option "writes"/],
    [{ ...instance(), console: { host: '127.0.0.1', allowWrites: true } }, /also set console.port/],
    [{ metrics: { port: 1, path: '/m' } }, /"metrics" has no option "path"/],
    [{ keepHistory: { revisions: 5, days: 30 } }, /"keepHistory" has no option "days"/],
    [{ ...instance(), name: 'A' }, /name must be one of the names in "cluster" \(a\): got 'A'.*connect\(\)/],
    [{ ...instance(), name: undefined }, /name must be one of the names in "cluster" \(a\): got undefined/],
    ...[null, '', 'a=127.0.0.1:1', [], {}].map((cluster) => [{ name: 'a', cluster }, /cluster must be an object/]),
    [instance('https://127.0.0.1:1'), /no certificate is set/],
    [{ ...instance(), listen: 'https://127.0.0.1:1' }, /no certificate is set/],
    [{ ...instance(), listen: '' }, /must be host:port/],
    [{ ...instance('http://127.0.0.1:1'), cert: 'a.pem' }, /starts with http:.*"cert" asks for TLS/],
    [{ name: 'a', cluster: { a: 'http://127.0.0.1:1', b: 'https://127.0.0.1:2' } }, /an https:\/\/ address asks/],
  ]) {
    await assert.rejects(open(join(parent, 'data'), { ...options, signal }), (error) => {
      assert.match(error.message, message);
      assert.doesNotMatch(error.message, /hunter2/);
      return error.code === 'invalidArgument';
    });
  }
  assert.deepEqual(readdirSync(parent), []);
});

test('an option that is undefined, or that this kind of store does not use, is accepted silently', async (t) => {
  const warnings = collectWarnings(t);
  const unset = { backup: undefined, cluster: undefined, console: undefined, ca: undefined, shared: undefined };
  await (
    await open(':memory:', { ...unset, listen: '127.0.0.1:1', reads: 'quorum', user: 'a', password: 'b' })
  ).close();
  assert.deepEqual(warnings, []);
});
