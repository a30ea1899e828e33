// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { address, nodeOf } from '../../exports/kernel.ts';
import { membershipOf } from '../../exports/protocols.ts';
import { BASE_FORMAT, FORMAT } from '../../kernel/version.ts';
import { fromByteString as bytes, toByteString } from '../api/byte-string.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { REPLICA } from '../machine/process-names.ts';
import { put, range, txn } from '../machine/requests.ts';
import { ByHand, commandsIn } from './by-hand.fixture.ts';
import { NODES } from './cluster.fixture.ts';
import { CORE, ROUTER } from './map.ts';
import { GroupReplica } from './shard/replica.ts';

const LOW = 2;
const TTL_MS = 3_000;
const LIMITS = { limits: { deduplicationTtlMs: TTL_MS } };
const AT_BASE_FORMAT = { ...LIMITS, initial: { ...membershipOf(NODES), format: BASE_FORMAT } };
const GRANT = { type: 'leaseGrant', id: 1n, ttlSeconds: 600 };
const REVOKE = { type: 'leaseRevoke', id: 1n, grantedAt: 0 };
const KEYS = ['f', 'x'];

const setAll = (keys, value) =>
  txn(
    [],
    keys.map((key) => put(bytes(key), bytes(value))),
  );
const valueAt = (store, key) => toByteString(store.call(range(bytes(key))).kvs[0].value);
const nativeId = (store) => ({
  client: 'native',
  sequence: 1,
  acknowledged: 0,
  stamp: store.call(txn([], [])).revision,
});
const begin = (store, request, requestId, node = 'a') =>
  store.begin({ type: 'request', request, principal: TRUSTED, requestId }, node);
const tablesOf = (store) => store.simulation.all(GroupReplica).map(([, { machine }]) => machine.deduplication);

/** Lets all deduplication records expire, and then writes `new` to the keys through node `c`. */
function expireRecords(store) {
  store.wait(TTL_MS + 500);
  store.call(setAll(KEYS, 'new'), 'c');
  store.call({ ...GRANT, id: BigInt(Math.round(store.simulation.nowMs)) }, 'c');
  store.wait(100);
}

/** Delays the first write command of router `a`. */
function holdFirstWrite(store) {
  const hold = store.holdAll(
    ({ from, message }) => hold.held.length === 0 && nodeOf(from) === 'a' && commandsIn(message)[0]?.type === 'write',
  );
  return hold;
}

function raiseFormat(store) {
  const node = store.leaderOf(CORE);
  const change = { type: 'upgrade', node, format: FORMAT };
  store.simulation.deliver(node, REPLICA, { type: 'changeMembership', client: address(node, REPLICA), id: 0, change });
  store.until(() => NODES.every((each) => store.simulation.process(address(each, ROUTER)).usesStamps));
}

