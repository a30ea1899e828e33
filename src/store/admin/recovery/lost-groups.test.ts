// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { ALL_KEYS } from '../../api/shard.ts';
import { restoreInto } from '../../backup/restore/restore-into.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import { put, txn } from '../../machine/requests.ts';
import { executeRestoreStep } from '../../server/maintenance/restore-steps.ts';
import { groupCommandV6 } from '../../sharding/formats/requests.ts';
import { decodeEnvelope } from '../../sharding/messages.ts';
import { describeLosses, mayLoseLeases } from './plan.ts';
import { cluster, lose, NOW_MS, plan, recoverAndRepair, survivorsOf } from './recover.fixture.ts';
import { recover } from './recover.ts';

const keysOf = (store) => [...store.read('\0', '\0').keys()].join(' ');
const both = (value) => txn([], [put(bytes('b'), bytes(value)), put(bytes('x'), bytes(value))]);
const order = (store, command) => store.reply(store.begin({ type: 'order', group: 0, command }));
const lostRanges = ({ missing }) => missing.flatMap(({ keys }) => (keys === null ? [] : [[keys.from, keys.to]]));

function assertWatchFails(store, shard, revision) {
  const from = rowKey(revision + 1, 0);
  const query = { type: 'changes', epoch: shard.epoch, spans: [ALL_KEYS], previous: false, from };
  const job = { type: 'feed', shard, query: { ...query, revision: 0, until: null, bytesMax: 1e6, poll: null } };
  assert.equal(store.reply(store.begin(job)).type, 'compacted');
}

for (const voters of ['abc', 'ade']) {
  test(`a shard without a surviving replica is recreated empty (core on ${voters})`, async () => {
    const store = cluster(['abc', 'abc', 'de'], { voters });
    store.call({ type: 'leaseGrant', id: 5n, ttlSeconds: 600 });
    for (const key of 'cy') store.call(put(bytes(key), bytes('v'), { lease: 5n }));
    const { revision: seen } = store.call(both('old'));
    store.wait(500);
    lose(store, 'de');
    const found = await plan(store);
    assert.deepEqual(lostRanges(found), [['m', ALL_KEYS.to]]);
    assert.match(describeLosses(found).join('\n'), /All keys of group 3 \(keys from "m"\)/);
    const revision = await recover(survivorsOf(store), found, NOW_MS, () => {});
    assertWatchFails(store, store.map.shards[1], seen);
    for (const node of 'abc') store.simulation.crash(node);
    for (const node of 'abc') store.simulation.restart(node);
    store.settle();
    assert.equal(keysOf(store), 'b c');
    assert(store.call(put(bytes('z'), bytes('v'), { lease: 5n })).revision > revision);
    store.call({ type: 'leaseRevoke', id: 5n, grantedAt: 0 });
    assert.equal(keysOf(store), 'b');
    store.reply(store.begin({ type: 'reprieve', reprieve: { name: 'backup', revision, forMs: 1_000 } }));
  });
}

test('a recreated group is reported with its leader, although the lost group had reached a higher ballot', async () => {
  const store = cluster(['abc', 'abc', 'd'], { voters: 'abc' });
  const force = { type: 'forceQuorum', group: 3, round: 50_000, lastSlot: 0, revision: 0, survivors: ['d'] };
  store.simulation.deliver('d', 'group/3', { ...force, mapVersion: store.map.version });
  store.wait(2_000);
  lose(store, 'de');
  await recoverAndRepair(store);
  store.wait(1_000);
  assert(store.overview().groups.every(({ leader }) => leader !== null));
});

test('the keys of a lost lease group expire unless their leases are kept alive', async () => {
  const store = cluster(['de', 'abc', 'abc']);
  for (const id of [5n, 6n]) {
    store.call({ type: 'leaseGrant', id, ttlSeconds: 600 });
    store.call(put(bytes(`lock${id}`), bytes('v'), { lease: id }));
  }
  lose(store, 'de');
  assert.match(describeLosses(await plan(store)).join('\n'), /All leases.* when --lease-ttl has passed/);
  const keepAlive = () => ({ type: 'request', request: { type: 'leaseKeepAlive', id: 5n }, principal: '' });
  const during = store.begin(keepAlive(), 'b', 60_000);
  await recover(survivorsOf(store), await plan(store), NOW_MS, () => {});
  assert.equal(store.reply(during).ttlSeconds, 10);
  for (let count = 0; count < 5; count += 1) {
    store.wait(3_000);
    store.reply(store.begin(keepAlive()));
  }
  assert.equal(keysOf(store), 'lock5');
  assert.equal(store.call({ type: 'leaseGrant', id: 7n, ttlSeconds: 5 }).type, 'leaseGrant');
});

