import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { address, processOf } from '../../../kernel/address.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { put, range, txn } from '../../machine/requests.ts';
import { ByHand, typeOf } from '../by-hand.fixture.ts';
import { ROUTER, replicaName } from '../map.ts';
import { GroupReplica } from '../shard/replica.ts';

const [LOW, HIGH] = [2, 3];
const set = (key, lease = 0n) => put(bytes(key), bytes('v'), { lease });
const grant = (id, ttlSeconds) => ({ type: 'leaseGrant', id, ttlSeconds });
const BOTH = txn([], [set('b'), set('x')]);
/** Far less than the recovery timeout. */
const SOON_MS = 100;

function begin(store, request, timeoutMs) {
  const id = store.begin({ type: 'request', request, principal: TRUSTED, bytes: 1 }, 'a', timeoutMs);
  const outcomes = [];
  store.onOutcome(id, (outcome) => outcomes.push(outcome));
  return {
    outcomes,
    cancel: () => store.simulation.deliver('a', ROUTER, { type: 'cancel', id }),
    takesMemory: () => outcomes.every(({ isDetached }) => isDetached),
  };
}

function assertEndsSoon(store, call) {
  store.wait(SOON_MS);
  assert(!call.takesMemory());
  assert.equal(store.simulation.process(address('a', ROUTER)).roots.size, 0);
  for (const [at, { machine }] of store.simulation.all(GroupReplica))
    assert(!machine.participant.hasVotes && machine.participant.waiting.size === 0, `${at} has locks or waiters`);
}

for (const how of ['cancels', 'times out']) {
  function giveUp(store, request) {
    const call = begin(store, request, how === 'cancels' ? 5_000 : 30);
    store.wait(30);
    if (how === 'cancels') call.cancel();
    store.wait(70);
    return call;
  }

  describe(`a write that is abandoned because its caller ${how}`, () => {
    const requests = {
      transaction: [BOTH, 'bxy'],
      'put with a lease': [set('x', 2n), 'xy'],
      revocation: [{ type: 'leaseRevoke', id: 1n }, ''],
    };
    for (const [name, [request, keys]] of Object.entries(requests)) {
      test(`an abandoned ${name} that has sent a prepare finishes, and counts against request memory until then`, () => {
        const store = new ByHand({});
        for (const earlier of [grant(1n, 60), grant(2n, 60), set('y', 1n)]) store.call(earlier);
        store.wait(SOON_MS);
        const prepares = store.hold(HIGH, 'prepare');
        const call = giveUp(store, request);
        assert.deepEqual(
          call.outcomes.map(({ type }) => type),
          how === 'cancels' ? [] : ['unknownOutcome'],
        );
        assert(call.takesMemory());
        prepares.release();
        assertEndsSoon(store, call);
        assert.equal(store.keys(), keys);
      });
    }

    test('an abandoned put that waits for a lock is dequeued, and is not executed', () => {
      const store = new ByHand({});
      const commits = store.hold(LOW, 'commit');
      store.call(BOTH);
      const call = giveUp(store, set('b'));
      commits.release();
      assertEndsSoon(store, call);
      assert.equal(store.call(range(bytes('b'))).kvs[0].version, 1);
    });

    test('an abandoned transaction that a shard rejects is not retried', () => {
      const store = new ByHand({});
      const commits = store.hold(LOW, 'commit');
      store.call(BOTH);
      const call = giveUp(store, txn([], [set('b'), set('y')]));
      commits.release();
      assertEndsSoon(store, call);
      assert.equal(store.keys(), 'bx');
    });

    test('an abandoned transaction that has sent no command is dropped', () => {
      const store = new ByHand({});
      store.wait(1_000);
      const probes = store.holdAll(({ message }) => typeOf(message) === 'consult');
      const call = giveUp(store, BOTH);
      assert.deepEqual(
        call.outcomes.map(({ type }) => type),
        ['unavailable'],
      );
      probes.release();
      assertEndsSoon(store, call);
      assert.equal(store.keys(), '');
    });

    test('an abandoned transaction whose participant stays down is left to recovery, which frees its memory', () => {
      const store = new ByHand({});
      store.hold(HIGH, 'prepare');
      const call = giveUp(store, BOTH);
      store.holdAll(({ to }) => processOf(to) === replicaName(HIGH));
      store.wait(700);
      assert(call.takesMemory());
      store.wait(1_000);
      assert(!call.takesMemory());
    });
  });
}

test('a retry at another node does not deadlock on the locks of its own abandoned attempt', () => {
  const store = new ByHand({});
  store.call(grant(1n, 60));
  const commits = store.hold(HIGH, 'commit');
  const requestId = { client: '7', sequence: 1, acknowledged: 0 };
  const [first, retry] = ['a', 'b'].map((node) => store.ask(set('x', 1n), node, requestId));
  commits.release();
  const releasedAtMs = store.simulation.nowMs;
  assert.deepEqual(retry(), first());
  assert(store.simulation.nowMs - releasedAtMs < 2 * SOON_MS);
});
