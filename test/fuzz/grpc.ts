/** Calls to a real member are drawn, woven into one another, and damaged in every layer: message, headers, frame, bytes. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import type { Random } from '../../src/exports/kernel.ts';
import { authService } from '../../src/store/api/auth_pb.ts';
import { StoreRequest } from '../../src/store/api/command_pb.ts';
import { electionService } from '../../src/store/api/election_pb.ts';
import { healthService } from '../../src/store/api/health_pb.ts';
import { kvService } from '../../src/store/api/kv_pb.ts';
import { leaseService } from '../../src/store/api/lease_pb.ts';
import { lockService } from '../../src/store/api/lock_pb.ts';
import { maintenanceService } from '../../src/store/api/maintenance_pb.ts';
import { WatchCreate, watchService } from '../../src/store/api/watch_pb.ts';
import { put } from '../../src/store/machine/requests.ts';
import { someEtcdRequest } from '../../src/store/machine/some-request.fixture.ts';
import { createMemberServer } from '../../src/store/server/etcd.ts';
import { startMember } from '../../src/store/server/member/start-member.ts';
import {
  CANCEL,
  CONTINUATION,
  DATA,
  EMPTY,
  END_HEADERS,
  END_STREAM,
  frame,
  HEADERS,
  numberFrame,
  PADDED,
  PING,
  RST_STREAM,
  WINDOW_UPDATE,
} from '../../src/store/server/transport/grpc/http2/frames.ts';
import { HeaderReader } from '../../src/store/server/transport/grpc/http2/headers.ts';
import {
  begin,
  callHeaders,
  GREETING,
  message,
  RawCaller,
  setting,
} from '../../src/store/server/transport/grpc/http2/raw-caller.fixture.ts';
import { cut, mutate, noise } from './mutate.ts';

const CALLERS = 40;
const KEY = Buffer.from('a');
const REQUESTS = someEtcdRequest();
const EDGES = [0, 1, 100, 16_384, 65_535, 2 ** 31 - 1, 2 ** 32 - 1];
/** The cluster's service is left out: a member would dial the addresses that chance gives it. */
const SERVICES = [
  authService,
  electionService,
  healthService,
  kvService,
  leaseService,
  lockService,
  maintenanceService,
  watchService,
];
const PATHS = SERVICES.flatMap((service) => Object.values<{ path: string }>(service).map(({ path }) => path));
const METHODS = new Map(Object.entries({ ...kvService, ...leaseService, delete: kvService.deleteRange }));
/** These headers use the table and Huffman's code (RFC 7541, C.4.1), and name the newest entry. */
const COMPRESSED = Buffer.from('7a8cf1e3c2e5f23a6ba0ab90f4ffbe', 'hex');

export async function fuzzGrpc(random: Random, saw: (outcome: string) => void): Promise<void> {
  const member = await startMember({ name: 'a', directory: null, cluster: null, onFailed: assert.ifError });
  const listener = createMemberServer(member);
  const [bystander, callers] = [new RawCaller(), Array.from({ length: CALLERS }, () => new RawCaller())];
  try {
    await member.call(put(KEY, KEY));
    for (const { socket } of [bystander, ...callers]) listener.accept(socket as Socket);
    await bystander.send(GREETING, begin(1, callHeaders(kvService.put.path)));
    for (const caller of callers) for (const piece of cut(random, await conversation(random))) await caller.send(piece);
    await bystander.send(frame(DATA, END_STREAM, 1, message(kvService.put.request.encode(put(KEY, KEY)))));
    while (outcomesOf(bystander).length === 0) await bystander.send();
    assert.deepEqual(outcomesOf(bystander), ['status 0'], 'who keeps the rules is served');
    for (const outcome of callers.flatMap(outcomesOf)) saw(outcome);
  } finally {
    for (const { socket } of [bystander, ...callers]) socket.destroy();
    await listener.close();
    await member.close();
  }
}

