/**
 * Tests the CLI when it reaches one member through a tunnel, as with `kubectl port-forward`, and cannot reach the
 * members' advertised addresses.
 */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { findQuorumLoss } from '../../../src/store/admin/outage.ts';
import { probe } from '../../../src/store/admin/status.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { MAIN } from '../../support/paths.ts';
import { close, freePorts, listen } from '../../support/ports.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { etcdctl, isEtcdMissing, runEtcdctl } from '../../support/servers/etcd.ts';
import { httpGet } from '../../support/servers/http-get.ts';
import { Link } from '../../support/servers/link.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually, until } from '../../support/until.ts';

const DANGEROUS_ADVICE = /force-new-cluster|recover --help|--replace|member replace|Restart at least/;
const HAS_QUORUM = /b, c are not reachable from here, but the cluster has a quorum/;
const SEES_NO_QUORUM = /a sees no quorum.*The others may have one/s;
const ANN = ['--user', 'ann:secret'];

async function tunnelTo(t: TestContext, address: string): Promise<string> {
  const link = await Link.open(Number(address.split(':')[1]));
  t.after(() => link.close());
  return `127.0.0.1:${link.port}`;
}

/** The members listen on 127.0.0.1, so nothing answers at the loopback address that they advertise. */
async function startBehindTunnel(t: TestContext, program = MAIN, count = 3) {
  const cluster = await TestCluster.start(count, ['--advertise', '127.0.0.2'], program);
  t.after(() => cluster.close());
  return { cluster, tunnel: await tunnelTo(t, cluster.node('a').client) };
}

/**
 * Repeats a command until it prints `expected`, because a slow machine can make a read time out. Every attempt must
 * exit with 1.
 */
function failsWith(expected: RegExp, tunnel: string, ...words: string[]): Promise<string> {
  let said = '';
  return until(
    async () => {
      const { code, stdout, stderr } = await runRecorded([...words, '--endpoints', tunnel]);
      said = stdout + stderr;
      assert.equal(code, 1, said);
      assert.doesNotMatch(said, DANGEROUS_ADVICE);
      return expected.test(said) ? said : undefined;
    },
    () => `${words.join(' ')} must print ${expected}, but prints: ${said}`,
  );
}

async function succeeds(endpoint: string, ...words: string[]): Promise<void> {
  const { code, stderr } = await runRecorded([...words, '--endpoints', endpoint]);
  assert.equal(code, 0, stderr);
}

async function assertReportsQuorum(t: TestContext, tunnel: string, ...flags: string[]): Promise<void> {
  assert.doesNotMatch(await failsWith(HAS_QUORUM, tunnel, 'status', ...flags), /no quorum|lost-quorum/);
  const { healthy, members, findings } = JSON.parse(await failsWith(HAS_QUORUM, tunnel, 'status', '--json', ...flags));
  assert.deepEqual([healthy, findings[0].code], [false, 'noAnswer']);
  assert.deepEqual(
    members.flatMap(({ name, answers }) => (answers ? name : [])),
    ['a'],
  );
  await failsWith(HAS_QUORUM, tunnel, 'doctor', '--data', temporaryDirectory(t), ...flags);
}

async function assertSeesNoQuorum(t: TestContext, tunnel: string, ...flags: string[]): Promise<void> {
  const { findings } = JSON.parse(await failsWith(SEES_NO_QUORUM, tunnel, 'status', '--json', ...flags));
  assert.equal(findings[0].code, 'noQuorum');
  await failsWith(SEES_NO_QUORUM, tunnel, 'doctor', '--data', temporaryDirectory(t), ...flags);
}

for (const release of ['this release', '0.10']) {
  test(`a tunnel to a member of ${release} shows a quorum until that member is partitioned`, async (t) => {
    const program = release === '0.10' ? (await unpackRelease('822f9756')).main : MAIN;
    const { cluster, tunnel } = await startBehindTunnel(t, program);
    await assertReportsQuorum(t, tunnel);
    await failsWith(/member 'x' not found/, tunnel, 'member', 'remove', 'x');

    await cluster.node('c').kill();
    await failsWith(/but the cluster has a quorum.*a cannot reach c either/s, tunnel, 'status');
    await cluster.startAll();

    cluster.isolate(cluster.node('a'));
    await cluster.leader([cluster.node('a')]);
    await assertSeesNoQuorum(t, tunnel);
    await failsWith(SEES_NO_QUORUM, tunnel, 'get', 'k');
    await failsWith(SEES_NO_QUORUM, tunnel, 'member', 'remove', 'x');
    if (program !== MAIN) return;
    const page = await eventually(async () => {
      const text = await httpGet(cluster.node('a').client.split(':')[1], '/');
      return /No response from b, c/.test(text) && text;
    });
    assert.match(`${page}`, /sees no quorum.*The others may have one/s);
    assert.doesNotMatch(`${page}`, DANGEROUS_ADVICE);
  });
}

