import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parseCluster } from '../../../src/cli/flags/host-port.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { Random } from '../../../src/exports/kernel.ts';
import { frameOf } from '../../../src/runtimes/host/net/frame.ts';
import { encodeGreeting, PROTOCOL } from '../../../src/runtimes/host/net/handshake.ts';
import { encodeMessageFrame } from '../../../src/runtimes/host/net/message-frame.ts';
import { startMember } from '../../../src/store/server/member/start-member.ts';
import { coterie, pasted } from '../../support/command.ts';
import { freePorts } from '../../support/ports.ts';
import { Program } from '../../support/program.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { Load } from '../../support/servers/load.ts';
import { until } from '../../support/until.ts';
import { untilVoters } from './voters.ts';

/**
 * Starts a, b and c as operators do, without test proxies between them, so that their addresses are the real ones.
 * @param started  the members that keep running. The others only help to bootstrap the cluster, and serve no clients
 */
async function threeMembers(
  t: TestContext,
  started = 'abc',
): Promise<{ directory: string; nodes: TestNode[]; peers: string[] }> {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-three-'));
  const ports = await freePorts(9);
  const peers = [0, 1, 2].map((index) => `127.0.0.1:${ports[index]}`);
  const cluster = peers.map((at, index) => `${'abc'[index]}=${at}`).join(',');
  const nodes = peers.map((_, index) => {
    const place = { name: 'abc'[index] ?? '', client: `127.0.0.1:${ports[3 + index]}`, calls: ports[6 + index] ?? 0 };
    return new TestNode(place, join(directory, place.name), ['--cluster', cluster]);
  });
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    await rm(directory, { recursive: true, force: true });
  });
  await Promise.all(nodes.filter(({ name }) => started.includes(name)).map((node) => node.start()));
  for (const { name } of nodes.filter(({ name }) => !started.includes(name))) {
    const founder = await startMember({ name, cluster: parseCluster(cluster), directory: join(directory, 'founder') });
    await until(
      () => founder.status().clusterId || undefined,
      () => 'the cluster is not founded',
    ).finally(() => founder.close());
  }
  return { directory, nodes, peers };
}

test('a member that lost its disk prints the command that replaces it', async (t) => {
  const { nodes, directory } = await threeMembers(t);
  const [a, b, c] = nodes;
  assert(a !== undefined && b !== undefined && c !== undefined);
  await using store = connect([a.client, c.client]);
  await store.put('key', 'value');
  await untilVoters(a.client, 'abc');
  await b.kill();
  await rm(b.directory, { recursive: true });
  await assert.rejects(b.start(), /before it served/);
  const [, command] = / On this machine, run: (.*)/.exec(await b.complaint(/ On this machine, run: /)) ?? [];
  const replacement = new Program('sh', ['-c', `exec ${pasted(command)}`]);
  t.after(() => replacement.kill());
  await replacement.during(untilVoters(c.client, 'ab.2c'));
  await using replaced = connect(b.client, { discover: false });
  assert.equal((await replaced.get('key'))?.valueText, 'value');
  assert.ok(existsSync(`${join(directory, 'b')}-2`));

  await coterie(['member', 'remove', 'b.2', '--endpoints', a.client]);
  await replacement.kill(); // the replacement holds b's ports until it has exited
  await assert.rejects(b.start(), / member "b" has stopped: it was removed from its cluster/);
});

test('a member that never published its client address is replaced at the same address', async (t) => {
  const { nodes, directory, peers } = await threeMembers(t, 'ac');
  const [a, b] = nodes;
  assert(a !== undefined && b !== undefined);
  const place = { name: 'd', client: b.client, calls: b.calls.port };
  const flags = ['--join', a.client, '--replace', 'b', '--peer', peers[1] ?? ''];
  const d = new TestNode(place, join(directory, 'd'), flags);
  nodes.push(d);
  await d.start();
  await untilVoters(a.client, 'acd');
});

