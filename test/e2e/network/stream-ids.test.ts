// Needs its own process: it replaces `http2.connect`, to move connections close to their last stream id.
import assert from 'node:assert/strict';
import http2, { type ClientHttp2Session } from 'node:http2';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { credentials, makeGenericClientConstructor } from '@grpc/grpc-js';
import { CertificateAuthority } from '../../../src/store/admin/certificate-authority.ts';
import { kvService } from '../../../src/store/api/kv_pb.ts';
import { WatchCreate } from '../../../src/store/api/watch_pb.ts';
import type { Backend } from '../../../src/store/client/backends/backend.ts';
import { GrpcEndpoint } from '../../../src/store/client/backends/grpc-endpoint.ts';
import { connectBackend, connectNatively } from '../../../src/store/client/connection.ts';
import { open } from '../../../src/store/embedded/open.ts';
import { BackedStore } from '../../../src/store/facade/backed-store.ts';
import { put, range } from '../../../src/store/machine/requests.ts';
import { serveEtcd } from '../../../src/store/server/etcd.ts';
import { FakeMember } from '../../../src/store/server/member/fake-member.fixture.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { Etcd, etcdctl, isEtcdMissing } from '../../support/servers/etcd.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';

const LAST_STREAM_ID = 2 ** 31 - 1;
const PATIENT = { timeoutMs: PATIENCE_MS };
const CALLS = 100;

/** Records the HTTP/2 connections that this process makes during a test. */
function recordConnections(t: TestContext) {
  const { mock } = t.mock.method(http2, 'connect');
  const all = () => mock.calls.map(({ result }) => result as ClientHttp2Session);
  return {
    all,
    open: () => all().filter(({ destroyed }) => !destroyed),
    /** Advances the newest connection so that only `count` stream ids are left, at least one. */
    leaveIds: (count: number) =>
      all()
        .at(-1)
        .setNextStreamID(LAST_STREAM_ID - 2 * (count - 1)),
  };
}

/** Exhausts the HTTP/2 stream ids three times: during writes, at the start of a watch, and at a lease renewal. */
async function outlastsItsIds(t: TestContext, backend: Backend): Promise<void> {
  const connections = recordConnections(t);
  await using store = new BackedStore(backend);
  const lock = await store.lock('leader', { ttlSeconds: 600 });
  const lease = await store.lease(600);
  const { revision } = await store.put('start', '');
  const early = store.watch({ prefix: 'key/' }, { revision })[Symbol.asyncIterator]();
  await store.put('key/first', '');
  await early.next();

  connections.leaveIds(10);
  const keys = Array.from({ length: CALLS }, (_, index) => `key/${index}`);
  await Promise.all(keys.flatMap((key) => [store.put(key, ''), store.get(key)]));
  assert.equal((await store.put('end', '')).revision, revision + CALLS + 2, 'each put is executed once');
  const seen = [];
  while (seen.length < CALLS) seen.push((await early.next()).value.kv.keyText);
  assert.deepEqual(seen.sort(), keys.sort());

  connections.leaveIds(1);
  const late = store.watch('end', { revision })[Symbol.asyncIterator]();
  await Promise.all([store.get('end'), late.next()]);

  connections.leaveIds(1);
  const renew = () => backend.call({ type: 'leaseKeepAlive', id: lease.id }, undefined);
  for (const { ttlSeconds } of await Promise.all([renew(), renew()])) assert.equal(ttlSeconds, 600);
  assert.equal(lock.signal.aborted, false);
  assert.equal(await store.lock('leader', { ifAvailable: true }), null);
  await lock.release();

  assert.equal(connections.all()[0].destroyed, false, 'the first watch keeps its connection');
  await Promise.all([early.return(), late.return()]);
  await eventually(() => connections.open().length === 1, 'the exhausted connections to close');
}

test('a client of etcd survives running out of HTTP/2 stream ids', { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await outlastsItsIds(t, connectNatively(etcd.address, PATIENT));
});