describe("after a write's deduplication record has expired", () => {
  test("a delayed duplicate of a router's write is not executed", () => {
    const store = new ByHand(LIMITS);
    const late = holdFirstWrite(store);
    store.call(setAll(['f'], 'old'));
    expireRecords(store);
    store.call(setAll(['e'], 'a new record'));
    late.release();
    store.wait(500);
    assert.equal(valueAt(store, 'f'), 'new');
  });

  test('a delayed duplicate of a write from before format 12 is not executed', () => {
    const store = new ByHand(AT_BASE_FORMAT);
    const late = holdFirstWrite(store);
    store.call(setAll(['f'], 'old'));
    raiseFormat(store);
    expireRecords(store);
    late.release();
    store.wait(500);
    assert.equal(valueAt(store, 'f'), 'new');
  });

  for (const keys of [['f'], KEYS]) {
    test(`a router suspended with a stopped clock does not execute a write to ${keys} twice, even if its client sent no last known revision`, () => {
      const store = new ByHand(LIMITS);
      const requestId = { client: 'native', sequence: 1, acknowledged: 0 };
      const hold = store.holdAll(
        ({ from, message }) => from === address('a', ROUTER) && commandsIn(message).length > 0,
      );
      const id = begin(store, setAll(keys, 'old'), requestId);
      store.until(() => hold.held.length > 0);
      store.simulation.holdTimers('a', true);
      store.simulation.pause('a');
      store.reply(begin(store, setAll(keys, 'old'), requestId, 'b'));
      expireRecords(store);
      hold.release();
      store.simulation.holdTimers('a', false);
      store.simulation.resume('a');
      assert.equal(store.outcome(id).type, 'unknownOutcome');
      store.wait(500);
      assert.equal(valueAt(store, 'f'), 'new');
    });
  }

  const CHANGES = {
    'in the same shard': () => {},
    'after a split': (store) => store.split('e'),
    'after a merge': (store) => store.merge('m'),
    'after a restart of all nodes': (store) => {
      for (const node of NODES) store.simulation.crash(node);
      for (const node of NODES) store.simulation.restart(node);
    },
  };
  for (const [when, change] of Object.entries(CHANGES)) {
    for (const keys of [['f'], ['x'], KEYS]) {
      for (const order of ['before', 'after']) {
        test(`a retried write to ${keys} has an unknown outcome ${when}, if its deduplication record expired ${order} that`, () => {
          const store = new ByHand(LIMITS);
          const requestId = nativeId(store);
          store.reply(begin(store, setAll(keys, 'old'), requestId));
          if (order === 'before') expireRecords(store);
          change(store);
          store.settle();
          store.keys(); // waits for the groups' leaders and for the commit, which starts the deduplication record's TTL
          if (order === 'after') expireRecords(store);
          assert.equal(store.outcome(begin(store, setAll(keys, 'old'), requestId, 'b')).type, 'unknownOutcome');
          store.wait(200);
          assert(
            store.simulation.all(GroupReplica).every(([, { machine }]) => machine.participant.prepared.size === 0),
          );
          assert.deepEqual([valueAt(store, 'f'), valueAt(store, 'x')], ['new', 'new']);
        });
      }
    }
  }

  for (const [late, between] of [
    [GRANT, REVOKE],
    [REVOKE, GRANT],
  ]) {
    test(`a delayed duplicate of a ${late.type} does not undo a later ${between.type}`, () => {
      const store = new ByHand(LIMITS);
      if (late === REVOKE) store.call(GRANT);
      const requestId = nativeId(store);
      store.reply(begin(store, late, requestId));
      store.call(between);
      expireRecords(store);
      assert.equal(store.outcome(begin(store, late, requestId)).type, 'unknownOutcome');
    });
  }
});

describe("a new write succeeds although the deduplication horizon is above its router's last known revision", () => {
  for (const keys of [['f'], KEYS]) {
    test(`a write to ${keys} succeeds from a router that was suspended with a stopped clock`, () => {
      const store = new ByHand(LIMITS);
      store.call(setAll(keys, 'first'));
      store.wait(50);
      store.simulation.holdTimers('a', true);
      store.simulation.pause('a');
      store.call(setAll(KEYS, 'other'), 'b');
      expireRecords(store);
      const id = begin(store, setAll(keys, 'last'));
      store.simulation.holdTimers('a', false);
      store.simulation.resume('a');
      store.reply(id);
      assert.equal(valueAt(store, 'f'), 'last');
    });
  }

  test('a write whose client sends no last known revision succeeds through a router that was idle', () => {
    const store = new ByHand(LIMITS);
    const leader = store.leaderOf(LOW);
    const idle = NODES.find((node) => node !== 'c' && node !== leader);
    store.wait(61_000);
    store.call(setAll(['f'], 'other'), leader);
    store.wait(TTL_MS + 500);
    store.call(setAll(['f'], 'new'), 'c');
    store.reply(begin(store, setAll(['f'], 'last'), { client: 'native', sequence: 1, acknowledged: 0 }, idle));
  });
});

test('writes keep their order while an idle router learns a recent revision', () => {
  const store = new ByHand({});
  const node = NODES.find((each) => each !== store.leaderOf(CORE));
  store.wait(61_000);
  const ids = Array.from({ length: 200 }, (_, index) => {
    store.wait(0.1);
    return begin(store, setAll(['f'], `${index}`), { client: 'native', sequence: index + 1, acknowledged: 0 }, node);
  });
  const revisions = ids.map((id) => store.reply(id).revision);
  assert.deepEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
  );
});

describe('deduplication below format 12', () => {
  test('a group stores neither a deduplication horizon nor the revisions of deduplication records', () => {
    const store = new ByHand(AT_BASE_FORMAT);
    store.call(setAll(KEYS, 'old'));
    expireRecords(store);
    store.split('e');
    store.merge('m');
    store.settle();
    for (const table of tablesOf(store)) {
      assert(!('horizon' in table));
      assert(table.clients.values().every((record) => !('revision' in record)));
    }
  });

  test("a write that carries its client's last known revision waits until the store has format 12", () => {
    const store = new ByHand(AT_BASE_FORMAT);
    const id = begin(store, setAll(KEYS, 'stamped'), nativeId(store));
    store.wait(500);
    assert(tablesOf(store).every(({ clients }) => clients.size === 0));
    raiseFormat(store);
    store.reply(id);
  });
});
