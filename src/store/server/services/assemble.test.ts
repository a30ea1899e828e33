/** Runs a member's real services on an in-memory transport, which shows that they need no sockets. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { until } from '../../../../test/support/until.ts';
import { authService } from '../../api/auth_pb.ts';
import type { ToClient } from '../../api/calls/native-messages.ts';
import { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { kvService, PutResponse } from '../../api/kv_pb.ts';
import { LeaseGrantRequest, LeaseKeepAliveRequest, leaseService } from '../../api/lease_pb.ts';
import { status } from '../../api/status-codes.ts';
import { WatchCreate, watchService } from '../../api/watch_pb.ts';
import { put, range } from '../../machine/requests.ts';
import { startServer } from '../start.ts';
import { MethodTable } from '../transport/call.ts';
import { MemoryClient } from '../transport/memory.fixture.ts';
import { MEMORY_ORIGIN } from '../transport/memory-call.ts';
import type { NativeHandler } from '../transport/native/link.ts';
import { createServices } from './assemble.ts';
import { CallCounts } from './call-counts.ts';
import { ServiceRegistry } from './registry.ts';

const KEY = Buffer.from('key');
const VALUE = Buffer.from('value');

async function start(t: TestContext) {
  const server = await startServer({ name: 'a', directory: null, cluster: null });
  const calls = new CallCounts(server.member.environment);
  const services = createServices(server.member, { calls });
  t.after(async () => {
    services.stop();
    await services.drain();
    await server.close();
  });
  assert(await server.member.catchUp(60_000));
  return { services, calls, client: new MemoryClient(services.methods) };
}

test('unary calls are executed and counted', async (t) => {
  const { client, calls } = await start(t);
  const written = await client.request(kvService.put, put(KEY, VALUE)).read();
  const found = await client.request(kvService.range, range(KEY)).read();
  assert.deepEqual(
    found?.kvs.map(({ value, modRevision }) => [Buffer.from(value), modRevision]),
    [[VALUE, written?.revision]],
  );
  await assert.rejects(client.request(kvService.range, range(KEY, { revision: 99 })).read(), {
    code: status.OUT_OF_RANGE,
  });
  const { handled } = calls.forPath(kvService.range.path);
  assert.deepEqual([handled[status.OK], handled[status.OUT_OF_RANGE]], [1, 1]);
});

test('bidirectional streams renew leases and deliver events, and shutdown ends a watch', async (t) => {
  const { client, services } = await start(t);
  await client.request(leaseService.leaseGrant, LeaseGrantRequest.of({ id: 7n, ttlSeconds: 600 })).read();
  const renewals = client.open(leaseService.leaseKeepAlive);
  renewals.send(LeaseKeepAliveRequest.of({ id: 7n }));
  renewals.finish();
  assert.equal((await renewals.read())?.ttlSeconds, 600);
  assert.equal(await renewals.read(), null);

  const watch = client.open(watchService.watch);
  watch.send(WatchCreate.of({ key: KEY }));
  assert.equal((await watch.read())?.created, true);
  await client.request(kvService.put, put(KEY, VALUE)).read();
  assert.deepEqual(Buffer.from((await watch.read())?.events[0]?.kv?.value ?? []), VALUE);
  services.stop();
  await assert.rejects(watch.read(), { code: status.UNAVAILABLE });
});

test('authentication applies on any transport', async (t) => {
  const { client, services } = await start(t);
  const root = { name: 'root', password: 'secret' };
  const { userAdd, userGrantRole, authEnable, authenticate } = authService;
  await client.request(userAdd, userAdd.request.of(root)).read();
  await client.request(userGrantRole, userGrantRole.request.of({ user: 'root', role: 'root' })).read();
  await client.request(authEnable, authEnable.request.of()).read();
  await assert.rejects(client.request(kvService.range, range(KEY)).read(), { details: /user name is empty/ });
  const { token } = (await client.request(authenticate, root).read()) ?? assert.fail();
  const found = await new MemoryClient(services.methods, { token }).request(kvService.range, range(KEY)).read();
  assert.equal(found?.count, 0);
});

test('a server stream advances only as fast as the client reads, and stops when the client cancels', async () => {
  const methods = new MethodTable();
  const registry = new ServiceRegistry(methods, () => true);
  let produced = 0;
  let isFinished = false;
  registry.serverStream(kvService.put, async function* () {
    try {
      for (;;) yield PutResponse.of({ revision: ++produced });
    } finally {
      isFinished = true;
    }
  });
  const stream = new MemoryClient(methods).request(kvService.put, put(KEY, VALUE));
  await setImmediate();
  assert.equal(produced, 1);
  assert.equal((await stream.read())?.revision, 1);
  await setImmediate();
  assert.equal(produced, 2);
  stream.cancel();
  await setImmediate();
  assert.deepEqual([isFinished, registry.inFlight.size], [true, 0]);
});

test('the native protocol opens a session and applies a retried write once', async (t) => {
  const { services, client } = await start(t);
  const received: ToClient[] = [];
  let handler: NativeHandler | undefined;
  services.native?.accept(MEMORY_ORIGIN, (given) => {
    handler = given;
    return { send: (message) => received.push(message), releaseReads: () => undefined, close: given.onClosed };
  });
  const next = <Type extends ToClient[0]>(type: Type) =>
    until(
      () => received.splice(0).find((message): message is Extract<ToClient, { 0: Type }> => message[0] === type),
      () => `a message of type ${type}`,
    );
  handler?.onMessage(['open', 'nonce']);
  const [, { session }] = await next('other');
  for (let attempt = 0; attempt < 2; attempt += 1) {
    handler?.onMessage(['execute', session, 1, 0, StoreRequest.encode(put(KEY, VALUE))]);
    const [, , , reply] = await next('reply');
    assert.equal(StoreResponse.decode(reply as Uint8Array).type, 'put');
  }
  assert.equal((await client.request(kvService.range, range(KEY)).read())?.kvs[0]?.version, 1);
});
