// Slow: the quick run omits this file.
/** Replays known HTTP/2 attacks against an in-memory server. Timers are mocked, and advance only when a test ticks them. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { leaseService } from '../../../../api/lease_pb.ts';
import { WatchCreate, watchService } from '../../../../api/watch_pb.ts';
import { FakeMember } from '../../../member/fake-member.fixture.ts';
import { Authenticator } from '../../../services/auth/authenticator.ts';
import { serveLease } from '../../../services/lease.ts';
import { ServiceRegistry } from '../../../services/registry.ts';
import { serveWatch } from '../../../services/watch.ts';
import { MethodTable, receiveOne } from '../../call.ts';
import { HttpConnections } from '../../http/connections.ts';
import { GrpcServer } from '../server.ts';
import {
  CANCEL,
  CONTINUATION,
  DATA,
  EMPTY,
  END_STREAM,
  frame,
  HEADERS,
  INITIAL_WINDOW_SIZE,
  INTERNAL_ERROR,
  numberFrame,
  PING,
  PREFACE,
  RST_STREAM,
  SETTINGS,
  WINDOW_UPDATE,
} from './frames.ts';
import { begin, callHeaders, GREETING, message, RawCaller, setting } from './raw-caller.fixture.ts';

const MEBIBYTE = Buffer.alloc(2 ** 20);
const WAIT = callHeaders('/wait');
const ECHO = callHeaders('/echo');
const LONG = callHeaders('/long');
const LATE = callHeaders('/wait', { 'grpc-timeout': '1n' });
const A_PING = frame(PING, 0, 0, Buffer.alloc(8));
const NO_WINDOW = setting(INITIAL_WINDOW_SIZE, 0);
const WASTE = /produce no response/;
const MEMORY = /too much memory/;

function serve(t: TestContext, { heldBytesMax = 32 * 2 ** 20 } = {}) {
  t.mock.timers.enable({ apis: ['setInterval', 'setTimeout'] });
  const methods = new MethodTable();
  const server = new GrpcServer(methods, { connections: new HttpConnections(heldBytesMax) });
  methods.register('/wait', (call) => receiveOne(call, () => undefined));
  methods.register('/echo', (call) => {
    call.onMessage = (bytes) => call.write(bytes);
    call.onEnd = () => call.end();
  });
  methods.register('/long', (call) => {
    call.write(MEBIBYTE);
    call.end();
  });
  const dial = async (...frames: Buffer[]): Promise<RawCaller> => {
    const caller = new RawCaller();
    server.serve(caller.socket);
    await caller.send(...frames);
    return caller;
  };
  return { methods, registry: new ServiceRegistry(methods, () => true), dial };
}

function request(id: number, headers: Buffer): Buffer[] {
  return [begin(id, headers), frame(DATA, END_STREAM, id, message(Buffer.from('hello')))];
}

/** Builds the frames of `count` streams, starting at index `from`. */
function streams(count: number, each: (id: number) => Buffer[], from = 0): Buffer {
  return Buffer.concat(Array.from({ length: count }, (_, index) => each(2 * (from + index) + 1)).flat());
}

interface Attack {
  readonly first?: readonly Buffer[];
  /** The frames to send repeatedly, each time with a new stream id. */
  readonly again: (id: number) => Buffer[];
  readonly timesMax?: number;
  readonly isReading?: false;
  readonly closeReason: RegExp;
}

/** Puts a header of 3,967 bytes into the table, then references it a thousand times with one byte each. */
const BOMB = Buffer.concat([Buffer.from('4001787f801e', 'hex'), Buffer.alloc(3_967, 'x'), Buffer.alloc(1_000, 0xbe)]);
const ZIPPED = message(gzipSync(MEBIBYTE), { isCompressed: true });
const GZIP = callHeaders('/wait', { 'grpc-encoding': 'gzip' });
const HEAVY = callHeaders('/wait', { x: 'x'.repeat(16_000) });

