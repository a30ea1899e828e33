import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { refuse } from '../../api/refusal.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { open } from '../../embedded/open.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { op } from './operations.ts';

const READS = {
  get: (store) => store.get('key'),
  getMany: async (store) => (await store.getMany(['key']))[0],
  range: async (store) => (await Array.fromAsync(store.range({ prefix: 'k' })))[0],
  'a sorted range': async (store) => (await Array.fromAsync(store.range({ prefix: 'k' }, { sortBy: 'value' })))[0],
  commit: async (store) => (await store.commit({ success: [op.get('key')] })).results[0].kvs[0],
  transact: (store) => store.transact((tx) => tx.get('key')),
};

for (const [name, read] of Object.entries(READS)) {
  test(`${name} returns a copy of the bytes, which the caller may modify`, async () => {
    await using root = await open(':memory:');
    for (const store of [root, root.namespace('tenant/')]) {
      await store.put('key', 'v'.repeat(200));
      const { key, value } = await read(store);
      assert.deepEqual([key.buffer.byteLength, value.buffer.byteLength], [3, 200]);
      key.fill(0);
      value.fill(0);
      const again = await read(store);
      assert.deepEqual([again.keyText, again.valueText], ['key', 'v'.repeat(200)]);
    }
  });
}

test("once a collection's entries are known to be small, a page takes one request, which asks for no key count", async (t) => {
  const backend = await EmbeddedBackend.start(null, 'a');
  await using store = new BackedStore(backend);
  const call = t.mock.method(backend, 'call');
  const limitsOfTwoPages = async (prefix, bytes) => {
    const texts = store.collection(prefix, z.string());
    for (let key = 0; key < 24; key += 1) await texts.put(String(key), 'x'.repeat(bytes));
    call.mock.resetCalls();
    for (let page = 0; page < 2; page += 1) assert.equal((await texts.page({ limit: 20 })).entries.length, 20);
    const requests = call.mock.calls.map((each) => each.arguments[0]);
    assert(requests.every(({ uncounted }) => uncounted));
    return requests.map(({ limit }) => limit);
  };
  assert.deepEqual(await limitsOfTwoPages('small/', 10), [16, 21, 21]);
  assert.deepEqual(await limitsOfTwoPages('large/', 300_000), [16, 13, 13, 13]);
});

test('a query of large entries succeeds after one of small entries, although its first response is too large', async (t) => {
  const backend = await EmbeddedBackend.start(null, 'a');
  await using store = new BackedStore(backend);
  const texts = store.collection('texts/', z.string());
  await texts.put('small', '');
  for (let key = 0; key < 24; key += 1) await texts.put(`large/${key}`, 'x'.repeat(300_000));
  await texts.page({ prefix: 'small' });

  let keysMax = 16;
  const call = backend.call.bind(backend);
  t.mock.method(backend, 'call', async (request) => {
    const response = await call(request);
    return response.kvs.length > keysMax ? refuse('requestTooLarge') : response;
  });
  assert.equal((await texts.page({ prefix: 'large/' })).entries.length, 24);
  keysMax = 0;
  await assert.rejects(texts.page(), { code: 'requestTooLarge' });
});
