// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { connect } from '../../exports/coterie.ts';
import { MAX_KEY } from '../../kernel/storage/storage.ts';
import { LEASE_PREFIX, leaseDigits } from '../machine/lease/leases.ts';
import { rowKey } from '../machine/mvcc/row.ts';
import { lastRow } from '../machine/mvcc/versions.ts';
import { REPLICA } from '../machine/process-names.ts';
import { range } from '../machine/requests.ts';
import { damage, flush, NAMES, replicasOf, startWithKeys, untilSucceeds } from './damaged-rows.fixture.ts';
import { LONG_TIMEOUT } from './served.fixture.ts';

const leaseRow = (id) => LEASE_PREFIX + leaseDigits(BigInt(id));
const report = ({ member }, row) => member.node.deliver(REPLICA, { type: 'damaged', row, isRead: true });
const storageOf = ({ member }) => member.core.learner.storage;

/** Returns a function that counts how often a replica has discarded its state, to be rebuilt from a snapshot. */
function countInvalidations(t, { running }) {
  const mocks = running.flatMap(replicasOf).map(([, { catchUp }]) => t.mock.method(catchUp, 'replaceRow').mock);
  return () => mocks.reduce((sum, mock) => sum + mock.callCount(), 0);
}

/** Waits until all flushed rows pass their checksums. */
async function untilRepaired({ running }) {
  for (const [, { learner, catchUp }] of running.flatMap(replicasOf)) {
    await untilSucceeds(() => {
      learner.storage.pin('test');
      return catchUp.receiving === null && [...learner.storage.pinned('test').entries('', MAX_KEY)];
    });
  }
}

async function grantLeases(cluster) {
  for (const id of [1n, 2n, 3n])
    await cluster.first.member.call({ type: 'leaseGrant', id, ttlSeconds: 3_600 }, LONG_TIMEOUT);
  await flush(cluster);
}

