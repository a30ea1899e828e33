// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, op } from '../../../exports/coterie.ts';
import { refuse } from '../../api/refusal.ts';
import { connectBackend } from '../../client/connection.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { enableSharding, LONG_TIMEOUT, serveMember, serveMembers } from '../served.fixture.ts';
import { putComparedKeys, rangeCompares } from './range-compares.fixture.ts';

const REFUSED = {
  code: 'tooManyOperations',
  message: /its 48000 range compares may together cover at most 4000000 keys/,
};

const CLIENTS = {
  'the native protocol': (address: string) => connect(address, { ...LONG_TIMEOUT, discover: false }),
  gRPC: (address: string) => new BackedStore(connectBackend([address], { ...LONG_TIMEOUT, discover: false })),
};

for (const [protocol, connectTo] of Object.entries(CLIENTS)) {
  test(`over ${protocol}, a write with 48,000 nested range compares is refused at every member`, async (t) => {
    const served = await serveMembers(['a', 'b', 'c']);
    t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
    await putComparedKeys(served[0], 100);
    const { success, failure } = rangeCompares(48_000, op.put('written', ''));
    for (const { address, member } of served) {
      await member.catchUp(LONG_TIMEOUT.timeoutMs);
      await using store = connectTo(address);
      await assert.rejects(store.commit({ success: [...success, ...failure] }), REFUSED);
      assert.equal(await store.get('written'), null);
    }
  });
}

for (const [name, bounds, key] of [
  ['one group', null, 'a'],
  ['one shard', ['m'], 'a'],
  ['two shards', ['m'], 'z'],
]) {
  test(`in ${name}, a write's range compares may cover at most 4,000,000 keys, and a read's any number`, async () => {
    await using served = await serveMember();
    if (bounds !== null) await enableSharding([served], bounds);
    const call = (request) => served.member.call(request, LONG_TIMEOUT);
    await putComparedKeys(served, 2_000);
    assert.deepEqual(await call(rangeCompares(2_001, op.put(key, ''))), refuse('tooManyOperations'));
    assert.partialDeepStrictEqual(await call(op.get(key)), { count: 0 });
    assert.partialDeepStrictEqual(await call(rangeCompares(2_000, op.put(key, ''))), { succeeded: true });
    assert.partialDeepStrictEqual(await call(rangeCompares(2_001, op.get(key))), { succeeded: true });
  });
}

test('the limit on compared keys applies to each shard separately', async () => {
  await using served = await serveMember();
  await enableSharding([served], 4);
  await putComparedKeys(served, 2_000);
  const response = await served.member.call(rangeCompares(2_001, op.put('a', '')), LONG_TIMEOUT);
  assert.partialDeepStrictEqual(response, { succeeded: true });
});
