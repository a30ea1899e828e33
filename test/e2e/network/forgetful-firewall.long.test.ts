/** Real members, each of which its peers reach through a firewall. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { freePorts } from '../../support/ports.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { Link } from '../../support/servers/link.ts';
import { Load } from '../../support/servers/load.ts';
import { suspend } from '../../support/suspend.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';
import { RELEASE_0_10 } from '../upgrades/released-data.ts';
import { assertOneCleanAttempt } from './attempts.ts';

/** @param released  the member that runs 0.10 */
async function startCluster(t: TestContext, released?: string) {
  const nodes: TestNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  const directory = temporaryDirectory(t);
  const [peerPorts, clientPorts] = [await freePorts(3), await freePorts(3)];
  const firewalls = await Promise.all(peerPorts.map((port) => Link.open(port)));
  t.after(() => Promise.all(firewalls.map((firewall) => firewall.close())));
  const cluster = [...'abc'].map((name, at) => `${name}=127.0.0.1:${firewalls[at].port}`).join();
  const endpoints = clientPorts.map((port) => `127.0.0.1:${port}`);
  for (const [at, name] of [...'abc'].entries()) {
    const flags = ['--peer', `127.0.0.1:${peerPorts[at]}`, '--cluster', cluster];
    const node = new TestNode({ name, client: endpoints[at], calls: 0 }, join(directory, name), flags);
    if (name === released) node.program = (await unpackRelease(RELEASE_0_10.commit)).main;
    nodes.push(node);
  }
  await Promise.all(nodes.map((node) => node.start()));
  for (const node of nodes)
    await eventually(async () => {
      const status = await node.status();
      return status?.leader && status.members.every(({ reachability }) => reachability === 'reachable');
    });
  /** Marks the current end of the members' logs. Returns a function that searches the later lines for a pattern. */
  const markLogs = () => {
    const lengths = nodes.map(({ complaints }) => complaints.length);
    return (pattern: string): string[] =>
      nodes.flatMap(({ complaints }, at) => complaints.slice(lengths[at]).match(new RegExp(pattern, 'g')) ?? []);
  };
  return { nodes, firewalls, endpoints, markLogs };
}

const PEER_LOST = 'no connection to node.*';

for (const released of [undefined, 'a', 'c']) {
  const members = released === undefined ? '' : `, while ${released} runs 0.10`;
  test(`a lock with the default TTL survives when firewalls silently drop all connections${members}`, async (t) => {
    const { firewalls, endpoints, markLogs } = await startCluster(t, released);
    await using store = connect(endpoints, { timeoutMs: PATIENCE_MS });
    await using load = new Load(endpoints, 4);
    await assertOneCleanAttempt(t, async () => {
      await load.progress(50);
      const logged = markLogs();
      await using lock = await store.lock('lock');
      for (const firewall of firewalls) firewall.forget();
      const startMs = performance.now();
      await store.put('key', 'value');
      t.diagnostic(`writes stopped for ${Math.round(performance.now() - startMs)} ms`);
      // longer than the lock's TTL and the connection timeout
      await setTimeout(11_000 - Math.min(11_000, performance.now() - startMs));
      return [...(lock.signal.aborted ? ['the lock was lost'] : []), ...logged(PEER_LOST)];
    });
    await load.stop();
    await load.verify(endpoints);
  });
}

test('a member that pauses for five seconds loses no peer and no write, and does not blame its peers', async (t) => {
  const { nodes, endpoints, markLogs } = await startCluster(t);
  await using load = new Load(endpoints, 4);
  for (const node of nodes) {
    await assertOneCleanAttempt(t, async () => {
      await load.progress(50);
      const logged = markLogs();
      await suspend(node.pid);
      await setTimeout(5_000);
      node.resume();
      await using store = connect(node.client, { timeoutMs: PATIENCE_MS, discover: false });
      await store.put('key', 'value');
      return logged(`${PEER_LOST}|nothing received from node "[^${node.name}]"`);
    });
  }
  await load.stop();
  await load.verify(endpoints);
});

test('an idle sharded store opens no connections, and replaces dropped ones before the next request', async (t) => {
  const { firewalls, endpoints, markLogs } = await startCluster(t);
  const grown = await runRecorded(['shards', 'grow', '--partitions', '4', `--endpoints=${endpoints}`]);
  assert.equal(grown.code, 0, grown.stderr);
  await assertOneCleanAttempt(t, async () => {
    const logged = markLogs();
    await setTimeout(15_000);
    return logged('second connection|connected to node');
  });
  await assertOneCleanAttempt(t, async () => {
    const logged = markLogs();
    for (const firewall of firewalls) firewall.forget();
    await eventually(() => logged('connected to node').length >= 6);
    return logged(PEER_LOST);
  });
  await using store = connect(endpoints, { timeoutMs: PATIENCE_MS });
  for (const key of 'abcdefgh') await store.put(key, 'value');
});
