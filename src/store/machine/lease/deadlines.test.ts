import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes, text } from '../../../../test/support/values.ts';
import { afterPrefix } from '../../../kernel/storage/storage.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import { CLOCK_ID, deadlineIdAfter, deadlineOf, ttlId } from '../../api/deadline.ts';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
} from '../../api/lease_pb.ts';
import { RESERVED_LEASE } from '../../api/refusal.ts';
import { StoreMachine } from '../machine.ts';
import { INDEX } from '../mvcc/index-nodes.ts';
import { ROWS } from '../mvcc/row.ts';
import { EVERYTHING, put, range, remove, txn } from '../requests.ts';
import { RottingStorage } from '../rotting-storage.fixture.ts';
import { hasUsedDeadlines } from './deadlines.ts';
import { internalCommand } from './leases.ts';

/** A state machine that acts as the leader, with a clock that the test controls. */
class Leader {
  nowMs = 0;

  constructor({ format = 12, ...options } = {}) {
    this.format = format;
    this.storage = new RottingStorage();
    this.machine = new StoreMachine(this.storage, options);
    this.machine.lead(0);
    this.executeDue();
  }

  apply(command) {
    for (;;) {
      const executed = this.machine.apply(command, { slot: 1, timeMs: this.nowMs, principal: '' });
      if (executed !== null) return executed.outcome;
    }
  }

  run(request) {
    const command = StoreRequest.encode(request);
    return this.machine.answer(command, this.apply(command));
  }

  ask(request) {
    return this.machine.consult(StoreRequest.encode(request), this.nowMs);
  }

  /** Executes one log slot of the commands that the leader has due, and returns their outcomes. */
  executeDue() {
    return this.machine.due(this.nowMs, this.format).map((command) => this.apply(command));
  }

  advanceTo(timeMs) {
    this.nowMs = timeMs;
    do this.executeDue();
    while (this.machine.hasMoreDue());
  }

  get kvs() {
    return this.machine.read(range(EVERYTHING.key, { end: EVERYTHING.end })).kvs;
  }

  get keys() {
    return this.kvs.map(({ key }) => text(key));
  }

  leaseOf(key) {
    return this.kvs.find((kv) => text(kv.key) === key).lease;
  }
}

const set = (key, options) => put(bytes(key), bytes('v'), options);
const expiring = (key, ttlMs) => set(key, { lease: ttlId(ttlMs) });
const grant = (id) => LeaseGrantRequest.of({ id, ttlSeconds: 100 });
const timeToLive = (id) => LeaseTimeToLiveRequest.of({ id });

for (const ttlMs of [1, 1_000, 86_400_000, 30 * 86_400_000]) {
  test(`a key with a TTL of ${ttlMs} ms expires at most 250 ms late, and uses no lease`, () => {
    const store = new Leader();
    store.advanceTo(1_234);
    store.run(expiring('a', ttlMs));
    assert.equal(store.machine.leases.size, 0);
    store.advanceTo(1_234 + ttlMs);
    assert.deepEqual(store.keys, ['a']);
    store.advanceTo(1_234 + ttlMs + 250);
    assert.deepEqual(store.keys, []);
  });
}

test('below format 12, no lease id is reserved for key TTLs', () => {
  const store = new Leader({ format: 11 });
  const id = deadlineIdAfter(1_000);
  assert.equal(store.run(expiring('a', 1_000)).code, 'leaseNotFound');
  assert.equal(store.run(set('a', { lease: id })).code, 'leaseNotFound');
  assert.equal(store.ask(timeToLive(CLOCK_ID)).clock, null);
  assert.equal(store.run(grant(id)).type, 'leaseGrant');
  store.run(set('a', { lease: id }));
  store.advanceTo(50_000);
  assert.deepEqual(store.keys, ['a']);
  assert.equal(store.run(LeaseRevokeRequest.of({ id })).type, 'leaseRevoke');
  assert.deepEqual(store.keys, []);
});

