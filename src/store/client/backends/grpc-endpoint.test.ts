// Needs its own process: it replaces `dns.lookup` and the client's clock.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { constants, createServer, type ServerHttp2Stream } from 'node:http2';
import { createServer as createLocalServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Client, credentials } from '@grpc/grpc-js';
import { NameServer } from '../../../../test/support/name-server.ts';
import { freePorts, listen } from '../../../../test/support/ports.ts';
import { Link } from '../../../../test/support/servers/link.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../../../../test/support/until.ts';
import { HealthResponse, healthService } from '../../api/health_pb.ts';
import { kvService } from '../../api/kv_pb.ts';
import { WatchCreate, WatchResponse, watchService } from '../../api/watch_pb.ts';
import { connect } from '../../facade/connect.ts';
import { put, range } from '../../machine/requests.ts';
import { serveMember } from '../../server/served.fixture.ts';
import { connectNatively } from '../connection.ts';
import { localClock } from '../kv/clock.ts';
import { encodeCall } from './endpoint.ts';
import { GrpcChannel } from './grpc-channel.ts';
import { GrpcEndpoint } from './grpc-endpoint.ts';
import { loadGrpc, SCHEME } from './grpc-library.ts';
import { RemoteBackend } from './remote.ts';

const KEY = Buffer.from('key');
const WRITE = encodeCall(kvService.put, put(KEY, KEY));
const READ = { ...WRITE, isIdempotent: true };
const WATCH = WatchCreate.of({ key: KEY });
const HEADERS = { ':status': 200, 'content-type': 'application/grpc' };

function frameOf(message: Uint8Array): Buffer {
  return Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]);
}

function answer(stream: ServerHttp2Stream, message: Uint8Array = Buffer.of()): void {
  stream.respond(HEADERS, { waitForTrailers: true });
  stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 })).end(frameOf(message));
}

/**
 * Starts a mock gRPC server without the native protocol. It confirms watches, answers health checks, and passes puts to
 * `onPut`.
 */
async function serve(t: TestContext, onPut: (stream: ServerHttp2Stream) => void = answer) {
  const [sessions, puts, watches] = [new Set(), [], []];
  const health = { status: 'serving' };
  const server = createServer().on('stream', (stream, { ':path': path }) => {
    const { session } = stream.on('error', () => {}).resume();
    if (!sessions.has(session)) sessions.add(session.once('close', () => sessions.delete(session)));
    if (path === kvService.put.path) return onPut(puts[puts.push(stream) - 1]);
    if (path === healthService.check.path) return answer(stream, HealthResponse.encode(HealthResponse.of(health)));
    if (path !== watchService.watch.path) return stream.respond({ ...HEADERS, 'grpc-status': 12 }, { endStream: true });
    watches.push(stream);
    stream.respond(HEADERS);
    stream.write(frameOf(WatchResponse.encode(WatchResponse.of({ created: true }))));
  });
  const port = await listen(server, 0);
  t.after(() => {
    for (const session of sessions) session.destroy();
    server.close();
  });
  return { address: `127.0.0.1:${port}`, port, server, sessions, puts, watches, health };
}

async function connectEndpoint(t: TestContext, address: string, native = null): Promise<GrpcEndpoint> {
  const endpoint = new GrpcEndpoint(address, null, { client: { native, leaderlessMembers: new Map() } });
  t.after(() => endpoint.close());
  assert.ok(await endpoint.connected(PATIENCE_MS));
  return endpoint;
}

test('a read whose HTTP/2 stream is refused is retried a bounded number of times', async (t) => {
  for (const [refusals, type, attempts] of [
    [3, 'reply', 4],
    [Number.POSITIVE_INFINITY, 'notExecuted', 9],
  ]) {
    const { address, puts } = await serve(t, (stream) =>
      puts.length > refusals ? answer(stream) : stream.close(constants.NGHTTP2_REFUSED_STREAM),
    );
    const outcome = await (await connectEndpoint(t, address)).send(READ, PATIENCE_MS, undefined);
    assert.deepEqual([outcome.type, puts.length], [type, attempts]);
  }
});

