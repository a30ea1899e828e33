import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { entries, servedCollections, stdin, usersOf } from './served-collections.fixture.ts';

const { store, cli } = await servedCollections();
const users = usersOf(store);
const ownerOf = async (email) => (await users.index('email').get(email))?.key;
const NOT_JSON = /^coterie: cannot read standard input: it is not JSON: convert CSV .*\n$/;
const problemsIn = (stderr) =>
  stderr
    .trimEnd()
    .split('\n')
    .map((text) => JSON.parse(text))
    .map(({ line, code }) => [line, code]);

test('an import maintains the indexes, names each line that it refuses, and writes the others', async () => {
  await users.put('u1', { email: 'taken' });
  const lines = [
    '{"key":"u2","value":{"email":"b","team":"red"}}',
    '',
    '{"key":"u3","value":{"email":"taken"}}',
    '{"key":"u4","value":{"email":"b"}}',
    '{"key":"u1","value":{"email":"new"}}',
    '{"key":"u2","value":{"email":"c"}}',
    '{"key":"u5","value":{"email":"d"}',
    '{"key":"u6","value":{"email":"e","team":{}}}',
    '{"key":"u7","value":{"email":"caf\xe9"}}',
    `{"key":"u8","value":"${'x'.repeat(1_600_000)}"}`,
    '{"key":"u9","value":{"email":"f"},"expiresAt":"2001-01-01T00:00:00Z"}',
    '{"key":"u10","value":{"email":"g","team":"red"}}',
  ];
  const input = stdin(Buffer.from(lines.join('\r\n'), 'latin1'));
  const { code, stdout, stderr } = await cli('collection import users/ --json', input);
  assert.deepEqual(problemsIn(stderr), [
    [3, 'uniqueViolation'],
    [4, 'uniqueViolation'],
    [5, 'exists'],
    [6, 'duplicateKey'],
    [7, 'malformed'],
    [8, 'notIndexable'],
    [9, 'malformed'],
    [10, 'tooLarge'],
  ]);
  assert.deepEqual(
    [code, JSON.parse(stdout)],
    [1, { imported: 2, overwritten: 0, unchanged: 0, expired: 1, refused: 8 }],
  );
  assert.deepEqual([await ownerOf('taken'), await ownerOf('b'), await users.count()], ['u1', 'u2', 3]);
  assert.equal(await users.index('team').count({ where: { team: 'red' } }), 2);
});

test('--overwrite replaces values, index rows and TTLs', async () => {
  await users.put('u1', { email: 'a' });
  await users.put('u2', { email: 'b' }, { ttlMs: 3_600_000 });
  const input = entries(['u1', { email: 'y' }], ['u2', { email: 'b' }], ['u3', { email: 'a' }]);
  const { code, stdout } = await cli('collection import users/ --overwrite', input);
  assert.deepEqual([code, stdout], [0, 'imported 3 entries, 2 of them over an existing one\n']);
  assert.deepEqual(await Promise.all(['a', 'b', 'y'].map(ownerOf)), ['u3', 'u2', 'u1']);
  assert.equal(await store.count({ prefix: '_coterie/index/users%2F/v1/' }), 3);
  assert.equal((await store.get('users/u2')).lease, 0n);
});

test('a duplicate key is rejected with both line numbers, on every run and with --overwrite', async () => {
  const between = Array.from({ length: 20 }, (_, at) => [`k${at}`, at] as const);
  const input = entries(['7', 'first'], ['7', 'first'], ...between, ['7', 'last']);
  for (const flags of [' --overwrite', ' --overwrite', '']) {
    const { code, stderr } = await cli(`collection import a/${flags}`, input);
    assert.match(stderr, /^coterie: line 2 .*duplicate key '7', which line 1 .*\ncoterie: line 23 .* line 1 .*\n$/);
    const { valueText, version } = await store.get('a/7');
    assert.deepEqual([code, valueText, version], [1, '"first"', 1]);
  }
});