test('the operator can choose a longer TTL for lost leases', async () => {
  const store = cluster(['de', 'abc', 'abc']);
  store.call({ type: 'leaseGrant', id: 5n, ttlSeconds: 600 });
  store.call(put(bytes('session'), bytes('v'), { lease: 5n }));
  lose(store, 'de');
  await recover(survivorsOf(store), { ...(await plan(store)), leaseTtlSeconds: 2_592_000 }, NOW_MS, () => {});
  store.wait(15_000);
  assert.equal(keysOf(store), 'session');
  assert.equal(store.call({ type: 'leaseTimeToLive', id: 5n, keys: false }).grantedTtlSeconds, 2_592_000);
});

test('a recovery plan says that leases may be lost if the lease group has no majority, also after an interruption', async () => {
  for (const leases of ['de', 'ade', 'abd']) {
    const store = cluster([leases, 'ade', 'abc']);
    lose(store, 'de');
    const first = await plan(store);
    assert.equal(mayLoseLeases(first), leases !== 'abd');
    await assert.rejects(
      recover(survivorsOf(store, 'listLeases'), first, NOW_MS, () => {}),
      /interrupted/,
    );
    assert.equal(mayLoseLeases(await plan(store)), leases !== 'abd');
  }
});

test('the leases of a recreated lease group do not expire before the group serves keep-alives', async () => {
  const store = cluster(['de', 'abc', 'abc']);
  store.call({ type: 'leaseGrant', id: 5n, ttlSeconds: 600 });
  store.call(put(bytes('lock'), bytes('v'), { lease: 5n }));
  lose(store, 'de');
  const { send, sleep } = survivorsOf(store);
  const stopBeforeServing = (node, step) => {
    if (step.command?.type === 'resetShard') throw new Error('interrupted');
    return send(node, step);
  };
  await assert.rejects(
    recover({ send: stopBeforeServing, sleep }, await plan(store), NOW_MS, () => {}),
    /interrupted/,
  );
  store.wait(15_000);
  await recover(survivorsOf(store), await plan(store), NOW_MS, () => {});
  store.wait(5_000);
  assert.equal(keysOf(store), 'lock');
  store.wait(7_000);
  assert.equal(keysOf(store), '');
});

test('the plan of a resumed recovery says that it omits the groups that are already recreated', async () => {
  const store = cluster(['abc', 'abc', 'de']);
  lose(store, 'de');
  assert.doesNotMatch(describeLosses(await plan(store)).join('\n'), /interrupted/);
  await assert.rejects(
    recover(survivorsOf(store, 'listLeases'), await plan(store), NOW_MS, () => {}),
    /interrupted/,
  );
  assert.match(describeLosses(await plan(store)).join('\n'), /groups that the interrupted run has recreated/);
});

test('a replica with part of a snapshot of the lost group is discarded', async () => {
  const store = cluster(['abc', 'abc', 'de'], { voters: 'abc' });
  for (let key = 0; key < 8; key += 1) store.put(`x${key}`, 'v'.repeat(1_000_000));
  for (const node of 'de') store.simulation.deliver(node, 'group/3', { type: 'trim' });
  store.wait(1_000);
  store.beginMove(3, [...'abcde']);
  store.until(() => [...'abc'].some((node) => (store.replica(node, 3)?.catchUp.receiving ?? null) !== null));
  lose(store, 'de');
  assert.match(describeLosses(await plan(store)).join('\n'), /incomplete replicas of group 3 on a, b, c/);
  await recoverAndRepair(store);
  store.put('y');
  store.wait(500);
  for (const node of 'abc') assert.equal(store.replica(node, 3).machine.versions.index.size, 1);
});

