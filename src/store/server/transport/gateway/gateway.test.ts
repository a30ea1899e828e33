// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { httpGet } from '../../../../../test/support/servers/http-get.ts';
import { eventually, until } from '../../../../../test/support/until.ts';
import { PutRequest } from '../../../api/kv_pb.ts';
import { status } from '../../../api/status-codes.ts';
import { WatchResponse, watchService } from '../../../api/watch_pb.ts';
import { hostCheckFor } from '../../security.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember } from '../../served.fixture.ts';
import { Failure, MethodTable } from '../call.ts';
import { ConnectionSet } from '../connections.ts';
import { GrpcServer } from '../grpc/server.ts';
import { HttpConnections } from '../http/connections.ts';
import { HttpServer } from '../http/server.ts';
import { listen } from '../listener.ts';
import { base64, OpenPost, post } from './client.fixture.ts';
import { jsonGateway } from './gateway.ts';

const VERSIONS = ['HTTP/1.1', 'HTTP/2'] as const;

/** Serves only the Watch route, and hands its calls to the test. */
async function serveCalls(t, { heldBytesMax, checkHost = () => null } = {}) {
  const calls = [];
  const methods = new MethodTable();
  methods.register(watchService.watch.path, (call) => calls.push(call));
  const connections = new HttpConnections(heldBytesMax);
  const http = new HttpServer(async () => null, connections, jsonGateway(methods, checkHost));
  const sockets = new ConnectionSet({ http, grpc: new GrpcServer(methods, { http, connections }) });
  const server = { accept: (socket) => sockets.accept(socket), close: () => sockets.close() };
  const listener = await listen(server, { host: '127.0.0.1', port: 0 });
  t.after(() => listener.close());
  const nextCall = () =>
    until(
      () => calls.shift(),
      () => 'no call arrived',
    );
  return { address: listener.address, nextCall };
}

function watchResponse(watchId, bytes = 0) {
  return WatchResponse.encode(WatchResponse.of({ watchId, cancelReason: 'x'.repeat(bytes) }));
}

