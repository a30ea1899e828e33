// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { after, before, describe, it, mock, type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import v8 from 'node:v8';
import { until } from '../../../../test/support/until.ts';
import { connect, op } from '../../../exports/coterie.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { type KeyValue, kvService, type RangeRequest } from '../../api/kv_pb.ts';
import { Versions } from '../../machine/mvcc/versions.ts';
import { put, range, remove, txn } from '../../machine/requests.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember, serveMembers } from '../served.fixture.ts';
import { base64, OpenPost, post } from '../transport/gateway/client.fixture.ts';
import { TestClient } from '../transport/grpc/test-client.fixture.ts';

const MIB = 2 ** 20;
const VALUE = new Uint8Array(MIB / 2);
const THIRD = /larger than 48 MiB, a third of the memory of this member's machine or container: read in pages/;
const TOO_MANY_KEYS = /too many keys for this member's memory: read in pages/;

function prefix(name: string, options: Partial<RangeRequest> = {}): RangeRequest {
  return range(Buffer.from(`${name}/`), { end: Buffer.from(`${name}0`), ...options });
}

function copies(count: number, request: RangeRequest): RangeRequest[] {
  return Array(count).fill(request);
}

async function fill({ member }: Served, name: string, mib: number): Promise<void> {
  for (let key = 0; key < 2 * mib; key += 1) await member.call(put(Buffer.from(`${name}/${key}`), VALUE), LONG_TIMEOUT);
}

function keysIn(response: StoreResponse): readonly KeyValue[] {
  assert(response.type === 'range' || response.type === 'txn', response.type === 'refused' ? response.message : '');
  return response.type === 'range' ? response.kvs : response.responses.flatMap(keysIn);
}