for (const step of ['forceQuorum', 'group', 'listLeases']) {
  test(`an in-doubt transaction on a lost group leaves no lock if recovery is interrupted at ${step}`, async () => {
    const store = cluster(['de', 'abc', 'de'], { voters: 'abc' });
    store.call(both('old'));
    store.wait(100);
    store.begin({ type: 'request', request: both('doubtful'), principal: '' }, 'd');
    store.until(() => store.replica('a', 2).machine.participant.prepared.size > 0);
    lose(store, 'de');
    await assert.rejects(
      recover(survivorsOf(store, step), await plan(store), NOW_MS, () => {}),
      /interrupted/,
    );
    await recoverAndRepair(store);
    assert.equal(keysOf(store), 'b');
    assert.equal(store.call(both('new')).type, 'txn');
  });
}

const split = (store, replicas) => ({ type: 'split', shard: store.map.shards[1], at: 't', replicas });
function merge(store, replicas) {
  const [left, right] = store.map.shards;
  return { type: 'merge', left, right, replicas, isAutomatic: false };
}

for (const change of [split, merge]) {
  for (const command of ['load', 'open']) {
    test(`a ${change.name} copies the keys again if its new group is lost while receiving "${command}"`, async () => {
      const store = cluster(['abc', 'abc', 'abc'], { voters: 'abc' });
      for (const key of 'bnx') store.put(key);
      store.begin({ type: 'order', group: 0, command: change(store, [...'de']) });
      const arrived = () => [...'de'].flatMap((node) => store.replica(node, 4)?.leaderState?.fetch?.commands ?? []);
      store.until(() => arrived().some(({ body }) => decodeEnvelope(groupCommandV6, body)?.type === command));
      lose(store, 'de');
      // The placer cancels the merge's handoff, so no range is lost. The split in this test is not cancelable.
      assert.equal(lostRanges(await plan(store)).length, command === 'open' && change === split ? 1 : 0);
      await recoverAndRepair(store);
      store.assertWhole();
    });
  }

  test(`a ${change.name} finishes although its source group is lost, and watches of the new group fail`, async () => {
    const store = cluster(['abc', 'abc', 'de'], { voters: 'abc' });
    store.put('b');
    const { revision: seen } = store.call(put(bytes('x'), bytes('v')));
    order(store, change(store, [...'abc']));
    lose(store, 'de');
    assert.deepEqual(lostRanges(await plan(store)), [['m', ALL_KEYS.to]]);
    await recover(survivorsOf(store), await plan(store), NOW_MS, () => {});
    assertWatchFails(store, store.map.shards.at(-1), seen);
    for (const key of 'nx') store.put(key);
    store.assertWhole();
  });
}

const cancelableSplit = (store, replicas) => ({ ...split(store, replicas), isCancelable: true });

for (const change of [cancelableSplit, merge]) {
  test(`a ${change.name} stays canceled if the core has lost the cancellation, and later writes are kept`, async (t) => {
    const store = cluster(['abc', 'abc', 'abc'], { voters: 'de' });
    for (const key of 'bnx') store.put(key);
    store.begin({ type: 'order', group: 0, command: change(store, [...'abc']) });
    store.until(() => [...'abc'].some((node) => store.replica(node, 4)?.machine.splitState.phase === 'settled'));
    for (const node of 'abc') t.mock.method(store.coreAt(node), 'onMessage', () => {});
    const leader = store.coreAt('d').isLeader ? 'd' : 'e';
    store.reply(store.begin({ type: 'order', group: 0, command: { type: 'cancelTransfer', group: 4 } }, leader));
    assert.equal(store.call(put(bytes('x'), bytes('later')), leader).type, 'put');
    assert(!store.coreAt(leader).machine.state.map.groups.has(4));
    store.written.set('x', 'later');
    lose(store, 'de');
    t.mock.restoreAll();
    await recoverAndRepair(store);
    store.assertWhole();
  });

  test(`a canceled ${change.name} stays canceled after recovery, although a survivor accepted an uncommitted proposal to finish it`, async (t) => {
    const store = cluster(['bc', 'bc', 'bc']);
    for (const key of 'bnx') store.put(key);
    while (!store.coreAt('a').isLeader) {
      const leader = store.coreAt('d').isLeader ? 'd' : 'e';
      lose(store, leader);
      store.simulation.restart(leader);
      store.wait(2_000);
    }
    const cores = [...'abcde'].map((node) => store.coreAt(node));
    store.begin({ type: 'order', group: 0, command: change(store, [...'bc']) });
    store.until(() => [...'bc'].some((node) => store.replica(node, 4)?.machine.splitState.phase === 'settled'));
    // Only the leader, a, votes to publish the new group. Then d and e elect a leader, which cancels the transfer.
    store.cut(['a'], [...'de']);
    for (const core of cores.slice(1, 3)) t.mock.method(core, 'onMessage', () => {});
    store.until(() => cores.slice(3).some(({ isLeader }) => isLeader));
    const leader = store.coreAt('d').isLeader ? 'd' : 'e';
    store.reply(store.begin({ type: 'order', group: 0, command: { type: 'cancelTransfer', group: 4 } }, leader));
    assert.equal(store.call(put(bytes('x'), bytes('later')), leader).type, 'put');
    assert(!store.coreAt(leader).machine.state.map.groups.has(4));
    store.written.set('x', 'later');
    lose(store, 'de');
    t.mock.restoreAll();
    await recoverAndRepair(store);
    store.assertWhole();
  });
}