test('an interrupted import reports its progress, and a rerun writes only the rest, in batches', async () => {
  await users.index('email').build();
  const pairs = Array.from({ length: 900 }, (_, at) => [`u${at}`, { email: `${at}@a`, team: 'red' }] as const);
  const pipe = new PassThrough();
  entries(...pairs.slice(0, 5))
    .inputChunks()
    .pipe(pipe, { end: false });
  const stop = Promise.withResolvers<void>();
  const progress = () => stop.resolve();
  const first = await cli('collection import users/', {
    inputChunks: () => pipe,
    progress,
    interrupted: () => stop.promise,
  });
  assert.match(first.stderr, /stopped after line 5 \(imported 5 entries\).*\ncoterie: interrupted/);
  assert.equal(first.code, 1);
  const { revision } = await store.put('before', '');
  const second = await cli('collection import users/', entries(...pairs));
  assert.deepEqual(second, { code: 0, stdout: 'imported 895 entries, 5 unchanged\n', stderr: '' });
  assert.ok((await store.put('after', '')).revision - revision < 20);
  assert.equal(await users.index('team').count({ where: { team: 'red' } }), 900);
});

test('an import maintains an index that is added while it runs', async () => {
  const pipe = new PassThrough();
  const importing = cli('collection import users/', { inputChunks: () => pipe });
  pipe.write('{"key":"u1","value":{"email":"a"}}\n');
  await until(
    async () => (await store.get('users/u1')) ?? undefined,
    () => 'the first line',
  );
  await users.index('email').build();
  pipe.end('{"key":"u2","value":{"email":"b"}}\n{"key":"u3","value":{"email":"a"}}\n');
  assert.match(
    (await importing).stderr,
    /^coterie: line 3 of standard input: .*'u3' would have the same email as 'u1'\n$/,
  );
  assert.equal(await ownerOf('b'), 'u2');
});

test('import rejects keys that belong to a queue or to another indexed collection', async () => {
  await users.index('email').build();
  await usersOf(store.namespace('t1/')).index('email').build();
  const input = entries(['users/u1', {}], ['queue/mail/x', 1], ['', 1], ['notes/1', 1]);
  const { stderr } = await cli('collection import  --json', input);
  assert.deepEqual(
    problemsIn(stderr),
    [1, 2, 3].map((line) => [line, 'foreignKey']),
  );
  const outside = await cli('collection import t1/users/', entries(['u1', {}]));
  assert.match(outside.stderr, /belongs to the indexed collection 'users\/' in the namespace 't1\/'/);
  assert.deepEqual([await users.count(), await store.count({ prefix: 't1/users/' })], [0, 0]);
  assert.match((await cli('collection import notes', entries(['2', 1]))).stderr, /did you mean 'notes\/'\?/);
});

test('a file of another format is a usage error, and nothing is imported', async () => {
  for (const [text, why] of [
    ['\n[\n{"key":"a","value":1}\n]', /line 2 starts an array: .*jq -c '\.\[\]'/],
    ['{\n  "key": "a",\n  "value": 1\n}', /line 1 starts an object of several lines/],
    ['key,value\n'.repeat(1_000), NOT_JSON],
    ['\ufeffkey;value\r\n1;"{""a"":1}"\r\n', NOT_JSON],
    ['key\tvalue', NOT_JSON],
    ['{no JSON\n'.repeat(1_000), /^(coterie: line .*\n){10}coterie: standard input must be JSON Lines/],
  ] as const) {
    const { code, stderr } = await cli('collection import a/', stdin(text));
    assert.match(stderr, why);
    assert.equal(code, 2);
  }
  assert.match((await cli('collection import a/', stdin('\n'))).stderr, /warning: standard input is empty/);
  assert.match((await cli('collection import a/ missing.jsonl')).stderr, /cannot read 'missing.jsonl': ENOENT/);
  assert.match((await cli('collection import a/')).stderr, /standard input is a terminal/);
  assert.match((await cli('collection import a/ one two')).stderr, /takes PREFIX and FILE: unexpected 'two'/);
  assert.equal(await store.count({ prefix: '' }), 0);
});

test('--entries-per-second makes the batches smaller, and must be positive', async () => {
  const input = () => stdin(Buffer.from('{"key":"a","value":1}\n{"key":"b","value":2}\n'));
  assert.equal((await cli('collection import paced/ --entries-per-second 0', input())).code, 2);
  await cli('collection import paced/ --entries-per-second 50', input());
  const [a, b] = await store.getMany(['paced/a', 'paced/b']);
  assert.ok(a.modRevision < b.modRevision);
});