for (const [frame, refuse] of [
  ['RST_STREAM', (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM)],
  ['GOAWAY', (stream) => stream.session.goaway(constants.NGHTTP2_REFUSED_STREAM)],
])
  test(`if ${frame} refuses calls that are still being sent, only reads are retried`, async (t) => {
    const large = encodeCall(kvService.put, put(KEY, Buffer.alloc(1_000_000)));
    for (const [isIdempotent, type, attempts] of [
      [true, 'reply', 2],
      [false, 'unknown', 1],
    ]) {
      const { address, puts } = await serve(t, (stream) =>
        puts.length > 1 ? stream.on('end', () => answer(stream)) : refuse(stream),
      );
      const endpoint = await connectEndpoint(t, address);
      const outcome = await endpoint.send({ ...large, isIdempotent }, PATIENCE_MS, undefined);
      assert.deepEqual([outcome.type, puts.length], [type, attempts]);
    }
  });

test('a stream that is refused after its first message is not retried', async (t) => {
  const { address, watches } = await serve(t);
  const watch = (await connectEndpoint(t, address)).watch(WATCH, new AbortController().signal, '');
  await watch.next();
  watches[0].session.goaway(constants.NGHTTP2_REFUSED_STREAM);
  await assert.rejects(watch.next(), /Stream refused by server/);
});

test('a write is not retried after a dropped connection or a stream reset', async (t) => {
  for (const fail of [
    (stream) => stream.session.destroy(),
    (stream) => stream.session.destroy(new Error('failed'), constants.NGHTTP2_INTERNAL_ERROR),
    (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM),
    (stream) => stream.close(constants.NGHTTP2_CANCEL),
    (stream) => stream.close(constants.NGHTTP2_INTERNAL_ERROR),
  ]) {
    const { address, puts } = await serve(t, fail);
    const outcome = await (await connectEndpoint(t, address)).send(WRITE, PATIENCE_MS, undefined);
    assert.deepEqual([outcome.type, puts.length], ['unknown', 1]);
  }
});

test('a connection carries at most 1,000 watches, and 100 without the native protocol', async (t) => {
  for (const [native, watches] of [
    [null, 200],
    [{ isLeaderlessAt: () => false }, 2_000],
  ]) {
    const { address, sessions } = await serve(t);
    const endpoint = await connectEndpoint(t, address, native);
    const stops = Array.from({ length: watches }, () => new AbortController());
    await Promise.all(stops.map(({ signal }) => endpoint.watch(WATCH, signal, '').next()));
    assert.equal((await endpoint.send(WRITE, PATIENCE_MS, undefined)).type, 'reply');
    assert.equal(sessions.size, 3);
    for (const stop of stops.reverse()) stop.abort();
    await eventually(() => sessions.size === 1, 'the spare connections to close');
  }
});

test('the watches of a lost connection end in batches over several event loop iterations, not all at once', async (t) => {
  const { address, sessions } = await serve(t);
  const endpoint = await connectEndpoint(t, address, { isLeaderlessAt: () => false });
  const watches = Array.from({ length: 900 }, () => endpoint.watch(WATCH, new AbortController().signal, ''));
  await Promise.all(watches.map((watch) => watch.next()));
  let ended = 0;
  for (const watch of watches) void Promise.allSettled([watch.next()]).then(() => (ended += 1));
  for (const session of sessions) session.destroy();
  while (ended < watches.length) {
    const before = ended;
    await setImmediate();
    assert.ok(ended - before <= 250, `${ended - before} watches ended in one turn`);
  }
});

