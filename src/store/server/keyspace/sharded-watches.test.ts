// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { after, type TestContext, test } from 'node:test';
import { fromByteString as bytes, toByteString } from '../../api/byte-string.ts';
import type { Operation } from '../../api/kv_pb.ts';
import { WatchCreate, type WatchRequest, type WatchResponse, watchService } from '../../api/watch_pb.ts';
import { compact, EVERYTHING, put, range, remove, txn } from '../../machine/requests.ts';
import { enableSharding, serveMembers } from '../served.fixture.ts';
import { TestClient } from '../transport/grpc/test-client.fixture.ts';

const served = await serveMembers(['a', 'b', 'c']);
after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));

async function call(request: Operation | ReturnType<typeof compact>): Promise<number> {
  const response = await served[0]?.member.call(request, { timeoutMs: 60_000 });
  assert(response !== undefined && response.type !== 'refused');
  return response.revision;
}

const write = (...keys: string[]) =>
  call(
    txn(
      [],
      keys.map((key) => put(bytes(key), bytes('v'))),
    ),
  );
const keysIn = ({ events }: WatchResponse) => events.map(({ kv }) => kv && toByteString(kv.key));

/** Opens a stream on a member other than the writer's. Returns a function that sends requests and reads one response. */
function open(t: TestContext): (...requests: WatchRequest[]) => Promise<WatchResponse> {
  const client = new TestClient(served[1]?.address ?? '');
  const { path, request, response } = watchService.watch;
  const stream = client.grpc.makeBidiStreamRequest(
    path,
    (one: WatchRequest) => Buffer.from(request.encode(one)),
    response.decode,
  );
  t.after(() => {
    stream.on('error', () => {}).cancel();
    client.grpc.close();
  });
  const responses = stream[Symbol.asyncIterator]();
  return async (...requests) => {
    for (const one of requests) stream.write(one);
    return (await responses.next()).value;
  };
}

test('a watch survives sharding, and delivers a cross-shard revision in the order of its writes', async (t) => {
  const next = open(t);
  await next(WatchCreate.of({ ...EVERYTHING, previous: true }));
  const before = await write('x');
  assert.deepEqual(keysIn(await next()), ['x']);
  await enableSharding(served, ['m']);
  await write('x', 'a', 'y');
  const response = await next();
  assert.deepEqual(keysIn(response), ['x', 'a', 'y']);
  assert.deepEqual(
    response.events.map(({ previous }) => previous?.modRevision),
    [before, undefined, undefined],
  );
});

test('a watch without a start revision sees the writes after its creation, and none before its request', async (t) => {
  const next = open(t);
  for (let watchId = 1n; watchId <= 10n; watchId += 1n) {
    const before = await write('b', 'z');
    assert((await next(WatchCreate.of({ ...EVERYTHING, watchId }))).revision >= before);
    await write('c');
    assert.deepEqual(keysIn(await next()), ['c']);
    assert((await next({ type: 'cancel', watchId })).canceled);
  }
});

test('a progress notification covers earlier reads, and is ordered with all events on its stream', async (t) => {
  const next = open(t);
  for (const key of ['d', 'w', 'idle']) await next(WatchCreate.of({ key: bytes(key) }));
  let isOver = false;
  const writers = ['d', 'w'].map(async (key) => {
    while (!isOver) await write(key);
  });
  t.after(() => {
    isOver = true;
    return Promise.all(writers);
  });
  for (let [round, mark, seen] = [0, 0, 0]; round < 20; round += 1) {
    const read = await call(range(bytes('d')));
    let response = await next({ type: 'progress' });
    for (; response.watchId !== -1n; response = await next()) {
      const revisions = response.events.map(({ kv }) => kv?.modRevision ?? 0);
      assert(Math.min(...revisions) > mark);
      seen = Math.max(seen, ...revisions);
    }
    mark = response.revision;
    assert(mark >= Math.max(read, seen));
  }
});

test('a watch can start at the compaction revision, but not before it', async (t) => {
  const next = open(t);
  await write('l', 'n');
  const revision = await call(remove(bytes('l'), { end: bytes('o') }));
  await call(compact(revision));
  await next(WatchCreate.of({ ...EVERYTHING, startRevision: revision - 1 }));
  assert.partialDeepStrictEqual(await next(), { canceled: true, compactRevision: revision });
  await next(WatchCreate.of({ ...EVERYTHING, startRevision: revision }));
  assert.deepEqual(keysIn(await next()), ['l', 'n']);
});
