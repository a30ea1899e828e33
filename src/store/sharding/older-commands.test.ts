/**
 * No router sends these forms of commands any more, but the log of an old release can hold them. A replica that replays
 * them must reach the state of the replicas that executed them before the upgrade.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { fromByteString as bytes } from '../api/byte-string.ts';
import type { StoreRequest } from '../api/command_pb.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { compact, put, remove, txn } from '../machine/requests.ts';
import { ByHand } from './by-hand.fixture.ts';
import { CORE } from './map.ts';
import { Task } from './router/task.ts';

const [LOW, HIGH] = [2, 3];
const set = (key: string, lease = 0n) => put(bytes(key), bytes(''), { lease });
const keysBelow = (prefix: string) => Array.from({ length: 70 }, (_, at) => `${prefix}/${at}`);

/** Makes all routers leave a field out of their commands. */
function omitFromCommands(t: TestContext, field: string): void {
  for (const name of ['after', 'afterAll']) {
    const original = Task.prototype[name];
    t.mock.method(Task.prototype, name, function (effects, handler) {
      for (const { command } of [effects].flat()) delete command?.[field];
      return original.call(this, effects, handler);
    });
  }
}

function outcomeOf(store: ByHand, request: StoreRequest): string {
  return store.outcome(store.begin({ type: 'request', request, principal: TRUSTED }, 'b', 500)).type;
}

test('a lease revocation logged by version 0.3 locks the whole shard if the lease has many keys there', (t) => {
  omitFromCommands(t, 'skipsUnrelatedLocks');
  const store = new ByHand({});
  store.call({ type: 'leaseGrant', id: 1n, ttlSeconds: 600 });
  const puts = [...keysBelow('b'), 'x'].map((key) => set(key, 1n));
  store.call(txn([], puts));
  const prepares = store.hold(HIGH, 'prepare');
  const revoked = store.ask({ type: 'leaseRevoke', id: 1n, grantedAt: 0 });
  assert.notEqual(outcomeOf(store, set('c')), 'answered');
  prepares.release();
  assert.equal(revoked().type, 'leaseRevoke');
  store.call(set('c'));
  assert.equal(store.keys(), 'c');
});

test('a large delete logged by version 0.2 executes as a single command', (t) => {
  omitFromCommands(t, 'deleteKeysMax');
  const store = new ByHand({ limits: { deleteKeysMax: 7 } });
  const puts = keysBelow('b').map((key) => set(key));
  store.call(txn([], puts));
  const commits = store.hold(LOW, 'commit');
  assert.partialDeepStrictEqual(store.call(remove(bytes('b'), { end: bytes('c') })), { deleted: puts.length });
  assert.deepEqual([store.keys(), commits.held], ['', []]);
});

test('a compaction logged by version 0.2 succeeds at a revision that is already compacted', () => {
  const store = new ByHand({});
  const { revision } = store.call(set('a'));
  store.call(compact(revision));
  const result = store.reply(store.begin({ type: 'order', group: CORE, command: { type: 'compact', revision } }));
  assert.notEqual(result.type, 'refused');
  assert.partialDeepStrictEqual(store.call(compact(revision)), { code: 'compacted' });
});
