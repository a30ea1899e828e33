// Needs its own process: it replaces `dns.lookup`.
/** Clients that reach three members only through a TCP load balancer. */
import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { NameServer } from '../../support/name-server.ts';
import { TestCluster, type TestNode } from '../../support/servers/cluster.ts';
import { httpGet } from '../../support/servers/http-get.ts';
import { Link } from '../../support/servers/link.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';
import { PROTOCOLS, portOf, Service } from './service.fixture.ts';

const LOCK_TTL_MS = 10_000;
/** The time that the balancer's health checks take to drop a member. */
const DROP_MS = 3_000;

let cluster: TestCluster;
before(async () => {
  cluster = await TestCluster.start();
});
after(() => cluster.close());

function untilReady(node: TestNode): Promise<boolean> {
  return eventually(async () => (await httpGet(portOf(node), '/readyz')).startsWith('200'));
}

function isolate(t: TestContext, node: TestNode): void {
  cluster.isolate(node);
  t.after(async () => {
    cluster.rejoin(node);
    await untilReady(node);
  });
}

async function survivesCutOff(t: TestContext, { recoveryMs, connectTo }, cutOff: TestNode, login = {}): Promise<void> {
  const others = cluster.nodes.filter((node) => node !== cutOff);
  let target = cutOff;
  await using balancer = await Link.open(() => portOf(target));
  const endpoints = others.map(({ client }) => client);
  await using direct = connect(endpoints, { ...login, discover: false, timeoutMs: PATIENCE_MS });
  await using store = connectTo([balancer.address], login);
  const service = await Service.start(store, direct);
  const lock = await store.lock('lock');
  await setTimeout(LOCK_TTL_MS / 3 - 300); // the worst moment: just before a renewal
  isolate(t, cutOff);
  const dropped = setTimeout(DROP_MS).then(() => (target = others[0]));
  await Promise.all([service.assertRecovers(t, recoveryMs), dropped, setTimeout(LOCK_TTL_MS)]);
  assert.equal(lock.signal.aborted, false);
  await lock.release();
  await eventually(() => balancer.openConnections <= 2, 'the old connections to close');
}

for (const way of PROTOCOLS) {
  const { protocol, connectTo } = way;
  for (const role of ['follower', 'leader']) {
    test(`over ${protocol}, a client fails over from a partitioned ${role}, and keeps its lock`, async (t) => {
      await survivesCutOff(t, way, await cluster[role]());
    });
  }

  test(`over ${protocol}, fifty clients make few connections and DNS lookups while the quorum is lost`, async (t) => {
    const [CLIENTS, OUTAGE_MS] = [50, 30_000];
    const names = new NameServer(t);
    let turn = 0;
    await using balancer = await Link.open(() => portOf(cluster.nodes[turn++ % 3]));
    await using stack = new AsyncDisposableStack();
    const relays = await Promise.all(cluster.nodes.map(async (node) => stack.use(await Link.open(portOf(node)))));
    const start = async (endpoints: string[]) => {
      const store = stack.use(connectTo(endpoints, { timeoutMs: PATIENCE_MS }));
      const { revision } = await store.put('key', '');
      const changes = store.watch('key', { revision })[Symbol.asyncIterator]();
      await changes.next();
      void Array.fromAsync({ [Symbol.asyncIterator]: () => changes }).catch(() => {});
      return store;
    };
    const stores = [];
    while (stores.length < CLIENTS) stores.push(await start([`balancer.test:${balancer.port}`]));
    for (let count = 0; count < 10; count += 1) await start(relays.map(({ address }) => address));
    const relayed = () => relays.reduce((sum, { accepted }) => sum + accepted, 0);
    const first = { connections: balancer.accepted, lookups: names.lookups, relayed: relayed() };
    for (const node of cluster.nodes.slice(1)) cluster.isolate(node);
    try {
      await setTimeout(OUTAGE_MS);
      const connections = (balancer.accepted - first.connections) / CLIENTS;
      const lookups = (names.lookups - first.lookups) / CLIENTS;
      const direct = (relayed() - first.relayed) / 10;
      t.diagnostic(`for each client in ${OUTAGE_MS} ms: ${JSON.stringify({ connections, lookups, direct })}`);
      assert.ok(connections <= 15 && lookups <= 15);
      assert.ok(direct <= 5, 'a client that reaches all members stops dialling');
      assert.equal(names.concurrentMax, 1);
      await Promise.all(stores.map((store) => store.get('key', { consistency: 'stale' })));
    } finally {
      for (const node of cluster.nodes) cluster.rejoin(node);
      for (const node of cluster.nodes) await untilReady(node);
    }
  });
}

test('a watch fails over from a partitioned member, although the native connection is to another member', async (t) => {
  const [leader, cutOff] = [await cluster.leader(), await cluster.follower()];
  let target = leader;
  await using balancer = await Link.open(() => portOf(target));
  await using direct = connect(leader.client, { discover: false, timeoutMs: PATIENCE_MS });
  await using store = connect(balancer.address, { discover: false });
  await store.get('key');
  target = cutOff;
  const service = await Service.start(store, direct);
  isolate(t, cutOff);
  target = leader;
  await service.assertRecovers(t, 10_000);
});

test('a client with a password fails over from a partitioned member, and keeps its lock', async (t) => {
  const login = { user: 'root', password: 'secret' };
  const endpoints = ['--endpoints', cluster.endpoints.join()];
  for (const command of ['user add root', 'user grant root root', 'auth enable']) {
    const { code, stderr } = await runRecorded([...command.split(' '), ...endpoints], {
      input: async () => login.password,
    });
    assert.equal(code, 0, stderr);
  }
  await survivesCutOff(t, PROTOCOLS[0], cluster.nodes[0], login);
});
