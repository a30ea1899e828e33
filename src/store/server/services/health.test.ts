import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { type ClientReadableStream, status } from '@grpc/grpc-js';
import { HealthRequest, type HealthResponse, healthService, type ServingStatus } from '../../api/health_pb.ts';
import { type EtcdServer, serveEtcd, servePlaceholder } from '../etcd.ts';
import { FakeMember } from '../member/fake-member.fixture.ts';
import { TestClient } from '../transport/grpc/test-client.fixture.ts';

async function start(t: TestContext): Promise<{ member: FakeMember; server: EtcdServer; client: TestClient }> {
  const member = new FakeMember();
  const server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  const client = new TestClient(server.address);
  t.after(() => {
    client[Symbol.dispose]();
    return server.close();
  });
  return { member, server, client };
}

function watch(client: TestClient, service: string): ClientReadableStream<HealthResponse> {
  const { path, request, response } = healthService.watch;
  const body = Buffer.from(request.encode({ service }));
  return client.grpc.makeServerStreamRequest(path, (bytes: Buffer) => bytes, response.decode, body);
}

test('an instance reports NOT_SERVING until it has opened, with or without a member', async (t) => {
  const { member, client } = await start(t);
  member.isOpening = true;
  const placeholder = await servePlaceholder({ host: '127.0.0.1', port: 0 });
  t.after(() => placeholder.close());
  using early = new TestClient(placeholder.address);
  for (const each of [early, client])
    assert.deepEqual(await each.call(healthService.check, HealthRequest.of()), { status: 'notServing' });
});

test('a member reports SERVING while it knows a leader', async (t) => {
  const { member, client } = await start(t);
  const check = (service: string) => client.call(healthService.check, HealthRequest.of({ service }));
  assert.deepEqual(await check(''), { status: 'serving' });
  assert.deepEqual(await check('etcdserverpb.KV'), { status: 'serving' });
  member.standing = { leader: null };
  assert.deepEqual(await check(''), { status: 'notServing' });
  await assert.rejects(check('nobody.Knows'), { code: status.NOT_FOUND, details: /unknown service "nobody.Knows"/ });
});

test('a health watcher gets the current status, every change, and the shutdown', async (t) => {
  const { member, server, client } = await start(t);
  const statuses: ServingStatus[] = [];
  const stream = watch(client, '');
  stream.on('data', (response: HealthResponse) => statuses.push(response.status));
  await once(stream, 'data');
  member.standing = { leader: null };
  await once(stream, 'data');
  member.standing = {};
  await once(stream, 'data');
  const ended = once(stream, 'end');
  await server.close();
  await ended; // ends with OK, instead of failing at the drain timeout
  assert.deepEqual(statuses, ['serving', 'notServing', 'serving', 'notServing']);
});

test('a watcher of an unknown service gets SERVICE_UNKNOWN, and stays open', async (t) => {
  const { server, client } = await start(t);
  const stream = watch(client, 'nobody.Knows');
  const [response] = await once(stream, 'data');
  assert.deepEqual(response, { status: 'serviceUnknown' });
  const ended = once(stream.resume(), 'end');
  await server.close();
  await ended;
});
