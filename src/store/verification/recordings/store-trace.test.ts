import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { address, encode, type Trace } from '../../../exports/kernel.ts';
import { batchOf, type Command, SECRET_SESSION_MIN } from '../../../exports/protocols.ts';
import { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { Compare, KeyValue, RangeResponse } from '../../api/kv_pb.ts';
import { RANDOM_SESSION_MIN } from '../../api/random-session.ts';
import { put } from '../../machine/requests.ts';
import { Redactor } from './redactor.ts';
import { readableStep, withoutValues } from './store-trace.ts';

const NO_NODES = new Map();

test('values are redacted in packed command batches too', () => {
  const [client, body] = [address('a'), StoreRequest.encode(put(Buffer.from('door'), Buffer.from('secret')))];
  const command: Command = {
    type: 'execute',
    client,
    session: SECRET_SESSION_MIN,
    sequence: 1,
    acknowledged: 0,
    principal: '',
    body,
  };
  const value = batchOf(Array(20).fill(command), 0);
  assert.equal(value.type, 'packed');
  const shown = Buffer.from(encode(withoutValues({ steps: [{ value }] } as unknown as Trace, NO_NODES)));
  assert.deepEqual([shown.includes('door'), shown.includes('secret')], [true, false]);
});

test('a timer of 0 ms keeps its delay when a step is shown', () => {
  const effects = [{ type: 'setTimer', timer: 'propose', minMs: 0, maxMs: 0 }];
  const step = { at: 0, process: address('a'), event: { type: 'start' }, choices: [], effects };
  assert.deepEqual(readableStep(step).effects, effects);
});

test("values are redacted in the encoded response of a shard's readReply", () => {
  const traceWith = (value: string) => {
    const kvs = [KeyValue.of({ key: Buffer.from('door'), value: Buffer.from(value) })];
    const message = { type: 'readReply', id: 1, reply: StoreResponse.encode(RangeResponse.of({ kvs })) };
    return { steps: [{ effects: [{ type: 'send', message }] }] };
  };
  assert.deepEqual(withoutValues(traceWith('secret'), NO_NODES), traceWith('------'));
});

const redacted = (message) => withoutValues({ steps: [{ message }] }, NO_NODES).steps[0].message;
const bytes = (text: string) => Uint8Array.from(Buffer.from(text));

test('the bytes of an unknown message or row, and of a malformed request, are redacted to dashes', () => {
  const messageWith = (data) => ({
    type: 'future',
    payload: data,
    parts: new Set([data]),
    rows: [['unknown', data]],
    body: data,
  });
  assert.deepEqual(redacted(messageWith(bytes('secret'))), messageWith(bytes('------')));
});

test('redacted values of a compared key preserve only their lengths and their order', () => {
  const values = ['', 'a', 'ab', 'abc', 'abd', 'b', 'ba', 'ca', 'd'];
  const entries = (key: string) => values.map((value) => KeyValue.of({ key: bytes(key), value: bytes(value) }));
  const compare = Compare.of({ target: 'value', key: bytes('a'), end: bytes('c'), value: bytes('abd') });
  const message = redacted({ compare, compared: entries('b'), other: entries('c') });
  const texts = (kvs) => kvs.map(({ value }) => Buffer.from(value).toString());
  assert.deepEqual(texts(message.compared), ['', '-', '--', '---', '--.', '.', '.-', '..', '/']);
  assert.deepEqual(texts([message.compare]), ['--.']);
  assert.deepEqual(
    texts(message.other),
    values.map((value) => '-'.repeat(value.length)),
  );
});

// Unknown bytes are removed, but text is kept. If a new field can hold a secret, add it to `isPasswordHash` in redactor.ts.
test('each text field of a request or a response is known to be public, or is redacted', () => {
  const fields = ['command', 'kv', 'lease'].flatMap((name) => {
    const proto = readFileSync(new URL(`../../../../proto/store/${name}.proto`, import.meta.url), 'utf8');
    return Array.from(proto.matchAll(/\bstring (\w+) = /g), ([, field]) => field);
  });
  assert.deepEqual(fields, ['message', 'user', 'role', 'hash', 'principal', 'error']);
});

test('a session id that appears only in a table, a row or a lock is aliased, and other long numbers are kept', () => {
  const rowOf = (id: number) => [`s/${id.toString(16)}`, encode([id, 0, 0, new Map()])];
  const stateWith = (secret: number[], random: number[]) => ({
    sessions: new Map([[secret[0], {}]]),
    entries: [rowOf(secret[1])],
    accounts: new Map([[String(random[0]), {}]]),
    holder: `${random[1]} 7`,
    others: [Number.MAX_SAFE_INTEGER, '4000000000000002', '0000000000002369 7'],
  });
  const [secret, random] = [SECRET_SESSION_MIN, RANDOM_SESSION_MIN];
  assert.deepEqual(
    redacted(stateWith([secret + 987_654, secret + 123_456], [random + 345_678, random + 876_543])),
    stateWith([secret + 3, secret + 2], [random, random + 1]),
  );
});

test("a snapshot's rows stay sorted when redaction changes a key", () => {
  const redactor = new Redactor({ replace: (_, value) => value, rename: (name) => (name === 's/1' ? 's/3' : name) });
  const snapshotOf = (keys: string[]) => ({ entries: keys.map((key) => [key, encode(0)]) });
  assert.deepEqual(redactor.redact(snapshotOf(['s/1', 's/2'])), snapshotOf(['s/2', 's/3']));
});
