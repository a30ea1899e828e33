import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { StandardSchema, Store } from '../../../../exports/coterie.ts';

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

  it('an invalid value fails the transaction even if it is not awaited', async () => {
    const counts = current().collection('unawaited/', schema);
    const transaction = current().transact((tx) => {
      void counts.in(tx).put('good', { count: 1 });
      void counts.in(tx).put('bad', { count: -1 });
    });
    await assert.rejects(transaction, { code: 'invalidValue' });
    assert.equal(await counts.get('good'), null);
  });

  it('entries of an older shape can be skipped and repaired', async () => {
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
