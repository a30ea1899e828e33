// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import { WatchCreate, type WatchRequest, type WatchResponse, watchService } from '../../api/watch_pb.ts';
import { put, txn } from '../../machine/requests.ts';
import { serveEtcd } from '../etcd.ts';
import { FakeMember } from '../member/fake-member.fixture.ts';
import { TestClient } from '../transport/grpc/test-client.fixture.ts';

const EVERY = { key: Buffer.from('\0'), end: Buffer.from('\0') };

async function start(t: TestContext) {
  const member = new FakeMember();
  const server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  const client = new TestClient(server.address);
  t.after(() => {
    client.grpc.close();
    return server.close();
  });
  const { path, request, response } = watchService.watch;
  const encode = (asked: WatchRequest): Buffer => Buffer.from(request.encode(asked));
  const stream: ClientDuplexStream<WatchRequest, WatchResponse> = client.grpc.makeBidiStreamRequest(
    path,
    encode,
    response.decode,
  );
  return { member, server, stream };
}

test('a watcher that pauses reading loses no events', async (t) => {
  const { member, stream } = await start(t);
  stream.write(WatchCreate.of(EVERY));
  await once(stream, 'data');
  stream.pause();
  const value = Buffer.alloc(20_000, 'v');
  for (let n = 0; n < 2_000; n += 1) await member.call(put(Buffer.from(`k${n % 10}`), value));
  let next = 2;
  for await (const { events } of stream as AsyncIterable<WatchResponse>) {
    for (const { kv } of events) {
      assert.equal(kv?.modRevision, next);
      next += 1;
    }
    if (next === 2_002) break;
  }
});

test('a large revision is sent in fragments to a client that accepts them', async (t) => {
  const { member, stream } = await start(t);
  const puts = ['a', 'b', 'c'].map((key) => put(Buffer.from(key), Buffer.alloc(700_000)));
  for (const one of puts) await member.call(one);
  await member.call(
    txn(
      [],
      ['a', 'b', 'c'].map((key) => put(Buffer.from(key), Buffer.alloc(400_000))),
    ),
  );
  stream.write(WatchCreate.of({ ...EVERY, startRevision: 5, previous: true, fragment: true }));
  const fragments: (readonly [number, boolean])[] = [];
  for await (const { events, fragment, created } of stream as AsyncIterable<WatchResponse>) {
    if (!created) fragments.push([events.length, fragment]);
    if (!created && !fragment) break;
  }
  assert.deepEqual(fragments, [
    [1, true],
    [1, true],
    [1, false],
  ]);
});

test('closing a member ends its watches at once, so that clients can fail over', async (t) => {
  const { server, stream } = await start(t);
  stream.write(WatchCreate.of(EVERY));
  await once(stream, 'data');
  const ended = once(stream, 'error');
  const closed = server.close();
  const [error] = await ended;
  assert.equal(error.details, 'etcdserver: server stopped');
  await closed;
});
