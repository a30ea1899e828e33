import assert from 'node:assert/strict';
import { readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { op } from '../../../exports/coterie.ts';
import { OutputError } from '../../output/stdout.ts';
import { servedCollections, stdin, usersOf } from './served-collections.fixture.ts';

const { store, cli } = await servedCollections();
const directory = temporaryDirectory();

const HOUR_MS = 3_600_000;

async function contentsOf(prefix) {
  const kvs = await Array.fromAsync(store.range({ prefix }));
  return kvs.map(({ key, valueText }) => [Buffer.from(key.subarray(prefix.length)).toString('hex'), valueText]);
}

test('odd keys and values survive an export and an import exactly', async () => {
  const keys = ['', ' a\r\n"b\\/\0', '\ufeffé😀\u2028', '__proto__', '12', Buffer.of(0xff, 0)];
  const values = [
    '9007199254740993',
    '{"b":1.0,"2":1e400,"1":-0}',
    '{"a": "\\ud800\u2028", "a": 2}',
    'null',
    '""',
    '[]',
  ];
  for (const [at, key] of keys.entries())
    await store.put(Buffer.concat([Buffer.from('a/'), Buffer.from(key)]), values[at]);
  const file = join(directory, 'odd.jsonl');
  assert.deepEqual(await cli(`collection export a/ ${file}`), { code: 0, stdout: 'exported 6 entries\n', stderr: '' });
  assert.deepEqual(await cli(`collection import b/ ${file}`), { code: 0, stdout: 'imported 6 entries\n', stderr: '' });
  assert.deepEqual(await contentsOf('b/'), await contentsOf('a/'));
  if (process.platform !== 'win32') assert.equal((await stat(file)).mode & 0o777, 0o600);
  await rm(file);
});

test('an exported entry keeps its expiry time, which also applies to its index row and marker', async () => {
  await usersOf(store).put('u1', { email: 'a' }, { ttlMs: HOUR_MS });
  await usersOf(store.namespace('copy/')).index('email').build();
  const { stdout, stderr } = await cli('collection export users/');
  assert.equal(stderr, 'exported 1 entry, 1 of them with a TTL\n');
  assert.ok(Math.abs(Date.parse(JSON.parse(stdout).expiresAt) - Date.now() - HOUR_MS) < HOUR_MS / 5, stdout);
  await cli('collection import users/ --namespace copy/', stdin(stdout));
  const { lease } = await store.get('copy/users/u1');
  const shown = await cli(`lease ttl ${BigInt.asUintN(64, lease).toString(16)} --json`);
  const { ttlSeconds, keys } = JSON.parse(shown.stdout);
  assert.ok(ttlSeconds >= 3_500 && ttlSeconds < 4_600 && keys.length === 3, shown.stdout);
});

test('export names a non-JSON value and fails, and omits locks, queues and indexes', async () => {
  await usersOf(store).put('u1', { email: 'a' });
  await store.queue('mail').add(1);
  await using _lock = await store.lock('users/u1');
  const line = '{"key":"users/u1","value":{"email":"a"}}\n';
  assert.deepEqual(await cli('collection export ').then(({ code, stdout }) => [code, stdout]), [0, line]);
  await store.put('users/text', 'hello');
  const { code, stderr } = await cli('collection export users/ - --json');
  assert.deepEqual(
    stderr
      .trimEnd()
      .split('\n')
      .map((text) => JSON.parse(text)),
    [
      { warning: "'text' is left out, because its value is not JSON" },
      { exported: 1, withTtl: 0, notJson: 1, reserved: 1, isSnapshot: true },
    ],
  );
  assert.equal(code, 1);
  const refused = await cli('collection export queue/mail/');
  assert.deepEqual([refused.code, /reserved for queues: use a backup/.test(refused.stderr)], [2, true]);
});

test('export applies backpressure, reads at one revision, and continues after a compaction', async () => {
  const keys = Array.from({ length: 30 }, (_, at) => `k${10 + at}`);
  for (const key of keys) await store.put(`big/${key}`, JSON.stringify('x'.repeat(100_000)));
  const exportWhile = async (change) => {
    const chunks = [];
    const { code, stderr } = await cli('collection export big/', {
      async write(chunk) {
        if (chunks.push(Buffer.from(chunk)) === 1) await change();
      },
    });
    assert.ok(code === 0 && chunks.every(({ length }) => length < 1_200_000), stderr);
    const lines = Buffer.concat(chunks).toString().trimEnd().split('\n');
    return { stderr, keys: lines.map((line) => JSON.parse(line).key) };
  };
  const rename = (from, to) => store.commit({ success: [op.delete(`big/${from}`), op.put(`big/${to}`, '1')] });
  assert.deepEqual(await exportWhile(() => rename('k39', 'y')), { keys, stderr: 'exported 30 entries\n' });
  const compacted = await exportWhile(async () => store.compact((await rename('y', 'z')).revision));
  assert.deepEqual(compacted.keys, keys.with(-1, 'z'));
  assert.match(compacted.stderr, /warning: the export is not one snapshot/);
});

test('a failed export leaves the existing file intact, and a closed pipe fails the export', async () => {
  await store.put('a/1', '1');
  const file = join(directory, 'kept.jsonl');
  await writeFile(file, 'earlier');
  const { code, stderr } = await cli(`collection export a/ ${file}`, { interrupted: async () => {} });
  assert.deepEqual([code, stderr], [1, 'coterie: interrupted: no file was saved\n']);
  assert.deepEqual([await readdir(directory), await readFile(file, 'utf8')], [['kept.jsonl'], 'earlier']);
  assert.match((await cli(`collection export a/ ${directory}`)).stderr, /cannot write to '.*': EISDIR/);
  const closed = new OutputError(Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }));
  const broken = await cli('collection export a/', { writeChecked: () => Promise.reject(closed) });
  assert.deepEqual([broken.code, broken.stderr], [1, 'coterie: cannot write to standard output: write EPIPE\n']);
});

test('export warns about a namespace without keys, but not about an empty collection', async () => {
  await store.put('acme/other', '1');
  assert.match((await cli('collection export users/ --namespace acne/')).stderr, /the namespace has no keys/);
  assert.equal((await cli('collection export users/ --namespace acme/')).stderr, 'exported 0 entries\n');
});
