import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, processOf } from '../../../exports/kernel.ts';
import { membershipOf } from '../../../exports/protocols.ts';
import { FORMAT } from '../../../kernel/version.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { put, txn } from '../../machine/requests.ts';
import { ByHand, typeOf } from '../by-hand.fixture.ts';
import { NODES } from '../cluster.fixture.ts';
import { isMemberMessage } from '../formats/peer-messages.ts';
import { ROUTER } from '../map.ts';

const RIGHT = 3;

/** Starts transactions on a node that leads neither shard, and delays their commands of one type to one shard. */
function delay(type) {
  const store = new ByHand({ initial: { ...membershipOf(NODES), format: FORMAT } });
  const node = NODES.find((name) => name !== store.leaderOf(2) && name !== store.leaderOf(RIGHT));
  const sent = [];
  store.holdAll((arrival) => void sent.push(arrival));
  const hold = store.hold(RIGHT, type, node);
  const responses = [1, 2, 3].map((n) =>
    store.ask(txn([], [put(bytes(`a${n}`), bytes('')), put(bytes(`x${n}`), bytes(''))]), node),
  );
  store.wait(2_000);
  const ofType = (wanted) => sent.filter(({ message }) => typeOf(message) === wanted);
  return { store, node, hold, responses, ofType };
}

for (const type of ['prepare', 'commit', 'drop']) {
  test(`a transaction whose ${type} is slow is not recovered at once`, () => {
    const { hold, responses, ofType } = delay(type);
    assert.deepEqual(ofType('inquire'), []);
    hold.release();
    for (const response of responses) assert.equal(response().type, 'txn');
  });
}

test('a transaction whose commit never arrives is recovered, although its coordinator is alive', () => {
  const { store, node } = delay('commit');
  const other = NODES.find((name) => name !== node);
  assert.equal(store.call(put(bytes('x1'), bytes('')), other).type, 'put');
});

test('recovery of a commit is postponed while its group is slow to respond, but happens eventually', () => {
  const { store, node, ofType } = delay('commit');
  const { links } = store.simulation.process(address(node, ROUTER));
  links.queueTimeoutMs = (group) => (group === RIGHT ? 3_000 : 0);
  store.wait(4_000);
  assert.equal(ofType('inquire').length, 0);
  store.wait(4_000);
  assert(ofType('inquire').length > 0);
});

test('a slow commit is recovered once its router has crashed', () => {
  const { store, node } = delay('commit');
  store.simulation.crash(node);
  const other = NODES.find((name) => name !== node);
  assert.equal(store.call(put(bytes('x1'), bytes('')), other).type, 'put');
});

/** Starts a transaction that only one shard prepares. `waitForRecovery` returns the time from that start. */
function prepareHalf({ isOnLeader = false } = {}) {
  const store = new ByHand({});
  const node = NODES.find((name) => (name === store.leaderOf(2)) === isOnLeader);
  const inquiries = store.holdAll(({ message }) => typeOf(message) === 'inquire');
  const startMs = store.simulation.nowMs;
  store.hold(RIGHT, 'prepare', node);
  store.ask(txn([], [put(bytes('a'), bytes('')), put(bytes('x'), bytes(''))]), node);
  const waitForRecovery = () => {
    while (inquiries.held.length === 0 && store.simulation.nowMs - startMs < 10_000) store.wait(50);
    return store.simulation.nowMs - startMs;
  };
  const closeConnections = (peer) => {
    for (const name of NODES.filter((other) => other !== peer))
      store.simulation.deliver(name, ROUTER, { type: 'disconnected', node: peer });
  };
  return { store, node, inquiries, waitForRecovery, closeConnections };
}

const holdHeartbeats = (store) => store.holdAll(({ message }) => message.type === 'coordinating');

test("a transaction is not recovered while its coordinator's heartbeats may be queued, but is after three seconds", () => {
  const { store, waitForRecovery } = prepareHalf();
  holdHeartbeats(store);
  const ms = waitForRecovery();
  assert(ms >= 3_000 && ms <= 3_700, `recovered after ${ms} ms`);
});

test("a transaction is recovered after one second if the connection to its coordinator's node has closed", () => {
  const { store, node, waitForRecovery, closeConnections } = prepareHalf();
  holdHeartbeats(store);
  closeConnections(node);
  const ms = waitForRecovery();
  assert(ms >= 1_000 && ms <= 1_300, `recovered after ${ms} ms`);
});

test("a closed connection to a node other than the coordinator's does not speed up recovery", () => {
  const { store, node, waitForRecovery, closeConnections } = prepareHalf();
  holdHeartbeats(store);
  for (const other of NODES.filter((name) => name !== node)) closeConnections(other);
  assert(waitForRecovery() >= 3_000);
});

test("a closed connection does not trigger recovery while the coordinator's heartbeats still arrive", () => {
  const { store, node, inquiries, closeConnections } = prepareHalf();
  closeConnections(node);
  store.wait(4_000);
  assert.deepEqual(inquiries.held, []);
});

test("recovery does not wait for delayed heartbeats if the coordinator is on the participant's own node", () => {
  const { store, waitForRecovery } = prepareHalf({ isOnLeader: true });
  holdHeartbeats(store);
  assert(waitForRecovery() <= 1_300);
});

test('one heartbeat lists all slow attempts, and passes the validation of peer messages', () => {
  const heartbeats = delay('commit').ofType('coordinating');
  assert(heartbeats.some(({ message }) => message.attemptIds.length === 3));
  for (const { to, message } of heartbeats) assert(isMemberMessage(message, processOf(to)));
  assert(!isMemberMessage({ type: 'coordinating', attemptIds: [1] }, 'router'));
});
