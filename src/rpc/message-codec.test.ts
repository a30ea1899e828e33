import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode } from '../exports/kernel.ts';
import type * as protocol from '../protocols/request-reply/protocol.ts';
import { encodeMessage, NAME_BYTES_MAX, parseMessage } from './message-codec.ts';

const ID = { client: 'c', life: 1, sequence: 2 };
const FROM_SERVER = { id: ID, server: 3, stampMs: 4.5 };
const reply = (result: protocol.Result) => ({ type: 'reply', ...FROM_SERVER, result, final: true }) as const;

const REQUEST: protocol.Request = {
  type: 'request',
  id: ID,
  server: 3,
  semantics: 'atMostOnce',
  session: 4,
  acknowledged: 5,
  method: 'a.B/C',
  body: new Uint8Array([6]),
  metadata: { name: 'value' },
  patienceMs: Number.POSITIVE_INFINITY,
  spanMs: 7.25,
  stamp: { atMs: 8, heldMs: 9 },
};

const MESSAGES: readonly protocol.RequestReplyMessage[] = [
  REQUEST,
  { ...REQUEST, stamp: null },
  reply({ type: 'done', body: new Uint8Array([1, 2]) }),
  reply({ type: 'rejected', message: 'no' }),
  reply({ type: 'overloaded', retryAfterMs: 5 }),
  reply({ type: 'sessionExpired' }),
  { type: 'stale', ...FROM_SERVER },
  { type: 'abandon', id: ID },
  { type: 'exterminate', client: 'c', life: 1 },
];

test('every message is read as it was written', () => {
  for (const message of MESSAGES) assert.deepEqual(parseMessage(decode(encodeMessage(message)) as unknown[]), message);
});

test('no value of a message is another thing than it should be, and none is missing or too many', () => {
  for (const message of MESSAGES) {
    const values = decode(encodeMessage(message)) as unknown[];
    for (const index of values.keys()) {
      for (const wrong of [undefined, -1, Number.NaN, [], { x: 1 }]) {
        assert.equal(parseMessage(values.with(index, wrong)), null, `${message.type}, value ${index} as ${wrong}`);
      }
      assert.equal(parseMessage(values.slice(0, index)), null);
    }
    assert.equal(parseMessage([...values, 1]), null);
  }
});

test("a client's name is not so long that a server would need more for it than for its calls", () => {
  const named = (client: string) =>
    parseMessage(decode(encodeMessage({ type: 'exterminate', client, life: 1 })) as unknown[]);
  assert.equal(named('x'.repeat(NAME_BYTES_MAX))?.type, 'exterminate');
  assert.equal(named('x'.repeat(NAME_BYTES_MAX + 1)), null);
});
