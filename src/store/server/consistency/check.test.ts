// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { DurableCluster } from '../../../../test/fuzz/admin/cluster.ts';
import { until } from '../../../../test/support/until.ts';
import { connect } from '../../../exports/coterie.ts';
import { nodeOf } from '../../../kernel/address.ts';
import { alarms } from '../../admin/alarms.ts';
import { forceNewCluster } from '../../admin/force-new-cluster.ts';
import { clusterStatus } from '../../admin/status.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { viewOfAll } from '../../health/cluster-view.ts';
import { checkCluster } from '../../health/rules.ts';
import { LATEST } from '../../machine/mvcc/index-nodes.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import { put, range } from '../../machine/requests.ts';
import { CORE, replicaName } from '../../sharding/map.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { ConsistencyCheck } from './check.ts';

const SUGGESTIONS = { client: String, help: String, defragment: String, join: (at, name) => `join ${at} for ${name}` };

function start(...names) {
  return DurableCluster.start(new Map(names.map((name) => [name, name])));
}

function replicaAt({ member }, group = CORE) {
  return member.node.inspect(replicaName(group));
}

function rowOf(served, key, group) {
  const { versions } = replicaAt(served, group).machine;
  const version = versions.index.find(key, LATEST);
  return version && { versions, at: rowKey(version.modRevision, version.sub), kv: versions.read(version) };
}

/** Changes a value on one replica, as a bug in the state machine would. The row keeps a valid checksum. */
async function corrupt(served, key, group = CORE) {
  const { versions, at, kv } = await until(
    () => rowOf(served, key, group),
    () => `${key} does not reach ${served.member.name}`,
  );
  versions.storage.set(at, KeyValue.encode({ ...kv, value: Buffer.from('wrong') }));
}

function untilAlarmed(running, count = 1) {
  return until(
    () => running.every(({ member }) => member.status().corruptReplicas?.length === count) || undefined,
    () => `no alarm: ${JSON.stringify(running.map(({ member }) => member.status().corruptReplicas))}`,
  );
}

async function get({ address }, path, request = {}) {
  const response = await fetch(`http://${address}${path}`, { ...request, headers: { connection: 'close' } });
  return { status: response.status, text: await response.text() };
}

/** Tries again if a busy machine makes the connection time out. */
function alarmsAt({ address }, action) {
  const retry = (error) => (/cannot connect/.test(error.message) ? undefined : Promise.reject(error));
  return until(
    () => alarms([address], LONG_TIMEOUT, action).catch(retry),
    () => `cannot connect to ${address}`,
  );
}

function untilFlushed(served, group = CORE) {
  const { learner, quarantine } = replicaAt(served, group);
  return until(
    () => (quarantine.isActive && learner.lowWater === learner.chosen) || undefined,
    () => 'the quarantined replica does not flush',
  );
}

function untilLeader(running, group = CORE) {
  return until(
    () => running.find((served) => replicaAt(served, group).isLeader),
    () => 'no leader',
  );
}

