/** The work that it takes several workers to drain one backlog. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../../simulated/index.ts';

const numbers = (length) => Array.from({ length }, (_, value) => value);

for (const [kind, keysPerJobMax, adapt] of [
  ['leaves out the jobs of the others', 3, (operation) => operation],
  ['returns every job, as etcd does', 8, (operation) => ({ ...operation, workerCount: undefined })],
]) {
  test(`five workers share a backlog if the store ${kind}`, (t) =>
    simulate({ seed: 1, faults: [] }, async ({ store }) => {
      const JOBS = 1_500;
      const queue = store.queue('q');
      await queue.pause();
      await queue.addMany(numbers(JOBS).map((value) => ({ value })));
      const seen = [];
      const workers = numbers(5).map(() => queue.work(async ({ value }) => void seen.push(value), { concurrency: 20 }));
      await store.clock.wait(1_000);
      const commit = store.commit.bind(store);
      const countKeys = (results) =>
        results.reduce((sum, each) => sum + (each.kvs?.length ?? countKeys(each.results ?? [])), 0);
      let keysRead = 0;
      let transactions = 0;
      t.mock.method(store, 'commit', async (txn) => {
        const result = await commit({ ...txn, success: txn.success.map(adapt) });
        // The last jobs are left out, because idle workers watch and race for them.
        if (seen.length > 0.8 * JOBS) return result;
        keysRead += countKeys(result.results);
        transactions += 1;
        return result;
      });
      await queue.resume();
      while (seen.length < JOBS) await store.clock.wait(100);
      await Promise.all(workers.map((worker) => worker.close()));
      assert.deepEqual(
        seen.sort((a, b) => a - b),
        numbers(JOBS),
      );
      assert.ok(keysRead < keysPerJobMax * JOBS, `${keysRead} keys`);
      assert.ok(transactions < JOBS / 7, `${transactions} transactions`);
    }));
}
