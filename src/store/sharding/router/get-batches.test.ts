import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, nodeOf } from '../../../exports/kernel.ts';
import { DamagedRowError } from '../../../kernel/storage/storage.ts';
import { MEMORY_MS } from '../../../replication/flow-control/send-window.ts';
import { Replica } from '../../../replication/replica.ts';
import { fromByteString as bytes, toByteString } from '../../api/byte-string.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { TRUSTED, toPrincipal } from '../../machine/auth/principal.ts';
import { Versions } from '../../machine/mvcc/versions.ts';
import { compact, put, range, txn } from '../../machine/requests.ts';
import { ByHand } from '../by-hand.fixture.ts';
import { NODES } from '../cluster.fixture.ts';
import { groupQueryV6 } from '../formats/requests.ts';
import { CORE, ROUTER, replicaName } from '../map.ts';
import { decodeEnvelope } from '../messages.ts';
import { readGets } from '../shard/gets.ts';
import { GroupReplica } from '../shard/replica.ts';
import { Backlog } from './backlog.ts';

const LOW = 2;
const set = (keys, value) =>
  txn(
    [],
    [...keys].map((key) => put(bytes(key), bytes(value ?? key.toUpperCase()))),
  );
const queryIn = (message) => (message.type === 'consult' ? decodeEnvelope(groupQueryV6, message.question) : null);
const isBatch = ({ message }) => queryIn(message)?.type === 'gets';
const isBatchReply = ({ message }) => message.acceptsBatches === true && Array.isArray(message.reply);

/**
 * Makes the replicas on the nodes in `old` behave like version 0.8: they neither announce support for batches nor
 * decode them.
 */
function replicaWith(old) {
  return class extends GroupReplica {
    onMessage(from, message) {
      if (old.has(this.node) && isBatch({ message })) Replica.prototype.onMessage.call(this, from, message);
      else super.onMessage(from, message);
    }

    send(to, message, ...rest) {
      const { acceptsBatches: _, ...unannounced } = message;
      super.send(to, old.has(this.node) ? unannounced : message, ...rest);
    }
  };
}

/**
 * Creates a store whose keys a, b, c, x and y have uppercase values. Gets go to a node that leads neither `LOW` nor the
 * core.
 */
function setUp(options = {}) {
  const old = new Set();
  const store = new ByHand({ groupReplica: replicaWith(old), ...options });
  const leader = store.leaderOf(LOW);
  const node = NODES.find((each) => each !== leader && each !== store.leaderOf(CORE));
  store.call(set('abcxy'));
  for (const key of 'ax') store.call(range(bytes(key)), node);
  const arrived = [];
  store.holdAll(({ message }) => {
    const query = queryIn(message);
    if (['gets', 'read', 'keys'].includes(query?.type)) arrived.push(query.keys?.length ?? query.type);
    return false;
  });
  const begin = (keys, job = {}, timeoutMs = undefined) =>
    [...keys].map((key) =>
      store.begin({ type: 'request', request: range(bytes(key)), principal: TRUSTED, ...job }, node, timeoutMs),
    );
  const values = (ids) => ids.map((id) => toByteString(store.reply(id).kvs[0]?.value ?? bytes('-'))).join('');
  /** Checks the queries that have reached a replica since the last check. A number is the size of a batch. */
  const assertQueries = (...expected) => assert.deepEqual(arrived.splice(0).sort(), expected.sort());
  /** Starts gets, and runs until a matching message has been held back. */
  const beginHeld = (keys, matches = isBatch) => {
    const hold = store.holdAll(matches);
    const ids = begin(keys);
    store.until(() => hold.held.length > 0);
    return { hold, ids };
  };
  const router = store.simulation.process(address(node, ROUTER));
  const { machine } = store.simulation.process(address(leader, replicaName(LOW)));
  return { store, old, leader, node, router, machine, begin, beginHeld, values, assertQueries };
}

for (const reads of ['lease', 'quorum']) {
  test(`concurrent gets take one query per shard, and return the same as unbatched gets, with ${reads} reads`, () => {
    const { store, begin, assertQueries } = setUp({ reads });
    const responses = begin('axbyda').map((id) => store.reply(id));
    assertQueries(4, 2);
    assert.deepEqual(
      responses,
      [...'axbyda'].map((key) => store.call(range(bytes(key)))),
    );
  });
}

