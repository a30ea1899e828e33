/** `namespaces/tenants.suite.ts` has the cases that run on every kind of store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../../exports/coterie.ts';
import { EmbeddedBackend } from '../../../embedded/member/embedded.ts';
import { BackedStore } from '../../../facade/backed-store.ts';
import { ANY_JSON } from '../../../recipes/collection/indexes/catalog.ts';
import { serveMember } from '../../../server/served.fixture.ts';

const indexes = { n: { fields: ['n'] } };

test("updates in two namespaces can read each other's collections", { timeout: 60_000 }, async () => {
  await using store = await open(':memory:');
  const [a, b] = [store, store.namespace('b/')].map((view) => view.collection('c/', ANY_JSON));
  await store.transact((tx) => {
    const oneMoreThan = (other) => async () => ((await other.in(tx).get('k'))?.value ?? 0) + 1;
    return Promise.all([a.in(tx).update('k', oneMoreThan(b)), b.in(tx).update('k', oneMoreThan(a))]);
  });
  assert.deepEqual([(await a.get('k')).value, (await b.get('k')).value], [1, 2]);
});

test('a collection without a prefix stays inside its namespace, and shares its keys with the transaction', async () => {
  await using store = await open(':memory:');
  const all = store.namespace('t/').collection('', ANY_JSON);
  const ended = await store.transact(async (tx) => {
    for (const key of ['t', 't/', 't/k', 't0']) tx.put(key, '1');
    assert.deepEqual(await Array.fromAsync(all.in(tx).list(), ({ key }) => key), ['k']);
    await assert.rejects(all.in(tx).put('', 1), { code: 'invalidArgument' });
    return tx;
  });
  assert.throws(() => all.in(ended), { code: 'invalidArgument', message: /after its body returned/ });
});

test('prefixes that differ only in non-UTF-8 bytes keep their jobs apart', async () => {
  await using store = await open(':memory:');
  const queues = [0xfe, 0xff].map((byte) => store.namespace(Uint8Array.of(byte, 0x2f)).queue('q'));
  await store.transact((tx) => queues.map((queue) => queue.in(tx).add(1, { id: 'one' })));
  for (const queue of queues) assert.equal((await queue.counts()).waiting, 1);
});

test('concurrent first puts with a TTL into indexed collections of different namespaces do not conflict, and share one lease', async () => {
  await using served = await serveMember({ avoidsDeadlines: true });
  await using store = new BackedStore(new EmbeddedBackend(served.member, undefined, { close: async () => {} }));
  let runs = 0;
  const signUp = async (prefix) => {
    await store.transact((tx) => {
      runs += 1;
      return store.namespace(prefix).collection('c/', ANY_JSON, { indexes }).in(tx).put('k', { n: 1 }, { ttlMs: 1e10 });
    });
    return (await store.get(`${prefix}c/k`)).lease;
  };
  const leases = new Set(await Promise.all(['a/', 'b/', 'c/'].map(signUp)));
  assert.deepEqual([runs, leases.size, leases.has(0n)], [3, 1, false]);
});
