// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { refusedForms, savedForms } from '../../../runtimes/host/encodings.fixture.ts';
import { LINE_BYTES_MAX } from '../../input/line-batches.ts';
import { servedCollections, stdin, usersOf } from './served-collections.fixture.ts';

const { store, cli } = await servedCollections();
const IMPORT = 'collection import users/ --key-field _id';
const DOCUMENTS = [
  { _id: 'a', email: 'é"},{[\\', tags: [{ _id: 'nested' }, []] },
  { _id: 'b', email: '{"$oid":"text"}', expiresAt: '2001-01-01T00:00:00Z' },
];
const compact = DOCUMENTS.map((document) => JSON.stringify(document));
const pretty = DOCUMENTS.map((document) => JSON.stringify(document, null, '\t'));
const LAYOUTS = [compact.join('\n'), `${pretty.join('\n')}\n`, `[${compact}]\n`, `[${pretty.join(',\n')}]\n\n`];

const stored = (field: 'keyText' | 'valueText') =>
  Array.fromAsync(store.range({ prefix: 'users/' }), (kv) => kv[field]);

test("each of mongoexport's layouts gives the same entries, however it is saved and chunked", async () => {
  for (const layout of LAYOUTS) {
    for (const [, bytes] of savedForms(`\n${layout}`)) {
      await store.delete({ prefix: 'users/' });
      const inputChunks = () => Readable.from([...bytes].map((byte) => Buffer.of(byte)));
      assert.deepEqual(await cli(IMPORT, { inputChunks }), { code: 0, stdout: 'imported 2 entries\n', stderr: '' });
      assert.deepEqual(await stored('valueText'), compact);
    }
  }
});

test('another encoding or an archive is refused in one sentence, and nothing is imported', async () => {
  const entryLines = '{"key":"a","value":1}\n{"key":"b","value":2}\n';
  for (const [command, text] of [['collection import users/', entryLines], ...LAYOUTS.map((each) => [IMPORT, each])]) {
    for (const [name, bytes] of refusedForms(text.replace('é', 'e'))) {
      const { code, stderr } = await cli(command, stdin(bytes));
      assert.match(stderr, /^coterie: cannot read standard input: it is not UTF-8 text.*\n$/, name);
      assert.equal(code, 2);
    }
  }
  assert.match((await cli(IMPORT, stdin(Buffer.from(LAYOUTS[3], 'latin1')))).stderr, /it is not UTF-8 text/);
  assert.deepEqual(await stored('keyText'), []);
});

test('a line of text before the documents is refused, and the documents are imported', async () => {
  const { stdout } = await cli(IMPORT, stdin(`connected to: localhost\n${LAYOUTS[0]}`));
  assert.equal(stdout, 'imported 2 entries, 1 document refused\n');
});

test('without --key-field, the error for plain documents names the flag', async () => {
  for (const text of [...LAYOUTS, '{"_id":1,"key":"a","value":2}'])
    assert.match((await cli('collection import users/', stdin(text))).stderr, /--key-field _id/);
  assert.match((await cli('collection import users/ --key _id', stdin(''))).stderr, /--key-field _id/);
  assert.deepEqual(await stored('keyText'), []);
});

test('Extended JSON becomes plain JSON with all its digits', async () => {
  const conversions = [
    ['{"$oid":"65a1b2c3d4e5f60718293a4b"}', '"65a1b2c3d4e5f60718293a4b"'],
    ['{ "$date": "2024-01-31T13:00:00.5+01:00" }', '"2024-01-31T12:00:00.500Z"'],
    ['{"$date":{"$numberLong":"-1000"}}', '"1969-12-31T23:59:59.000Z"'],
    ['{"$numberLong":"9007199254740993"}', '9007199254740993'],
    ['-9223372036854775807', '-9223372036854775807'],
    ['[{"$numberInt":"1"},{"$numberDouble":"1.5E+30"}]', '[1,1.5E+30]'],
    ['{"$numberDouble":"-Infinity"}', '"-Infinity"'],
    ['{"$numberDecimal":"19.90"}', '"19.90"'],
    ['{"$binary":{"base64":"AAEC","subType":"00"}}', '"AAEC"'],
    ['{"$binary":{"base64":"AAECAwQFBgcICQoLDA0ODw==","subType":"04"}}', '"00010203-0405-0607-0809-0a0b0c0d0e0f"'],
    ['{"$ref":"teams","$id":{"$numberInt":"7"}}', '{"$ref":"teams","$id":7}'],
    ['{"$timestamp":{"t":1,"i":2}}', '{"$timestamp":{"t":1,"i":2}}'],
    ['{"$date":"soon","by":1}', '{"$date":"soon","by":1}'],
  ];
  const side = (index: number) => conversions.map((pair, at) => `{"_id":${10 + at},"0":${pair[index]}}`);
  const { code, stderr } = await cli(IMPORT, stdin(side(0).join('\n')));
  assert.deepEqual([code, await stored('valueText')], [0, side(1)]);
  assert.match(stderr, /^coterie: warning: integers beyond 2\^53, such as 9007199254740993 in '13'.*\n$/);
});