const ATTACKS: Readonly<Record<string, Attack>> = {
  'rapid reset (CVE-2023-44487)': {
    again: (id) => [begin(id, WAIT), numberFrame(RST_STREAM, id, CANCEL)],
    closeReason: WASTE,
  },
  'MadeYouReset (CVE-2025-8671) by a zero window increment': {
    again: (id) => [...request(id, WAIT), numberFrame(WINDOW_UPDATE, id, 0)],
    closeReason: WASTE,
  },
  'MadeYouReset by a window overflow': {
    again: (id) => [...request(id, WAIT), numberFrame(WINDOW_UPDATE, id, 2 ** 31 - 1)],
    closeReason: WASTE,
  },
  'MadeYouReset by DATA after END_STREAM': {
    again: (id) => [...request(id, WAIT), frame(DATA, 0, id, message(EMPTY))],
    closeReason: WASTE,
  },
  'MadeYouReset by HEADERS after END_STREAM': {
    again: (id) => [...request(id, WAIT), begin(id, WAIT)],
    closeReason: WASTE,
  },
  'a flood of malformed requests': { again: (id) => [begin(id, callHeaders('/wait', { A: 'a' }))], closeReason: WASTE },
  'MadeYouReset by deadlines': { again: (id) => request(id, LATE), closeReason: WASTE },
  'a flood of continuations (CVE-2024-27316)': {
    first: [frame(HEADERS, 0, 1, WAIT)],
    again: () => [frame(CONTINUATION, 0, 1, EMPTY)],
    timesMax: 100,
    closeReason: /headers are too long/,
  },
  'an HPACK bomb (CVE-2016-6581)': { again: (id) => [begin(id, BOMB)], closeReason: /headers are too long/ },
  'zero-length headers (CVE-2019-9516)': {
    again: (id) => [begin(id, Buffer.alloc(15_000))],
    closeReason: /headers are too long/,
  },
  'a flood of pings (CVE-2019-9512)': { again: () => [A_PING], closeReason: WASTE },
  'a flood of settings (CVE-2019-9515)': { again: () => [NO_WINDOW], closeReason: WASTE },
  'long settings (CVE-2020-11080)': {
    again: () => [frame(SETTINGS, 0, 0, Buffer.alloc(14_400))],
    closeReason: /too many settings/,
  },
  'settings that resize many windows': {
    again: (id) => [begin(id, WAIT), NO_WINDOW],
    timesMax: 1_500,
    closeReason: WASTE,
  },
  'a flood of empty frames (CVE-2019-9518)': {
    first: [begin(1, WAIT)],
    again: () => [frame(DATA, 0, 1, EMPTY)],
    closeReason: WASTE,
  },
  'a flood of priorities (CVE-2019-9513)': { again: (id) => [frame(0x2, 0, id, Buffer.alloc(5))], closeReason: WASTE },
  'a flood of unknown frames': { again: () => [frame(0xee, 0, 0, EMPTY)], closeReason: WASTE },
  'a flood of window updates': { again: () => [numberFrame(WINDOW_UPDATE, 0, 1)], closeReason: WASTE },
  'a flood of streams that are refused (CVE-2019-9514)': {
    again: (id) => [begin(id, WAIT)],
    timesMax: 32_000,
    closeReason: WASTE,
  },
  'data dribble (CVE-2019-9511)': {
    first: [NO_WINDOW, begin(1, LONG)],
    again: () => [numberFrame(WINDOW_UPDATE, 1, 1)],
    timesMax: 11_000,
    closeReason: WASTE,
  },
  'long responses to a zero window': {
    first: [NO_WINDOW],
    again: (id) => [begin(id, LONG)],
    timesMax: 100,
    closeReason: MEMORY,
  },
  'streamed responses to a zero window': {
    first: [NO_WINDOW, begin(1, ECHO)],
    again: () => [frame(DATA, 0, 1, message(Buffer.alloc(16_000)))],
    timesMax: 2_200,
    closeReason: MEMORY,
  },
  'open windows and a socket that is not read (CVE-2019-9517)': {
    first: [setting(INITIAL_WINDOW_SIZE, 2 ** 30), numberFrame(WINDOW_UPDATE, 0, 2 ** 30)],
    again: (id) => [begin(id, LONG)],
    isReading: false,
    timesMax: 100,
    closeReason: /without a word/,
  },
  'error responses that are not read': {
    again: (id) => [begin(id, callHeaders('/'.repeat(4_000)))],
    isReading: false,
    timesMax: 1_500,
    closeReason: /without a word/,
  },
  'long headers of requests that never end': {
    again: (id) => [begin(id, HEAVY)],
    timesMax: 2_000,
    closeReason: MEMORY,
  },
  'messages that never end': {
    again: (id) => [begin(id, WAIT), frame(DATA, 0, id, message(EMPTY, { length: 60_000 }))],
    timesMax: 600,
    closeReason: MEMORY,
  },
  'zip bombs that stay in memory': {
    again: (id) => [begin(id, GZIP), frame(DATA, 0, id, ZIPPED)],
    timesMax: 100,
    closeReason: MEMORY,
  },
  'zip bombs that are damaged': {
    again: (id) => [begin(id, GZIP), frame(DATA, 0, id, message(ZIPPED.subarray(5, 50), { isCompressed: true }))],
    timesMax: 400,
    closeReason: WASTE,
  },
};

