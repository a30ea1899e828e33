import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Page, StandardSchema, Store } from '../../../exports/coterie.ts';

interface Count {
  readonly count: number;
}

const schema: StandardSchema<Count, Count> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: async (value) => {
      const { count } = value as Count;
      return count >= 0 ? { value: { count } } : { issues: [{ message: 'expected a count' }] };
    },
  },
};

const addOne = (old: Count | null): Count => ({ count: (old?.count ?? 0) + 1 });

export function collectionTests(current: () => Store): void {
  it('a collection in a transaction sees its own writes in the order of the calls', async () => {
    const counts = current().collection('own/', schema);
    await counts.put('gone', { count: 9 });
    const listed = await current().transact(async (tx) => {
      void counts.in(tx).put('a', { count: 1 });
      void counts.in(tx).update('a', addOne);
      void counts.in(tx).update('a', addOne);
      void counts.in(tx).delete('gone');
      void counts.in(tx).update('b', async () => ({ count: (await Array.fromAsync(counts.in(tx).list())).length }));
      assert.equal(await counts.in(tx).put('a', { count: 0 }, { if: null }), false);
      assert.equal(await counts.in(tx).get('gone'), null);
      return Array.fromAsync(counts.in(tx).list(), ({ key, value }) => `${key} ${value.count}`);
    });
    assert.deepEqual(listed, ['a 3', 'b 1']);
    assert.deepEqual(await Array.fromAsync(counts.list(), ({ key, value }) => `${key} ${value.count}`), listed);
  });

  it('every query and bulk call applies a filter, also by an index, in a transaction and in a namespace', async () => {
    const tenant = current().namespace('filtered/');
    const counts = tenant.collection('counts/', schema, { indexes: { count: { fields: ['count'] } } });
    for (const count of [1, 2, 3, 4, 5]) await counts.put(`k${count}`, { count });
    const filter = async ({ count }: Count): Promise<boolean> => count % 2 === 0;
    const check = async (reader: Pick<ReturnType<typeof counts.in>, 'list' | 'page' | 'count'>): Promise<void> => {
      assert.deepEqual(await Array.fromAsync(reader.list({ filter }), ({ key }) => key), ['k2', 'k4']);
      assert.equal((await reader.page({ filter, order: 'descend', limit: 1 })).entries[0]?.key, 'k4');
      assert.equal(await reader.count({ filter }), 2);
    };
    await check(counts);
    await tenant.transact((tx) => check(counts.in(tx)));
    assert.equal(await counts.index('count').updateMany({ from: 3, filter }, addOne), 1);
    assert.equal(await counts.deleteMany({ filter }), 1);
    assert.deepEqual(await Array.fromAsync(counts.list(), ({ value }) => value.count), [1, 3, 5, 5]);
  });

  it('page, count and getMany agree with list, and skip lock keys', async () => {
    const counts = current().collection('paged/', schema);
    for (const key of ['', 'a', 'b1', 'b2', 'c', 'é']) await counts.put(key, { count: 1 });
    assert.equal(await counts.count({ from: 'a', to: 'c' }), 3);
    await using _ = await current().lock('paged/b2');
    // The second count has the lock's key cached.
    assert.deepEqual([await counts.count(), await counts.count()], [6, 6]);
    const keysOf = ({ entries }: Page<Count>): string => entries.map(({ key }) => key).join();
    const first = await counts.page({ order: 'descend', limit: 3 });
    await counts.delete('b2');
    const last = await counts.page({ order: 'descend', limit: 3, cursor: first.cursor });
    assert.deepEqual([keysOf(first), keysOf(last), last.cursor], ['é,c,b2', 'b1,a,', null]);
    assert.equal(keysOf(await counts.page({ prefix: 'b' })), 'b1');
    assert.deepEqual(await Array.fromAsync(counts.list({ cursor: first.cursor, to: 'd' }), ({ key }) => key), ['c']);
    assert.deepEqual(
      (await counts.getMany(['c', 'b2', 'c'])).map((entry) => entry?.key),
      ['c', undefined, 'c'],
    );
  });

  it('bulk calls maintain indexes, preserve TTLs, and skip lock keys', async () => {
    const indexes = { count: { fields: ['count'], unique: true } } as const;
    const counts = current().collection('bulk/', schema, { indexes });
    await current().transact((tx) => {
      for (let count = 0; count < 30; count += 1) void counts.in(tx).put(`k${count}`, { count });
    });
    await counts.put('expiring', { count: 30 }, { ttlMs: 600_000 });
    const { lease } = (await current().get('bulk/expiring')) ?? {};
    await using lock = await current().lock('bulk/lock');
    const byCount = counts.index('count');
    assert.equal(await byCount.updateMany({ from: 10 }, ({ count }) => ({ count: count + 100 })), 21);
    assert.equal((await byCount.get(130))?.key, 'expiring');
    assert.equal((await current().get('bulk/expiring'))?.lease, lease);
    assert.equal(await byCount.count({ to: 120, verify: false }), 20);
    assert.equal(await byCount.deleteMany({ to: 120 }), 20);
    assert.equal(await counts.deleteMany({ all: true }), 11);
    assert.equal(await byCount.count({ verify: false }), 0);
    await current().transact(() => {}, { if: lock.holds });
  });

  it('a transaction that is conditional on a lock retries conflicts, and fails once the lock is lost', async () => {
    const lock = await current().lock('fence');
    const add = () => current().transact((tx) => tx.increment('fenced-count'), { if: lock.holds });
    assert.deepEqual((await Promise.all([add(), add(), add()])).sort(), [1, 2, 3]);
    await lock[Symbol.asyncDispose]();
    await assert.rejects(add(), { code: 'conditionFailed' });
    await assert.rejects(
      current().transact((tx) => tx.get('fenced-count'), { if: [lock.holds] }),
      { code: 'conditionFailed' },
    );
    assert.equal((await current().get('fenced-count'))?.valueText, '3');
  });

  it('an invalid put fails the transaction even if it is not awaited', async () => {
    const counts = current().collection('unawaited/', schema);
    const transaction = current().transact((tx) => {
      void counts.in(tx).put('good', { count: 1 });
      void counts.in(tx).put('bad', { count: -1 });
    });
    await assert.rejects(transaction, { code: 'invalidValue' });
    assert.equal(await counts.get('good'), null);
  });

  it('entries that fail a newer schema can be skipped and repaired', async () => {
    const counts = current().collection('shapes/', schema);
    await current().put('shapes/a', '{"total":4}');
    await counts.put('b', { count: 1 });
    await assert.rejects(Array.fromAsync(counts.list()), { code: 'invalidValue' });
    await assert.rejects(counts.update('a', addOne), { code: 'invalidValue' });
    const invalid: unknown[] = [];
    const onInvalid = (_: Error, { value }: { value: unknown }) => invalid.push(value);
    assert.deepEqual(await Array.fromAsync(counts.list({ onInvalid, limit: 1 }), ({ key }) => key), ['b']);
    for await (const { key } of counts.watch({ initial: true, onInvalid })) if (key === 'b') break;
    assert.deepEqual(invalid, [{ total: 4 }, { total: 4 }]);
    await counts.update('a', addOne, { repair: (old) => ({ count: (old as { total: number }).total }) });
    assert.deepEqual((await counts.get('a'))?.value, { count: 5 });
  });
}
