import assert from 'node:assert/strict';
import { it } from 'node:test';
import { compare, type Store } from '../../../../exports/coterie.ts';

const HOUR_MS = 3_600_000;

/**
 * The part of `storeSuite` for `tx.add`. A store without server-side addition must give the same results by reading.
 */
export function additionSuite(current: () => Store): void {
  const textOf = async (key: string) => (await current().get(key))?.valueText;

  it('adds to numbers, creates missing keys, and keeps a TTL', async () => {
    const store = current();
    const { revision } = await store.put('k', '10', { ttlMs: HOUR_MS });
    const lease = (await store.get('k'))?.lease;
    await store.transact((tx) => {
      assert.equal(tx.add('k', -3, { min: 7, max: 7, ttlMs: 2 * HOUR_MS }), undefined);
      tx.add('a', -2, { min: Number.NEGATIVE_INFINITY });
      tx.add('z', 1, { ttlMs: HOUR_MS });
      tx.add('z', 2);
    });
    const [k, a, z] = await store.getMany(['k', 'a', 'z']);
    assert.deepEqual([k?.valueText, k?.lease, a?.valueText, a?.lease, z?.valueText], ['7', lease, '-2', 0n, '3']);
    assert.notEqual(z?.lease, 0n);
    for await (const { type, kv } of store.watch('k', { revision: revision + 1 })) {
      assert.deepEqual([type, kv.valueText, kv.version], ['put', '7', 2]);
      break;
    }
  });

  it('never takes a counter below its minimum, and a rejected transaction writes nothing', async () => {
    const store = current();
    await store.put('stock', '3');
    const buy = (buyer: number) =>
      store.transact((tx) => {
        tx.add('count', 1);
        tx.add('stock', -1, { min: 0 });
        tx.put(`order/${buyer}`, '');
      });
    const refused = (await Promise.allSettled([0, 1, 2, 3, 4, 5, 6].map(buy))).flatMap(({ reason }) => reason ?? []);
    assert.deepEqual(
      refused.map(({ code, key }) => [code, key]),
      Array(4).fill(['outOfBounds', 'stock']),
    );
    assert.match(refused[0].message, /adding -1 to "stock" would give -1, below the minimum of 0/);
    const orders = await store.count({ prefix: 'order/' });
    assert.deepEqual([await textOf('stock'), await textOf('count'), orders], ['0', '3', 3]);
  });

  it('checks the bounds of each addition in turn, however else the transaction uses the key', async () => {
    const store = current();
    const take = (tx, count: number) => tx.add('k', -count, { min: 0 });
    /** Each case starts with the value 5, and lists the final value for a count of 5. A count of 6 is out of bounds. */
    const cases = [
      ['9', (tx, count) => [take(tx, count), tx.add('k', 9)]],
      ['0', (tx, count) => [take(tx, 2), take(tx, count - 2)]],
      ['0', async (tx, count) => [await tx.get('k'), take(tx, count)]],
      ['text', (tx, count) => [take(tx, count), tx.put('k', 'text')]],
      [undefined, (tx, count) => [take(tx, count), tx.delete('k')]],
      ['0', (tx, count) => [tx.put('k', '7'), take(tx, count + 2)]],
      ['5', (tx, count) => [tx.delete('k'), tx.add('k', count, { max: 5 })]],
      ['0', (tx, count) => [tx.increment('k', 1), take(tx, count + 1)]],
      ['9', (tx, count) => [take(tx, count), tx.increment('k', 9)]],
    ];
    for (const [expected, body] of cases) {
      await store.put('k', '5');
      await assert.rejects(
        store.transact((tx) => body(tx, 6)),
        { code: 'outOfBounds', key: 'k' },
        String(body),
      );
      assert.equal(await textOf('k'), '5');
      await store.transact((tx) => body(tx, 5));
      assert.equal(await textOf('k'), expected, String(body));
    }
  });

  it('shows a transaction its own additions', async () => {
    const store = current();
    await store.put('k1', '5');
    await store.transact(async (tx) => {
      tx.add('k1', 2);
      tx.add('k2', 3);
      const read = async (options = {}) =>
        (await Array.fromAsync(tx.range({ prefix: 'k' }, options))).map((kv) => `${kv.keyText}=${kv.valueText}`);
      assert.deepEqual(await read(), ['k1=7', 'k2=3']);
      assert.deepEqual(await read({ keysOnly: true }), ['k1=', 'k2=']);
      assert.equal((await tx.get('k1'))?.valueText, '7');
      assert.equal(await tx.increment('k2'), 4);
    });
    assert.deepEqual([await textOf('k1'), await textOf('k2')], ['7', '4']);
  });

  it('shows tx.get an earlier tx.add, but not a tx.increment that is called while the get is pending', async () => {
    const [read, sum] = await current().transact((tx) => {
      tx.add('k', 2);
      return Promise.all([tx.get('k'), tx.increment('k')]);
    });
    assert.deepEqual([read?.valueText, sum], ['2', 3]);
  });

  it('retries a transaction with an out-of-bounds addition if one of its reads is also outdated', async () => {
    const store = current();
    await store.put('stock', '1');
    await store.put('cart', '2');
    await store.transact(async (tx) => {
      const wanted = Number((await tx.get('cart'))?.valueText);
      if (wanted === 2) await new Promise((resolve) => setImmediate(() => resolve(store.put('cart', '1'))));
      tx.add('stock', -wanted, { min: 0 });
    });
    assert.equal(await textOf('stock'), '0');
    const unlessSet = { if: compare.version('cart').equals(0) };
    await assert.rejects(
      store.transact((tx) => tx.add('stock', -1, { min: 0 }), unlessSet),
      { code: 'conditionFailed' },
    );
  });

  it('tx.add rejects invalid arguments, a stored value that is not an integer, and a sum that overflows', async () => {
    const store = current();
    for (const [value, code] of [
      ['text', 'notANumber'],
      ['', 'notANumber'],
      ['1.5', 'notANumber'],
      [String(Number.MAX_SAFE_INTEGER), 'numberTooLarge'],
    ]) {
      await store.put('k', value);
      await assert.rejects(
        store.transact((tx) => tx.add('k', 1)),
        { code, message: /"k"/ },
      );
      assert.equal(await textOf('k'), value);
    }
    const invalid = [
      [],
      [0.5],
      [1, 0],
      [1, { min: 0.5 }],
      [1, { max: null }],
      [1, { min: 2, max: 1 }],
      [1, { low: 0 }],
    ];
    for (const rest of invalid)
      await assert.rejects(
        store.transact((tx) => tx.add('a', ...rest)),
        { code: 'invalidArgument' },
      );
  });

  it('adds to as many keys as a transaction may write', async () => {
    const store = current();
    const keys = Array.from({ length: 1_024 }, (_, at) => `k${at}`);
    const addToAll = () => store.transact((tx) => keys.map((key) => tx.add(key, 1, { max: key === 'k99' ? 1 : 2 })));
    await addToAll();
    await assert.rejects(addToAll(), { code: 'outOfBounds', key: 'k99', message: /above the maximum of 1/ });
    assert.deepEqual([await textOf('k0'), await textOf('k1023')], ['1', '1']);
  });
}