test('a client of etcd with TLS and a password survives running out of HTTP/2 stream ids', {
  skip: isEtcdMissing,
}, async (t) => {
  const authority = await CertificateAuthority.open(temporaryDirectory(t));
  const tls = { ca: authority.ca, ...(await authority.issue('a', ['127.0.0.1'], 1)) };
  const etcd = await Etcd.start(tls);
  t.after(() => etcd.stop());
  const flags = ['--cacert', tls.ca, '--cert', tls.cert, '--key', tls.key];
  for (const command of ['user add root:secret', 'user grant-role root root', 'auth enable'])
    await etcdctl(`https://${etcd.address}`, ...flags, ...command.split(' '));
  await outlastsItsIds(t, connectNatively(etcd.address, { ...tls, user: 'root', password: 'secret', ...PATIENT }));
});

test('a gRPC client of a member survives running out of HTTP/2 stream ids', async (t) => {
  await using served = await serveMember();
  await outlastsItsIds(t, connectBackend([served.address], PATIENT));
});

test('a stream opens on a new connection once ids run out, and closing the endpoint closes both connections', async (t) => {
  const connections = recordConnections(t);
  const member = new FakeMember();
  const server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  const endpoint = new GrpcEndpoint(server.address, null);
  t.after(() => Promise.all([endpoint.close(), server.close()]));
  await endpoint.connected(PATIENCE_MS);
  connections.leaveIds(1);
  const stop = new AbortController();
  const watch = () => endpoint.watch(WatchCreate.of({ key: Buffer.from('k') }), stop.signal, '').next();
  for (const { value } of await Promise.all([watch(), watch(), watch()])) assert.equal(value.created, true);
  assert.equal(connections.all().length, 2);
  stop.abort();
  endpoint.close();
  await eventually(() => connections.open().length === 0, 'all connections to close');
});

test('once stream ids run out, a write fails as not executed if no new connection can be made', async (t) => {
  const connections = recordConnections(t);
  await using served = await serveMember();
  await using store = new BackedStore(connectBackend([served.address], PATIENT));
  await store.get('key');
  connections.leaveIds(1);
  t.mock.method(http2, 'connect', () => assert.fail('no connection'));
  const [first, second] = await Promise.allSettled([store.put('first', ''), store.put('second', '')]);
  assert.deepEqual([first.status, second.reason?.code], ['fulfilled', 'unavailable']);
});

for (const [where, name] of [
  ['a short path', 'data'],
  ['a path that is too long for a socket', 'long'.repeat(40)],
]) {
  test(`a process that shares a directory survives running out of stream ids, in ${where}`, async (t) => {
    const connections = recordConnections(t);
    const parent = temporaryDirectory(t);
    await using owner = await open(join(parent, name), { shared: true, ...PATIENT });
    await using store = await open(join(parent, name), { shared: true, ...PATIENT });
    const changes = store.watch('count', { revision: 1 })[Symbol.asyncIterator]();
    await owner.increment('count');
    await changes.next();
    connections.leaveIds(2);
    const statuses = Array.from({ length: 10 }, () => store.status());
    await Promise.all([...statuses, store.backup(join(parent, 'backup'))]);
    await owner.increment('count');
    assert.equal((await changes.next()).value.kv.valueText, '2');
    await changes.return();
  });
}

test("a member sends GOAWAY after the last stream id, so that other projects' clients reconnect", async (t) => {
  const connections = recordConnections(t);
  await using served = await serveMember();
  const client = new (makeGenericClientConstructor({}, 'KV'))(served.address, credentials.createInsecure(), {
    'grpc.enable_http_proxy': 0,
  });
  t.after(() => client.close());
  const call = ({ path, request, response }, message) =>
    new Promise((resolve, reject) => {
      const encode = (each) => Buffer.from(request.encode(each));
      client.makeUnaryRequest(path, encode, response.decode, message, (error, reply) =>
        error ? reject(error) : resolve(reply),
      );
    });
  const key = Buffer.from('key');
  await call(kvService.range, range(key));
  connections.leaveIds(2);
  for (let index = 0; index < 4; index += 1) await call(kvService.put, put(key, key));
  assert.equal(connections.all().length, 2);
  await eventually(() => connections.open().length === 1, 'the exhausted connection to close');
});
