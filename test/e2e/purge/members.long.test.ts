/** Purges of larger clusters, of clusters that change, and of stores that cannot purge. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { serveMembers } from '../../../src/store/server/served.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster, TestNode } from '../../support/servers/cluster.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';
import { RELEASE_0_10 } from '../upgrades/released-data.ts';
import { assertRestIsKept, deleteSecrets, findSecrets, PATIENT, secret, writeSecrets } from './secrets.ts';

async function coterie(endpoint: string, ...words: string[]): Promise<void> {
  const { code, stderr } = await runRecorded([...words, `--endpoints=${endpoint}`]);
  assert.equal(code, 0, stderr);
}

test('a purge of etcd is refused', { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using store = connect(etcd.address, PATIENT);
  const { revision } = await store.put('key', '1');
  await store.put('key', '2');
  await assert.rejects(store.purge('all'), { code: 'purgeFailed', message: /it runs etcd/ });
  assert.equal((await store.get('key', { revision }))?.valueText, '1');
});

test('a purge names a member that runs 0.10, and erases data written by 0.10 once all are upgraded', async (t) => {
  const cluster = await TestCluster.start(3, [], (await unpackRelease(RELEASE_0_10.commit)).main);
  t.after(() => cluster.close());
  const [a, b, c] = cluster.nodes;
  const upgrade = async (node: TestNode): Promise<void> => {
    await node.stop();
    node.program = MAIN;
    await node.start();
  };
  await using store = connect(a.client, { ...PATIENT, discover: false });
  await writeSecrets(store);
  await deleteSecrets(store);
  await assert.rejects(store.purge('all'), { code: 'purgeFailed', message: /member a \(it runs release 0\.10/ });
  for (const node of [a, b]) await upgrade(node);
  await assert.rejects(store.purge('all'), {
    failures: [{ member: 'c', reason: 'it runs a release before 0.11: upgrade it' }],
  });
  await upgrade(c);
  await store.purge('all');
  for (const { directory } of cluster.nodes) assert.deepEqual(findSecrets(directory), {});
  await assertRestIsKept(store);
});

test('a member that joins after a purge gets no erased data', async (t) => {
  const served = await serveMembers(['a', 'b']);
  t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
  await using store = connect(served[0].address, PATIENT);
  await store.put(secret(1), secret(2));
  await store.delete(secret(1));
  await store.purge('all');
  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const flags = ['--join', served[0].address, '--peer', peer];
  const joiner = new TestNode({ name: 'd', client, calls: 0 }, join(temporaryDirectory(t), 'd'), flags);
  try {
    await joiner.start();
    await eventually(async () => (await joiner.status())?.revision >= 4);
    assert.deepEqual(findSecrets(joiner.directory), {});
  } finally {
    await joiner.kill();
  }
});

test('a purge interrupted by kills loses no data, and a rerun succeeds', async (t) => {
  const cluster = await TestCluster.start(3);
  t.after(() => cluster.close());
  await using store = connect(cluster.endpoints, PATIENT);
  await writeSecrets(store);
  const revision = await deleteSecrets(store);
  for (const delayMs of [100, 300, 600, 1_000]) {
    const stop = new AbortController();
    const purge = store.purge(revision, { signal: stop.signal }).catch(() => {});
    await setTimeout(delayMs);
    await cluster.killAll();
    stop.abort();
    await purge;
    await cluster.startAll();
  }
  await store.purge(revision);
  for (const { directory } of cluster.nodes) assert.deepEqual(findSecrets(directory), {});
  await assertRestIsKept(store);
});

test('a purge cleans passive learners, and names one that gets a replica meanwhile', async (t) => {
  const served = [];
  t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
  const parent = temporaryDirectory(t);
  served.push(...(await serveMembers([...'abcdefghijk'], {}, parent)));
  const { address, member } = served[0];
  await using store = connect(address, PATIENT);
  await store.put(secret(1), secret(2));
  await coterie(address, 'shards', 'grow', '--core-voters', '3');
  const passive = await eventually(() => {
    const { passiveLearners, learner } = member.core;
    return served.find((one) => passiveLearners.isPassive(one.member.name, learner.membership));
  });
  const groups = () => member.core.machine.state.map.groups;
  await eventually(() =>
    groups()
      .values()
      .every(({ move }) => move === null),
  );
  await store.delete(secret(1));
  await using atLearner = connect(passive.address, { ...PATIENT, discover: false });
  await atLearner.purge('all');
  assert.deepEqual(findSecrets(parent), {});

  const [, ...staying] = groups().get(2).replicas;
  const target = served.map((one) => one.member.name).find((name) => !groups().get(2).replicas.includes(name));
  const reclaim = member.node.reclaim.bind(member.node);
  const moveAndCopy = () => coterie(address, 'shards', 'move', '2', [...staying, target].join()).then(reclaim);
  t.mock.method(member.node, 'reclaim', moveAndCopy, { times: 1 });
  await assert.rejects(store.purge('all'), ({ failures }) =>
    failures.some(({ member, reason }) => member === target && reason === 'group 2 moved meanwhile'),
  );
  await store.purge('all');
});