for (const [name, { first = [], again, timesMax = 22_000, isReading = true, closeReason }] of Object.entries(ATTACKS)) {
  test(`only the attacker is disconnected: ${name}`, async (t) => {
    const { dial } = serve(t);
    const other = await dial(GREETING, begin(1, ECHO));
    const attacker = await dial(GREETING, ...first);
    attacker.isReading = isReading;
    for (let times = 0; times < timesMax && !attacker.socket.destroyed; times += 100) {
      await attacker.send(streams(100, again, times));
      t.mock.timers.tick(1);
    }
    assert.match(attacker.closeReason ?? 'it is still served', closeReason);
    await other.send(begin(3, LONG));
    assert.equal(other.closeReason, null);
    assert(other.frames.some(({ type, id }) => type === DATA && id === 3));
  });
}

const SLOW: Readonly<Record<string, readonly [first: Buffer[], next: (step: number) => Buffer]>> = {
  'its first byte': [[], () => EMPTY],
  'its connection preface': [[], (step) => PREFACE.subarray(step, step + 1)],
  'a frame': [[GREETING], (step) => A_PING.subarray(step, step + 1)],
  data: [[GREETING, begin(1, WAIT), frame(DATA, 0, 1, Buffer.alloc(99)).subarray(0, 9)], () => Buffer.alloc(1)],
  headers: [[GREETING, frame(HEADERS, 0, 1, WAIT)], () => frame(CONTINUATION, 0, 1, EMPTY)],
};

for (const [name, [first, next]] of Object.entries(SLOW)) {
  test(`a client that is slow to send ${name} is disconnected, but an idle client is not`, async (t) => {
    const { dial } = serve(t);
    const [slow, idle] = [await dial(...first), await dial(GREETING, begin(1, ECHO))];
    for (let step = 0; step < 5; step += 1) {
      await slow.send(next(step));
      t.mock.timers.tick(10_000);
    }
    assert.match(slow.closeReason ?? '', /more than 30 s to arrive/);
    assert.equal(idle.closeReason, null);
  });
}

test('an unread complete response is dropped, but a slowly read response and an open stream are kept', async (t) => {
  const caller = await serve(t).dial(
    GREETING,
    NO_WINDOW,
    begin(1, LONG),
    begin(3, LONG),
    begin(5, ECHO),
    frame(DATA, 0, 5, message(EMPTY)),
  );
  for (let step = 0; step < 3; step += 1) {
    t.mock.timers.tick(40_000);
    await caller.send(numberFrame(WINDOW_UPDATE, 1, 1), numberFrame(WINDOW_UPDATE, 3, 1_000));
  }
  assert.deepEqual(
    caller.frames.filter(({ type }) => type === RST_STREAM).map(({ id, content }) => [id, content.readUInt32BE()]),
    [[1, INTERNAL_ERROR]], // after CANCEL, etcd's Go client would repeat the write
  );
});

test('a client may repeatedly cancel all its streams, and ping after each response', async (t) => {
  const caller = await serve(t).dial(GREETING, numberFrame(WINDOW_UPDATE, 0, 2 ** 30));
  for (const from of [0, 10_000, 20_000]) {
    t.mock.timers.tick(5_000);
    await caller.send(streams(10_000, (id) => [begin(id, WAIT), numberFrame(RST_STREAM, id, CANCEL)], from));
  }
  await caller.send(streams(5_000, (id) => [...request(id, ECHO), A_PING, A_PING, A_PING], 30_000));
  assert.equal(caller.closeReason, null);
});

