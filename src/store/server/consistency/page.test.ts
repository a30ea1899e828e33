// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shipped } from '../../../../test/simulation/shipped.ts';
import { MemoryStorage } from '../../../exports/kernel.ts';
import { membershipOf } from '../../../exports/protocols.ts';
import { AuthRequest, StoreRequest } from '../../api/command_pb.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import { compact, put } from '../../machine/requests.ts';
import { CoreMachine } from '../../sharding/core/machine.ts';
import { CoreReplica } from '../../sharding/core/replica.ts';
import { GroupReplica } from '../../sharding/shard/replica.ts';
import { hashPage, pageAt, SECTIONS } from './page.ts';
import { PageHasher } from './page-hasher.ts';
import { verdictOn } from './verdict.ts';

/** The parts of a replica that pages read. */
function replicaAfter(requests) {
  const machine = new CoreMachine(new MemoryStorage());
  while (!machine.reload());
  const replica = { machine, catchUp: { receiving: null }, learner: { lastStartedSlot: 0 } };
  return execute(replica, requests);
}

function execute(replica, requests) {
  for (const request of requests) {
    replica.learner.lastStartedSlot += 1;
    const at = { slot: replica.learner.lastStartedSlot, timeMs: 0, principal: '' };
    while (replica.machine.apply(StoreRequest.encode(request), at) === null);
  }
  return replica;
}

function run(steps) {
  for (let count = 1; ; count += 1) {
    const { done, value } = steps.next();
    if (done) return value && { ...value, steps: count };
  }
}

function hashesOf(replica, pagesFrom = replica) {
  return SECTIONS.map((section) => run(hashPage(replica, pageAt(pagesFrom, section, '')))?.hash);
}

function differences(leader, follower) {
  const [own, other] = [hashesOf(leader), hashesOf(follower, leader)];
  return SECTIONS.filter((_, index) => own[index] !== other[index]);
}

const write = (key, value) => put(Buffer.from(key), Buffer.from(value));
const grant = (id, ttlSeconds = 60) => ({ type: 'leaseGrant', id, ttlSeconds });
const addRole = (role) => AuthRequest.of({ action: 'addRole', role });
const writes = (count, value = '') => Array.from({ length: count }, (_, n) => write(`key${n}`, value));

test('each kind of difference changes the hash of its section', () => {
  const between = (one, other) => differences(replicaAfter(one), replicaAfter(other));
  assert.deepEqual(between([write('a', '1')], [write('a', '1')]), []);
  assert.deepEqual(between([write('a', '1')], [write('a', '2')]), ['keys', 'history']);
  assert.deepEqual(between([write('a', '1'), write('a', '3')], [write('a', '2'), write('a', '3')]), ['history']);
  assert.deepEqual(between([write('a', '1')], [write('a', '1'), write('b', '1')]), ['revisions']);
  assert.deepEqual(between([grant(1n)], [grant(1n, 61)]), ['leases']);
  assert.deepEqual(between([addRole('a')], [addRole('b')]), ['settings']);

  const [whole, lacking] = [replicaAfter([write('a', '1')]), replicaAfter([write('a', '1')])];
  lacking.machine.versions.storage.delete(rowKey(2, 0));
  assert.deepEqual(differences(whole, lacking), ['keys', 'history']);
});

test('hashes do not depend on how far a compaction has progressed', () => {
  const requests = [...writes(2_000), ...writes(2_000), compact(3_500)];
  const [swept, unswept] = [replicaAfter(requests), replicaAfter(requests)];
  while (swept.machine.compaction.isSweeping) swept.machine.wake({ slot: 0, timeMs: 0, principal: '' });
  assert(swept.machine.versions.rows < unswept.machine.versions.rows);
  assert.deepEqual(differences(swept, unswept), []);
});

test('a replica with later writes and leases computes the same key and history hashes as the leader, until it compacts', () => {
  const requests = [...writes(10), grant(1n)];
  const [leader, ahead] = [replicaAfter(requests), replicaAfter([...requests, ...writes(20, 'new'), grant(2n)])];
  assert.deepEqual(differences(leader, ahead), ['revisions']);
  execute(ahead, [compact(20)]);
  assert.deepEqual(hashesOf(ahead, leader).slice(0, 2), [undefined, undefined]);
});