test('status through a tunnel to a sharded store reports a quorum, even without read permission', async (t) => {
  const { cluster, tunnel } = await startBehindTunnel(t);
  await succeeds(tunnel, 'shards', 'grow', '--partitions', '2');
  await failsWith(/b is not lost|c is not lost/, tunnel, 'recover');
  await succeeds(tunnel, 'user', 'add', 'root', '--no-password');
  await succeeds(tunnel, 'user', 'grant', 'root', 'root');
  await etcdctl(tunnel, 'user', 'add', 'ann:secret');
  await succeeds(tunnel, 'auth', 'enable');
  await assertReportsQuorum(t, tunnel, ...ANN);
  cluster.isolate(cluster.node('a'));
  await assertSeesNoQuorum(t, tunnel, ...ANN);
});

test('status through a tunnel to a learner reports a quorum, but does not count the learner', async (t) => {
  const { cluster, tunnel } = await startBehindTunnel(t, MAIN, 4);
  await succeeds(tunnel, 'shards', 'grow', '--partitions', '2');
  await succeeds(tunnel, 'shards', 'set', '--core-voters', '3');
  const { name } = await until(
    async () => (await cluster.node('a').status())?.members.find(({ learner }) => learner),
    () => 'a voter must become a learner',
  );
  const learner = cluster.node(name);
  await failsWith(/ learner .*not reachable from here, but the cluster has a quorum/s, learner.client, 'status');
  const [voter, ...others] = cluster.nodes.filter((node) => node !== learner);
  await Promise.all(others.map((node) => node.kill()));
  await failsWith(/see no quorum: 1 of 3 members/, `${learner.client},${voter.client}`, 'member', 'remove', 'x');
});

test('a member that serves reads is not diagnosed as having lost its quorum', async (t) => {
  const { cluster, tunnel } = await startBehindTunnel(t, MAIN, 5);
  const [a, b] = cluster.nodes;
  await b.kill();
  b.flags = b.flags.slice(0, b.flags.indexOf('--advertise'));
  await cluster.startAll();
  await eventually(async () => (await a.status())?.members.some(({ clientAddress }) => clientAddress === b.client));
  cluster.isolate(a);
  await failsWith(/a sees no quorum|no leader is known to a/, tunnel, 'status');
  await eventually(async () => {
    const responses = await probe([tunnel], {});
    return responses.size === 1 && (await findQuorumLoss(responses, {})) === null;
  });
});

test('a tunnel to etcd shows a quorum, even without read permission', { skip: isEtcdMissing }, async (t) => {
  const directory = temporaryDirectory(t);
  const nowhere = createServer((socket) => socket.destroy());
  const advertised = `http://127.0.0.1:${await listen(nowhere, 0)}`;
  t.after(() => close(nowhere));
  const addresses = (await freePorts(6)).map((port) => `127.0.0.1:${port}`);
  const members = ['a', 'b', 'c'].map((name, at) => ({
    name,
    client: addresses[at],
    peer: `http://${addresses[3 + at]}`,
  }));
  const [a, b, c] = members.map(({ name, client, peer }) =>
    new Subprocess(name).spawn('etcd', [
      ...['--name', name, '--data-dir', join(directory, name), '--logger', 'zap', '--unsafe-no-fsync'],
      ...['--listen-client-urls', `http://${client}`, '--advertise-client-urls', advertised],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
      ...['--initial-cluster', members.map((each) => `${each.name}=${each.peer}`).join()],
    ]),
  );
  await using _ = { [Symbol.asyncDispose]: async () => void (await Promise.all([a, b, c].map((each) => each.kill()))) };
  const tunnel = await tunnelTo(t, addresses[0]);
  await eventually(async () => (await runEtcdctl(tunnel, ['put', 'k', 'v'])).code === 0);
  await assertReportsQuorum(t, tunnel);
  for (const line of ['user add root:secret', 'user grant-role root root', 'user add ann:secret', 'auth enable'])
    await etcdctl(tunnel, ...line.split(' '));
  await assertReportsQuorum(t, tunnel, ...ANN);
  await assertReportsQuorum(t, tunnel);
  await etcdctl(tunnel, '--user', 'root:secret', 'auth', 'disable');
  await Promise.all([b.kill(), c.kill()]);
  await assertSeesNoQuorum(t, tunnel);
});
