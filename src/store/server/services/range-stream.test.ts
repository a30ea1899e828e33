import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { status } from '@grpc/grpc-js';
import { kvService, PutRequest, RangePart, RangeRequest, type RangeResponse } from '../../api/kv_pb.ts';
import { EVERYTHING } from '../../machine/requests.ts';
import { serveEtcd } from '../etcd.ts';
import { FakeMember } from '../member/fake-member.fixture.ts';
import { TestClient } from '../transport/grpc/test-client.fixture.ts';

interface Fixture {
  readonly member: FakeMember;
  /** Yields the parts as they arrive. */
  stream(fields?: Partial<RangeRequest>): AsyncIterable<Buffer>;
}

async function start(t: TestContext, keys: number): Promise<Fixture> {
  const member = new FakeMember();
  const server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  const client = new TestClient(server.address);
  t.after(() => {
    client[Symbol.dispose]();
    return server.close();
  });
  for (let n = 0; n < keys; n += 1) await put(member, `k${String(n).padStart(4, '0')}`);
  const { path, request } = kvService.rangeStream;
  const stream: Fixture['stream'] = (fields) => {
    const bytes = Buffer.from(request.encode(RangeRequest.of({ ...EVERYTHING, ...fields })));
    return client.grpc.makeServerStreamRequest(path, Buffer.from, Buffer.from, bytes);
  };
  return { member, stream };
}

async function put(member: FakeMember, key: string): Promise<void> {
  await member.call(PutRequest.of({ key: Buffer.from(key), value: Buffer.from('v') }));
}

async function partsOf(stream: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<RangeResponse[]> {
  const parts: RangeResponse[] = [];
  for await (const bytes of stream) {
    const { part } = RangePart.decode(bytes);
    assert.ok(part !== null);
    parts.push(part);
  }
  return parts;
}

test('a range streams in parts at one revision despite writes, and only the last has the header and count', async (t) => {
  const { member, stream } = await start(t, 700);
  const parts: RangeResponse[] = [];
  for await (const bytes of stream()) {
    if (parts.length === 0) await put(member, 'late');
    parts.push(...(await partsOf([bytes])));
  }
  const last = parts.pop();
  assert.ok(parts.length > 1, `${parts.length} parts before the last`);
  for (const part of parts) {
    assert.deepEqual([part.clusterId, part.revision, part.count, part.more], [undefined, 0, 0, false]);
  }
  assert.deepEqual([last?.revision, last?.count, last?.more, last?.round], [701, 700, false, 7]);
  const keys = [...parts, last].flatMap((part) => part?.kvs ?? []).map(({ key }) => Buffer.from(key).toString());
  assert.equal(keys.length, 700);
  assert.deepEqual(keys, keys.toSorted());
});

test('a limit truncates a streamed range as it does a plain range', async (t) => {
  const { stream } = await start(t, 40);
  const parts = await partsOf(stream({ limit: 20 }));
  const [last] = parts.slice(-1);
  assert.equal(parts.flatMap(({ kvs }) => kvs).length, 20);
  assert.deepEqual([last?.count, last?.more], [40, true]);
  const [counted, ...more] = await partsOf(stream({ countOnly: true }));
  assert.deepEqual([counted?.count, counted?.kvs, more], [40, [], []]);
});

test("unstreamable and invalid ranges are rejected with etcd's error texts", async (t) => {
  const { stream } = await start(t, 1);
  const refused = (fields: Partial<RangeRequest>, code: status, details: string): Promise<void> =>
    assert.rejects(partsOf(stream(fields)), { code, details });
  await refused({ order: 'descend' }, status.UNIMPLEMENTED, 'RangeStream does not support custom sort orders');
  await refused({ minModRevision: 1 }, status.UNIMPLEMENTED, 'RangeStream does not support revision filters');
  await refused({ key: new Uint8Array() }, status.INVALID_ARGUMENT, 'etcdserver: key is not provided');
  const future = 'etcdserver: mvcc: required revision is a future revision';
  await refused({ revision: 9 }, status.OUT_OF_RANGE, future);
});

test("large values are streamed in parts below a client's default message size limit", async (t) => {
  const { member, stream } = await start(t, 0);
  for (const key of 'abcde') await member.call(PutRequest.of({ key: Buffer.from(key), value: Buffer.alloc(1e6) }));
  assert.equal((await partsOf(stream())).flatMap(({ kvs }) => kvs).length, 5);
});

test('a sort target without an order sorts the whole range in ascending order, as in Range', async (t) => {
  const { member, stream } = await start(t, 0);
  const keys = Array.from({ length: 700 }, (_, n) => `k${999 - n}`);
  for (const key of keys) await put(member, key);
  const parts = await partsOf(stream({ sortBy: 'create' }));
  assert.deepEqual(
    parts.flatMap(({ kvs }) => kvs.map(({ key }) => Buffer.from(key).toString())),
    keys,
  );
  assert.deepEqual(
    parts.map(({ count }) => count),
    [0, 0, 700],
  );
});
