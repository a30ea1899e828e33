import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readHistory } from '../../../lab/histories/read/read-history.ts';
import { CONSISTENCIES } from '../../../lab/histories/verdict.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const verify = (text: string, flags: string) =>
  runRecorded(['verify', '-', ...flags.split(' ')], { input: async () => text });

const call = (process: number, f: string, asked: unknown, answered = asked) => [
  { process, type: 'invoke', f, value: asked },
  { process, type: 'ok', f, value: answered },
];
const history = (...calls: object[][]) => JSON.stringify(calls.flat());

test('JSON events may be in an array or indented, and may have extra fields', async () => {
  for (const [read, code] of [
    ['"}]', 0],
    ['other', 1],
  ] as const) {
    const events = [...call(0, 'write', '"}]'), ...call(1, 'read', null, read)].map((event, id) => ({ id, ...event }));
    for (const text of [
      JSON.stringify(events),
      `\ufeff${JSON.stringify(events, null, 2)}`,
      events.map((event) => JSON.stringify(event, null, 2)).join('\n'),
      events.map((event) => JSON.stringify(event)).join('\r'),
      events.map((event) => JSON.stringify(event)).join(',\n'),
    ]) {
      assert.equal((await verify(text, '--model register')).code, code, text);
    }
  }
});

test('a malformed array is rejected, and an invalid event is reported with its line', async () => {
  const [begin, end] = call(0, 'write', 1).map((event) => JSON.stringify(event));
  for (const [text, message] of [
    [`[${begin},\n${end}`, /not valid JSON: .*line 2/],
    [`[${begin},\n\n{"process":`, /not valid JSON: Unexpected end/],
    [`[${begin},\n7]`, /line 2: expected an event/],
    [`[${begin}]\n[${end}]`, /not valid JSON: .*line 2/],
    [`[${begin},\n{"process":0,"type":"ok","f":"write","kye":1}]`, /line 2: unknown field kye: did you mean key/],
  ] as const) {
    assert.match((await verify(text, '--model register')).stderr, message);
  }
});

test('a comment in a history file is rejected in every layout', () => {
  const events = [...call(0, 'write', 'http://a/*b*/ # ;'), ...call(1, 'read', null, 'http://a/*b*/ # ;')];
  const oneLine = events.map((event) => JSON.stringify(event));
  const slashes = ['// a "note: {', '/* a } note */', '/* a\n{"note":1}\n*/', '/* not closed', '# a note'];
  const json = [...slashes, '; a note', '#note'];
  for (const [text, comments] of [
    [oneLine.join('\n'), json],
    [`[\n${oneLine.join(',\n')}\n]`, json],
    [JSON.stringify(events, null, 2), json],
    [events.map((event) => JSON.stringify(event, null, 2)).join('\n'), json],
    ['[{:process 0 :type :invoke\n:f :write :value 1}\n{:process 0 :type :ok :f :write}\n]', slashes],
  ] as const) {
    const lines = ['', ...text.split('\n'), ''];
    for (const comment of comments) {
      for (const [index, line] of lines.entries()) {
        const commented = lines.with(index, `${line} ${comment}`).join('\n');
        for (const saved of [commented, `\ufeff${commented.replaceAll('\n', '\r\n')}`]) {
          const message = new RegExp(
            `not a JSON value|not valid JSON|^line ${index + 1}: an EDN comment starts with ';'`,
          );
          assert.throws(() => readHistory(saved), { message }, saved);
        }
      }
    }
  }
});

test('text that only resembles a comment is not reported as one', async () => {
  const [begin, end] = call(0, 'write', 1).map((event) => JSON.stringify(event));
  for (const [text, message] of [
    [`${begin}\n{"value:"http://a"}`, /line 2: not a JSON value/],
    [`History of run 3:\n${begin}\n${end}`, /line 1: not a JSON value/],
  ] as const) {
    assert.match((await verify(text, '--model register')).stderr, message);
  }
  const edn = '; {"a":1}\n#jepsen.history.Op{:process 0 :type :invoke :f :write :value [/ clojure.core// :a//b "//"]}';
  assert.equal((await verify(edn, '--model register')).code, 0);
});

test('the mutex model lets any process release the lock, but not two hold it', async () => {
  assert.equal((await verify(history(call(0, 'acquire', null), call(1, 'release', null)), '--model mutex')).code, 0);
  assert.equal((await verify(history(call(0, 'acquire', null), call(1, 'acquire', null)), '--model mutex')).code, 1);
});

test('--initial applies at every consistency level', async () => {
  const fresh = history(call(0, 'read', null, 0), call(0, 'write', 1), call(0, 'read', null, 1));
  assert.match((await verify(fresh, '--model register')).stdout, /nothing writes 0: .* --initial/);
  for (const level of CONSISTENCIES) {
    const flags = `--model register --consistency ${level} --initial`;
    assert.equal((await verify(fresh, `${flags} 0`)).code, 0, level);
    assert.equal((await verify(fresh, `${flags} 7`)).code, 1, level);
    assert.equal((await verify(history(call(0, 'read', null)), `${flags} 0`)).code, 1, level);
  }
  const stale = history(call(0, 'write', 1), call(1, 'read', null, 0));
  assert.equal((await verify(stale, '--model register --initial 0')).code, 1);
  assert.equal((await verify(stale, '--model register --initial 0 --consistency sequential')).code, 0);
});

test('--initial applies to each model that holds values', async () => {
  for (const [model, initial, text] of [
    ['kv', 'none', history(call(0, 'get', ['a', null], ['a', 'none']))],
    ['counter', '5', history(call(0, 'add', 1), call(0, 'read', null, 6))],
    ['queue', '[1,2]', history(call(0, 'enqueue', 3), call(0, 'dequeue', null, 1))],
    ['rw-register', '0', history(call(0, 'txn', [['r', 'x', null]], [['r', 'x', 0]]))],
  ]) {
    assert.equal((await verify(text, `--model ${model} --initial ${initial}`)).code, 0, model);
    assert.equal((await verify(text, `--model ${model}`)).code, 1, model);
  }
  assert.match(
    (await verify('', '--model counter --initial x')).stderr,
    /the initial value of a counter must be a number/,
  );
});
