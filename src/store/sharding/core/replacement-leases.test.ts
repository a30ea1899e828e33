import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes, text } from '../../../../test/support/values.ts';
import { address } from '../../../exports/kernel.ts';
import { membershipOf } from '../../../exports/protocols.ts';
import { CLOCK_ID, deadlineIdAfter, isReservedId, leaseForDeadline, ttlId } from '../../api/deadline.ts';
import { LeaseGrantRequest, LeaseTimeToLiveRequest } from '../../api/lease_pb.ts';
import { LEASES } from '../../api/shard.ts';
import { DEADLINES_USED_ROW } from '../../machine/lease/deadlines.ts';
import { corePages } from '../../machine/portable-state.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { EVERYTHING, put, range, txn } from '../../machine/requests.ts';
import { ByHand } from '../by-hand.fixture.ts';
import { NODES } from '../cluster.fixture.ts';
import { CORE, replicaName } from '../map.ts';

const DAY_MS = 86_400_000;

/** A store without shards. Its keys below `m` will move to group 2, and the others to group 3. */
class Store extends ByHand {
  constructor(options = {}) {
    super({ limits: { pageRowsMax: 2 }, ...options }, { isGrown: false });
    this.timeToLive(CLOCK_ID); // waits until deadlines are enabled
  }

  get core() {
    return this.simulation.process(address(this.leaderOf(CORE), REPLICA)).learner.machine;
  }

  /** Writes the keys in one transaction, and returns the time just before the write. */
  write(keys, lease) {
    const { nowMs } = this.simulation;
    const puts = Array.from(keys, (key) => put(bytes(key), bytes('v'), { lease }));
    assert.equal(this.call(txn([], puts)).type, 'txn');
    return nowMs;
  }

  /** Returns the lease of each key. */
  leases(revision = 0) {
    const { kvs } = this.call(range(EVERYTHING.key, { end: EVERYTHING.end, revision }));
    return Object.fromEntries(kvs.map(({ key, lease }) => [text(key), lease]));
  }

  timeToLive(id) {
    return this.call(LeaseTimeToLiveRequest.of({ id }));
  }

  waitUntil(timeMs) {
    this.wait(timeMs - this.simulation.nowMs);
  }

  shard() {
    this.grow(['m']);
    this.settle();
  }
}

for (const [ahead, process] of [
  ['core', replicaName(CORE)],
  ['lease group', replicaName(LEASES.group)],
]) {
  test(`key deadlines become leases with the remaining TTL, even if the clock of the ${ahead} is days ahead`, () => {
    const resumption = { offsetMs: 9 * DAY_MS, consultedByMs: Number.POSITIVE_INFINITY };
    const store = new Store({ resumptionOf: (name) => (name === process ? resumption : undefined) });
    const startMs = store.write('an', ttlId(20_000));
    store.write('bo', ttlId(3 * DAY_MS));
    store.wait(10_000);
    store.shard();
    const clockOf = (group) => store.simulation.process(address('a', replicaName(group))).learner.timeMs;
    assert.ok(Math.abs(clockOf(CORE) - clockOf(LEASES.group)) > 8 * DAY_MS);

    const { a, n, b, o } = store.leases();
    assert.ok(a > 0n && b > 0n);
    assert.deepEqual([n, o], [a, b]);
    const leftMs = 1_000 * store.timeToLive(b).ttlSeconds;
    assert.ok(leftMs > 3 * DAY_MS - 13_000 && leftMs < (3 * DAY_MS * 17) / 16, `${leftMs}`);
    store.waitUntil(startMs + 19_900);
    assert.equal(store.keys(), 'abno');
    store.waitUntil(startMs + 23_000);
    assert.equal(store.keys(), 'bo');
  });
}

test('despite a slow transfer and a leader change, keys with one deadline share a lease and expire on time', () => {
  const store = new Store();
  const startMs = store.write('an', ttlId(30_000));
  store.write('c', ttlId(4_000));
  const handoff = store.hold(CORE, 'cede');
  store.grow(['m']);
  store.until(() => handoff.held.length > 0);
  const leader = store.leaderOf(CORE);
  store.simulation.crash(leader);
  store.leaderOf(CORE, leader);
  store.simulation.restart(leader);
  store.waitUntil(startMs + 15_000);
  store.write('bo', store.leases().a);
  handoff.lose();
  store.settle();

  assert.equal(new Set(Object.values(store.leases())).size, 1);
  store.waitUntil(startMs + 29_900);
  assert.equal(store.keys(), 'abno');
  store.waitUntil(startMs + 35_000);
  assert.equal(store.keys(), '');
});

