import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { DurableCluster } from '../../../../test/fuzz/admin/cluster.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { until } from '../../../../test/support/until.ts';
import { connect, InvalidArgumentError, open } from '../../../exports/coterie.ts';
import { type MembershipChange, Reconfiguration } from '../../../exports/protocols.ts';
import { formatEndpoint, parseEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { authService } from '../../api/auth_pb.ts';
import { clusterService, MemberAddRequest } from '../../api/cluster_pb.ts';
import { Members } from '../../client/members.ts';
import { put } from '../../machine/requests.ts';
import { CoreMembers } from '../../sharding/core/members.ts';
import { enableSharding, LONG_TIMEOUT, serveMember, serveMembers } from '../served.fixture.ts';
import { TestClient } from '../transport/grpc/test-client.fixture.ts';

function startCluster(names: readonly string[] = ['a', 'b', 'c']): Promise<DurableCluster> {
  return DurableCluster.start(new Map(names.map((name) => [name, name])));
}

function namesIn(cluster: DurableCluster): string[] {
  return cluster.first.member.status().members.map(({ name }) => name);
}

/** Commits a change as 0.2 did, without validation. */
async function commitUnchecked(t: TestContext, cluster: DurableCluster, change: MembershipChange): Promise<void> {
  const unchecked = t.mock.method(
    CoreMembers.prototype,
    'onChangeMembership',
    Reconfiguration.prototype.onChangeMembership,
  );
  assert.equal(await cluster.first.member.changeMembers(change, LONG_TIMEOUT), null);
  unchecked.mock.restore();
}

test('an invalid member name or address is rejected before it enters the log', async () => {
  await using cluster = await startCluster(['a', 'b']);
  const { member, address } = cluster.first;
  const peer = await cluster.reserve();
  await using members = new Members([address], LONG_TIMEOUT);
  await assert.rejects(members.add(formatEndpoint(peer), 'rack1/d', null), /must not contain "\/" \(got "rack1\/d"\)/);
  await assert.rejects(members.add(formatEndpoint(peer), 'ü'.repeat(1_100), null), /at most 2048 bytes \(got 2200\)/);

  const add = (node: string, to = peer) =>
    member.changeMembers({ type: 'addLearner', node, to: { peer: to, client: '' } }, LONG_TIMEOUT);
  assert.match((await add('rack1/d')) ?? '', /must not contain/);
  assert.match((await add('')) ?? '', /must not be empty/);
  assert.match((await add('d', { ...peer, port: 70_000 })) ?? '', /port must be/);

  using client = new TestClient(address);
  const request = MemberAddRequest.of({ peerUrls: [formatEndpoint(peer)], name: 'rack1/d' });
  await assert.rejects(client.call(clusterService.memberAdd, request), /INVALID_ARGUMENT: .* must not contain/);
  const [a, b] = member.status().members;
  assert(a !== undefined && b !== undefined);
  const update = client.call(clusterService.memberUpdate, { id: b.id, peerUrls: [a.peerAddress] });
  await assert.rejects(update, /Peer URLs already exists/);
  assert.deepEqual(namesIn(cluster), ['a', 'b']);
});

test('open rejects an invalid member name before creating a directory or contacting other instances', async (t) => {
  const parent = temporaryDirectory(t);
  await using cluster = await startCluster(['a']);
  const directory = join(parent, 'data');
  const instances = { a: cluster.first.address, 'prod/web-2': formatEndpoint(await cluster.reserve()) };
  for (const options of [{ name: 'prod/web-2', cluster: instances }, { name: 'prod/web-2' }, { name: '' }])
    await assert.rejects(open(directory, options), InvalidArgumentError);
  assert.equal(existsSync(directory), false);
  assert.deepEqual(namesIn(cluster), ['a']);
});

test('members with maximum-length names connect to each other', async () => {
  await using cluster = await startCluster(['a', 'b', 'c'].map((letter) => letter.repeat(2_048)));
  assert.equal(cluster.running.length, 3);
});

test('an IPv6 peer address is listed in brackets, and cannot be added twice', async () => {
  await using cluster = await startCluster(['a']);
  await using members = new Members([cluster.first.address], LONG_TIMEOUT);
  const at = `[::ffff:127.0.0.1]:${(await cluster.reserve()).port}`;
  assert.deepEqual((await members.add(at, 'b', null)).member.peerUrls, [`http://${at}`]);
  await assert.rejects(members.add(at, 'c', null), /Peer URLs already exists/);
});

test("a member keeps running if its peers' addresses are updated to those of another cluster", async (t) => {
  const failures: Error[] = [];
  const lines: string[] = [];
  const own = await serveMembers(['a', 'b', 'c'], {
    onFailed: (error) => failures.push(error),
    onLog: (line) => lines.push(line),
  });
  const other = await serveMembers(['x', 'y']);
  t.after(() => Promise.all([...own, ...other].map((served) => served[Symbol.asyncDispose]())));
  const [a, ...moved] = own;
  assert(a !== undefined);
  await until(
    () => a.member.status().members.every(({ clientAddress }) => clientAddress !== '') || undefined,
    () => 'the members do not announce their addresses',
  );
  for (const [index, node] of ['b', 'c'].entries()) {
    const peer = parseEndpoint(other[0]?.member.status().members[index]?.peerAddress ?? '');
    assert.equal(await a.member.changeMembers({ type: 'move', node, to: { peer, client: '' } }, LONG_TIMEOUT), null);
  }
  await a.member.catchUp(LONG_TIMEOUT.timeoutMs);
  await Promise.all(moved.map((served) => served[Symbol.asyncDispose]()));
  for (const node of ['b', 'c']) {
    await until(
      () => lines.find((line) => line.startsWith(`no connection to node "${node}": it refused`)),
      () => `a does not dial the other cluster for ${node}`,
    );
  }
  assert.deepEqual(failures, []);
});

test('a member that cannot listen at its stored address says how to start it', async (t) => {
  const directory = temporaryDirectory(t);
  await using occupant = await serveMember();
  const taken = { peer: { host: '127.0.0.1', port: occupant.port }, client: '' };
  {
    await using served = await serveMember({ directory });
    await served.member.changeMembers({ type: 'move', node: 'a', to: taken }, LONG_TIMEOUT);
    await served.member.changeMembers({ type: 'addLearner', node: 'b', to: { peer: null, client: '' } }, LONG_TIMEOUT);
    await served.member.call(put(Buffer.from('key'), Buffer.from('value')), LONG_TIMEOUT); // records the changes as chosen
  }
  const restarted = serveMember({ directory }).then((served) => served[Symbol.asyncDispose]());
  await assert.rejects(restarted, { code: 'portInUse', message: /start it with --peer HOST:PORT/ });
  await using served = await serveMember({ directory, listen: { host: '127.0.0.1', port: 0 } });
  assert.equal(served.member.status().members.length, 2);
});

test('users and roles are limited to a size that can be sent to a lagging member', async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  await client.call(authService.roleAdd, { name: 'small' });
  served.member.auth.state.roles.set('r'.repeat(31 * 2 ** 20), []);
  const add = (letter: string) => client.call(authService.roleAdd, { name: letter.repeat(600_000) });
  const added = await Promise.allSettled([add('x'), add('y')]);
  assert.deepEqual(added.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
  await assert.rejects(add('z'), /limit of 32 MiB for all users and roles/);
  await client.call(authService.roleDelete, { name: 'small' });
});

for (const kind of ['single-group', 'sharded']) {
  test(`a ${kind} store with invalid members in its membership restarts, serves, and can remove them`, async (t) => {
    await using cluster = await startCluster();
    if (kind === 'sharded') await enableSharding(cluster.running, ['m']);
    const unusable = new Map([
      ['rack1/d', await cluster.reserve()],
      ['b/replica', await cluster.reserve()],
      ['e', { host: '127.0.0.1', port: 70_000 }],
    ]);
    for (const [node, peer] of unusable)
      await commitUnchecked(t, cluster, { type: 'join', node, to: { peer, client: '' }, replaces: null });
    await cluster.restart();
    await cluster.assertServes();

    await using store = connect(cluster.first.address, LONG_TIMEOUT);
    await store.put('key', 'value');
    await using members = new Members([cluster.first.address], LONG_TIMEOUT);
    for (const name of unusable.keys()) {
      const { id } = await members.find(name);
      await until(
        async () => {
          await members.change('memberRemove', id).catch(() => {}); // refused until a new leader has heard from the others
          return !namesIn(cluster).includes(name) || undefined;
        },
        () => `${name} is still a member`,
      );
    }
    assert.deepEqual(namesIn(cluster), ['a', 'b', 'c']);
  });
}