test('importing a date never changes its calendar day', async () => {
  const dates = ['2023-02-29T00:00:00Z', '2024-04-31T00:00:00Z', '2024-02-29T23:30:00-01:00', '0001-01-01 00:00:00Z'];
  const { stderr } = await cli(IMPORT, stdin(dates.map(($date) => JSON.stringify({ _id: { $date } })).join('\n')));
  assert.deepEqual(await stored('keyText'), ['users/0001-01-01T00:00:00.000Z', 'users/2024-03-01T00:30:00.000Z']);
  assert.match(stderr, /line 1 .*"\$date" must be.*\n.*line 2 /);
});

test('the key field may be a string or an integer, and may be nested', async () => {
  const ids = ['7.0E+06', '{"$numberLong":"9007199254740993"}', '{"$oid":"ab"}', '1.5', 'null', '""', '{"a":1}'];
  const input = stdin(ids.map((id) => `{"user":{"id":${id}}}\n`).join(''));
  const { stdout } = await cli('collection import users/ --key-field user.id', input);
  assert.equal(stdout, 'imported 3 entries, 4 documents refused\n');
  assert.deepEqual(await stored('keyText'), ['users/7000000', 'users/9007199254740993', 'users/ab']);
});

test('a malformed line does not affect the next', async () => {
  const broken = ['{"_id":"x', '{"_id":"x","a":', '{"_id":"x"}}', '[{"_id":"x"}]', '{"_id":{"$date":"soon"}}', '{}'];
  const { stdout, stderr } = await cli(IMPORT, stdin(broken.map((line, at) => `${line}\n{"_id":${at}}\n`).join('')));
  assert.equal(stdout, 'imported 6 entries, 6 documents refused\n');
  assert.deepEqual(stderr.match(/(?<=^coterie: line )\d+/gm).map(Number), [1, 3, 5, 7, 9, 11]);
});

test('an indented line below a malformed one does not stop the import', async () => {
  const [newlineInString, stackTrace] = ['{"_id":"x","note":"one\n  two"}', 'Error: lost\n    at next (export.js:3:7)'];
  const { stdout } = await cli(IMPORT, stdin(`{"_id":1}\n${newlineInString}\n{"_id":2}\n${stackTrace}\n{"_id":3}\n`));
  assert.equal(stdout, 'imported 3 entries, 4 documents refused\n');
});

test('an object nested in a multi-line document is never imported as its own document', async () => {
  const rest = ' "items": [\n  {"_id": "nested"}\n ]}\n';
  for (const start of ['{"_id": "a"}\n{\n "_id": "b",\n', '{"_id": "a", "owner": {},\n']) {
    const { code, stderr } = await cli(IMPORT, stdin(start + rest));
    assert.match(stderr, /line \d of standard input starts a document of several lines: convert it to JSON Lines/);
    assert.deepEqual([code, await store.get('users/nested')], [2, null]);
  }
  assert.equal((await cli(IMPORT, stdin('{"_id":"c"}\n  {"_id":"d"}\n'))).stdout, 'imported 2 entries\n');
});

test('a problem in an array names its document, and a truncated array imports nothing', async () => {
  await usersOf(store).index('email').build();
  const start = '[{"_id":1,"email":"a"},{"_id":2,"email":"a"},7,{"_id":1}';
  const truncated = await cli(IMPORT, stdin(`${start},`));
  assert.match(truncated.stderr, /^coterie: standard input is truncated or malformed, so nothing was imported/);
  assert.deepEqual([truncated.code, await stored('keyText')], [2, []]);
  const { stderr } = await cli(IMPORT, stdin(`${start}]`));
  assert.match(stderr, /document 2: the index .*\n.*document 3: .* an object.*\n.*document 4: duplicate key '1'/);
});

test('an endless array is refused with the limit, on one line or on many', async () => {
  for (const end of ['', '\n']) {
    function* endless() {
      yield Buffer.from('[');
      for (;;) yield Buffer.from(`{"_id":"${'x'.repeat(2 ** 20)}"},${end}`);
    }
    const { stderr } = await cli(IMPORT, { inputChunks: () => Readable.from(endless()) });
    assert.match(stderr, new RegExp(`is longer than ${LINE_BYTES_MAX} bytes: convert it to JSON Lines`));
  }
  assert.deepEqual(await stored('keyText'), []);
});
