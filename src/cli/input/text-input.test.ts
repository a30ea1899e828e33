import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { decode, encode } from '../../exports/kernel.ts';
import { refusedForms, savedForms } from '../../runtimes/host/encodings.fixture.ts';
import { authService } from '../../store/api/auth_pb.ts';
import { runRecorded } from '../recorded-terminal.fixture.ts';
import { exactText } from './text-input.ts';
import { readTrace } from './trace-file.ts';
import { parseTxn } from './txn-script.ts';

const directory = temporaryDirectory();
const file = join(directory, 'input.json');

test('text for the store is refused instead of changed if it is not UTF-8', () => {
  assert.equal(exactText(Buffer.from('then put a é\ufffd'), 'stdin'), 'then put a é\ufffd');
  assert.throws(() => exactText(Buffer.of(0x0a, 0xff, 0x61), 'stdin'), {
    message: /^cannot read stdin: it is not UTF-8/,
  });
});

test('every command refuses a file that is not UTF-8 text with the same sentence', async () => {
  const text = '{ "name": "e" }\n';
  for (const [name, bytes] of [...refusedForms(text), ['Latin-1', Buffer.from(text.replace('"e"', '"é"'), 'latin1')]]) {
    writeFileSync(file, bytes);
    for (const typed of [
      'sim',
      'ask',
      'replay',
      'get k --config',
      'txn --file',
      'verify --model kv',
      'etcd --config-file',
      'run map-reduce',
    ]) {
      const { stderr } = await runRecorded([...typed.split(' '), file]);
      assert.match(stderr, /cannot read .*input\.json.: it is not UTF-8 text: save it as UTF-8/, `${typed}, ${name}`);
    }
  }
});

test('the error for a compressed backup says to unpack it', async () => {
  writeFileSync(file, gzipSync('coterie backup\n'));
  assert.match((await runRecorded(['restore', '--check', file])).stderr, /unpack it if it is compressed/);
});

test('a transaction script parses the same with any line endings or BOM, and values keep their bytes', () => {
  const script = '# comment\nthen put e\u0301 "\ufeffa\\r\\n"\nelse get b\n';
  for (const [name, bytes] of savedForms(script)) {
    assert.deepEqual(parseTxn(exactText(bytes, name)), parseTxn(script), name);
  }
});

test('a trace parses the same with any line endings or BOM', async () => {
  await runRecorded(['sim', 'bully', '--seed', '1', '--trace', file]);
  const text = `${readFileSync(file, 'utf8').split('\n').slice(0, 5).join('\n')}\n\n`;
  writeFileSync(file, text);
  const expected = await readTrace(file, 'the trace');
  assert.equal(expected.steps.length, 4);
  for (const [name, bytes] of savedForms(text)) {
    writeFileSync(file, bytes);
    assert.deepEqual(await readTrace(file, 'the trace'), expected, name);
  }
});

test('an error names the file and the same line with any line endings or BOM', async () => {
  for (const [typed, text] of [
    [['sim', file], '{ // comment\n"$schema": "s", "system": "./x.ts",\n"fault": [] }'],
    [['ask', file], '{ // comment\n\n? }'],
    [['get', 'k', '--config', file], '{ // comment\n\n"endpoint": "" }'],
    [['txn', '--file', file], '# comment\n\nthen pot a b'],
    [['verify', file, '--model', 'register'], '; comment\n\n{:process 0 :type :done}'],
  ] as const) {
    for (const [name, bytes] of savedForms(text)) {
      writeFileSync(file, bytes);
      const { stderr } = await runRecorded(typed);
      assert.ok(stderr.includes(file), stderr);
      assert.match(stderr, /line 3\b|json:3:/, `${typed[0]}, ${name}: ${stderr}`);
    }
  }
});

test('U+FEFF is part of a key or value in a transaction', () => {
  assert.deepEqual(parseTxn('then put \ufeffid a\ufeff \n'), parseTxn('then put "\\ufeffid" "a\\ufeff"'));
});

test('a leading U+FEFF survives the codecs of stored data and of the wire', () => {
  const name = '\ufeffid';
  assert.deepEqual(decode(encode({ [name]: name })), { [name]: name });
  const { request } = authService.userGet;
  assert.equal(request.decode(request.encode(request.of({ name }))).name, name);
});

test('queue add refuses an integer that would lose digits', async () => {
  const { code, stderr } = await runRecorded(['queue', 'add', 'q', '{"id":12345678901234567890}']);
  assert.equal(code, 2);
  assert.match(stderr, /would be stored as 12345678901234567000: write it as a string/);
});