test('over the memory budget, the connection that holds the most is closed, not the newest', async (t) => {
  const { dial } = serve(t);
  const greedy = await dial(
    GREETING,
    NO_WINDOW,
    streams(31, (id) => [begin(id, LONG)]),
  );
  assert.equal(greedy.socket.destroyed, false);
  const last = await dial(
    GREETING,
    streams(3, (id) => [begin(id, LONG)]),
  );
  assert.match(greedy.closeReason ?? '', MEMORY);
  assert.equal(last.closeReason, null);
});

test('a flood of requests yields the event loop to other work', async (t) => {
  const caller = await serve(t).dial(GREETING);
  const answers = (): number => caller.frames.filter(({ type }) => type === DATA).length;
  const sent = caller.send(streams(3_000, (id) => request(id, ECHO)));
  await setImmediate();
  assert(answers() < 1_000);
  await sent;
  assert.equal(answers(), 3_000);
});

test('watches are limited per connection across its streams, and count against the memory budget', async (t) => {
  const { registry, dial } = serve(t, { heldBytesMax: 20_000 });
  const member = new FakeMember();
  t.after(serveWatch(registry, member, new Authenticator(member), 3));
  const { path, request, response } = watchService.watch;
  const create = (id: number, bytes = 1) =>
    frame(DATA, 0, id, message(request.encode(WatchCreate.of({ key: Buffer.alloc(bytes) }))));
  const open = (id: number) => begin(id, callHeaders(path));
  const caller = await dial(GREETING, open(1), create(1), create(1), open(3), create(3), create(3));
  await caller.send(numberFrame(RST_STREAM, 1, CANCEL), create(3));
  const answers = caller.frames
    .filter(({ type }) => type === DATA)
    .map(({ content }) => response.decode(content.subarray(5)));
  assert.deepEqual(
    answers.map(({ canceled }) => canceled),
    [false, false, false, true, false],
  );
  assert.match((await dial(GREETING, open(1), create(1, 4_000), create(1, 4_000))).closeReason ?? '', MEMORY);
});

test('pending lease renewals are bounded', async (t) => {
  const { registry, dial } = serve(t);
  const member = new FakeMember();
  member.instead = () => new Promise(() => undefined);
  serveLease(registry, member, new Authenticator(member));
  const renewals = Array.from({ length: 70 }, () => frame(DATA, 0, 1, Buffer.alloc(5 * 3_000)));
  const caller = await dial(GREETING, begin(1, callHeaders(leaseService.leaseKeepAlive.path)), ...renewals);
  assert(caller.frames.some(({ content }) => content.includes('too%20many%20requests')));
});

test('a rejected request is not executed when its last frame arrives', async (t) => {
  const { methods, dial } = serve(t);
  const execute = t.mock.fn();
  methods.register('/one', (call) => receiveOne(call, execute));
  const two = Buffer.concat([message(EMPTY), message(EMPTY)]);
  await dial(GREETING, begin(1, callHeaders('/one')), frame(DATA, END_STREAM, 1, two));
  assert.equal(execute.mock.callCount(), 0);
});

const BANDWIDTH_PING = frame(PING, 0, 0, Buffer.of(2, 4, 16, 16, 9, 14, 7, 7));
const acknowledgements = (caller: RawCaller): number => caller.frames.filter(({ type }) => type === PING).length;

test("Go's bandwidth ping is acknowledged late while responses are small, and other pings at once", async (t) => {
  const caller = await serve(t).dial(GREETING);
  await caller.send(
    BANDWIDTH_PING,
    streams(20, (id) => request(id, ECHO)),
  );
  assert.equal(acknowledgements(caller), 0);
  await caller.send(A_PING);
  assert.equal(acknowledgements(caller), 1);
  await caller.send(BANDWIDTH_PING);
  t.mock.timers.tick(100);
  await setImmediate();
  assert.equal(acknowledgements(caller), 3);
});

test("Go's bandwidth ping is acknowledged before a large response, and at once during it", async (t) => {
  const caller = await serve(t).dial(GREETING);
  await caller.send(BANDWIDTH_PING, ...request(1, LONG));
  assert.equal(caller.frames.find(({ type, content }) => type === PING || content.length > 1_000)?.type, PING);
  await caller.send(BANDWIDTH_PING);
  assert.equal(acknowledgements(caller), 2);
  await caller.send(BANDWIDTH_PING);
  assert.equal(acknowledgements(caller), 2, 'no data has been sent since the last acknowledgement');
});