test('reconnecting from a leaderless member cancels watches, retries reads, and lets writes finish on the old connection', async (t) => {
  const { address, sessions, puts, health } = await serve(t, (stream) => puts.length > 2 && answer(stream));
  const endpoint = await connectEndpoint(t, address);
  const watch = endpoint.watch(WATCH, new AbortController().signal, '');
  await watch.next();
  const [write, read] = [WRITE, READ].map((call) => endpoint.send(call, PATIENCE_MS));
  await eventually(() => puts.length === 2);
  health.status = 'notServing';
  endpoint.reconnect();
  await assert.rejects(watch.next(), /Cancelled/);
  assert.deepEqual([(await read).type, sessions.size], ['reply', 2]);
  answer(puts[0]);
  assert.deepEqual([(await write).type, puts.length], ['reply', 3]);
  await eventually(() => sessions.size === 1, 'the old connection to close');
});

test('a reconnect cancels the watches of an unresponsive connection', async (t) => {
  await using nat = await Link.open((await serve(t)).port);
  const endpoint = await connectEndpoint(t, nat.address);
  const watch = endpoint.watch(WATCH, new AbortController().signal, '');
  await watch.next();
  nat.forget();
  endpoint.reconnect();
  await assert.rejects(watch.next(), /Cancelled/);
});

for (const [what, fault] of [
  ['closed', 'reset'],
  ['silent', 'forget'],
])
  test(`an idle watch survives a compaction if only the native connection is ${what}`, async (t) => {
    await using served = await serveMember();
    await using native = await Link.open(served.port);
    let target = native.port;
    await using relay = await Link.open(() => target);
    await using store = connect(relay.address, { discover: false, timeoutMs: PATIENCE_MS });
    const { revision } = await store.put('quiet', 'first');
    target = served.port;
    const changes = store.watch('quiet', { revision })[Symbol.asyncIterator]();
    await changes.next();
    const next = changes.next();
    next.catch(() => {}); // awaited below
    await store.put('busy', '');
    await store.compact((await store.put('busy', '')).revision);
    const checks = t.mock.method(GrpcChannel.prototype, 'send');
    native[fault]();
    await store.put('busy', '');
    await Promise.allSettled(checks.mock.calls.map(({ result }) => result));
    await store.put('quiet', 'second');
    assert.equal((await next).value.kv.valueText, 'second');
  });

