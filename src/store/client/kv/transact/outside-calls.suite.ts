import assert from 'node:assert/strict';
import { it } from 'node:test';
import { compare, op, type Store } from '../../../../exports/coterie.ts';

/** The part of `storeSuite` for the reads that a transaction's function makes without `tx`. */
export function outsideCallsSuite(current: () => Store): void {
  it('loses no update whose read was made without tx', async () => {
    const store = current();
    const deposit = () =>
      store.transact(async (tx) => tx.put('k', String(Number((await store.get('k'))?.valueText ?? 0) + 1)));
    await Promise.all(Array.from({ length: 5 }, deposit));
    assert.equal((await store.get('k'))?.valueText, '5');
  });

  it('retries a transaction if a key read without tx has changed, even outside its namespace', async () => {
    const store = current();
    const keys = { prefix: 'b' };
    const cases: [read: () => Promise<unknown>, change: () => Promise<unknown>][] = [
      [() => store.getMany(['a', 'b1']), () => store.put('b1', '')],
      [() => Array.fromAsync(store.range(keys)), () => store.put('b2', '')],
      [() => store.count(keys), () => store.delete('b1')],
      [() => store.txn().if(compare.version('b2').equals(1)).then(op.get('a')).commit(), () => store.delete('b2')],
    ];
    for (const view of [store, store.namespace('w/')]) {
      for (const [read, change] of cases) {
        let runs = 0;
        await view.transact(async (tx) => {
          runs += 1;
          await read();
          if (runs === 1) await store.outsideTransaction(change);
          tx.put('result', '');
        });
        assert.equal(runs, 2, String(read));
      }
    }
  });
}
