// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { DEDUPLICATION_TTL_MS } from '../../api/deduplication-ttl.ts';
import { put, txn } from '../../machine/requests.ts';
import { cluster, lose, recoverAndRepair } from './recover.fixture.ts';

test('after a recovery, a shard still rejects writes older than its deduplication window, and accepts recent ones', async () => {
  const store = cluster(['abc', 'abc', 'ade']);
  const idOf = (client) => ({ client, sequence: 1, acknowledged: 0, stamp: store.call(txn([], [])).revision });
  const write = (requestId) =>
    store.outcome(store.begin({ type: 'request', request: put(bytes('x'), bytes('')), principal: '', requestId })).type;
  const old = idOf('old');
  assert.equal(write(old), 'answered');
  store.wait(DEDUPLICATION_TTL_MS + 1_000);
  store.put('y');
  const recent = idOf('recent');
  store.wait(500);
  lose(store, 'de');
  await recoverAndRepair(store);
  assert.deepEqual([write(old), write(recent)], ['unknownOutcome', 'answered']);
});
