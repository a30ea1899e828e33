// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../../../test/support/ports.ts';
import { eventually, until } from '../../../../../test/support/until.ts';
import { address } from '../../../../kernel/address.ts';
import { REPLICA } from '../../../machine/process-names.ts';
import type { HostedMember } from '../../member/start-member.ts';
import { newCluster, stoppedCluster, write } from './stopped-cluster.fixture.ts';

const FAST = { timing: { heartbeatMs: 10, electionMs: 100, leaseMs: 50 } };
/** Long enough for several elections. */
const ELECTIONS_MS = 1_000;
const AS_ETCD = { announces: false };
const DEAF = { remembersPeers: true, onAccepted: () => {}, delivers: () => false };
const BALLOT = { round: 1, node: 'c' };

async function assertWaitFor(awaited: readonly string[], members: readonly HostedMember[]): Promise<void> {
  await until(
    () => members.every((member) => member.awaitedMembers().join() === awaited.join()) || undefined,
    () => `the members wait for ${members.map((member) => member.awaitedMembers()).join(' and ')}`,
  );
  const promises = () => members.map(({ core }) => core.acceptor.promised.round);
  const before = promises();
  await sleep(ELECTIONS_MS);
  assert.deepEqual(promises(), before);
  for (const member of members) assert.deepEqual([member.status().clusterId, member.hasLeader], [0n, false]);
}

describe('members with an empty log', { concurrency: true }, () => {
  test('empty members bootstrap a cluster only once all are up, even after a restart or disk loss', async (t) => {
    const { root, start } = await newCluster(t);
    const [a, b] = await Promise.all([start('a', FAST), start('b', FAST)]);
    await assertWaitFor(['c'], [a, b]);
    await Promise.all([a.close(), b.close()]);
    await rm(join(root, 'b'), { recursive: true });
    const again = await Promise.all([start('a', FAST), start('b', FAST)]);
    await assertWaitFor(['c'], again);
    await write(await start('c'));
  });

  test('empty members are rejected by the member that has the data', async (t) => {
    const { root, start } = await stoppedCluster(t);
    const failures: Error[] = [];
    const onFailed = (error: Error) => failures.push(error);
    const startEmpty = (name: string) => start(name, { ...FAST, directory: join(root, `empty-${name}`), onFailed });
    await assertWaitFor(['c'], await Promise.all([startEmpty('a'), startEmpty('b')]));
    const survivor = await start('c');
    await until(
      () => failures.length === 2 || undefined,
      () => 'the empty members still run',
    );
    for (const failure of failures) assert.match(failure.message, /has lost data.*keep all directories/);
    assert.equal(survivor.lifecycle.failure, null);
  });

  test('waiting empty members record no peers, so original directories can be restored one at a time', async (t) => {
    const { root, start } = await stoppedCluster(t);
    const startEmpty = (name: string) => start(name, { ...FAST, directory: join(root, `empty-${name}`) });
    const [a, b] = await Promise.all([startEmpty('a'), startEmpty('b')]);
    await assertWaitFor(['c'], [a, b]);
    await a.close();
    const original = await start('a');
    assert.match((await eventually(() => b.lifecycle.failure)).message, /member "b" has stopped/);
    await b.close();
    await start('b');
    await write(original);
  });

  test('an empty member still waits for its peers after making a Paxos promise', async (t) => {
    const { start } = await newCluster(t);
    for (const name of 'ab') {
      const member = await start(name);
      const prepare = { type: 'prepare', ballot: BALLOT, from: 1, released: null, waits: true };
      member.node.deliver(REPLICA, prepare, address('c', REPLICA));
      await eventually(() => member.core.acceptor.promised.round === 1);
      await member.close();
    }
    await assertWaitFor(['c'], await Promise.all([start('a', FAST), start('b', FAST)]));
  });

  test('a member that has voted in the first slot does not wait, and keeps that cluster id', async (t) => {
    const { start } = await newCluster(t);
    for (const name of 'ab') {
      const member = await start(name);
      const value = { type: 'membership', membership: { ...member.core.learner.membership, cluster: 'f00' } };
      member.node.deliver(
        REPLICA,
        { type: 'accept', ballot: BALLOT, slot: 1, value, chosen: 0 },
        address('c', REPLICA),
      );
      await eventually(() => member.core.acceptor.log.last === 1);
      await member.close();
    }
    const [a] = await Promise.all([start('a'), start('b')]);
    await write(a);
    assert.equal(a.status().clusterId, 0xf00n);
  });

  test('a member with an empty log stops waiting for absent members once an already connected peer learns the cluster id', async (t) => {
    const { start } = await newCluster(t, 'abcde');
    const a = await start('a');
    await Promise.all([start('b', AS_ETCD), start('c', AS_ETCD)]);
    await assertWaitFor(['d', 'e'], [a]);
    const d = await start('d', AS_ETCD);
    await eventually(() => a.status().clusterId);
    await d.close();
    await write(a);
  });

  test('an empty member that crashed after its handshake joins the majority that formed the cluster', async (t) => {
    const { start } = await newCluster(t);
    const [a, b] = await Promise.all([start('a'), start('b')]);
    const c = await start('c');
    c.node.handshakes.policy = { ...c.node.handshakes.policy, gate: DEAF };
    await write(a);
    await Promise.all([c.close(), b.close()]);
    assert.equal(c.core.acceptor.log.last, 0);
    await write(await start('c'));
  });

  test('members with empty logs adopt the cluster id of a slow peer that has no record of them, and form no second cluster', async (t) => {
    const { root, clusterId, start } = await stoppedCluster(t);
    await rm(join(root, 'c', 'peers.json'));
    const c = await start('c');
    const { policy } = c.node.handshakes;
    c.node.handshakes.policy = { ...policy, gate: DEAF }; // as if its answers were slow
    const empty = await Promise.all(
      [...'ab'].map((name) => start(name, { ...FAST, directory: join(root, name + name) })),
    );
    await assertWaitFor([], empty);
    c.node.handshakes.policy = policy;
    for (const member of empty)
      assert.equal((await eventually(() => member.status().clusterId)).toString(16), clusterId);
  });

  test('empty members bootstrap a cluster although two are connected only through the third', async (t) => {
    const { cluster, start } = await newCluster(t);
    const [unused = 0] = await freePorts(1);
    const without = (name: string) => ({ cluster: new Map(cluster).set(name, { host: '127.0.0.1', port: unused }) });
    const [a] = await Promise.all([start('a', without('c')), start('b'), start('c', without('a'))]);
    await write(a);
  });

  test("with etcd's flags, a majority of empty members is enough to bootstrap", async (t) => {
    const { start } = await newCluster(t);
    const [a] = await Promise.all([start('a', AS_ETCD), start('b', AS_ETCD)]);
    await write(a);
  });
});