test('a get that is alone in its shard takes one query, even if its key is large or locked', () => {
  const { store, begin, values, assertQueries } = setUp();
  store.call(set('y', 'v'.repeat(100_000)));
  const commit = store.hold(LOW, 'commit');
  store.call(set('ax', '1'));
  const [locked, large] = begin('ay');
  assert.equal(values([large]).length, 100_000);
  commit.release();
  assert.equal(values([locked]), '1');
  assertQueries('read', 'read');
});

test('stale, historical and keys-only gets are not batched', () => {
  const { store, begin, values, assertQueries } = setUp();
  const { revision } = store.call(set('a', '1'));
  store.call(set('a', '2'));
  store.wait(200);
  const ids = [{ stale: true }, { revision }, { keysOnly: true }, { countOnly: true }].flatMap((options) =>
    begin('aa', { request: range(bytes('a'), options) }),
  );
  assert.equal(values(ids), '2211--');
  assertQueries(...ids.map(() => 'read'));
});

test('a batch of gets is limited by the number and the total size of its keys', () => {
  const { begin, values, assertQueries } = setUp();
  values(begin('a'.repeat(130)));
  assertQueries(64, 64, 2);
  values(begin([...'abcde'].map((key) => key.repeat(3_000))));
  assertQueries(2, 2, 'read');
});

test('the reply to a batch is limited to one page', () => {
  const { store, begin, values, assertQueries } = setUp({ limits: { pageRowsMax: 8, rangePageBytesMax: 2_000 } });
  assert.equal(values(begin('abcabcabc')), 'ABCABCABC');
  assertQueries(9, 'read');
  store.call(set('de', 'v'.repeat(900)));
  assert.equal(values(begin('dedea')).length, 3_601);
  assertQueries(5, 'read', 'read');
});

test('a shard reads at most one page of large rows whose size its index does not know', (t) => {
  const { store, machine } = setUp({ limits: { rangePageBytesMax: 2_000 } });
  const { revision } = store.call(set('a', 'v'.repeat(1_000)));
  const version = machine.versions.index.find('a', revision);
  t.mock.method(machine.versions.index, 'find', () => ({ ...version, rowBytes: 0 }));
  const rows = t.mock.method(Versions.prototype, 'readEncoded').mock;
  assert.deepEqual(
    readGets({ keys: Array(5).fill(bytes('a')), revision, bytesMax: 100 }, machine),
    Array(5).fill('long'),
  );
  assert.equal(rows.callCount(), 2);
});

test('a get of a locked key waits in a separate query, and counts once as load', (t) => {
  const { store, machine, begin, values, assertQueries } = setUp();
  const commit = store.hold(LOW, 'commit');
  store.call(set('ax', '1'));
  const counted = t.mock.method(machine.loadSampler, 'countRange').mock;
  const [locked, ...others] = begin('abc');
  assert.equal(values(others), 'BC');
  commit.release();
  assert.equal(values([locked]), '1');
  assertQueries(3, 'read');
  assert.deepEqual(
    counted.calls.map(({ arguments: [{ from }] }) => from),
    ['b', 'c', 'a'],
  );
});

test('a get of a large value takes a separate query, which respects the memory limit for responses', () => {
  const { store, begin, values, assertQueries } = setUp({ defersLongResponses: true });
  store.call(set('a', 'v'.repeat(20_000)));
  assert.equal(values(begin('abc')).length, 20_002);
  assertQueries(3, 'read');
  store.call(set('a', 'v'.repeat(500_000)));
  store.holdAll(({ to, message }) => to.endsWith(replicaName(LOW + 1)) && isBatch({ message }));
  const [large, small] = begin(`ab${'x'.repeat(200)}`);
  assert.equal(values([small]), 'B');
  assert.equal(store.reply(large).type, 'unfinished');
});

test('a damaged row does not block the other gets of its batch', (t) => {
  const { begin, values, assertQueries } = setUp();
  t.mock.method(Versions.prototype, 'readEncoded').mock.mockImplementationOnce(() => {
    throw new DamagedRowError('row', 'damaged');
  });
  assert.equal(values(begin('abc')), 'ABC');
  assertQueries(3, 'read');
});

test('a get without permission is refused, and left out of the batch', () => {
  const { store, begin, values, assertQueries } = setUp();
  store.call(AuthRequest.of({ action: 'addUser', user: 'guest', hash: 'hash' }));
  for (const action of ['addUser', 'addRole', 'grantRole', 'enable'])
    store.call(AuthRequest.of({ action, user: 'root', role: 'root', hash: 'hash' }));
  store.wait(200);
  const [denied] = begin('a', { principal: toPrincipal('guest') });
  assert.equal(values(begin('bc')), 'BC');
  assert.equal(store.reply(denied).code, 'permissionDenied');
  assertQueries(2);
});