for (const version of VERSIONS) {
  describe(`over ${version}`, () => {
    let served: Served;
    const call = (route, body, headers) => post(served.address, `/v3/${route}`, body, headers, version);
    const open = (route, headers) => new OpenPost(served.address, `/v3/${route}`, headers, version);
    const handled = (method, code) => served.monitor.calls.forPath(method).handled[code];
    before(async () => {
      served = await serveMember();
    });
    after(() => served[Symbol.asyncDispose]());

    test('a call is served under /v3/ and /v3beta/, and counts in the metrics of gRPC', async () => {
      const kv = { key: base64('a'), value: base64('1') };
      assert.equal((await post(served.address, '/v3beta/kv/put?x=1', kv, {}, version)).status, 200);
      assert.equal((await call('kv/range', kv)).body.kvs[0].value, kv.value);
      await eventually(() => handled('/etcdserverpb.KV/Put', status.OK) === 1, 'the put is counted');
      assert.deepEqual((await call('kv/nothing')).body, { error: 'Not Found', code: 5, message: 'Not Found' });
      assert.match(await httpGet(served.port, '/v3/kv/range'), /^501 .*Method Not Allowed/);
    });

    test('a watch takes requests while it sends events, outlives the request body, and ends with the connection', async () => {
      {
        using watch = open('watch');
        watch.body.write(`{"create_request":{"key":"${base64('w')}"}}{"create_req`);
        assert.equal((await watch.next()).result.created, true);
        watch.body.end(`uest":{"key":"${base64('x')}","filters":["NEWER",7]}} {"newer_request":{}} {"malformed`);
        assert.equal((await watch.next()).result.watch_id, '1');
        await call('kv/put', { key: base64('x') });
        assert.equal((await watch.next()).result.events[0].kv.key, base64('x'));
      }
      await eventually(() => handled(watchService.watch.path, status.CANCELLED) === 1, 'the watch is cancelled');
    });

    test('a stream that fails at once has an error status, and one that fails later ends with an error line', async () => {
      const failed = await call('lease/keepalive', '{"ID":');
      assert.deepEqual([failed.status, failed.body.error.code, failed.body.error.grpc_code], [400, 3, 3]);
      using stream = open('lease/keepalive');
      stream.body.write('{"ID":1}{"ID":"one"}{"ID":2}');
      assert.equal((await stream.next()).result.ID, '1');
      assert.match((await stream.next()).error.message, /"ID" must be an integer/);
      assert.equal(await stream.next(), null);
    });

    test('a keep-alive stream answers thousands of requests in order, and then ends', async () => {
      const ids = Array.from({ length: 3_000 }, (_, index) => String(index + 1));
      const { lines } = await call('lease/keepalive', ids.map((ID) => JSON.stringify({ ID })).join(''));
      assert.deepEqual(
        lines.map(({ result }) => result.ID),
        ids,
      );
      assert.deepEqual(await call('lease/keepalive'), { status: 200, body: undefined, lines: [] });
    });

    test('a waiter for a lock leaves the queue when it disconnects or its Grpc-Timeout passes', async () => {
      const name = base64('lock');
      const queued = async () =>
        (await call('kv/range', { key: base64('lock/'), range_end: base64('lock0') })).body.count;
      for (const ID of [11, 12]) await call('lease/grant', { ID, TTL: 600 });
      await call('lock/lock', { name, lease: 11 });
      {
        using waiter = open('lock/lock');
        waiter.body.end(JSON.stringify({ name, lease: 12 }));
        await eventually(async () => (await queued()) === '2', 'the waiter is queued');
      }
      await eventually(async () => (await queued()) === '1', 'the waiter has left');
      assert.equal((await call('lock/lock', { name, lease: 12 }, { 'grpc-timeout': '50m' })).status, 504);
    });

    test('large responses arrive whole, and a request that is too large is refused', async () => {
      const value = Buffer.alloc(10_000, 'v');
      const keys = Array.from({ length: 600 }, (_, index) => Buffer.from(`large/${1_000 + index}`));
      await Promise.all(keys.map((key) => served.member.call(PutRequest.of({ key, value }), LONG_TIMEOUT)));
      const range = { key: base64('large/'), range_end: base64('large0') };
      const expected = keys.map((key) => [key.toString('base64'), value.toString('base64')]);
      const pairs = (kvs) => kvs.map((kv) => [kv.key, kv.value]);
      assert.deepEqual(pairs((await call('kv/range', range)).body.kvs), expected);
      const { body } = await call('kv/txn', { success: [{ request_range: range }, { request_range: range }] });
      for (const response of body.responses) assert.deepEqual(pairs(response.response_range.kvs), expected);
      using watch = open('watch');
      watch.body.end(JSON.stringify({ create_request: { ...range, prev_kv: true } }));
      await watch.next();
      await call('kv/deleterange', range);
      assert.deepEqual(pairs((await watch.next()).result.events.map((event) => event.prev_kv)), expected);
      const tooLarge = await call('kv/put', { key: range.key, value: 'A'.repeat(5_000_000) });
      assert.deepEqual([tooLarge.status, tooLarge.body.code], [429, 8]);
    });

    test('a foreign web page cannot write', async () => {
      const key = base64('guarded');
      for (const headers of [
        { origin: 'http://x.test' },
        { origin: 'null' },
        { origin: 'http://127.0.0.1:1' },
        { host: 'x.test' },
        { host: 'x.test', origin: 'http://x.test' },
      ]) {
        const refused = await call('kv/put', { key }, headers);
        assert.equal(refused.status, 403);
        assert.match(refused.body.message, /^coterie: (origin|host) ".*" is not allowed/);
      }
      const own = await call('kv/range', { key }, { origin: `http://${served.address}` });
      assert.deepEqual([own.status, own.body.kvs], [200, undefined]);
    });

    test('Authorization and Grpc-Metadata-* become metadata, and no other header does', async (t) => {
      const { address, nextCall } = await serveCalls(t);
      const headers = { Authorization: 'abc', 'Grpc-Metadata-Hasleader': 'true', token: 'x' };
      const response = post(address, '/v3/watch', '', headers, version);
      const received = await nextCall();
      assert.deepEqual(Object.fromEntries(received.headers), { authorization: 'abc', hasleader: 'true' });
      received.end(new Failure(status.UNAVAILABLE, 'etcdserver: no leader'));
      assert.equal((await response).status, 503);
    });

    test('a client that stops reading applies backpressure, and later gets every response', async (t) => {
      const { address, nextCall } = await serveCalls(t);
      using stream = new OpenPost(address, '/v3/watch', {}, version);
      stream.body.end();
      const received = await nextCall();
      let written = 0;
      for (let turns = 0; turns < 100; await setImmediate()) {
        turns = received.needsDrain ? turns + 1 : 0;
        if (!received.needsDrain) received.write(watchResponse(BigInt(++written), 50_000));
        assert.ok(written < 2_000, 'the socket buffers hold less than 100 MB');
      }
      received.onDrain = () => received.end();
      for (let id = 1; id <= written; id += 1) assert.equal((await stream.next()).result.watch_id, String(id));
      assert.equal(await stream.next(), null);
    });

    test('over the memory budget, the connection that holds the most memory is closed', async (t) => {
      const { address, nextCall } = await serveCalls(t, { heldBytesMax: 1_000_000 });
      using small = new OpenPost(address, '/v3/watch', {}, version);
      small.body.write('{');
      const spared = await nextCall();
      using large = new OpenPost(address, '/v3/watch', {}, version);
      large.body.write('{');
      const closed = await nextCall();
      large.body.write(`"a":"${'A'.repeat(1_000_000)}`);
      await eventually(() => !closed.isOpen, 'the large call is closed');
      spared.write(watchResponse(1n));
      assert.equal((await small.next()).result.watch_id, '1');
    });
  });
}

