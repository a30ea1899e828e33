// Needs its own process: it sets LD_PRELOAD.
/** Real members whose disk hangs. test/service-levels/sick-disks has the time limits, in virtual time. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from '../../../src/exports/coterie.ts';
import { connectBackend } from '../../../src/store/client/connection.ts';
import { BackedStore } from '../../../src/store/facade/backed-store.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { coterie, execute } from '../../support/command.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster, type TestNode } from '../../support/servers/cluster.ts';
import { HangingDisk, NEEDS_HANGING_DISK } from '../../support/servers/hanging-disk.ts';
import { startNginx } from '../../support/servers/nginx.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithout, tool } from '../../support/tools.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';
import { RELEASE_0_10 } from '../upgrades/released-data.ts';

/** Flags that prevent spurious elections on a busy machine, without changing the disk stall threshold. */
const FLAGS = ['--memory', '256MiB', '--election-timeout', '2s'];
const LARGE = 'x'.repeat(200_000);

async function start(t: TestContext, count: number, program = MAIN, flags = FLAGS) {
  const disk = new HangingDisk(t);
  const cluster = await TestCluster.start(count, flags, program);
  t.after(() => cluster.close());
  const store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
  t.after(() => store.close());
  await store.put('first', 'value');
  return { disk, cluster, store };
}

async function get({ client }: TestNode, path: string): Promise<string> {
  const response = await fetch(`http://${client}${path}`);
  return `${response.status} ${await response.text()}`;
}

function untilReady(node: TestNode): Promise<boolean> {
  return eventually(async () => (await get(node, '/readyz')).startsWith('200'));
}

/** Writes more than a leader's flush buffers hold. */
async function fillBuffers(store): Promise<void> {
  for (let index = 0; index < 300; index += 1) await store.put('large', LARGE);
}

test(
  'a leader whose disk hangs isolates itself, logs the reason, and rejoins afterwards',
  NEEDS_HANGING_DISK,
  async (t) => {
    const { disk, cluster, store } = await start(t, 3);
    const sick = await cluster.leader();
    disk.hang(sick.directory);
    await fillBuffers(store);
    await sick.complaint(/has cut itself off/);
    const leader = await cluster.leader([sick]);

    const stall = new RegExp(
      `the disk of ${sick.name} has held up writes for \\d+ s, so ${sick.name} has cut itself off`,
      'i',
    );
    for (const path of ['/livez', '/health?serializable=true']) assert.match(await get(sick, path), /^200/);
    for (const path of ['/readyz', '/health', '/']) assert.match(await get(sick, path), stall);
    assert.match(await get(sick, '/metrics'), /^coterie_disk_stall_seconds [1-9]/m);
    assert.match(await get(leader, '/metrics'), /^coterie_disk_stall_seconds 0$/m);
    await leader.complaint(new RegExp(`the disk of ${sick.name} has held up writes`));
    await eventually(async () => stall.test(await get(leader, '/')));
    for (const command of [['status'], ['doctor', '--data', sick.directory]]) {
      const { code, stdout } = await coterie([...command, '--endpoints', leader.client]);
      assert.equal(code, 1);
      assert.match(stdout, stall);
      assert.match(stdout, /one more failure stops writes/);
      assert.doesNotMatch(stdout, /peer ports|no leader|tolerates/);
    }
    assert.doesNotMatch(sick.complaints.split('has cut itself off')[1], /cannot reach a quorum|no heartbeat/);

    disk.recover();
    await untilReady(sick);
    assert.equal((await sick.status()).revision, (await leader.status()).revision);
  },
);

test(
  'a follower whose log disk hangs stops accepting writes, and a watch fails over from it',
  NEEDS_HANGING_DISK,
  async (t) => {
    const { disk, cluster, store } = await start(t, 3);
    const sick = await cluster.follower();
    await using watcher = connect(sick.client, { timeoutMs: PATIENCE_MS });
    const changes = watcher.watch('key', { revision: 1 })[Symbol.asyncIterator]();
    await store.put('key', 'before');
    await changes.next();
    disk.hang(join(sick.directory, 'wal'));
    await store.put('other', 'value');
    await sick.complaint(/has cut itself off/);
    const { revision } = await store.put('key', 'after');
    assert.equal((await changes.next()).value.revision, revision);
    await changes.return();
    const before = await eventually(() => sick.status());
    await fillBuffers(store);
    assert.equal((await eventually(() => sick.status())).revision, before.revision);
  },
);