test('a lease whose id is in the range reserved for key TTLs survives the upgrade to format 12, and key TTLs work once it expires', () => {
  const store = new Leader({ format: 11 });
  const id = deadlineIdAfter(1_000);
  store.run(grant(id));
  store.run(set('a', { lease: id }));
  store.format = 12;
  store.advanceTo(50_000);
  assert.deepEqual(store.keys, ['a']);
  assert.equal(store.run(expiring('b', 1_000)).code, 'leaseNotFound');
  store.advanceTo(200_000);
  store.advanceTo(200_050);
  assert.deepEqual(store.keys, []);
  assert.equal(store.run(expiring('b', 1_000)).type, 'put');
});

test('a lease granted with a reserved id while enableDeadlines is in flight stays an ordinary lease', () => {
  const store = new Leader({ format: 11 });
  const [enable] = store.machine.due(0, 12);
  store.run(grant(deadlineIdAfter(0)));
  store.apply(enable);
  assert.equal(store.ask(timeToLive(CLOCK_ID)).clock, null);
});

test('with avoidsDeadlines, leases can be granted with the ids that format 12 otherwise reserves for key TTLs', () => {
  const store = new Leader({ avoidsDeadlines: true });
  for (const id of [deadlineIdAfter(0), ttlId(5), CLOCK_ID]) assert.equal(store.run(grant(id)).type, 'leaseGrant');
});

test("a query for the store's clock waits until key deadlines are enabled", () => {
  const store = new Leader({ format: 11 });
  const query = StoreRequest.encode(timeToLive(CLOCK_ID));
  assert.equal(store.machine.prepareConsult(query, 0, 11), true);
  assert.equal(store.machine.prepareConsult(query, 0, 12), false);
  store.format = 12;
  store.advanceTo(700);
  assert.equal(store.machine.prepareConsult(query, 700, 12), true);
  assert.deepEqual(store.ask(timeToLive(CLOCK_ID)).clock, { timeMs: 700, takesTtls: true, isUsed: false });
});

test("the lease id that represents a key's TTL cannot be granted, renewed or revoked", () => {
  const store = new Leader();
  store.run(expiring('a', 5_000));
  const id = store.leaseOf('a');
  for (const request of [grant(id), grant(id + 1n), grant(ttlId(5)), LeaseRevokeRequest.of({ id })])
    assert.deepEqual(store.run(request), RESERVED_LEASE);
  store.advanceTo(4_000);
  assert.equal(store.ask(LeaseKeepAliveRequest.of({ id })).ttlSeconds, 0);
  assert.deepEqual(store.keys, ['a']);
  store.advanceTo(5_250);
  assert.deepEqual(store.keys, []);
  assert.equal(store.run(LeaseRevokeRequest.of({ id })).code, 'leaseNotFound');
});

test("the lease id that represents a key's TTL reports the remaining time, and exists until its keys are deleted", () => {
  const store = new Leader();
  store.run(expiring('a', 60_000));
  const id = store.leaseOf('a');
  store.advanceTo(20_000);
  const { ttlSeconds, grantedTtlSeconds, keys } = store.ask({ ...timeToLive(id), keys: true });
  assert.deepEqual([ttlSeconds, grantedTtlSeconds, keys.map(text)], [40, 41, ['a']]);
  store.nowMs = 70_000;
  assert.equal(store.ask(timeToLive(id)).ttlSeconds, 0);
  assert.equal(store.run(set('b', { lease: id })).type, 'put');
  store.executeDue();
  assert.deepEqual(store.keys, []);
  assert.equal(store.ask(timeToLive(id)).ttlSeconds, -1);
  assert.equal(store.run(set('b', { lease: id })).code, 'leaseNotFound');
});

test("a put keeps the key's deadline with ignoreLease, and otherwise replaces it", () => {
  const store = new Leader();
  for (const key of ['kept', 'cleared', 'longer']) store.run(expiring(key, 1_000));
  store.run(set('kept', { ignoreLease: true }));
  store.run(set('cleared'));
  store.run(expiring('longer', 9_000));
  store.advanceTo(2_000);
  assert.deepEqual(store.keys, ['cleared', 'longer']);
});