test('beyond loopback the gateway accepts any Host, except from a browser that may be DNS-rebound', async (t) => {
  const checkHost = await hostCheckFor({ insecure: true, allowedHosts: ['db.test'] }, '0.0.0.0');
  const { address } = await serveCalls(t, { checkHost });
  const isAllowed = async (headers) => (await post(address, '/v3/kv/put', '', headers)).status !== 403;
  assert.equal(await isAllowed({ host: 'x.test:2379' }), true);
  assert.equal(await isAllowed({ host: 'x.test:2379', origin: 'http://x.test:2379' }), false);
  assert.equal(await isAllowed({ host: 'db.test', origin: 'https://db.test' }), true);
  assert.equal(await isAllowed({ host: '192.0.2.1:2379', origin: 'http://192.0.2.1:2379' }), true);
});

test('an HTTP/1.1 connection carries many calls, and runs pipelined ones in order', async () => {
  await using served = await serveMember();
  const request = (route, body, more = '') =>
    `POST /v3/${route} HTTP/1.1\r\nHost: localhost\r\n${more}Content-Length: ${body.length}\r\n\r\n${body}`;
  const socket = connect(served.port, '127.0.0.1');
  socket.write(request('nothing', '{}'));
  assert.match(String(await once(socket, 'data')), /^HTTP\/1.1 404/);
  const puts = ['MQ==', 'Mg=='].map((value) => request('kv/put', `{"key":"YQ==","value":"${value}"}`));
  socket.write(puts.join('') + request('kv/range', '{"key":"YQ=="}', 'Connection: close\r\n'));
  assert.match(await text(socket), /"revision":"2".*"revision":"3".*"value":"Mg=="/s);
});

test('a request whose body is cut off is not executed', async () => {
  await using served = await serveMember();
  const socket = connect(served.port, '127.0.0.1');
  socket.end('POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99\r\n\r\n{"key":"YQ=="}');
  await once(socket.resume(), 'close');
  assert.equal((await post(served.address, '/v3/kv/range', { key: 'YQ==' })).body.kvs, undefined);
});

test('probes, metrics and the page are served over HTTP/2', async () => {
  await using served = await serveMember();
  const session = connectHttp2(`http://${served.address}`);
  const pages = { '/health': /"health"/, '/version': /etcdserver/, '/metrics': /etcd_server_/, '/': /<html/ };
  for (const [path, pattern] of Object.entries(pages))
    assert.match(await text(session.request({ ':path': path })), pattern);
  session.close();
});

test('on a sharded store a watch spans the shards, and ends with an error when the member stops', async () => {
  const served = await serveMember();
  await enableSharding([served], ['m']);
  using watch = new OpenPost(served.address, '/v3/watch');
  watch.body.end(JSON.stringify({ create_request: { key: 'AA==', range_end: 'AA==' } }));
  await watch.next();
  const keys = ['a', 'z'].map(base64);
  await post(served.address, '/v3/kv/txn', { success: keys.map((key) => ({ request_put: { key } })) });
  assert.deepEqual(
    (await watch.next()).result.events.map(({ kv }) => kv.key),
    keys,
  );
  await served[Symbol.asyncDispose]();
  assert.equal((await watch.next()).error.code, status.UNAVAILABLE);
});