test('a lost batch is resent as one query, also after one of its gets is cancelled and one has timed out', () => {
  const { store, node, begin, beginHeld, values, assertQueries } = setUp();
  const [late] = begin('a', {}, 30);
  const { hold, ids } = beginHeld('abc');
  hold.lose();
  store.simulation.deliver(node, ROUTER, { type: 'cancel', id: ids[0] });
  assert.equal(values(ids.slice(1)), 'BC');
  assert.equal(store.outcome(late).type, 'unavailable');
  assertQueries(4, 4);
});

test('a batch whose gets are all cancelled is discarded', () => {
  const { store, node, router, beginHeld, assertQueries } = setUp();
  for (const id of beginHeld('abc').ids) store.simulation.deliver(node, ROUTER, { type: 'cancel', id });
  store.wait(3_000);
  assertQueries(3);
  assert.deepEqual([router.gets.sent.size, router.links.calls.size], [0, 0]);
});

test("for a slow reply to batched gets, flow control records each get's size, and the retry timeout records the total size", (t) => {
  const { store, router, beginHeld, values } = setUp();
  store.call(set('abc', 'v'.repeat(10_000)));
  store.wait(200);
  const answered = t.mock.method(Backlog.prototype, 'onAnswered').mock;
  const { hold, ids } = beginHeld('abc', isBatchReply);
  store.wait(0.6 * router.timing.retryMs);
  hold.release();
  values(ids);
  const kilobytes = (size) => Math.round(size / 1_000);
  assert.deepEqual(
    answered.calls.map(({ arguments: [place] }) => kilobytes(place.replyBytes)),
    [10, 10, 10],
  );
  assert.equal(kilobytes(router.links.links.get(LOW).timeout.largeReply.bytes), 30);
});

test('a get that is sent again after its batch counts as in flight if its value is large, but not if its key is locked', () => {
  const { store, router, beginHeld, values } = setUp();
  store.call(set('a', 'v'.repeat(50_000)));
  store.hold(LOW, 'commit');
  store.call(set('bx', '1'));
  const flightsLeftBy = (keys) => {
    const { hold, ids } = beginHeld(keys, ({ message }) => queryIn(message)?.type === 'read');
    assert.equal(values(ids.slice(1)), 'C');
    const { size } = router.backlog.queues.get(String(LOW)).lanes.read.window.flights;
    hold.lose();
    return size;
  };
  assert.deepEqual(['bc', 'ac'].map(flightsLeftBy), [0, 1]);
});

test('gets are not batched while large values arrive slowly from their shard', () => {
  const { store, router, begin, beginHeld, values, assertQueries } = setUp();
  const getSlowly = (keys) => {
    const { hold, ids } = beginHeld(keys, ({ message }) => message.acceptsBatches === true);
    store.wait(0.6 * router.timing.retryMs);
    hold.release();
    values(ids);
  };
  store.call(set('a', 'v'.repeat(50_000)));
  store.call(set('b', 'v'.repeat(10_000)));
  for (const keys of ['b', 'bb', 'bb', 'a']) getSlowly(keys);
  assertQueries('read', 2, 2, 'read');
  values(begin('acxy'));
  assertQueries('read', 'read', 2);
  store.wait(MEMORY_MS);
  values(begin('bc'));
  assertQueries(2);
});

test('every get of a batch for a dead group is reported as blocked', () => {
  const { store, begin } = setUp();
  store.holdAll(({ to }) => to.endsWith(replicaName(LOW)));
  const outcomes = begin('abc', { retriesWhenBlocked: true }).map((id) => store.outcome(id));
  assert.deepEqual(
    outcomes.map(({ blocker }) => blocker?.group),
    [LOW, LOW, LOW],
  );
});

for (const [change, at] of [
  ['split', 'b'],
  ['merge', 'm'],
]) {
  test(`the gets of a router that has missed a ${change} go to the new shards`, () => {
    const { store, node, beginHeld, values } = setUp();
    const map = store.holdAll(({ to, message }) => to === address(node, ROUTER) && message.type === 'core');
    const other = store.leaderOf(CORE);
    Object.defineProperty(store, 'map', { get: () => store.simulation.process(address(other, ROUTER)).map });
    store[change](at);
    store.settle();
    store.call(set('abc', '1'), other);
    const { hold, ids } = beginHeld('abc', ({ to, message }) => nodeOf(to) === node && message.type === 'readReply');
    hold.release();
    store.wait(50);
    map.release();
    assert.equal(values(ids), '111');
  });

  test(`a ${change} cancels a batch to which the old shard never responds`, () => {
    const { store, beginHeld, values } = setUp();
    const { ids } = beginHeld('abc');
    store[change](at);
    assert.equal(values(ids), 'ABC');
  });
}

