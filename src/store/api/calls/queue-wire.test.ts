import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode } from '../../../kernel/data/decode.ts';
import { encode } from '../../../kernel/data/encode.ts';
import { TTL_MS_MAX } from '../lease-limit.ts';
import { COMPLETION, HELLO, MAIL, PONG } from './queue-wire.fixture.ts';
import {
  decodeHello,
  decodeToDispatcher,
  decodeToWorker,
  encodeHello,
  encodeToDispatcher,
  encodeToWorker,
} from './queue-wire.ts';

const EMPTY_OBJECT = new TextEncoder().encode('{}');
const LONE_SURROGATE = '\ud800';

test("a worker's hello message has a fixed encoding, and round-trips", () => {
  const queue = { namespace: Uint8Array.of(0xff, 0x2f), prefix: 'queue/a%2Fb/' };
  const hello = { ...HELLO, rateLimit: { limit: 4, windowMs: 0.5 }, running: [{ id: 'a', aloneMs: 6 }], outageMs: 8 };
  const bytes = encodeHello(queue, hello);
  assert.deepEqual(decode(bytes).slice(1), ['queue/a%2Fb/', 'w', 2, 3, 5, 1_000, 1, [4, 0.5], [['a', 6]], false, 8, 0]);
  assert.deepEqual(decodeHello(bytes), { queue, hello });
});

test("a worker's message has a fixed encoding, and round-trips", () => {
  const message = { ...PONG, completions: [{ ...COMPLETION, group: 'g' }], freed: ['b'], sentAtMs: 1.5 };
  const bytes = encodeToDispatcher(message);
  assert.deepEqual(decode(bytes), [[['a', 7, 'g', false, true, EMPTY_OBJECT, 1_000]], ['b'], true, false, 1.5]);
  assert.deepEqual(decodeToDispatcher(bytes), message);
});

test("a dispatcher's messages have a fixed encoding, and round-trip", () => {
  const step = { type: 'step', completed: 1, jobs: [{ id: 'a', progress: '{}', body: null }], token: 7, sentAtMs: 2 };
  for (const [message, wire] of [
    [step, ['step', 1, [['a', EMPTY_OBJECT, null]], 7, 2]],
    [{ type: 'ping' }, ['ping']],
    [{ type: 'cancelled' }, ['cancelled']],
    [{ type: 'closed' }, ['closed']],
    [{ type: 'end', error: null }, ['end', null]],
    [{ type: 'shardLeader', member: 'b' }, ['shardLeader', 'b']],
  ]) {
    assert.deepEqual(decode(encodeToWorker(message)), wire);
    assert.deepEqual(decodeToWorker(encodeToWorker(message), assert.fail), message);
  }
});

test("a hello message must contain exactly a queue's prefix and a valid namespace", () => {
  for (const prefix of ['', 'queue/', 'queue//', 'queue/a', 'queue/a/b/', 'queue/%61/', 'queue/%/', 'cron/a/', 7])
    assert.throws(() => decodeHello(encodeHello({ ...MAIL, prefix }, HELLO)), /invalid prefix/, String(prefix));
  for (const namespace of [Buffer.from('t1'), 't1/', null])
    assert.throws(() => decodeHello(encodeHello({ ...MAIL, namespace }, HELLO)), /invalid namespace/);
});

test('every field of a hello is validated', () => {
  const invalid = {
    name: ['', 'a/b', 'a'.repeat(513), LONE_SURROGATE, 1],
    revision: [0, -1, 1.5, 2 ** 53, '1'],
    concurrency: [0, Number.POSITIVE_INFINITY],
    attempts: [0, '1'],
    graceMs: [-1, Number.NaN],
    groupConcurrency: [0],
    rateLimit: [
      { limit: 0, windowMs: 1 },
      { limit: 1, windowMs: 0 },
      { limit: 1, windowMs: TTL_MS_MAX + 1 },
    ],
    running: [[{ id: 1, aloneMs: 0 }], [{ id: 'a', aloneMs: Number.POSITIVE_INFINITY }]],
    hasLostLease: [0],
    outageMs: [-1],
    sentAtMs: [Number.NaN],
  };
  assert.deepEqual(Object.keys(invalid), Object.keys(HELLO));
  for (const [field, values] of Object.entries(invalid))
    for (const value of values)
      assert.throws(() => decodeHello(encodeHello(MAIL, { ...HELLO, [field]: value })), /malformed/, field);
});

test("every field of a worker's message is validated", () => {
  const invalid = {
    id: [LONE_SURROGATE, null],
    token: [0, 0.5],
    group: [LONE_SURROGATE, 1],
    isNewer: [null],
    isNamed: [1],
    outcome: [], // the encoder converts it to bytes, so it is tested below
    keepMs: [0, TTL_MS_MAX + 1],
  };
  assert.deepEqual(Object.keys(invalid), Object.keys(COMPLETION));
  const changes = Object.entries(invalid).flatMap(([field, values]) =>
    values.map((value) => ({ completions: [{ ...COMPLETION, [field]: value }] })),
  );
  for (const change of [...changes, { freed: [1] }, { freed: 'a' }, { isPong: 1 }, { isClosing: 1 }, { sentAtMs: '' }])
    assert.throws(() => decodeToDispatcher(encodeToDispatcher({ ...PONG, ...change })), /malformed/);
  const [[completion], ...rest] = decode(encodeToDispatcher({ ...PONG, completions: [COMPLETION] }));
  assert.throws(() => decodeToDispatcher(encode([[completion.with(5, 'text')], ...rest])), /invalid outcome/);
});