for (const [layout, into] of [
  ['ranges', ['big/3', 'big/6', 'c']],
  ['hash partitions', 20],
] as const)
  describe(`a member with a setting of 64 MiB, in a container of 144 MiB, whose shards are ${layout}`, () => {
    let served: Served;
    let containerBytes = 144 * MIB;
    const call = (request: StoreRequest) => served.member.call(request, LONG_TIMEOUT);
    const mibIn = async (request: StoreRequest) =>
      keysIn(await call(request)).reduce((sum, { value }) => sum + value.length / MIB, 0);
    const assertRefused = async (request: StoreRequest, message = THIRD) => {
      const response = await call(request);
      assert(response.type === 'refused', 'the read must be refused');
      assert.equal(response.code, 'requestTooLarge');
      assert.match(response.message, message);
      assert.equal(served.member.status().answerBytes, 0);
    };
    const fillSmall = async (name: string, keys: number, valueBytes: number) => {
      const putAt = (key: number) => put(Buffer.from(`${name}/${key}`), new Uint8Array(valueBytes));
      for (let first = 0; first < keys; first += 128) {
        const puts = Array.from({ length: 128 }, (_, at) => putAt(first + at));
        await call(txn([], puts));
      }
    };
    const resize = (t: TestContext, bytes: number) => {
      containerBytes = bytes;
      t.after(() => (containerBytes = 144 * MIB));
    };
    after(() => {
      mock.restoreAll();
      return served[Symbol.asyncDispose]();
    });
    before(async () => {
      mock.method(process, 'constrainedMemory', () => containerBytes);
      served = await serveMember({ memoryBytes: 64 * MIB });
      await enableSharding([served], into);
      await fill(served, 'big', 50);
      await fill(served, 'mid', 10);
      await call(put(Buffer.from('small'), Buffer.from('v')));
    });

    it("returns a range of up to a third of the container's memory, and rejects a larger one", async () => {
      assert.equal(await mibIn(prefix('big', { limit: 94 })), 47);
      await assertRefused(prefix('big'));
      await assertRefused(prefix('big', { limit: 97 }));
      await assertRefused(prefix('big', { sortBy: 'mod', order: 'descend' }));
      await assertRefused(prefix('big', { sortBy: 'value', order: 'ascend', keysOnly: true }));
    });

    it('the size limit counts only the keys that a sorted range returns', async () => {
      const kvs = keysIn(await call(prefix('big', { sortBy: 'mod', order: 'descend', limit: 30 })));
      assert.deepEqual(
        kvs.map(({ key }) => Buffer.from(key).toString()),
        Array.from({ length: 30 }, (_, at) => `big/${99 - at}`),
      );
    });

    it('all ranges of a transaction share one size limit, however unequal or nested', async () => {
      const small = copies(60, range(Buffer.from('small')));
      const unequal = [...small, prefix('big', { limit: 70 }), txn([], [prefix('mid')]), ...small];
      const response = await call(txn([], unequal));
      assert(response.type === 'txn');
      assert.deepEqual(
        response.responses.map((one) => keysIn(one).length),
        [...small.map(() => 1), 70, 20, ...small.map(() => 1)],
      );
      await assertRefused(txn([], [...unequal, prefix('mid')]));
      await assertRefused(txn([], Array(5).fill(txn([], [prefix('mid')]))));
      assert.equal(await mibIn(txn([], copies(95, range(Buffer.from('mid/1'))))), 47.5);
      await assertRefused(txn([], copies(97, range(Buffer.from('mid/1')))));
    });

    it('the response limit is half the memory setting in a small container, and more in a large one', async (t) => {
      resize(t, 66 * MIB);
      assert.equal(await mibIn(prefix('big', { limit: 60 })), 30);
      await assertRefused(prefix('big', { limit: 66 }), /larger than 32 MiB, half of this member's memory setting/);
      resize(t, 160 * MIB);
      assert.equal(await mibIn(prefix('big')), 50);
    });

    it('rejects a range with more small keys than fit in memory', async (t) => {
      resize(t, 66 * MIB);
      await fillSmall('tiny', 2048, 10);
      assert.equal(keysIn(await call(txn([], copies(39, prefix('tiny'))))).length, 39 * 2048);
      await assertRefused(txn([], copies(40, prefix('tiny'))), TOO_MANY_KEYS);
    });

    it('the size limit counts both the values and the per-key object overhead', async (t) => {
      resize(t, 66 * MIB);
      await fillSmall('short', 1024, 300);
      await fillSmall('kibibyte', 1024, 1024);
      assert.equal(keysIn(await call(txn([], copies(70, prefix('short'))))).length, 70 * 1024);
      await assertRefused(txn([], copies(76, prefix('short'))), TOO_MANY_KEYS);
      assert.equal(await mibIn(txn([], copies(31, prefix('kibibyte')))), 31);
    });

    it("refuses a range whose keys do not fit into Node's heap, without reading them all", async (t) => {
      await fillSmall('many', 12_800, 300);
      t.mock.method(v8, 'getHeapStatistics', () => ({ heap_size_limit: 12_000 * 512 }));
      const { mock: reads } = t.mock.method(Versions.prototype, 'read');
      await assertRefused(prefix('many'), TOO_MANY_KEYS);
      assert(reads.callCount() < 12_000, `${reads.callCount()} keys were read`);
      reads.restore();
      assert.equal(keysIn(await call(prefix('many', { limit: 11_000 }))).length, 11_000);
      const [middle] = keysIn(await call(range(Buffer.from('many/1280'))));
      const newer = prefix('many', { minModRevision: middle?.modRevision ?? 0 });
      assert.equal(keysIn(await call(newer)).length, 11_520);
      await assertRefused(txn([], [newer, newer]), TOO_MANY_KEYS);
    });

    it('an oversized response gets the same error over gRPC, HTTP and the native protocol', async () => {
      using client = new TestClient(served.address);
      await assert.rejects(client.call(kvService.range, prefix('big')), { code: 3, details: THIRD });
      const json = { key: base64('big/'), range_end: base64('big0') };
      const { status, body } = await post(served.address, '/v3/kv/range', json);
      assert.equal(status, 400);
      assert.match(body.message, THIRD);
      await using store = connect(served.address, LONG_TIMEOUT);
      const success = Array.from({ length: 100 }, () => op.get('mid/1'));
      await assert.rejects(store.commit({ success }), { code: 'requestTooLarge', message: THIRD });
    });

    it('a write whose response is too large is executed, and the error says so', async () => {
      const executed = { code: 'answerGone', message: /executed.*larger than 48 MiB/ };
      await using store = connect(served.address, LONG_TIMEOUT);
      const reads = Array.from({ length: 100 }, () => op.get('mid/1'));
      await assert.rejects(store.commit({ success: [op.put('written', 'yes'), ...reads] }), executed);
      assert.equal((await store.get('written'))?.version, 1);
      const puts = Array.from({ length: 100 }, (_, key) =>
        put(Buffer.from(`big/${key}`), Uint8Array.of(1), { previous: true }),
      );
      await assert.rejects(call(txn([], puts)), executed);
      assert.equal(await mibIn(prefix('big')), 100 / MIB);
      await fill(served, 'big', 50);
      await assert.rejects(call(remove(Buffer.from('big/'), { end: Buffer.from('big0'), previous: true })), executed);
      assert.equal(keysIn(await call(prefix('big'))).length, 0);
    });
  });

for (const layout of ['single group', 'shards'])
  test(`${layout}: a response waiting for its client reserves only its own size in memory`, async () => {
    await using served = await serveMember();
    if (layout === 'shards') await enableSharding([served], ['big/2']);
    await fill(served, 'big', 20);
    const heldMib = () => Math.round(served.member.status().answerBytes / MIB);
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    const options = { ...LONG_TIMEOUT, ended };
    for (const request of [prefix('big'), prefix('big', { sortBy: 'value', order: 'ascend', limit: 6 })])
      await served.member.call(request, options);
    assert.equal(heldMib(), 23);
    end();
    await setImmediate();
    assert.equal(served.member.status().answerBytes, 0);

    const stalled = (['HTTP/1.1', 'HTTP/2'] as const).map((version) => {
      const call = new OpenPost(served.address, '/v3/kv/range', {}, version);
      call.body.end(JSON.stringify({ key: base64('big/'), range_end: base64('big0') }));
      return call;
    });
    await Promise.all(stalled.map(({ response }) => response));
    assert.equal(heldMib(), 40);
    assert.equal(keysIn(await served.member.call(prefix('big'), LONG_TIMEOUT)).length, 40);
    for (const call of stalled) call[Symbol.dispose]();
    await until(
      () => served.member.status().answerBytes === 0 || undefined,
      () => `${heldMib()} MiB to be released`,
    );
  });

test("a sorted range's result does not keep the pages fetched from other members in memory", async (t) => {
  const all = await serveMembers(['a', 'b', 'c']);
  t.after(() => Promise.all(all.map((served) => served[Symbol.asyncDispose]())));
  await enableSharding(all, ['m']);
  const puts = Array.from({ length: 40 }, (_, key) => put(Buffer.from(`k/${key}`), new Uint8Array(20_000).fill(key)));
  await all[0]?.member.call(txn([], puts), LONG_TIMEOUT);
  for (const { member } of all) {
    const kvs = keysIn(await member.call(prefix('k', { sortBy: 'value', order: 'descend', limit: 20 }), LONG_TIMEOUT));
    assert.equal(kvs[0]?.value[0], 39);
    assert(kvs.every(({ key, value }) => Math.max(key.buffer.byteLength, value.buffer.byteLength) < 50_000));
  }
});