test('gets whose revision is compacted meanwhile retry at a newer revision', () => {
  const { store, machine, beginHeld, values } = setUp({ limits: { compactionGraceMs: 0 } });
  const { hold, ids } = beginHeld('abc');
  const { revision } = store.call(set('abc', '1'));
  store.call(compact(revision));
  store.until(() => machine.compaction.revision === revision);
  hold.release();
  assert.equal(values(ids), '111');
});

test('after a malformed reply, each get sends its own query', () => {
  const { beginHeld, values, assertQueries } = setUp();
  for (const reply of [null, 'long', [1, 2], [bytes('')], [bytes('\xff'), bytes('\xff')]]) {
    const { hold, ids } = beginHeld('ab', isBatchReply);
    hold.held[0] = { ...hold.held[0], message: { ...hold.held[0].message, reply } };
    hold.release();
    assert.equal(values(ids), 'AB');
    assertQueries(2, 'read', 'read');
  }
});

test('after a former leader fails to serve a batch of gets, the router does not send the individual gets back to it', () => {
  const { store, leader, node, router, beginHeld, values } = setUp();
  store.simulation.deliver(leader, replicaName(LOW), { type: 'abdicate' });
  const successor = store.leaderOf(LOW, leader);
  store.wait(20);
  store.call(set('x'), successor); // the former leader cannot know that this revision is complete
  const { hold, ids } = beginHeld('abc', ({ from, message }) => nodeOf(from) === leader && message.acceptsBatches);
  router.gets.accepting.add(successor);
  store.holdAll(isBatch); // the copy for the successor
  store.call(set('d'), node);
  assert.equal(router.links.links.get(LOW).leader, successor);
  const toFormer = store.holdAll(({ to, message }) => nodeOf(to) === leader && queryIn(message) !== null);
  hold.release();
  assert.equal(values(ids), 'ABC');
  assert.equal(toFormer.held.length, 0);
});

test('a leader that restarts as version 0.8 gets no batch until it is upgraded again', () => {
  const { store, old, leader, node, begin, values, assertQueries } = setUp();
  old.add(leader);
  store.simulation.deliver(node, ROUTER, { type: 'disconnected', node: leader });
  for (let round = 0; round < 3; round += 1) {
    if (round === 2) old.clear();
    assert.equal(values(begin('ab')), 'AB');
    assertQueries('read', 'read');
  }
  values(begin('ab'));
  assertQueries(2);
});

test('a leader that was downgraded to 0.8 unnoticed gets one batch, whose gets fall back without a timeout', () => {
  const { store, old, leader, router, begin, values, assertQueries } = setUp();
  old.add(leader);
  const startMs = store.simulation.nowMs;
  assert.equal(values(begin('ab')) + values(begin('ab')), 'ABAB');
  assert(store.simulation.nowMs - startMs < router.timing.heartbeatMs);
  assertQueries(2, 'read', 'read', 'read', 'read');
});

for (const fate of ['release', 'lose']) {
  test(`a batch in flight is not ${fate === 'lose' ? 'resent' : 'forwarded'} to a new leader of 0.8`, () => {
    const { store, old, leader, node, beginHeld, values } = setUp();
    for (const other of NODES.filter((each) => each !== leader)) {
      old.add(other);
      store.simulation.deliver(node, ROUTER, { type: 'disconnected', node: other });
    }
    const toOld = store.holdAll((arrival) => old.has(nodeOf(arrival.to)) && isBatch(arrival));
    store.call(set('x')); // no follower of `LOW` knows that this revision is complete
    const { hold, ids } = beginHeld('abc');
    const revisions = store.hold(LOW, 'numbered');
    store.simulation.deliver(leader, replicaName(LOW), { type: 'abdicate' });
    store.leaderOf(LOW, leader);
    store.wait(20);
    if (fate === 'release') hold.release();
    store.wait(20);
    revisions.release();
    assert.equal(values(ids), 'ABC');
    assert.equal(toOld.held.length, 0);
  });
}