test('an expiry batch is bounded, but never separates keys written by one transaction', () => {
  const store = new Leader({ limits: { keysPerStep: 10 } });
  for (let write = 0; write < 50; write += 1) {
    const puts = Array.from({ length: 3 }, (_, index) => expiring(`${index}/${write}`, 1_000));
    store.run(txn([], puts));
  }
  store.executeDue();
  store.nowMs = 2_000;
  const deleted = store.executeDue().map(([, writes = 0]) => writes);
  assert.deepEqual(deleted, [0, 12, 12]);
  assert.equal(store.machine.hasMoreDue(), true);
  assert.deepEqual(
    new Set(
      Map.groupBy(store.kvs, ({ lease }) => lease)
        .values()
        .map(({ length }) => length),
    ),
    new Set([3]),
  );
  store.advanceTo(2_000);
  assert.deepEqual(store.keys, []);
});

test('key expiry keeps up with any rate of writes', () => {
  const store = new Leader({ limits: { keysPerStep: 10 } });
  for (let slot = 0; slot < 20; slot += 1) {
    for (let index = 0; index < 100; index += 1) store.run(expiring(`${slot}/${index}`, 1));
    store.nowMs += 250;
    store.executeDue();
  }
  assert.deepEqual(store.keys, []);
});

test('the leader proposes more key expiry commands only once those that it last proposed have been applied', () => {
  const store = new Leader({ limits: { keysPerStep: 1 } });
  for (const key of 'abcdefgh') store.run(expiring(key, 100));
  store.executeDue();
  store.nowMs = 400;
  const [first, second] = store.machine.due(400, 12);
  store.apply(first);
  assert.deepEqual(store.machine.due(400, 12), []);
  store.apply(second);
  assert.equal(store.machine.due(400, 12).length, 2);
});

test('key expiry pauses while client writes are throttled for a flush', () => {
  const store = new Leader();
  store.run(expiring('a', 100));
  store.nowMs = 400;
  assert.deepEqual(store.machine.due(400, 12, false, true), []);
  store.executeDue();
  assert.deepEqual(store.keys, []);
});

test("an expiry command that executes before a key's deadline does not delete the key", () => {
  const store = new Leader();
  store.run(expiring('a', 1_000));
  for (const command of store.machine.due(5_000, 12)) store.apply(command);
  assert.deepEqual(store.keys, ['a']);
});

test('deadlines survive a reload', () => {
  const store = new Leader();
  assert.equal(hasUsedDeadlines(store.storage), false);
  store.run(expiring('a', 10_000));
  assert.equal(hasUsedDeadlines(store.storage), true);
  store.machine = new StoreMachine(store.storage);
  while (!store.machine.reload());
  store.machine.lead(0);
  store.advanceTo(10_000);
  assert.equal(store.machine.leases.deadlines.earliestMs, deadlineOf(store.leaseOf('a')));
  store.advanceTo(10_250);
  assert.deepEqual(store.keys, []);
});

test('neither a reload nor an index repair in any step changes what an expiry deletes', () => {
  const limits = { keysPerStep: 4, indexNodeEntriesMax: 8 };
  const expire = internalCommand({ expireKeys: true });
  const expireAll = (faultyStep) => {
    const store = new Leader({ limits });
    for (let write = 0; write < 12; write += 1) {
      const puts = Array.from({ length: 3 }, (_, index) => expiring(`${index}/${write}`, 500 * (1 + (write % 4))));
      store.run(txn([], puts));
    }
    store.run(remove(bytes('0/0')));
    let steps = 0;
    for (let batch = 0; batch < 6; batch += 1) {
      do {
        const { machine, storage } = store;
        if (steps++ !== faultyStep) continue;
        while (!machine.save());
        if (machine.isMidCommand) machine.trim();
        else while (!machine.reload());
        storage.rot(`${INDEX}0`, afterPrefix(INDEX));
      } while (store.machine.apply(expire, { slot: 1, timeMs: 1_750, principal: '' }) === null);
    }
    assert.equal(store.keys.length, 9);
    return { steps, rows: [...store.storage.entries(ROWS, afterPrefix(ROWS))] };
  };
  const expected = expireAll(null);
  for (let step = 0; step < expected.steps; step += 1) assert.deepEqual(expireAll(step), expected, `step ${step}`);
});

test('an idle store logs its clock only while some key has a TTL', () => {
  const store = new Leader();
  store.run(expiring('a', 86_400_000));
  assert.equal(store.machine.nextDueMs(12), 500);
  store.run(remove(bytes('a')));
  store.advanceTo(1_000);
  assert.equal(store.machine.nextDueMs(12), Number.POSITIVE_INFINITY);
});
