import assert from 'node:assert/strict';
import { it } from 'node:test';
import { compare, op, type Store } from '../../../exports/coterie.ts';
import { isReservedId } from '../../api/deadline.ts';

const HOUR_MS = 3_600_000;
const INVALID = { code: 'invalidArgument' };

/** The part of `storeSuite` for TTLs, conditions, counters and rate limits. `keys.long.test.ts` lets time pass. */
export function keysSuite(current: () => Store): void {
  it('grants another shared lease after a thousand puts with a long TTL', async () => {
    const store = current();
    const success = Array.from({ length: 100 }, (_, n) => op.put(`k${n}`, '', { ttlMs: 86_400_000 }));
    const leases = new Set<bigint | undefined>();
    for (let batch = 0; batch < 11; batch += 1) {
      await store.commit({ success });
      leases.add((await store.get('k0'))?.lease);
    }
    assert.ok(leases.size > 1);
  });

  it('gives a key with a TTL a deadline or shared lease in every kind of write, and a plain put clears it', async () => {
    const store = current();
    const ttl = { ttlMs: 1_000 * HOUR_MS };
    await Promise.all(['a', 'b', 'c'].map((key) => store.put(key, '', ttl)));
    await store.commit({ success: [op.txn({ success: [op.put('k1', '', ttl)] })] });
    await store.transact(async (tx) => tx.put('k5', '', ttl));
    const leases = new Set((await store.getMany(['a', 'b', 'c', 'k1', 'k5'])).map((kv) => kv?.lease));
    assert.ok(!leases.has(0n) && !leases.has(undefined));
    const hasDeadlines = (await store.readClock()) !== null;
    assert.ok(hasDeadlines ? leases.values().every(isReservedId) : leases.size <= 2, [...leases].join());
    await store.put('a', '');
    assert.equal((await store.get('a'))?.lease, 0n);
    await assert.rejects(store.put('a', '', { ...ttl, lease: 7n }), INVALID);
    for (const ttlMs of [0, -1, Number.NaN, Number.POSITIVE_INFINITY, '5'])
      await assert.rejects(store.put('a', '', { ttlMs }), INVALID);
  });

  it('narrows a prefix by range bounds, in every call that takes a key selection', async () => {
    const store = current();
    const { revision } = await store.put('a', '');
    for (const key of ['k1', 'k3', 'k5', 'k7', 'z']) await store.put(key, '');
    const names = (kvs) => Array.fromAsync(kvs, ({ keyText }) => keyText);
    for (const [bounds, expected] of [
      [{ from: 'k5' }, ['k5', 'k7']],
      [{ to: 'k5' }, ['k1', 'k3']],
      [{ from: 'k3', to: Buffer.from('k7') }, ['k3', 'k5']],
      [{ from: '', to: 'zz' }, ['k1', 'k3', 'k5', 'k7']],
      [{ from: undefined, to: 'k3' }, ['k1']],
      [{ prefix: '', from: 'k7', to: 'zz' }, ['k7', 'z']],
      [{ from: 'l' }, []],
      [{ to: 'k' }, []],
    ]) {
      const keys = { prefix: 'k', ...bounds };
      assert.deepEqual(await names(store.range(keys, { pageSize: 1 })), expected);
      assert.deepEqual(await names(store.range(keys, { order: 'descend' })), expected.toReversed());
      assert.deepEqual(await store.transact((tx) => names(tx.range(keys))), expected);
      assert.equal(await store.count(keys), expected.length);
      const isEmpty = await store.commit({ compares: [compare.version(keys).equals(0)] });
      assert.equal(isEmpty.succeeded, expected.length === 0);
    }
    for (const bounds of [{ from: 'y' }, { to: 'b' }])
      await assert.rejects(store.count({ prefix: 'k', ...bounds }), { code: 'invalidArgument', message: /whole key/ });
    for await (const { keyText } of store.watch({ prefix: 'k', from: 'k4' }, { revision })) {
      assert.equal(keyText, 'k5');
      break;
    }
    await store.delete({ prefix: 'k', to: 'k3' });
    await store.commit({ success: [op.delete({ prefix: 'k', from: 'k7' })] });
    assert.deepEqual(await names(store.range({ from: 'a' })), ['a', 'k3', 'k5', 'z']);
  });

  it('puts and deletes only if the key is absent or unchanged', async () => {
    const store = current();
    const tries = await Promise.all([1, 2, 3].map((n) => store.put('k', `{"n":${n}}`, { ifAbsent: true })));
    assert.equal(tries.filter(({ succeeded }) => succeeded).length, 1);
    const first = await store.get('k');
    assert.equal(first?.json<{ n: number }>().n, tries.findIndex(({ succeeded }) => succeeded) + 1);
    assert.equal((await store.put('k', 'x', { if: null })).succeeded, false);
    const swapped = await store.put('k', 'second', { if: first, previous: true });
    assert.deepEqual([swapped.succeeded, swapped.previous], [true, first]);
    assert.equal((await store.put('k', 'x', { if: first })).succeeded, false);
    assert.partialDeepStrictEqual(await store.delete('k', { if: first }), { succeeded: false, deleted: 0 });
    const second = await store.get('k');
    assert.deepEqual([second?.valueText, second?.modRevision], ['second', swapped.revision]);
    await assert.rejects(store.put('other', '', { if: second }), INVALID);
    await assert.rejects(store.delete({ prefix: 'k' }, { if: second }), INVALID);
    assert.partialDeepStrictEqual(await store.delete('k', { if: second }), { succeeded: true, deleted: 1 });
  });

  it('reads more keys than fit in one transaction, in order and at one revision', async () => {
    const store = current();
    const write = (value: string) => store.commit({ success: [op.put('a', value), op.put('k', value)] });
    await write('old');
    const keys = ['k', ...Array.from({ length: 150 }, () => 'missing'), 'a'];
    const [found] = await Promise.all([store.getMany(keys), write('new')]);
    const value = found[0]?.valueText ?? assert.fail('k must exist');
    assert.deepEqual(
      found.map((kv) => kv?.valueText),
      keys.map((key) => (key === 'missing' ? undefined : value)),
    );
    assert.deepEqual(await store.getMany([]), []);
  });

  it('increments atomically, keeps the TTL, and refuses what is not a safe integer', async () => {
    const store = current();
    const values = await Promise.all([1, 2, 3, 4, 5].map(() => store.increment('k', 1, { ttlMs: HOUR_MS })));
    assert.deepEqual(values.sort(), [1, 2, 3, 4, 5]);
    const lease = (await store.get('k'))?.lease;
    assert.notEqual(lease, 0n);
    assert.equal(await store.increment('k', -7), -2);
    assert.partialDeepStrictEqual(await store.get('k'), { lease, version: 6 });
    assert.equal(await store.increment('a'), 1);
    await assert.rejects(store.increment('a', 0.5), INVALID);
    for (const [value, code] of [
      ['1.5', 'notANumber'],
      [String(Number.MAX_SAFE_INTEGER), 'numberTooLarge'],
    ]) {
      await store.put('a', value);
      await assert.rejects(store.increment('a'), { code });
      assert.equal((await store.get('a'))?.valueText, value);
    }
  });

  it('increments in a transaction in the order of the calls, and keeps the TTL', async () => {
    const store = current();
    await store.put('k', '10', { ttlMs: HOUR_MS });
    await store.put('b', 'text');
    const lease = (await store.get('k'))?.lease;
    await store.transact(async (tx) => {
      assert.deepEqual(await Promise.all([tx.increment('k'), tx.increment('k', 5)]), [11, 16]);
      const seen = await tx.get('k');
      assert.deepEqual([seen?.valueText, seen?.lease], ['16', lease]);
      await assert.rejects(tx.increment('b'), { code: 'notANumber' });
      await assert.rejects(tx.increment('k', 0.5), INVALID);
      void tx.increment('a');
      tx.put('a', '5');
      void tx.increment('a', 2);
      void tx.increment('c', 3, { ttlMs: HOUR_MS });
    });
    const [k, a, b, c] = await store.getMany(['k', 'a', 'b', 'c']);
    assert.deepEqual(
      [k?.valueText, k?.lease, a?.valueText, b?.valueText, c?.valueText],
      ['16', lease, '7', 'text', '3'],
    );
    assert.notEqual(c?.lease, 0n);
    const unawaited = store.transact((tx) => {
      tx.delete('a');
      void tx.increment('b');
    });
    await assert.rejects(unawaited, { code: 'notANumber' });
    assert.notEqual(await store.get('a'), null);
  });

  it('shows a transaction its own writes in a range', async () => {
    const store = current();
    await store.commit({ success: ['k1', 'k3', 'k5'].map((key) => op.put(key, 'old')) });
    await store.transact(async (tx) => {
      for (const key of ['a', 'k0', 'k3', 'k9']) tx.put(key, 'new');
      tx.delete('k1');
      const list = (options = {}) =>
        Array.fromAsync(tx.range({ prefix: 'k' }, options), (kv) => `${kv.keyText} ${kv.valueText}`);
      assert.deepEqual(await list(), ['k0 new', 'k3 new', 'k5 old', 'k9 new']);
      assert.deepEqual(await list({ limit: 3, order: 'descend' }), ['k9 new', 'k5 old', 'k3 new']);
    });
  });

  it('retries a transaction after any change in the part of a range that it read, however large', async () => {
    const store = current();
    for (const size of [4, 140]) {
      const keys = Array.from({ length: size }, (_, n) => `k${100 + n}`);
      for (const part of [keys.slice(0, 70), keys.slice(70)])
        await store.commit({ success: part.map((key) => op.put(key, '')) });
      const changes = [() => store.put('k0', ''), () => store.put('k101', 'new'), () => store.delete(keys.at(-1))];
      let runs = 0;
      await store.transact(async (tx) => {
        runs += 1;
        await Array.fromAsync(tx.range({ prefix: 'k' }, { pageSize: 200 }));
        await store.outsideTransaction(() => changes.shift()?.());
        tx.put('a', String(runs));
      });
      assert.equal(runs, 4);
      await store.delete({ prefix: 'k' });
    }
    assert.equal((await store.get('a'))?.version, 2);

    await store.put('k1', '');
    const later = ['k0', 'k2', 'k3'];
    await store.transact(async (tx) => {
      await Array.fromAsync(tx.range({ prefix: 'k' }, { limit: 1 }));
      const key = later.shift() ?? assert.fail('a key beyond the limit is no conflict');
      await store.outsideTransaction(() => store.put(key, ''));
      tx.put('a', '');
    });
    assert.deepEqual(later, ['k3']);
  });

  it('limits the rate of each key, and writes nothing for a denied call', async () => {
    const store = current();
    const limiter = store.rateLimiter('api', { limit: 3, windowMs: HOUR_MS });
    const results = await Promise.all([1, 2, 3, 4].map(() => limiter.take('ada')));
    assert.deepEqual(
      results.map(({ allowed, remaining }) => `${allowed} ${remaining}`),
      ['true 2', 'true 1', 'true 0', 'false 0'],
    );
    const stored = () => Array.fromAsync(store.range({ prefix: 'limiter/' }));
    const before = await stored();
    const { allowed, retryAfterMs } = await limiter.take('ada');
    assert.ok(!allowed && retryAfterMs > HOUR_MS / 2 && retryAfterMs <= HOUR_MS * 1.011, `${retryAfterMs} ms`);
    assert.deepEqual(await stored(), before);
    assert.deepEqual(await limiter.take(), { allowed: true, remaining: 2, retryAfterMs: 0 });
    assert.throws(() => store.rateLimiter('api', { limit: 0, windowMs: 1 }), INVALID);
  });
}
