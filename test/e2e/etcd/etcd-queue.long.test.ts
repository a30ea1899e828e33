import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect } from '../../../src/exports/coterie.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';
import { PATIENCE_MS } from '../../support/until.ts';

test("a job group keeps the order of jobs added in one transaction, although etcd's sort is not stable", {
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

test('a job whose lock is lost while etcd is paused does not use up an attempt', { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using store = connect(etcd.address, { timeoutMs: PATIENCE_MS });
  const queue = store.queue('q', { attempts: 1 });
  const loseLock = async ({ signal }) => {
    await etcd.pause(() => once(signal, 'abort'));
    signal.throwIfAborted();
  };
  const handler = ({ attempt }) => (attempt === 1 ? store.lock('l', { ttlSeconds: 6 }, loseLock) : attempt);
  await using _worker = queue.work(handler, { ttlSeconds: 600, onError() {} });
  assert.equal(await queue.result(await queue.add(null)), 2);
});

test('several workers finish a backlog of more groups than one transaction can admit', {
  skip: isEtcdMissing,
}, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using store = connect(etcd.address, { timeoutMs: PATIENCE_MS });
  const queue = store.queue('q');
  const values = Array.from({ length: 240 }, (_, value) => value);
  const ids = await queue.addMany(values.map((value) => ({ value, group: `g${value % 120}` })));
  await using workers = new AsyncDisposableStack();
  for (const concurrency of [1, 10, 100]) workers.use(queue.work(({ value }) => value, { concurrency }));
  assert.deepEqual(await Promise.all(ids.map((id) => queue.result(id))), values);
});
