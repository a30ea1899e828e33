import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from '../../../exports/kernel.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { execute } from '../../machine/execute.fixture.ts';
import { StoreMachine } from '../../machine/machine.ts';
import { put, remove } from '../../machine/requests.ts';
import { UsedLeases } from './used-leases.ts';

test('checking whether a shard uses a lease rescans its keys only after the key found last is deleted, detached or moved away', (t) => {
  const store = new StoreMachine(new MemoryStorage());
  execute(store, { type: 'leaseGrant', id: 1n, ttlSeconds: 60 });
  for (const key of 'ax') execute(store, put(bytes(key), bytes(''), { lease: 1n }));
  const scans = t.mock.method(store.versions, 'leasedKeys').mock;
  const used = new UsedLeases();
  const isUsedBelow = (to: string) =>
    used.has(1n, { versions: store.versions, shard: { group: 2, epoch: 1, from: '', to, partition: null } });

  assert.deepEqual([isUsedBelow('z'), isUsedBelow('z'), scans.callCount()], [true, true, 1]);
  execute(store, remove(bytes('a')));
  assert.deepEqual([isUsedBelow('z'), isUsedBelow('z'), scans.callCount()], [true, true, 2]);
  assert.deepEqual([isUsedBelow('m'), isUsedBelow('z')], [false, true]);
  execute(store, put(bytes('x'), bytes('')));
  assert.equal(isUsedBelow('z'), false);
});
