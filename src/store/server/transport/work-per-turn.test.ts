// Slow: the quick run omits this file.
/** However many requests one chunk holds, a connection handles only a bounded number in each turn of the event loop. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { encode } from '../../../exports/kernel.ts';
import { frameOf } from '../../../runtimes/host/net/frame.ts';
import { WatchResponse, watchService } from '../../api/watch_pb.ts';
import { MethodTable } from './call.ts';
import { jsonGateway } from './gateway/gateway.ts';
import { DATA, frame, PADDED } from './grpc/http2/frames.ts';
import { begin, callHeaders, GREETING, message, RawCaller } from './grpc/http2/raw-caller.fixture.ts';
import { GrpcServer } from './grpc/server.ts';
import { HttpConnections } from './http/connections.ts';
import { HttpServer } from './http/server.ts';
import { NativeConnection, NativeLimits } from './native/connection.ts';
import { RawClient } from './native/raw-client.fixture.ts';

const PER_TURN_MAX = 2_500;
const REQUESTS = 16_000;

/** Checks how fast `count` grows, until it reaches `total`. */
async function assertSpread(count: () => number, total = REQUESTS) {
  for (let before = 0; before < total; await setImmediate()) {
    assert(count() - before <= PER_TURN_MAX, `${count() - before} in one turn`);
    before = count();
  }
}

function serveCalls(handle) {
  const methods = new MethodTable();
  methods.register(watchService.watch.path, handle);
  const connections = new HttpConnections();
  const http = new HttpServer(
    async () => null,
    connections,
    jsonGateway(methods, () => null),
  );
  return { http, grpc: new GrpcServer(methods, { http, connections }) };
}

/** Repeats a request in DATA frames of the largest size. */
function dataFrames(request: Buffer, isPadded = false) {
  const content = Buffer.alloc(16_000, request);
  const one = isPadded
    ? frame(DATA, PADDED, 1, Buffer.concat([Buffer.of(3), content, Buffer.alloc(3)]))
    : frame(DATA, 0, 1, content);
  return Array.from({ length: request.length }, () => one);
}

const POST = 'POST /v3/watch HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n';
const httpChunk = (text: string) => `${text.length.toString(16)}\r\n${text}\r\n`;
const JSON_CALL = begin(1, callHeaders('/v3/watch', { 'content-type': 'application/json' }));
const GRPC_CALL = begin(1, callHeaders(watchService.watch.path));
const FLOODS = {
  'JSON over HTTP/1': ['http', [Buffer.from(POST + httpChunk('{}'.repeat(REQUESTS)))]],
  'JSON over HTTP/2': ['grpc', [GREETING, JSON_CALL, ...dataFrames(Buffer.from('{}'))]],
  'JSON in padded frames': ['grpc', [GREETING, JSON_CALL, ...dataFrames(Buffer.from('{}'), true)]],
  gRPC: ['grpc', [GREETING, GRPC_CALL, ...dataFrames(message(Buffer.alloc(0)))]],
} as const;

function flood(t, name: keyof typeof FLOODS, handle) {
  const [server, parts] = FLOODS[name];
  const { socket } = new RawCaller();
  t.after(() => socket.destroy());
  serveCalls(handle)[server].serve(socket);
  socket.push(Buffer.concat(parts));
}

for (const name of Object.keys(FLOODS)) {
  test(`tiny requests are spread over many turns: ${name}`, async (t) => {
    let received = 0;
    flood(t, name, (call) => (call.onMessage = () => (received += 1)));
    await assertSpread(() => received);
  });
}

for (const [name, postponesEach] of [
  ['once', false],
  ['again for each request', true],
]) {
  test(`requests that were postponed ${name} are spread over many turns`, async (t) => {
    let [received, arrived] = [0, 0];
    let resume = null;
    flood(t, 'gRPC', (call) => {
      call.onMessage = () => {
        received += 1;
        if (postponesEach) queueMicrotask(call.postpone().bind(null, () => {}));
      };
      resume = call.postpone();
      const buffer = call.onMessage;
      call.onMessage = (request) => {
        arrived += 1;
        buffer(request);
      };
    });
    while (arrived < REQUESTS) await setImmediate();
    resume(() => {});
    await assertSpread(() => received);
  });
}

test('an HTTP/1 body in tiny chunks is read over many turns, also after its response', async (t) => {
  for (const handle of [() => {}, (call) => call.end()]) {
    const { socket } = new RawCaller();
    t.after(() => socket.destroy());
    serveCalls(handle).http.serve(socket);
    socket.push(POST);
    await setImmediate();
    const chunk = Buffer.from(httpChunk(' ').repeat(5_000));
    for (let count = 0; count < 32; count += 1) socket.push(chunk);
    await setImmediate();
    assert(socket.readableLength > 8 * chunk.length);
  }
});

test('JSON responses queued for a slow client are sent over many event-loop turns', async (t) => {
  const { socket } = new RawCaller();
  t.after(() => socket.destroy());
  let sent = 0;
  socket._write = (chunk, _encoding, done) => {
    sent += Number(chunk.includes('result'));
    done();
  };
  serveCalls((call) => {
    for (let count = 0; count < REQUESTS; count += 1)
      call.write(WatchResponse.encode(WatchResponse.of({ cancelReason: 'x'.repeat(50) })));
  }).http.serve(socket);
  socket.push(POST);
  await assertSpread(() => sent);
});

test('native requests that are answered at once are spread over many turns', async () => {
  let received = 0;
  const client = new RawClient((socket) => {
    const connection = new NativeConnection(socket, new NativeLimits(2 ** 30), {
      isMemberBusy: () => false,
      onMessage: () => {
        received += 1;
        connection.send(['readReply', 1, []]);
      },
      onClosed: () => {},
    });
  });
  const one = frameOf(encode([['read', 1, new Uint8Array(0)]]));
  client.socket.push(Buffer.alloc(REQUESTS * one.length, one));
  await assertSpread(() => received);
});