describe('the consistency check', { concurrency: true }, () => {
  for (const role of ['follower', 'leader']) {
    test(`a ${role} whose data differs stops serving and keeps its data, also after a restart`, async () => {
      await using cluster = await start('a', 'b', 'c');
      const addresses = cluster.running.map(({ address }) => address);
      await using store = connect(addresses, LONG_TIMEOUT);
      await store.put('key', 'right');
      const leader = await untilLeader(cluster.running);
      const { name } = cluster.running.find((served) => (served === leader) === (role === 'leader')).member;
      const odd = () => cluster.running.find(({ member }) => member.name === name);
      const others = () => cluster.running.filter((served) => served !== odd());
      await using atOdd = connect(odd().address, { discover: false, timeoutMs: 1_000 });
      await odd().member.catchUp(LONG_TIMEOUT.timeoutMs);
      using held = await odd().member.holdForReads();
      await corrupt(odd(), 'key');
      await store.put('other', '');
      await untilAlarmed(cluster.running);
      await untilFlushed(odd());
      await assert.rejects(held.call(range(Buffer.from('key')), {}), /has stopped serving/);

      for (const isRestarted of [false, true]) {
        if (isRestarted) await cluster.restart();
        const { revision } = odd().member.status();
        await store.put('later', '');
        assert.equal((await store.get('key')).valueText, 'right');
        await assert.rejects(odd().member.call(range(Buffer.from('key'), { stale: true })), /has stopped serving/);
        await assert.rejects(atOdd.get('key', { consistency: 'stale' }), { code: 'unavailable' });
        assert.throws(() => odd().member.watches.openWatch({}, () => {}, null), /has stopped serving/);
        for (const query of ['status', 'user/list', 'user/get', 'role/list', 'role/get']) {
          const { status } = await get(odd(), `/v3/auth/${query}`, { method: 'POST', body: '{}' });
          assert.equal(status, 503, query);
        }
        assert.equal(String(Buffer.from(rowOf(odd(), 'key').kv.value)), 'wrong');
        assert.equal(odd().member.status().revision, revision);

        const expected = [{ member: odd().member.status().memberId, alarm: 'corrupt' }];
        for (const served of cluster.running) {
          assert.deepEqual(await alarmsAt(served, 'list'), expected);
          assert.equal((await get(served, '/readyz/data_corruption')).status, served === odd() ? 503 : 200);
          assert.equal((await get(served, '/livez')).status, 200);
          assert.match((await get(served, '/metrics')).text, /^coterie_corrupt_replicas 1$/m);
          assert.match((await get(served, '/')).text, /Replicas differ.*quarantined/s);
        }
        assert.match((await get(odd(), '/health')).text, /ALARM CORRUPT/);
      }

      const reports = await until(
        async () => {
          const all = await clusterStatus(addresses, {}).catch(() => []);
          return all.filter(({ status }) => status !== null).length === 3 ? all : undefined;
        },
        () => 'a member does not report its status',
      );
      const [finding] = checkCluster(viewOfAll(reports, Date.now(), SUGGESTIONS));
      assert.equal(finding.code, 'corrupt');
      assert.match(finding.remedy, new RegExp(`^First save a copy of the data directory.* for ${name}$`, 's'));
      await assert.rejects(alarmsAt(others()[0], 'disarm'), /clears when that member is removed/);

      cluster.mayLeave.add(name);
      assert.equal(await others()[0].member.changeMembers({ type: 'remove', node: name }, LONG_TIMEOUT), null);
      assert.deepEqual(await alarmsAt(others()[0], 'list'), []);
    });
  }

  test('force-new-cluster works on the data of a quarantined member', async () => {
    await using cluster = await start('a', 'b', 'c');
    const [a, , c] = cluster.running;
    await a.member.call(put(Buffer.from('key'), Buffer.from('right')), LONG_TIMEOUT);
    await corrupt(c, 'key');
    await a.member.call(put(Buffer.from('other'), Buffer.from('')), LONG_TIMEOUT);
    await untilAlarmed(cluster.running);
    for (const served of cluster.running) await served[Symbol.asyncDispose]();

    const directory = cluster.directoryOf('c');
    const { startRevision } = await forceNewCluster(directory, {});
    await using forced = await serveMember({ name: 'c', directory, kind: { type: 'offline' } });
    assert.equal(forced.member.status().revision, startRevision);
    assert.equal((await forced.member.call(range(Buffer.from('key')), LONG_TIMEOUT)).count, 1);
    assert.equal(forced.member.status().corruptReplicas, undefined);
  });

  test('without an agreeing majority, a mismatch only raises an alarm, which can be disarmed', async () => {
    await using cluster = await start('a', 'b');
    const [a, b] = cluster.running;
    await using store = connect(a.address, LONG_TIMEOUT);
    await store.put('key', 'right');
    await corrupt(b, 'key');
    await store.put('other', '');
    await untilAlarmed(cluster.running, 2);
    assert.deepEqual((await store.status()).corruptReplicas, [
      { member: 'a', group: 0, isQuarantined: false },
      { member: 'b', group: 0, isQuarantined: false },
    ]);
    await store.put('key', 'again');
    for (const { member } of [a, b]) assert.equal((await member.call(range(Buffer.from('key')))).count, 1);
    assert.equal((await get(a, '/readyz/data_corruption')).status, 503);

    await store.compact((await store.put('other', '')).revision); // removes the wrong version
    await until(
      async () => {
        await alarmsAt(a, 'disarm'); // a comparison that began before the compaction may raise it once more
        const isCleared = (await alarmsAt(a, 'list')).length === 0;
        return (isCleared && (await get(a, '/readyz/data_corruption')).status === 200) || undefined;
      },
      () => 'the alarm stays',
    );
  });

  test('in a sharded store only the diverged replica stops, and its node routes to the other replicas', async () => {
    await using cluster = await start('a', 'b', 'c');
    await enableSharding(cluster.running, ['m']);
    const [a] = cluster.running;
    await using store = connect(a.address, { ...LONG_TIMEOUT, discover: false });
    await store.put('x', 'right');
    const { group } = a.member.core.machine.state.map.shards.at(-1);
    await corrupt(a, 'x', group);
    await store.put('y', '');
    await untilAlarmed(cluster.running);
    await untilFlushed(a, group);

    for (const isRestarted of [false, true]) {
      if (isRestarted) await cluster.restart();
      assert.deepEqual((await store.status()).corruptReplicas, [{ member: 'a', group, isQuarantined: true }]);
      await store.put('z', '');
      await store.put('b', '');
      assert.equal((await store.get('x', { consistency: 'stale' })).valueText, 'right');
      assert.equal((await store.get('x')).valueText, 'right');
      assert.equal(String(Buffer.from(rowOf(cluster.running[0], 'x', group).kv.value)), 'wrong');
      assert.equal(rowOf(cluster.running[0], 'z', group), undefined);
    }

    // The node is ready again once the group no longer depends on its replica. The alarm stays until the replica is
    // discarded.
    const [odd, other] = cluster.running;
    assert.equal((await get(odd, '/readyz/data_corruption')).status, 503);
    const { version } = other.member.core.machine.state.map;
    const moves = new Map([[group, { to: ['b', 'c'], why: 'operator' }]]);
    await other.member.run({ type: 'order', group: CORE, command: { type: 'amend', version, moves } }, LONG_TIMEOUT);
    await until(
      () => !odd.member.core.machine.state.map.groups.get(group).replicas.includes('a') || undefined,
      () => 'the replica does not leave its group',
    );
    assert.equal((await get(odd, '/readyz/data_corruption')).status, 200);
    for (const path of ['/readyz', '/health'])
      await until(
        async () => (await get(odd, path)).status === 200 || undefined,
        () => `${path} fails`,
      );
    assert.equal(odd.member.status().corruptReplicas.length, 1);
    cluster.assertSurvives();
  });

  test('replicas that are at different slots raise no alarm while keys, leases and users change', async () => {
    await using cluster = await start('a', 'b', 'c');
    const { member } = await untilLeader(cluster.running);
    // Each reply is computed a few commands after the leader's own hash.
    for (const served of cluster.running) {
      const { node } = served.member;
      const send = node.sendAsGuest.bind(node);
      node.sendAsGuest = (name, to, message) =>
        message.type === 'hashRequest' ? void change().then(() => send(name, to, message)) : send(name, to, message);
    }
    let count = 1n;
    const call = (request) => member.call(request, LONG_TIMEOUT).catch(() => null); // fails once the test has ended
    const change = async () => {
      const id = count++;
      await call({ type: 'leaseGrant', id: id + 1n, ttlSeconds: 600 });
      await call({ type: 'leaseRevoke', id, grantedAt: 0 });
      await call(AuthRequest.of({ action: 'addRole', role: `role${id}` }));
      await call(put(Buffer.from('key'), Buffer.from(`${id}`)));
    };
    await change();
    const completed = () => cluster.running.reduce((sum, { monitor }) => sum + monitor.sources.completedChecks(), 0);
    const before = completed();
    await until(
      () => completed() >= before + 2 || member.status().corruptReplicas,
      () => 'no check completes',
    );
    assert.equal(member.status().corruptReplicas, undefined);
  });

  test('checks follow the configured interval, even after a start or disconnect, and wait for a slow peer', async () => {
    await using cluster = await DurableCluster.start(
      new Map([
        ['a', 'a'],
        ['b', 'b'],
      ]),
      { hashCheckIntervalMs: 0 },
    );
    const { member } = await untilLeader(cluster.running);
    const [intervalMs, costMs] = [100_000, 100];
    let nowMs = 0;
    const environment = {
      ...member.environment,
      now: () => nowMs,
      setTimer(delayMs, callback) {
        nowMs += delayMs;
        queueMicrotask(callback);
        return () => {
          nowMs -= delayMs;
        };
      },
    };
    const lifecycle = { isClosing: false, failure: null };
    const askedAtMs = [];
    const node = {
      node: member.name,
      runs: () => true,
      inspect: () => member.core,
      isConnected: () => true,
      sendAsGuest(_name, to, { id, slot }) {
        lifecycle.isClosing = askedAtMs.push(nowMs) === 12;
        check.onMessage(nodeOf(to), { type: 'hashReply', id, slot, hash: null, costMs });
        check.onDisconnected(nodeOf(to));
      },
    };
    const check = new ConsistencyCheck({
      node,
      core: member.core,
      lifecycle,
      environment,
      channel: 'check',
      intervalMs,
    });
    await until(
      () => lifecycle.isClosing || undefined,
      () => 'no check runs',
    );
    const gaps = askedAtMs.map((atMs, index) => atMs - (askedAtMs[index - 1] ?? 0));
    assert(gaps[0] >= intervalMs);
    assert.deepEqual(new Set(gaps.map((ms) => Math.min(ms, intervalMs))), new Set([19 * costMs, intervalMs]));
    for (const { monitor } of cluster.running) assert.equal(monitor.sources.completedChecks(), 0);
  });

  test('the consistency check hashes smaller key ranges after a slow peer times out, and so completes', async () => {
    await using cluster = await DurableCluster.start(new Map(['a', 'b'].map((name) => [name, name])), {
      hashCheckIntervalMs: 0,
    });
    const { member } = await untilLeader(cluster.running);
    const keys = Array.from({ length: 200 }, (_, index) => `key ${index}`);
    await Promise.all(keys.map((key) => member.call(put(Buffer.from(key), Buffer.of()), LONG_TIMEOUT)));
    const setTimer = (_delayMs, callback) => clearImmediate.bind(null, setImmediate(callback));
    const environment = { ...member.environment, realNow: () => 0, setTimer };
    const lifecycle = { isClosing: false, failure: null };
    let timeouts = 0;
    const node = {
      node: member.name,
      runs: () => true,
      inspect: () => member.core,
      isConnected: () => true,
      sendAsGuest(_name, to, { id, slot, page }) {
        if (page.section === 'keys' && keys.filter((key) => key >= page.from && key < page.to).length > 50)
          timeouts += 1;
        else check.onMessage(nodeOf(to), { type: 'hashReply', id, slot, hash: null });
        lifecycle.isClosing = timeouts > 2 || check.completed > 0;
      },
    };
    const check = new ConsistencyCheck({
      node,
      core: member.core,
      lifecycle,
      environment,
      channel: 'check',
      intervalMs: 1,
    });
    await until(
      () => lifecycle.isClosing || undefined,
      () => 'no check runs',
    );
    assert.equal(check.completed, 1);
  });

  for (const hasLease of [false, true]) {
    test(`an idle store is not checked again${hasLease ? ', although a lease makes it log the time' : ''}`, async (t) => {
      await using cluster = await start('a', 'b', 'c');
      await using store = connect(cluster.first.address, LONG_TIMEOUT);
      await store.put('key', '');
      if (hasLease) await cluster.first.member.call({ type: 'leaseGrant', id: 1n, ttlSeconds: 3_600 }, LONG_TIMEOUT);
      const sends = cluster.running.map(({ member }) => t.mock.method(member.node, 'sendAsGuest'));
      const requests = () =>
        sends.flatMap(({ mock }) => mock.calls).filter((call) => call.arguments[2].type === 'hashRequest').length;
      const completed = () => cluster.running.some(({ monitor }) => monitor.sources.completedChecks() > 0) || undefined;
      await until(completed, () => 'no check completes');

      // Every member takes a monitor sample each second. Use those to wait longer than the shortest pause between two
      // checks.
      const { monitor, member } = cluster.first;
      let quiet = { requests: -1, samples: 0, slot: 0 };
      await until(
        () => {
          const slot = member.core.learner.chosen;
          // Without a lease the log must not grow either, though an election on a busy machine may restart the wait.
          if (requests() !== quiet.requests || (!hasLease && slot > quiet.slot))
            quiet = { requests: requests(), samples: monitor.samples.length, slot };
          return (monitor.samples.length - quiet.samples >= 7 && slot > quiet.slot === hasLease) || undefined;
        },
        () => 'the checks of an idle store go on',
      );
    });
  }
});
