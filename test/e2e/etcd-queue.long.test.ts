import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../src/exports/coterie.ts';
import { Etcd, isEtcdMissing } from './etcd.ts';
import { PATIENCE_MS } from './until.ts';

test('a group keeps the order within a transaction, although the sort of etcd is not stable', {
  skip: isEtcdMissing,
}, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using store = connect(etcd.address, { timeoutMs: PATIENCE_MS });
  const queue = store.queue('q');
  // Each transaction is built before the one that precedes it, so the last three go to the group's last lane.
  const ids = [1, 1, 1, 1, 20, 20, 20].map((length, txn) => Array.from({ length }, (_, index) => `${txn}-${index}`));
  const txns = ids.toReversed().map((batch) => batch.map((id) => queue.adds(null, { id, group: 'g' })));
  for (const success of txns.toReversed()) await store.commit({ success });
  const seen = [];
  await using _worker = queue.work(async ({ id }) => void seen.push(id));
  await Promise.all(ids.flat().map((id) => queue.result(id)));
  assert.deepEqual(seen, ids.flat());
});
