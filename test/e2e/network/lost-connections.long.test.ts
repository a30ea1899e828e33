// Needs its own process: it replaces `dns.lookup`.
/** Clients that lose their connections to three healthy members because of DNS, an address change or a NAT. */
import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect, op, type Store } from '../../../src/exports/coterie.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { NameServer } from '../../support/name-server.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { Link } from '../../support/servers/link.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';
import { PROTOCOLS, portOf, Service } from './service.fixture.ts';

const SLOW_LOOKUP_MS = 5_000;

let cluster: TestCluster;
let direct: Store;
before(async () => {
  cluster = await TestCluster.start();
  direct = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
});
after(() => direct.close().then(() => cluster.close()));

/** Opens a relay to each member. */
async function relaysAt(t: TestContext, ports: number[], host = '127.0.0.1'): Promise<Link[]> {
  const relays = await Promise.all(ports.map((port, at) => Link.open(portOf(cluster.nodes[at]), { host, port })));
  t.after(() => Promise.all(relays.map((relay) => relay.close())));
  return relays;
}

const namesOf = (ports: number[]) => ports.map((port, at) => `member-${at}.test:${port}`);

for (const { protocol, recoveryMs, connectTo } of PROTOCOLS) {
  test(`over ${protocol}, a client connects and reconnects with slow DNS lookups`, async (t) => {
    const [names, ports] = [new NameServer(t), await freePorts(3)];
    const relays = await relaysAt(t, ports);
    names.delayMs = SLOW_LOOKUP_MS;
    await using store = connectTo(namesOf(ports));
    await store.get('key');
    const service = await Service.start(store, direct);
    for (const relay of relays) relay.reset();
    await service.assertRecovers(t, recoveryMs + 2 * SLOW_LOOKUP_MS);
    assert.equal(names.concurrentMax, 1);
  });

  for (const [oldAddress, leave] of [
    ['refuses connections', (relay: Link) => relay.close()],
    ['is silent', (relay: Link) => relay.cut()],
  ] as const) {
    test(`over ${protocol}, a client reaches members at their new address if the old one ${oldAddress}`, async (t) => {
      const [names, ports] = [new NameServer(t), await freePorts(3)];
      const relays = await relaysAt(t, ports);
      await relaysAt(t, ports, '127.0.0.2');
      await using store = connectTo(namesOf(ports));
      const service = await Service.start(store, direct);
      await Promise.all(relays.map(leave));
      await setTimeout(2_000); // the first lookups still find the old address
      names.address = '127.0.0.2';
      await service.assertRecovers(t, recoveryMs);
    });
  }

  for (const count of [1, 3]) {
    test(`over ${protocol}, a client of ${count} of the members recovers after a NAT drops its connections`, async (t) => {
      const relays = await relaysAt(t, await freePorts(count));
      await using store = connectTo(relays.map(({ address }) => address));
      const service = await Service.start(store, direct);
      for (const relay of relays) relay.forget();
      await service.assertRecovers(t, recoveryMs);
    });
  }
}

test('a large get succeeds after a NAT drops all connections, or only the idle gRPC connection', async (t) => {
  for (let key = 0; key < 12; key += 1) await direct.put(`large/${key}`, new Uint8Array(1_000_000));
  const [native, grpc] = await relaysAt(t, await freePorts(2));
  let target = native;
  await using nat = await Link.open(() => target.port);
  await using store = connect(nat.address, { discover: false, timeoutMs: 10_000 });
  const getLarge = async () => {
    const { results } = await store.commit({ success: [op.get({ prefix: 'large/' })] });
    assert.equal(results[0].kvs.length, 12);
  };
  await store.get('key');
  target = grpc;
  for (const forgets of [grpc, nat]) {
    await getLarge();
    assert.ok(grpc.accepted > 0, 'the response must come over gRPC');
    forgets.forget();
    await getLarge();
  }
  await eventually(() => nat.openConnections === 2, 'the forgotten connections to close');
});

test('a native client neither writes to nor watches another cluster that has taken the old address', async (t) => {
  const [names, [port]] = [new NameServer(t), await freePorts(1)];
  await using other = await serveMember();
  let target = portOf(cluster.nodes[0]);
  await using relay = await Link.open(() => target, { port });
  await relaysAt(t, [port], '127.0.0.2');
  await using store = connect(namesOf([port]), { discover: false });
  const service = await Service.start(store, direct);
  const { accepted } = relay;
  Object.assign(names, { address: '127.0.0.2', delayMs: 1_000 });
  target = other.port;
  relay.reset();
  await service.assertRecovers(t, 10_000 + 2 * names.delayMs);
  assert.equal(relay.accepted, accepted);
});