test('calls that are balanced over all members skip a member that has isolated itself', {
  skip: NEEDS_HANGING_DISK.skip || skipWithout('nginx', 'etcdctl'),
}, async (t) => {
  const { disk, cluster, store } = await start(t, 3);
  const address = `127.0.0.1:${await freePorts(1)}`;
  await using _nginx = await startNginx(
    temporaryDirectory(t),
    `listen ${address} http2; location / { grpc_pass grpc://members; }`,
    `upstream members { ${cluster.endpoints.map((endpoint) => `server ${endpoint};`).join(' ')} }`,
  );
  const sick = await cluster.follower();
  disk.hang(sick.directory);
  await store.put('key', 'value');
  await sick.complaint(/has cut itself off/);
  await using pinned = new BackedStore(connectBackend([sick.client], {}));
  await eventually(() =>
    pinned.get('key').then(
      () => false,
      ({ message }) => /has cut itself off/.test(message),
    ),
  );

  await using proxied = connect(address, { timeoutMs: PATIENCE_MS });
  for (let count = 0; count < 30; count += 1) await proxied.put('counted', '');
  assert.equal((await proxied.get('counted')).version, 30);
  const flags = [`--endpoints=${cluster.endpoints}`, '--command-timeout=4m', '--dial-timeout=4m'];
  for (let count = 0; count < 9; count += 1)
    assert.equal((await execute(tool('etcdctl'), [...flags, 'get', 'key'])).stdout, 'key\nvalue\n');
});

test("a hanging flush at a shard's leader stops neither reads nor writes", NEEDS_HANGING_DISK, async (t) => {
  const { disk, cluster, store } = await start(t, 3);
  const endpoints = ['--endpoints', cluster.endpoints.join()];
  assert.equal((await coterie(['shards', 'grow', ...endpoints])).code, 0);
  await store.put('large', LARGE);
  const { groups } = JSON.parse((await coterie(['shards', '--json', ...endpoints])).stdout);
  const sick = cluster.node(groups.at(-1).leader);
  disk.hang(join(sick.directory, 'storage'));
  await fillBuffers(store);
  await sick.complaint(/has cut itself off/);
  const { revision } = await store.put('large', 'small');
  assert.equal((await store.get('large')).modRevision, revision);
});

test(
  "a leader stays if an idle follower's disk hangs too, and disk probes in the log do not prevent a rollback",
  NEEDS_HANGING_DISK,
  async (t) => {
    // A threshold of ten seconds leaves a busy machine time to hang the other disks.
    const { main } = await unpackRelease(RELEASE_0_10.commit);
    const { disk, cluster, store } = await start(t, 3, main, ['--election-timeout', '5s']);
    const restartWith = async (program: string): Promise<void> => {
      await cluster.killAll();
      for (const node of cluster.nodes) node.program = program;
      await cluster.startAll();
    };
    await restartWith(MAIN); // a store that this version creates could not be rolled back
    await store.put('first', 'value');
    const leader = await cluster.leader();
    disk.hang(leader.directory);
    await store.put('key', 'value');
    disk.hang(dirname(leader.directory));
    await leader.complaint(/has held up writes/);
    for (const node of cluster.nodes) await node.complaint(/the disk of ".*" has held up writes/);
    for (const node of cluster.nodes) await untilReady(node);
    disk.recover();
    await store.put('key', 'later');
    await restartWith(main);
    assert.equal((await store.get('key')).valueText, 'later');
  },
);

test('peers of 0.10 keep serving without a member whose disk hangs', NEEDS_HANGING_DISK, async (t) => {
  const { disk, cluster, store } = await start(t, 3, (await unpackRelease(RELEASE_0_10.commit)).main);
  const sick = await cluster.follower();
  await sick.stop();
  sick.program = MAIN;
  await sick.start();
  await untilReady(sick);
  disk.hang(sick.directory);
  await store.put('key', 'value');
  await sick.complaint(/has cut itself off/);
  await fillBuffers(store);
  const { members } = await (await cluster.leader([sick])).status();
  assert.equal(members.find(({ name }) => name === sick.name).reachability, 'reachable', '0.10 reads its pings');
  disk.recover();
  await untilReady(sick);
});

test(
  'a sole member with a hanging disk stays ready, fails /health, and is terminated by the signal',
  NEEDS_HANGING_DISK,
  async (t) => {
    const { disk, cluster, store } = await start(t, 1);
    const [node] = cluster.nodes;
    disk.hang(node.directory);
    store.put('key', 'value').catch(() => {});
    await eventually(async () => /^503 .*STALL: the disk of a has held up writes/.test(await get(node, '/health')));
    for (const path of ['/livez', '/readyz', '/health?exclude=STALL']) assert.match(await get(node, path), /^200/);
    await node.stop();
    assert.equal(node.child.signalCode, 'SIGTERM');
    assert.match(node.complaints, /has waited 30 s for the disk of .* ends by the signal/);
    disk.recover();
    await node.start();
    assert.equal((await store.get('first')).valueText, 'value');
  },
);