describe('damaged rows', { concurrency: 3 }, () => {
  for (const isSharded of [false, true]) {
    test(`the hash check repairs rows on all replicas of a ${isSharded ? 'shard' : 'store'}, which keep serving`, async (t) => {
      await using cluster = await startWithKeys(isSharded, 1);
      const invalidations = countInvalidations(t, cluster);
      for (const name of NAMES) await damage(cluster.directoryOf(name), `-of-${name}`);
      await using store = connect(cluster.first.address, LONG_TIMEOUT);
      await store.put('d', '');
      await untilRepaired(cluster);
      for (const name of NAMES) assert.equal((await store.get(name)).valueText, `value-of-${name}`);
      assert.equal(invalidations(), 0);
    });
  }

  test('gets and watches in a sharded store return correct values although each member has damaged rows', async (t) => {
    await using cluster = await startWithKeys(true);
    const invalidations = countInvalidations(t, cluster);
    await using store = connect(cluster.first.address, LONG_TIMEOUT);
    const { createRevision } = await store.get('a');
    for (const name of NAMES) await damage(cluster.directoryOf(name), `-of-${name}`);
    for (const name of NAMES) assert.equal((await store.get(name)).valueText, `value-of-${name}`);
    const values = [];
    for await (const { kv } of store.watch({ prefix: '' }, { revision: createRevision }))
      if (values.push(kv.valueText) === 3) break;
    assert.deepEqual(values, ['old-of-a', 'old-of-b', 'old-of-c']);
    assert.equal(invalidations(), 0);
  });

  test('members that each start with a different damaged lease row repair each other', async () => {
    await using cluster = await startWithKeys(false);
    await grantLeases(cluster);
    for (const [index, name] of NAMES.entries())
      await damage(cluster.directoryOf(name), leaseRow(index + 1), leaseRow(1).length + 1);
    await cluster.restart();
    await untilRepaired(cluster);
    await cluster.assertServes();
    for (const { member } of cluster.running) assert.equal(member.core.machine.leases.size, 3);
  });

  test('a value is repaired although its checksum is damaged too', async (t) => {
    await using cluster = await startWithKeys(false);
    const invalidations = countInvalidations(t, cluster);
    await damage(cluster.directoryOf('a'), 'old-of-a', 0, 'old-of-a'.length + 4);
    report(cluster.first, rowKey(2, 0));
    await untilRepaired(cluster);
    assert.equal(invalidations(), 0);
  });

  for (const role of ['follower', 'leader']) {
    test(`a ${role} recovers a damaged mutable row by snapshot, not from a peer's different version`, async (t) => {
      await using cluster = await startWithKeys(false);
      const odd = await untilSucceeds(() =>
        cluster.running.find(({ member }) => member.core.isLeader === (role === 'leader')),
      );
      for (const served of cluster.running)
        storageOf(served).set('x', Buffer.from(served === odd ? 'version 1' : 'version 2'));
      await grantLeases(cluster);
      const invalidations = countInvalidations(t, cluster);
      await damage(cluster.directoryOf(odd.member.name), 'version 1');
      report(odd, 'x');
      await untilRepaired(cluster);
      assert.equal(invalidations(), 1);
    });
  }

  test('a damaged row is not repaired from a quarantined peer, and the damaged member still accepts writes', async (t) => {
    await using cluster = await startWithKeys(false);
    const [a, , c] = cluster.running;
    const invalidations = countInvalidations(t, cluster);
    const { quarantine } = c.member.core;
    const { set } = quarantine;
    t.mock.method(quarantine, 'set', (_, replica) => set.call(quarantine, true, replica));
    await untilSucceeds(() => quarantine.isActive);
    for (const name of ['a', 'b']) await damage(cluster.directoryOf(name), 'old-of-a');
    const { mock: retries } = t.mock.method(a.member.core.repair, 'onRepairTimer');
    report(a, rowKey(2, 0));
    await untilSucceeds(() => retries.callCount() > 3);
    assert.throws(() => storageOf(a).get(rowKey(2, 0)), { code: 'damagedRow' });
    assert.deepEqual(a.member.status().damagedReplicas, [{ group: 0, isServing: true }]);
    await using store = connect(a.address, LONG_TIMEOUT);
    await store.put('d', '');
    assert.equal(invalidations(), 0);
  });

  test('compaction handles damaged old versions, tombstones and keys identically on all members', async (t) => {
    await using cluster = await startWithKeys(false);
    await using store = connect(cluster.first.address, LONG_TIMEOUT);
    await store.put('deleted', '');
    await store.delete('deleted');
    await store.put('last', '');
    await flush(cluster);
    const invalidations = countInvalidations(t, cluster);
    for (const name of NAMES) await damage(cluster.directoryOf(name), `-of-${name}`);
    await damage(cluster.directoryOf('a'), '\x0a\x07deleted\x18', 2);
    await damage(cluster.directoryOf('b'), '\x0a\x07deleted\x18', 0, 2);
    await damage(cluster.directoryOf('c'), rowKey(2, 0), 12);
    await store.compact(10);
    for (const { member } of cluster.running) await untilSucceeds(() => member.core.machine.versions.rows === 4);
    for (const served of cluster.running) for (const revision of [5, 6, 7]) report(served, rowKey(revision, 0));
    await untilRepaired(cluster);
    for (const served of cluster.running) {
      const rows = [...storageOf(served).entries('k', 'l')];
      assert.deepEqual(
        rows.map(([key]) => key),
        [5, 6, 7, 10].map((revision) => rowKey(revision, 0)),
      );
      assert.equal(
        served.member.core.machine.versions.bytes,
        rows.flat().reduce((sum, { length }) => sum + length, 0),
      );
    }
    assert.equal(invalidations(), 0);
  });

  test('a read triggers the repair of a row whose storage key is damaged, or that is missing entirely', async (t) => {
    await using cluster = await startWithKeys(false);
    const invalidations = countInvalidations(t, cluster);
    await cluster.assertServes(); // the index's summary repeats the key of the last row
    await flush(cluster);
    for (const [index, name] of NAMES.entries()) await damage(cluster.directoryOf(name), rowKey(5 + index, 0), 12);
    const read = ({ member }) =>
      untilSucceeds(async () => (await member.call(range(Buffer.from(member.name)), LONG_TIMEOUT)).count === 1);
    await Promise.all(cluster.running.map(read));
    await untilRepaired(cluster);
    assert.equal(invalidations(), 0);
    storageOf(cluster.first).delete(rowKey(5, 0));
    await read(cluster.first);
  });

  test('reporting an already repaired row, or offering an unneeded snapshot, starts no snapshot transfer', async (t) => {
    await using cluster = await startWithKeys(false);
    const { core, node } = cluster.first.member;
    await damage(cluster.directoryOf('a'), 'value-of-c');
    storageOf(cluster.first).set(rowKey(8, 0), Buffer.of());
    assert.equal(lastRow(storageOf(cluster.first)), rowKey(8, 0));
    storageOf(cluster.first).delete(rowKey(8, 0));
    const invalidations = countInvalidations(t, cluster);
    for (const revision of [7, 8]) report(cluster.first, rowKey(revision, 0));
    await untilRepaired(cluster);
    assert.equal(core.repair.pending.size + invalidations(), 0);
    const { mock: transfers } = t.mock.method(core.catchUp, 'onSnapshot', () => {});
    node.deliver(REPLICA, { type: 'snapshot', slot: core.learner.chosen + 1, removedBelow: '' });
    await cluster.assertServes();
    assert.equal(transfers.callCount(), 0);
  });

  test('two members recover by snapshot from the third, although the third has a damaged row that they hold intact', async (t) => {
    await using cluster = await startWithKeys(false);
    await damage(cluster.directoryOf('c'), 'value-of-b');
    const invalidations = countInvalidations(t, cluster);
    const receivers = cluster.running.slice(0, 2);
    for (const { member } of receivers) member.node.deliver(REPLICA, { type: 'damaged', row: rowKey(2, 0) });
    await untilSucceeds(() => invalidations() >= 2);
    await untilSucceeds(() => receivers.every(({ member }) => !member.isReceivingState));
    await cluster.assertServes();
  });

  test('a member recovers by snapshot although each of its peers has a different damaged row', async () => {
    await using cluster = await startWithKeys(false);
    for (const name of NAMES) await damage(cluster.directoryOf(name), `old-of-${name}`);
    cluster.first.member.node.deliver(REPLICA, { type: 'damaged', row: rowKey(2, 0) });
    await untilSucceeds(() => storageOf(cluster.first).get(rowKey(2, 0)) && !cluster.first.member.isReceivingState);
    await cluster.assertServes();
  });
});
