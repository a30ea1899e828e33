// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { median } from '../../../../test/support/quantile.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { simulatedDiskSpace } from '../../machine/node.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { put, range } from '../../machine/requests.ts';
import { CORE, REPLICA_MANAGER } from '../map.ts';
import { GroupReplica } from '../shard/replica.ts';
import { describeAbsentDomain } from './describe.ts';
import { TwoRegions } from './two-regions.fixture.ts';

const PUT = put(bytes('a'), bytes(''));

function sharded(store, settings = { partitions: 2, movesMax: 0 }) {
  assert.equal(store.reply(store.begin({ type: 'wish', wish: { type: 'grow', settings } })), null);
  store.settle();
  return store;
}

function assertStays(store, ms = 12_000) {
  const { leaders, rounds } = store;
  store.wait(ms);
  assert.deepEqual([store.leaders, store.rounds], [leaders, rounds]);
}

function assertReturns(store, pattern, earliestMs = 5_000) {
  const ms = store.msUntilLeaders(pattern, 9_000);
  assert(ms >= earliestMs && ms <= 9_000, `the leaders are ${store.leaders} after ${ms} ms`);
  return ms;
}

function moveLeader(store, heir) {
  store.simulation.deliver(store.leaders[0], REPLICA, { type: 'abdicate', heir });
  store.wait(1_000);
  assert.equal(store.leaders, heir);
}

function medianMs(store, request, node) {
  const times = Array.from({ length: 5 }, () => {
    const startMs = store.simulation.nowMs;
    assert.equal(store.call(request, node).type, request.type);
    return Math.round(store.simulation.nowMs - startMs);
  });
  return median(times);
}

for (const [name, setUp, home] of [
  ['a single group', (store) => store, /^a$/],
  ['a sharded store', sharded, /^aaaa$/],
]) {
  test(`the latency of ${name} falls when leadership returns to the preferred domain`, (t) => {
    const measure = (store) => ({
      putEastMs: medianMs(store, PUT, 'a'),
      getEastMs: medianMs(store, range(PUT.key), 'a'),
      putWestMs: medianMs(store, PUT, 'c'),
      getWestMs: medianMs(store, range(PUT.key), 'c'),
    });
    const without = measure(setUp(new TwoRegions([], { reads: 'quorum' })).elect('c'));
    const store = setUp(new TwoRegions('east/1', { reads: 'quorum' })).elect('c');
    const returnMs = assertReturns(store, home);
    const preferred = measure(store);
    t.diagnostic(JSON.stringify({ without, preferred, returnMs }));
    assert(without.putEastMs >= 140 && preferred.putEastMs < 15);
    assertStays(store);
  });
}

test('leadership returns to the preferred domain under load, and no write fails', (t) => {
  const store = new TwoRegions('east').elect('c');
  store.call(PUT);
  const endMs = store.simulation.nowMs + 7_000;
  let slowestMs = 0;
  while (!/[ab]/.test(store.leaders)) {
    const startMs = store.simulation.nowMs;
    assert(startMs < endMs);
    assert.equal(store.call(PUT).type, 'put');
    slowestMs = Math.max(slowestMs, store.simulation.nowMs - startMs);
  }
  t.diagnostic(`the slowest put took ${Math.round(slowestMs)} ms`);
  assert(slowestMs < 250, 'no put may wait for a retry timer');
});

for (const [name, settings, options] of [
  ['without the setting', [], {}],
  ['if each region prefers the other', ['west', 'west', 'east'], {}],
  ['if each region prefers itself', ['east', 'east', 'west'], {}],
  ['if only the leader has the setting', [undefined, undefined, 'east'], {}],
]) {
  test(`leadership does not move ${name}`, () => assertStays(new TwoRegions(settings, options).elect('c')));
}

test('another domain leads while the preferred domain is down, and idle shards move back when it recovers', () => {
  const store = sharded(new TwoRegions('west')).elect('c');
  store.simulation.crash('c');
  assert(store.msUntilLeaders(/^[ab]{4}$/, 2_000) <= 2_000);
  store.wait(15_000);
  for (const [, { quiescence, preference }] of store.simulation.all(GroupReplica))
    assert.deepEqual([quiescence.isQuiescent, preference.search], [true, null]);
  assert.match(describeAbsentDomain(store.core(store.leaders[0])), /c does not respond/);
  store.simulation.restart('c');
  assertReturns(store, /^cccc$/);
});