test('keys are deleted even if their leases expire before the shard map is published', () => {
  const store = new Store();
  store.write('an', ttlId(2_000));
  store.write('bo', ttlId(2_000));
  const publication = store.hold(CORE, 'splitDone');
  store.grow(['m']);
  store.wait(10_000);
  assert.ok(publication.held.length > 0);
  publication.lose();
  store.settle();
  store.wait(5_000);
  assert.equal(store.keys(), '');
});

for (const [length, ttlSeconds] of [
  ['shorter', 5],
  ['longer', 30],
]) {
  test(`an existing ${length} lease with the id of a replacement lease expires no key early`, () => {
    const store = new Store();
    const startMs = store.write('a', ttlId(20_300));
    const { id } = leaseForDeadline(store.leases().a, store.timeToLive(CLOCK_ID).clock.timeMs);
    store.call(LeaseGrantRequest.of({ id, ttlSeconds }));
    store.write('n', id);
    store.shard();
    assert.deepEqual(store.leases(), { a: id, n: id });
    store.waitUntil(startMs + Math.max(20_300, 1_000 * ttlSeconds) - 100);
    assert.equal(store.keys(), 'an');
    store.wait(4_000);
    assert.equal(store.keys(), '');
  });
}

test('every key with a deadline gets an existing lease, and thousands of deadlines need few leases', () => {
  const store = new Store({ limits: {} });
  for (let revision = 0; revision < 20; revision += 1) {
    const puts = Array.from({ length: 100 }, (_, index) =>
      put(bytes(`${revision}/${index}`), bytes('v'), { lease: ttlId(60_000 + 250 * (20 * index + revision)) }),
    );
    store.call(txn([], puts));
  }
  store.shard();
  const granted = new Set(store.call({ type: 'leases' }).leases.map(({ id }) => id));
  const used = Object.values(store.leases());
  assert.equal(used.length, 2_000);
  assert.ok(used.every((id) => granted.has(id)));
  assert.ok(granted.size < 900, `${granted.size}`);
});

test('the history copied to the shards contains no deadline ids', () => {
  const store = new Store();
  store.write('an', ttlId(500));
  const { revision } = store.call(range(bytes('a')));
  store.wait(1_000);
  store.shard();
  assert.deepEqual(store.leases(), {});
  assert.deepEqual(Object.values(store.leases(revision)).map(isReservedId), [false, false]);
});

test('the store assigns no key deadlines during sharding, and reports no clock afterwards', () => {
  const store = new Store();
  store.write('a', ttlId(60_000));
  const deadline = store.leases().a;
  const putWith = (lease) => store.call(put(bytes('b'), bytes('v'), { lease }));
  const handoff = store.hold(CORE, 'cede');
  store.grow(['m']);
  assert.equal(store.timeToLive(CLOCK_ID).clock.takesTtls, false);
  assert.equal(putWith(ttlId(1_000)).code, 'leaseNotFound');
  handoff.release();
  store.settle();
  assert.equal(store.timeToLive(CLOCK_ID).clock, null);
  for (const lease of [ttlId(1_000), deadline]) assert.equal(putWith(lease).code, 'leaseNotFound');
});

test('a backup taken after sharding is not marked as having key deadlines', () => {
  const store = new Store();
  store.write('a', ttlId(60_000));
  const isMarked = () =>
    corePages(store.core.versions.storage)
      .flat()
      .some(([key]) => key === DEADLINES_USED_ROW);
  assert.equal(isMarked(), true);
  store.shard();
  assert.equal(isMarked(), false);
  assert.equal(store.core.mayRest(), true);
});

test('sharding a store without key deadlines keeps its leases with reserved ids, and records no conversion time', () => {
  const store = new Store({ initial: { ...membershipOf(NODES), format: 11 } });
  const id = deadlineIdAfter(0);
  store.call(LeaseGrantRequest.of({ id, ttlSeconds: 100 }));
  store.write('an', id);
  store.shard();
  store.wait(5_000);
  assert.deepEqual(store.leases(), { a: id, n: id });
  assert.deepEqual(store.call({ type: 'leases' }).leases, [{ id }]);
  assert.equal(store.core.state.convertedAtMs, undefined);
});