test('another grpc-js client of the process can dial a host named coterie', async (t) => {
  await loadGrpc();
  const client = new Client('coterie:2379', credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  t.after(() => client.close());
  assert.equal(client.getChannel().getTarget(), 'dns:coterie:2379');
  assert.match(SCHEME, /[^\w.-]/, 'the scheme has a character that no host name has');
});

test('clients share an in-flight DNS lookup across both protocols, and do not cache its result', async (t) => {
  const names = new NameServer(t);
  names.delayMs = 100;
  await using served = await serveMember();
  const use = async () => {
    await using store = connect(`member.test:${served.port}`, { discover: false, timeoutMs: PATIENCE_MS });
    await Promise.all([store.get('key'), store.status()]);
  };
  await Promise.all([use(), use(), use()]);
  const { lookups, concurrentMax } = names;
  await use();
  assert.deepEqual([concurrentMax, names.lookups > lookups], [1, true]);
});

test('without the native protocol, an idle watch requests progress, but ignores the revision in the response', async (t) => {
  const { address, watches } = await serve(t);
  const { after } = localClock;
  t.mock.method(localClock, 'after', (ms, call) => after(ms === 25_000 ? 10 : ms, call));
  const backend = connectNatively(address, {});
  t.after(() => backend.close());
  const responses = backend.watch(WATCH, new AbortController().signal)[Symbol.asyncIterator]();
  await responses.next();
  for (let requests = 0; requests < 3; requests += 1) await once(watches[0], 'data');
  for (const response of [
    { watchId: -1n, revision: 9 },
    { watchId: 0n, revision: 5 },
  ])
    watches[0].write(frameOf(WatchResponse.encode(WatchResponse.of(response))));
  assert.equal((await responses.next()).value.revision, 5);
  await responses.return();
});

test('without the native protocol, a write after a lost connection does not go to the old address', async (t) => {
  const names = new NameServer(t);
  const [other, moved] = [await serve(t), await serve(t)];
  await using oldAddress = await Link.open(other.port);
  await using _newAddress = await Link.open(moved.port, { host: '127.0.0.2', port: oldAddress.port });
  const endpoint = await connectEndpoint(t, `member.test:${oldAddress.port}`);
  oldAddress.reset();
  await eventually(() => other.sessions.size === 0 && oldAddress.openConnections === 0);
  names.address = '127.0.0.2';
  // A write that is in flight during the reset is lost with the connection.
  await eventually(async () => (await endpoint.send(WRITE, PATIENCE_MS, undefined)).type === 'reply');
  assert.deepEqual([other.puts.length, moved.puts.length], [0, 1]);
});

test('a watch stops requesting progress once the server at its address turns out to be etcd', async (t) => {
  await using member = await serveMember();
  const etcd = await serve(t);
  let target = member.port;
  await using relay = await Link.open(() => target);
  const backend = connectNatively(relay.address, { discover: false, timeoutMs: PATIENCE_MS });
  t.after(() => backend.close());
  await backend.call(range(KEY), undefined);
  const [sendRequest, onOpen] = [t.mock.fn(), t.mock.fn()];
  t.mock.method(RemoteBackend.prototype, 'watch', (_request, _signal, onStreamOpen) => onStreamOpen(sendRequest));
  backend.watch(WATCH, new AbortController().signal, onOpen);
  const [requestProgress] = onOpen.mock.calls[0].arguments;
  requestProgress();
  target = etcd.port;
  relay.reset();
  await eventually(() => backend.requestBytesMax === undefined, 'the client to fall back to gRPC');
  requestProgress();
  assert.equal(sendRequest.mock.callCount(), 1);
});

test('a channel that connected in the background does not cache its resolved address', async (t) => {
  const names = new NameServer(t);
  const [other, moved] = [await serve(t), await serve(t)];
  const [port] = await freePorts(1);
  const endpoint = new GrpcEndpoint(`member.test:${port}`, null, {
    client: { native: null, leaderlessMembers: new Map() },
  });
  t.after(() => endpoint.close());
  assert.equal(await endpoint.connected(PATIENCE_MS), false);
  const connected = once(other.server, 'session');
  await using oldAddress = await Link.open(other.port, { port });
  await using _newAddress = await Link.open(moved.port, { host: '127.0.0.2', port });
  const [session] = await connected;
  await new Promise((resolve) => session.ping(resolve));
  oldAddress.reset();
  await once(session, 'close');
  names.address = '127.0.0.2';
  await eventually(async () => (await endpoint.send(WRITE, PATIENCE_MS, undefined)).type === 'reply');
  assert.deepEqual([other.puts.length, moved.puts.length], [0, 1]);
});

for (const kind of ['an IP address', 'a name', 'a local socket'])
  test(`an endpoint that is closed as it starts connecting never dials ${kind}`, async (t) => {
    new NameServer(t);
    const { server, port } = await serve(t);
    const path = join(temporaryDirectory(t), 'socket');
    const local = createLocalServer((socket) => server.emit('connection', socket)).listen(path);
    t.after(() => local.close());
    const address = { 'an IP address': `127.0.0.1:${port}`, 'a name': `member.test:${port}` }[kind] ?? `unix:${path}`;
    const options = kind === 'a local socket' ? { onLocalSocket() {} } : {};
    const [closed, open] = [new GrpcEndpoint(address, null, options), new GrpcEndpoint(address, null, options)];
    t.after(() => open.close());
    const onConnection = t.mock.fn();
    server.on('connection', onConnection);
    await loadGrpc();
    const connecting = closed.connected(PATIENCE_MS);
    closed.close();
    assert.equal(await connecting, false);
    assert.equal((await open.send(WRITE, PATIENCE_MS, undefined)).type, 'reply');
    assert.equal(onConnection.mock.callCount(), 1);
  });
