import assert from 'node:assert/strict';
import { it } from 'node:test';
import { op, type Store } from '../../../../exports/coterie.ts';

const HOUR_MS = 3_600_000;
/** Returns keys that span several shards of the range-sharded test store. */
const keysOf = (length: number): string[] => Array.from({ length }, (_, at) => `${'abk'[at % 3]}${at}`);

/** The part of `storeSuite` for transactions with more writes than one list of operations may have. */
export function largeTransactionsSuite(current: () => Store): void {
  // The larger count needs more levels of nested transactions.
  for (const count of [1_024, 1_099])
    it(`commits ${count} writes at one revision, only if none of its ${count} reads has changed`, async () => {
      const store = current();
      const keys = keysOf(count);
      const changes = [() => store.put(keys.at(-1) ?? '', 'changed')];
      await store.transact(async (tx) => {
        const read = await Promise.all(keys.map((key) => tx.get(key)));
        await store.outsideTransaction(() => changes.shift()?.());
        for (const [at, key] of keys.entries()) {
          if (at === 1) tx.delete(key);
          else tx.put(key, `was ${read[at]?.valueText}`, at % 100 === 0 ? { ttlMs: HOUR_MS } : {});
        }
      });
      const stored = (await store.getMany(keys)).filter((kv) => kv !== null);
      assert.deepEqual(
        [
          stored.length,
          stored[0]?.version,
          stored.at(-1)?.valueText,
          stored.filter(({ lease }) => lease !== 0n).length,
        ],
        [count - 1, 1, 'was changed', 11],
      );
      assert.equal(new Set(stored.map(({ modRevision }) => modRevision)).size, 1);
    });

  it('refuses 20,001 writes, or too many bytes, and says what the limits are', async () => {
    const store = current();
    const putAll = (count: number, value: string) =>
      store.transact((tx) => keysOf(count).map((key) => tx.put(key, value)));
    await assert.rejects(putAll(20_001, ''), { code: 'tooManyOperations', message: /20000 writes.*has 20001 writes/ });
    const flat = store.commit({ success: keysOf(129).map((key) => op.put(key, '')) });
    await assert.rejects(flat, { code: 'tooManyOperations', message: /the limit is 128/ });
    for (const bytes of [1_600, 5_000]) {
      const message = /is too large.*1\.5 MiB.*--max-request-bytes.*has 1000 writes/;
      await assert.rejects(putAll(1_000, 'x'.repeat(bytes)), { code: 'requestTooLarge', message });
    }
    assert.equal(await store.count({ prefix: 'a' }), 0);
  });

  it('retries a large transaction if a key that it read expired with the lease that its writes use', async () => {
    const store = current();
    const lease = await store.lease(60);
    await store.put('leased', '', { lease });
    await store.transact(async (tx) => {
      const kv = await tx.get('leased');
      await lease.close();
      if (kv !== null) tx.put('leased', 'new', { lease: kv.lease });
      for (const key of keysOf(130)) tx.put(key, '');
    });
    assert.deepEqual([await store.get('leased'), (await store.get('a0'))?.version], [null, 1]);
    const withLostLease = store.transact(async (tx) => {
      await tx.get('leased');
      for (const key of keysOf(130)) tx.put(key, '', { lease: lease.id });
    });
    await assert.rejects(withLostLease, { code: 'leaseNotFound' });
  });
}