test('if a merged group is lost, the plan warns that its source groups get deleted, and lists their nodes', async () => {
  const store = cluster(['ade', 'abc', 'ab'], { voters: 'abc' });
  for (const key of 'bx') store.put(key);
  store.begin({ type: 'order', group: 0, command: merge(store, [...'de']) });
  store.until(() => store.map.shards.length === 1);
  lose(store, 'de');
  const losses = describeLosses(await plan(store)).join('\n');
  await recoverAndRepair(store);
  assert.equal(keysOf(store), '');
  assert.match(losses, /^All keys of group 4 \([^)]*\)\.$/m);
  assert.match(losses, /groups 2 and 3 on a, b, c, .* copy their data directories/);
});

test('the plan lists the keys that a restarted split moved to a group missing from the recovered shard map', async (t) => {
  const store = cluster(['abc', 'abc', 'abc'], { voters: 'de' });
  store.begin({ type: 'order', group: 0, command: cancelableSplit(store, [...'abc']) });
  store.until(() => [...'abc'].some((node) => store.replica(node, 4)?.machine.splitState.phase === 'settled'));
  for (const node of 'abc') t.mock.method(store.coreAt(node), 'onMessage', () => {});
  const leader = store.coreAt('d').isLeader ? 'd' : 'e';
  store.begin({ type: 'order', group: 0, command: { type: 'cancelTransfer', group: 4, restartOn: [...'de'] } }, leader);
  store.until(() => store.coreAt(leader).machine.state.map.shards.some(({ group }) => group === 5));
  lose(store, 'de');
  assert.match(describeLosses(await plan(store)).join('\n'), /Any key of group 3/);
});

for (const placement of ['ade', 'de']) {
  test(`recovering a shard on ${placement} during a restore keeps the store closed and preserves lease TTLs`, async () => {
    const store = cluster(['abc', 'abc', placement], { voters: 'abc' });
    async function* records() {
      for (let index = 0; index < 2_000; index += 1) {
        const [key, revision] = [bytes(`${'bx'[index % 2]}${index}`), 2 + index];
        const kv = { key, value: key, createRevision: revision, modRevision: revision, version: 1, lease: 7n };
        yield { type: 'key', kv, sub: 0 };
      }
      yield { type: 'lease', id: 7n, ttlSeconds: 3_600 };
    }
    const restore = (beforeStep) => {
      const send = async (step) => {
        await beforeStep(step);
        return store.retry(() => executeRestoreStep(store.hostAt('a'), step));
      };
      return restoreInto({ id: 'backup', records }, { send }, { revision: 1e6, onProgress: () => {} });
    };
    const first = await restore(async ({ batch }) => {
      if (batch !== 2) return;
      lose(store, 'de');
      store.begin({ type: 'request', request: put(bytes('y'), bytes('early')), principal: '' }, 'b', 10_000);
      await recover(survivorsOf(store), await plan(store), NOW_MS, () => {});
    }).catch((error) => error);
    assert.throws(() => store.read('x', 'z'), /ended as unavailable/);
    await restore(() => {});
    assert.equal(store.call({ type: 'leaseTimeToLive', id: 7n, keys: false }).grantedTtlSeconds, 3_600);
    assert.match(first.message, /recovery/);
    assert.equal(store.read('\0', '\0').size, 2_000);
  });
}