test('a member restarts with its --join flag, although the member that the flag names is gone', async (t) => {
  const { nodes, directory, peers } = await threeMembers(t, 'ac');
  const [a, b, c] = nodes;
  assert(a !== undefined && b !== undefined && c !== undefined);
  const place = { name: 'd', client: b.client, calls: b.calls.port };
  const d = new TestNode(place, join(directory, 'd'), ['--join', a.client, '--replace', 'b', '--peer', peers[1] ?? '']);
  nodes.push(d);
  await d.start();
  await untilVoters(d.client, 'acd');
  await untilVoters(c.client, 'acd'); // until c knows of the promotion, it needs a for a quorum
  await Promise.all([a.kill(), d.kill()]);
  await d.start();
  await using store = connect(d.client, { timeoutMs: 30_000 });
  await store.put('key', 'value');
});

test('the last surviving member continues with all its data, and no member of the old cluster can rejoin', async (t) => {
  const { nodes, directory } = await threeMembers(t);
  const [a, b, c] = nodes;
  assert(a !== undefined && b !== undefined && c !== undefined);
  await using load = new Load([a.client, b.client, c.client], 8);
  await load.progress(100);
  const force = () => coterie(['member', 'force-new-cluster', c.directory]);
  await c.stop();
  assert.match((await force()).stderr, /"[ab]" of the same cluster is still running at/);
  await c.start();
  await load.progress(100);
  await load.stop();
  await load.verify([b.client]); // ensures that b has every write
  await until(
    async () => {
      const [one, other] = [await b.status(), await c.status()];
      return one !== null && one.revision === other?.revision ? true : undefined;
    },
    () => 'c does not receive what b has',
  );
  await Promise.all(nodes.map((node) => node.kill()));
  const forced = await force();
  assert.match(forced.stdout, /^c is the only member of a new cluster, at revision \d+; a and b cannot rejoin/);
  await c.start();
  await load.verify([c.client]);

  await Promise.all([a, b].map((lost) => assert.rejects(lost.start(), /removed from its cluster.*member salvage/)));
  const [client = 0, calls = 0, peer] = await freePorts(3);
  const place = { name: 'a', client: `127.0.0.1:${client}`, calls };
  const d = new TestNode(place, join(directory, 'new'), ['--peer', `127.0.0.1:${peer}`, '--join', c.client]);
  nodes.push(d);
  await d.start();
  await load.verify([d.client]);
  assert.ok(c.isRunning);
});

test('messages from non-members on the peer port crash no member and are ignored', async (t) => {
  const { nodes, peers } = await threeMembers(t);
  const [a] = nodes;
  assert(a !== undefined);
  await using store = connect(nodes.map(({ client }) => client));
  await store.put('key', 'value');
  const random = new Random('strangers');
  const message = { type: 'accept' };
  const accept = Buffer.concat(encodeMessageFrame({ to: 'replica', from: 'replica', message, walBatches: 0 }).parts);
  const names = { cluster: 'a,b,c', clusterId: (await store.status()).clusterId.toString(16) };
  const history = { starts: 1, incarnations: [{ name: 'mine', walBatches: 0 }] };
  for (const [index, at] of peers.entries()) {
    const to = 'abc'[index] ?? '';
    for (const from of ['stranger', 'a', 'b', 'c']) {
      const hello = { type: 'hello', protocol: PROTOCOL, ...names, from, to, history, lastSeen: null } as const;
      const noise = Buffer.from(Array.from({ length: 200 }, () => random.integer(256)));
      for (const bytes of [[frameOf(encodeGreeting(hello)), accept], [accept], [noise], [frameOf(noise)]]) {
        const socket = createConnection({ host: '127.0.0.1', port: Number(at.split(':')[1]) });
        socket.on('error', () => {}); // the connection is expected to be refused
        await once(socket, 'connect');
        socket.end(Buffer.concat(bytes));
        socket.resume();
        await once(socket, 'close');
      }
    }
  }
  assert.ok(nodes.every((node) => node.isRunning));
  await a.complaint(/refused a connection: node "stranger" is not a member of the cluster/);
  await store.put('key', 'another');
  assert.equal((await store.get('key'))?.valueText, 'another');
});
