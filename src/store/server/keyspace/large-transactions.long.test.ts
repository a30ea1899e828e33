/** Checks that any transaction that commits in an unsharded store also commits in a sharded one. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { z } from 'zod';
import { connect, type Store } from '../../../exports/coterie.ts';
import { directoryWithoutRetention } from '../maintenance/retention.fixture.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../served.fixture.ts';

const HOUR_MS = 3_600_000;
const Invoice = z.object({ state: z.string(), cents: z.number() });
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);
const keysOf = (length: number): string[] => numbers(length).map((at) => `k/${at}`);

const TRANSACTIONS: Record<string, (store: Store) => Promise<void>> = {
  async 'the sum of 10,000 indexed entries'(store) {
    const invoices = store.collection('invoices/', Invoice, { indexes: { byState: { fields: ['state'] } } });
    for (const part of numbers(10))
      await store.transact(async (tx) => {
        for (const at of numbers(1_000)) await invoices.in(tx).put(`${part}.${at}`, { state: 'due', cents: 2 });
      });
    await store.transact(async (tx) => {
      let sum = 0;
      for await (const { value } of invoices
        .in(tx)
        .index('byState')
        .list({ where: { state: 'due' } }))
        sum += value.cents;
      tx.put('sum', String(sum));
    });
    assert.equal((await store.get('sum'))?.valueText, '20000');
  },

  async '30,000 reads, with a write and without'(store) {
    const keys = keysOf(30_000);
    const readAll = (tx) => Promise.all(keys.map((key) => tx.get(key)));
    await store.transact(readAll);
    await store.transact(async (tx) => tx.put('read', String((await readAll(tx)).length)));
    assert.equal((await store.get('read'))?.valueText, '30000');
  },

  async '20,000 writes with a TTL, and as many deletes'(store) {
    await store.transact((tx) => keysOf(20_000).map((key) => tx.put(key, '', { ttlMs: HOUR_MS })));
    assert.equal(await store.count({ prefix: 'k/' }), 20_000);
    await store.transact((tx) => keysOf(20_000).map((key) => tx.delete(key)));
    assert.equal(await store.count({ prefix: 'k/' }), 0);
  },

  async '10,000 additions, and the refusal of one of them'(store) {
    const addToAll = () => store.transact((tx) => keysOf(10_000).map((key) => tx.add(key, 1, { max: 2 })));
    await addToAll();
    await store.increment('k/9999');
    await assert.rejects(addToAll(), /"k\/9999" would give 3/);
    assert.equal((await store.get('k/0'))?.valueText, '1');
  },

  async 'a job that completes with 15,000 writes and 200 jobs with a group'(store) {
    const [events, deliveries] = [store.queue('events'), store.queue('deliveries')];
    const id = await events.add(1);
    await using _worker = events.work((job) =>
      job.transact(async (tx) => {
        for (const key of keysOf(15_000)) tx.put(key, '');
        await deliveries.in(tx).addMany(numbers(200).map((value) => ({ value, group: `subscriber-${value}` })));
      }),
    );
    await events.result(id);
    assert.equal(await store.count({ prefix: 'k/' }), 15_000);
  },
};

const LAYOUTS = { 'one group': null, ranges: ['invoices/5', 'k/5'], 'hash partitions': 4 };

for (const [layout, into] of Object.entries(LAYOUTS))
  describe(layout, () => {
    for (const [name, run] of Object.entries(TRANSACTIONS))
      test(name, async (t) => {
        await using served = await serveMember({ directory: await directoryWithoutRetention(t) });
        if (into !== null) await enableSharding([served], into);
        await using store = connect(served.address, LONG_TIMEOUT);
        await run(store);
        assert.equal(served.member.clusterFormat, into === null ? 11 : 12);
      });
  });
