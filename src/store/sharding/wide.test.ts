// Slow: the quick run omits this file.
/** The cost per group of a cross-shard request must not grow with the number of groups. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromByteString as bytes } from '../api/byte-string.ts';
import { EVERYTHING, put, remove } from '../machine/requests.ts';
import { ByHand, typeOf } from './by-hand.fixture.ts';
import { GroupReplica } from './shard/replica.ts';

const BOUNDS = [...'bcdefghijkl'];
const [FIRST, LAST] = [2, 2 + BOUNDS.length];
const CLEAR = remove(EVERYTHING.key, EVERYTHING);

function grown(bounds = BOUNDS): ByHand {
  const store = new ByHand({}, { isGrown: false });
  store.call({ type: 'leaseGrant', id: 1n, ttlSeconds: 60 });
  for (const key of 'aex') store.call(put(bytes(key), bytes(''), { lease: 1n }));
  store.grow(bounds);
  store.settle();
  return store;
}

/** Records the size of every later command of this type. */
function sizesOf(store: ByHand, type: string): number[] {
  const sizes: number[] = [];
  store.holdAll(({ message }) => {
    if (typeOf(message) === type && message.type === 'request' && 'body' in message.command)
      sizes.push(message.command.body.length);
    return false;
  });
  return sizes;
}

for (const type of ['prepare', 'commit']) {
  test(`a ${type} message is about the same size with twelve participants as with three`, () => {
    const [few = 0, many = 0] = [['b', 'c'], BOUNDS].map((bounds) => {
      const store = grown(bounds);
      const sizes = sizesOf(store, type);
      store.ask(CLEAR)();
      assert.equal(store.keys(), '');
      return sizes.sort((a, b) => b - a)[1];
    });
    assert(many < 1.2 * few, `${many} bytes, and ${few}`);
  });
}

for (const [type, group, left] of [
  ['prepare', FIRST, 'aex'],
  ['prepare', LAST, 'aex'],
  ['commit', FIRST, ''],
  ['commit', LAST, ''],
  ['drop', LAST, ''],
] as const) {
  test(`a transaction is recovered if its coordinator dies before group ${group} receives its ${type}`, () => {
    const store = grown();
    const { held } = store.hold(group, type, 'c');
    store.ask(CLEAR, 'c');
    store.until(() => held.length > 0);
    store.simulation.crash('c');
    store.until(() => store.simulation.all(GroupReplica).every(([, { machine }]) => machine.participant.isIdle));
    assert.equal(store.keys(), left);
  });
}

test('revoking a lease from before sharding involves only the shards that have its keys', () => {
  const store = grown();
  store.call(put(bytes('g'), bytes(''), { lease: 1n }));
  store.wait(500); // pruning the lease's shard references during the revocation would restart it
  const prepares = sizesOf(store, 'prepare');
  store.call({ type: 'leaseRevoke', id: 1n, grantedAt: 0 });
  assert.equal(store.keys(), '');
  assert.equal(prepares.length, 5);
});

test('commands to many groups are sent a few at a time, and all are eventually sent even without replies', () => {
  const store = grown([...'bcdefghijklmnopqrstuvwx']);
  const prepares = store.holdAll(({ message }) => typeOf(message) === 'prepare' && message.type === 'request');
  const reached = () => new Set(prepares.held.map(({ to }) => to)).size;
  const deletion = store.ask(CLEAR);
  assert(reached() < 20);
  store.until(() => reached() === 24);
  prepares.release();
  assert.partialDeepStrictEqual(deletion(), { deleted: 3 });
});