for (const [name, disturb] of [
  ['restarting', (simulation) => [simulation.crash('c'), simulation.restart('c')]],
  ['stalling', (simulation) => simulation.pause('c', 2_100)],
]) {
  test(`a member that keeps ${name} does not get leadership`, () => {
    const store = new TwoRegions('west').elect('a');
    store.wait(500);
    for (let round = 0; round < 4; round += 1) {
      disturb(store.simulation);
      assertStays(store, 4_000);
    }
    assertReturns(store, /^c$/, 0);
  });
}

test('a member that responds but has not caught up does not get leadership', (t) => {
  const store = new TwoRegions('west').elect('a');
  const prototype = Object.getPrototypeOf(store.core('c'));
  const { onMessage } = prototype;
  const lagging = t.mock.method(prototype, 'onMessage', function (from, message) {
    if (this.node !== 'c' || !['accept', 'learn'].includes(message.type)) onMessage.call(this, from, message);
  });
  store.call(PUT);
  assertStays(store, 8_000);
  lagging.mock.restore();
  store.wait(5_000);
  assertReturns(store, /^c$/, 0);
});

const toReplicas = (store, message) => {
  for (const process of [REPLICA, REPLICA_MANAGER]) store.simulation.deliver('b', process, message);
};
const setDraining = (store, draining) => {
  const command = { type: 'amend', version: store.map.version, draining };
  store.reply(store.begin({ type: 'order', group: CORE, command }));
};
const quarantine = (store) => {
  const { cluster } = store.core('a').learner.membership;
  const command = { type: 'raiseCorrupt', cluster, group: 2, suspects: ['b'], majority: ['a', 'c'] };
  store.reply(store.begin({ type: 'order', group: CORE, command }));
};

for (const [name, begin, end] of [
  ['closing', (store) => toReplicas(store, { type: 'abdicate' })],
  ['quarantined', quarantine],
  ['draining', (store) => setDraining(store, ['b']), (store) => setDraining(store, [])],
  [
    'full',
    (store) => toReplicas(store, simulatedDiskSpace(false)),
    (store) => toReplicas(store, simulatedDiskSpace(true)),
  ],
]) {
  test(`no group gives leadership to a ${name} member`, () => {
    const store = sharded(new TwoRegions('east/2')).elect('c');
    begin(store);
    assertStays(store);
    if (end === undefined) return;
    end(store);
    assertReturns(store, /^bbbb$/, 4_000);
  });
}

test('leadership transfers back off while the transferee keeps losing leadership, until a transfer sticks', () => {
  const store = new TwoRegions('east/1');
  const secondsToReturn = () => Math.floor(store.elect('c').msUntilLeaders(/^a$/, 60_000) / 1_000);
  store.elect('b');
  const seconds = Array.from({ length: 4 }, secondsToReturn);
  assert(seconds[0] <= 6 && seconds[1] >= 7 && seconds[2] >= 17 && seconds[3] >= 37, `${seconds}`);
  store.wait(30_000);
  assert(secondsToReturn() <= 6);
});

test('a leader chosen by an operator overrides the preferred domain for ten minutes', () => {
  const store = new TwoRegions('east', { timing: { heartbeatMs: 200, electionMs: 1_000 } }).elect('a');
  moveLeader(store, 'c');
  assertStays(store, 599_000);
  assertReturns(store, /^[ab]$/);
});

test('an operator can pin the current leader, and the next leader change ends the pin', () => {
  const store = new TwoRegions('east').elect('c');
  moveLeader(store, 'c');
  assertStays(store);
  moveLeader(store, 'a');
  assertReturns(store.elect('c'), /^[ab]$/);
});

test('the balancer spreads leaders within the preferred domain, and then stops moving them', () => {
  const store = sharded(new TwoRegions('east'), { partitions: 7 }).elect('a');
  store.wait(20_000);
  assert.equal([...store.leaders.slice(1)].sort().join(''), 'aaaabbbb');
  assertStays(store);
});

test('leader balancing converges when members disagree on the preferred domain', () => {
  for (const settings of [
    ['east', undefined, 'east'],
    ['west', 'east', 'west'],
  ]) {
    const store = sharded(new TwoRegions(settings), { partitions: 5 }).elect('b');
    store.wait(40_000);
    assertStays(store);
  }
});

test('the leader reports a preferred domain that matches no voter, such as a misspelled one', () => {
  const store = new TwoRegions(['eas', 'east', 'eas']).elect('c');
  assert.equal(describeAbsentDomain(store.core('c')), null);
  assertStays(store);
  assert.match(
    describeAbsentDomain(store.core('c')),
    /"eas": a is in "east\/1", b is in "east\/2" and prefers "east", c is in "west"$/,
  );
});
