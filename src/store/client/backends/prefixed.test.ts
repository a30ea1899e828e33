import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes } from '../../../../test/support/values.ts';
import { ShardUnavailableError, ShardUnknownOutcomeError } from '../../api/calls/errors.ts';
import { IncrementRequest } from '../../api/command_pb.ts';
import { LeaseTimeToLiveRequest } from '../../api/lease_pb.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { deserializeError, serializeError } from '../../embedded/member/thread-errors.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { toText } from '../kv/bytes.ts';
import { compare, op } from '../kv/operations.ts';
import type { Backend } from './backend.ts';
import { PrefixedBackend } from './prefixed.ts';

const prefixed = (backend: Partial<Backend>) => new PrefixedBackend(backend as Backend, bytes('t/'));

test('an empty key is refused, and does not address the prefix itself', async () => {
  const backend = prefixed({ call: () => assert.fail('the request was sent') });
  const key = bytes('');
  for (const request of [
    { ...op.get('k'), key },
    { ...op.put('k', ''), key },
    { ...op.delete({ from: 'k' }), key },
    IncrementRequest.of({ key }),
    op.txn({ compares: [{ ...compare.version('k').equals(0), key }] }),
    op.txn({ failure: [op.txn({ success: [{ ...op.put('k', ''), key }] })] }),
  ])
    assert.partialDeepStrictEqual(await backend.call(request, undefined), { code: 'emptyKey' });
});

test('a lease lists only its keys inside the namespace', async () => {
  const backend = await EmbeddedBackend.start(null, 'a');
  await using store = new BackedStore(backend);
  await using lease = await store.lease(60);
  for (const key of ['t', 't/', 't/k', 't0']) await store.put(key, '', { lease });
  const response = await prefixed(backend).call(LeaseTimeToLiveRequest.of({ id: lease.id, keys: true }), undefined);
  assert.ok(response.type === 'leaseTimeToLive');
  assert.deepEqual(response.keys.map(toText), ['k']);
});

test("a shard-unavailable error reveals no key outside the namespace, even from a member's thread", async () => {
  for (const [from, to, described] of [
    ['s/secret', 'u/secret', 'group 3 (all keys) has'],
    ['s/secret', 't/m', 'group 3 (keys below "m") has'],
    ['t/m', 'u/secret', 'group 3 (keys from "m") has'],
    ['u/secret', 'v/secret', 'group 3 has'],
  ]) {
    const blocker = { group: 3, shard: { group: 3, epoch: 1, from, to, partition: null }, isBehindLock: false };
    for (const failure of [new ShardUnavailableError(blocker), new ShardUnknownOutcomeError(blocker)]) {
      const backend = prefixed({ call: () => Promise.reject(deserializeError(serializeError(failure))) });
      const error = await backend.call(op.put('k', ''), undefined).catch((thrown) => thrown);
      assert.equal(error.code, failure.code);
      assert.ok(error.message.includes(described), error.message);
      assert.doesNotMatch(JSON.stringify(error), /secret/);
    }
  }
});