test('hashing many or large rows takes many steps, and a hash cut short equals that of the shorter range', () => {
  for (const section of ['keys', 'history']) {
    const [many, large] = [replicaAfter(writes(5_000)), replicaAfter(writes(20, 'x'.repeat(300_000)))];
    assert(run(hashPage(many, pageAt(many, section, ''))).steps >= 10);
    assert(run(hashPage(large, pageAt(large, section, ''))).steps >= 10);

    const page = pageAt(many, section, '');
    const { hash, end } = run(hashPage(many, page, 2));
    assert(page.from < end && end < page.to);
    assert.equal(run(hashPage(many, { ...page, to: end })).hash, hash);
  }
});

test('replicas have equal hashes at each slot, through crashes, snapshots, compactions, splits and merges', (t) => {
  const hashesAt = new Map();
  const compared = new Set();
  const hashedSlots = new WeakMap();
  for (const { prototype } of [CoreReplica, GroupReplica]) {
    const { onMessage } = prototype;
    t.after(() => Object.assign(prototype, { onMessage }));
    prototype.onMessage = function (from, message) {
      onMessage.call(this, from, message);
      const { chosen, lastStartedSlot } = this.learner;
      if (chosen !== lastStartedSlot || this.catchUp.receiving !== null || hashedSlots.get(this) === chosen) return;
      hashedSlots.set(this, chosen);
      const { shard, phase } = this.machine.splitState;
      const point = `group ${shard.group}, slot ${chosen}`;
      const hashes = hashesOf(this);
      if (hashesAt.has(point)) compared.add(phase);
      else hashesAt.set(point, hashes);
      assert.deepEqual(hashes, hashesAt.get(point), point);
    };
  }
  const trial = shipped('shards');
  for (let seed = 1; seed <= 2; seed += 1) {
    hashesAt.clear();
    assert.equal(trial.run(trial.plan(seed)).failure, null);
  }
  assert.deepEqual([...compared].sort(), ['ceded', 'held', 'loading', 'purging', 'settled']);
});

test('replicas are outvoted only by an agreeing majority that forms a quorum', () => {
  const verdict = (hashes, membership) => verdictOn(new Map(Object.entries(hashes)), membership);
  const three = membershipOf(['a', 'b', 'c']);
  const reported = (...suspects) => ({ suspects, majority: [] });
  assert.equal(verdict({ a: 1, b: 1 }, three), null);
  assert.deepEqual(verdict({ a: 2, b: 1, c: 1 }, three), { suspects: ['a'], majority: ['b', 'c'] });
  assert.deepEqual(verdict({ a: 1, b: 2 }, three), reported('a', 'b'));
  assert.deepEqual(verdict({ a: 1, b: 2, c: 3 }, three), reported('a', 'b', 'c'));
  assert.deepEqual(verdict({ a: 1, b: 1, c: 2 }, membershipOf([...'abcde'])), reported('a', 'b', 'c'));
  assert.deepEqual(verdict({ a: 1, b: 2 }, { ...membershipOf(['a']), learners: ['b'] }), reported('a', 'b'));
  const needsAll = membershipOf(['a', 'b', 'c'], { prepare: 3, accept: 1 });
  assert.deepEqual(verdict({ a: 1, b: 1, c: 2 }, needsAll), reported('a', 'b', 'c'));
});

test('on a slow disk a step reads few rows and is followed by a pause, and the hash is the same', async (t) => {
  const replica = replicaAfter(writes(600));
  const { storage } = replica.machine.versions;
  const expected = hashesOf(replica);
  let [reads, readsAtPause] = [0, 0];
  const [get, entries] = [storage.get.bind(storage), storage.entries.bind(storage)];
  const counted = (row) => {
    reads += 1;
    return row;
  };
  t.mock.method(storage, 'get', (key) => counted(get(key)));
  t.mock.method(storage, 'entries', (from, to) => Iterator.from(entries(from, to)).map(counted));
  const readsPerStep = [];
  const environment = {
    realNow: () => reads / 4,
    setTimer(_delayMs, callback) {
      readsPerStep.push(reads - readsAtPause);
      readsAtPause = reads;
      callback();
    },
  };
  const hasher = new PageHasher({ environment }, assert.fail);
  t.mock.method(hasher, 'replicaOf', () => replica);
  for (const [index, section] of ['keys', 'history'].entries())
    assert.equal((await hasher.hash(0, pageAt(replica, section, ''))).hash, expected[index]);
  assert.deepEqual(new Set(readsPerStep), new Set([4]));
});