/** Whatever it was sent, the server itself keeps the rules, and is surprised by nothing. */
export function outcomesOf({ frames, closeReason }: RawCaller): string[] {
  const outcomes = closeReason === null ? [] : [closeReason.replace(/\d+/g, 'N')];
  const reader = new HeaderReader();
  const states = new Map<number, 'begun' | 'ended'>();
  for (const { type, flags, id, content } of frames) {
    if (type === DATA) assert.equal(states.get(id), 'begun', `stream ${id} has data outside of its answer`);
    if (type !== HEADERS) continue;
    const headers = reader.read(content);
    assert.equal(states.get(id), headers.has(':status') ? undefined : 'begun', `stream ${id} has headers out of place`);
    assert.doesNotMatch(decodeURI(headers.get('grpc-message') ?? ''), /internal error/);
    states.set(id, (flags & END_STREAM) === 0 ? 'begun' : 'ended');
    if (states.get(id) === 'ended') outcomes.push(`status ${headers.get('grpc-status') ?? headers.get(':status')}`);
  }
  return outcomes;
}

async function conversation(random: Random): Promise<Buffer> {
  const rate = random.pick([0, 0.01, 0.1]);
  const damage = (bytes: Buffer): Buffer => (random.chance(rate) ? mutate(random, bytes) : bytes);
  const sent = [GREETING];
  const calls: Buffer[][] = [];
  for (let id = 1; id < 16; id += 2) {
    const [headers = EMPTY, ...rest] = await call(random, id, damage);
    sent.push(headers);
    calls.push(rest);
    while (random.chance(0.7)) sent.push(random.pick(calls).shift() ?? EMPTY);
    if (random.chance(0.2)) sent.push(interruption(random, random.integer(id + 2)));
  }
  return Buffer.concat([...sent, ...calls.flat()].map(damage));
}

async function call(random: Random, id: number, damage: (bytes: Buffer) => Buffer): Promise<Buffer[]> {
  const { path, bytes } = await request(random);
  const isCompressed = random.chance(0.1);
  const headers = callHeaders(random.chance(0.3) ? random.pick(PATHS) : path, {
    'grpc-encoding': random.pick(['gzip', 'gzip', 'deflate', 'constructor']),
    'grpc-timeout': random.pick(['', '5S', '5S', '0n', '99999999H', '-1m']),
  });
  const blocks = cut(random, Buffer.concat([damage(headers), damage(damage(COMPRESSED))])).map((part, index, all) =>
    frame(index === 0 ? HEADERS : CONTINUATION, index === all.length - 1 ? END_HEADERS : 0, id, part),
  );
  const messages = Array.from({ length: random.pick([1, 1, 1, 1, 1, 1, 0, 3]) }, () => {
    const plain = random.chance(0.4) ? mutate(random, bytes) : bytes;
    return damage(message(isCompressed ? gzipSync(plain) : plain, { isCompressed }));
  });
  const data = cut(random, Buffer.concat(messages)).map((part) =>
    random.chance(0.8) ? frame(DATA, 0, id, part) : frame(DATA, PADDED, id, Buffer.from([2, ...part, 0, 0])),
  );
  return [Buffer.concat(blocks), ...data, random.chance(0.9) ? frame(DATA, END_STREAM, id, EMPTY) : EMPTY];
}

async function request(random: Random): Promise<{ readonly path: string; readonly bytes: Uint8Array }> {
  const [drawn] = await fc.sample(REQUESTS, { seed: random.integer(2 ** 31), numRuns: 1 });
  if (drawn === undefined || random.chance(0.1)) {
    const { path, request: codec } = watchService.watch;
    return { path, bytes: codec.encode(WatchCreate.of({ key: KEY, watchId: BigInt(random.integer(3)) })) };
  }
  const wrapped = StoreRequest.encode(drawn); // a tag and a length stand before the request
  const lengthEnd = wrapped.findIndex((byte, at) => at > 0 && byte < 0x80);
  return { path: METHODS.get(drawn.type)?.path ?? '', bytes: wrapped.subarray(lengthEnd + 1) };
}

function interruption(random: Random, id: number): Buffer {
  return random.pick([
    numberFrame(RST_STREAM, id, CANCEL),
    numberFrame(WINDOW_UPDATE, id, random.pick(EDGES)),
    setting(random.integer(8), random.pick(EDGES)),
    frame(PING, 0, 0, noise(random, 8)),
    frame(random.integer(11), random.integer(64), id, noise(random, random.integer(12))),
  ]);
}
