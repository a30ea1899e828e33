/** Transports on real sockets and in real time. `src/runtimes/host/net/peer-link.test.ts` has the races. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { address } from '../../../src/exports/kernel.ts';
import { Transport, type TransportOptions } from '../../../src/runtimes/host/net/transport.ts';
import { CertificateAuthority } from '../../../src/store/admin/certificate-authority.ts';
import { loadSecurity } from '../../../src/store/server/security.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { Link } from '../../support/servers/link.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';
import { RELEASE_0_10 } from '../upgrades/released-data.ts';
import { assertOneCleanAttempt } from './attempts.ts';

const { checkout } = await unpackRelease(RELEASE_0_10.commit);
const released = await import(pathToFileURL(join(checkout, 'src/runtimes/host/net/transport.ts')).href);
const host = '127.0.0.1';

/** Starts a transport that others reach through a firewall. */
async function start(t: TestContext, node: string, options: Partial<TransportOptions> = {}, Kind = Transport) {
  const received: number[] = [];
  const events: string[] = [];
  const transport = new Kind({
    ...{ node, cluster: 'test', peers: new Map() },
    onMessage: (_to, _from, message) => received.push((message as { type: 'note'; number: number }).number),
    onLog: (_line, fields) => events.push(`${fields?.event}`),
    onDisconnected: () => events.push('disconnected'),
    ...options,
  });
  t.after(() => transport.close());
  const firewall = await Link.open((await transport.listen({ host, port: 0 })).port);
  t.after(() => firewall.close());
  let sent = 0;
  const send = (to: string, bytes = 0): number => {
    sent += 1;
    const note = { type: 'note', number: sent, bytes: new Uint8Array(bytes) };
    transport.send(address(to, 'p'), address(node, 'p'), note);
    transport.flush();
    return sent;
  };
  return { node, transport, firewall, port: firewall.port, received, events, send };
}

type Station = Awaited<ReturnType<typeof start>>;

async function connectAll(...stations: Station[]): Promise<void> {
  const peers = new Map(stations.map(({ node, port }) => [node, { host, port }]));
  for (const { transport } of stations) transport.setPeers(peers);
  for (const one of stations)
    for (const other of stations) if (one !== other) await eventually(() => one.transport.isConnected(other.node));
}

/** Sends in both directions until new messages arrive. Asserts that no message is duplicated or reordered. */
async function exchange(a: Station, b: Station): Promise<void> {
  const [fromA, fromB] = [a.send(b.node), b.send(a.node)];
  await eventually(() => {
    a.send(b.node);
    b.send(a.node);
    return (b.received.at(-1) ?? 0) >= fromA && (a.received.at(-1) ?? 0) >= fromB;
  });
  for (const { received } of [a, b]) assert(received.every((number, at) => at === 0 || number > received[at - 1]));
}

function losses(...stations: Station[]): string[] {
  return stations.flatMap(({ events }) => events.filter((event) => event === 'disconnected' || event === 'peerLost'));
}

/** Returns all events but the first connection. */
function laterEvents(...stations: Station[]): string[] {
  return stations.flatMap(({ events }) => events.toSpliced(events.indexOf('peerConnected'), 1));
}

async function forgetTwice(a: Station, b: Station): Promise<string[]> {
  await connectAll(a, b);
  for (let round = 0; round < 2; round += 1) {
    await exchange(a, b);
    for (const { firewall } of [a, b]) firewall.forget();
    await exchange(a, b);
  }
  return losses(a, b);
}

/**
 * Defines a test that fails if its scenario reports any event.
 * @param scenario  returns the unexpected events that occurred
 */
function check(title: string, scenario: (t: TestContext) => Promise<string[]>): void {
  it(title, (t) => assertOneCleanAttempt(t, () => scenario(t)));
}

describe('a connection between peers', { concurrency: true }, () => {
  check('a connection that a firewall silently drops is replaced, without a disconnect event', async (t) =>
    forgetTwice(await start(t, 'a'), await start(t, 'b')),
  );

  check('is replaced with TLS', async (t) => {
    const authority = await CertificateAuthority.open(temporaryDirectory(t));
    const files = { ca: authority.ca, ...(await authority.issue('member', [host], 1)) };
    return forgetTwice(await start(t, 'a', loadSecurity(files)), await start(t, 'b', loadSecurity(files)));
  });

  check('a dropped connection is replaced if the peer runs 0.10 and had accepted it', async (t) =>
    forgetTwice(await start(t, 'a'), await start(t, 'b', {}, released.Transport)),
  );

  check('a dropped connection is replaced if the peer runs 0.10 and had dialed it', async (t) =>
    forgetTwice(await start(t, 'a', {}, released.Transport), await start(t, 'b')),
  );

  check('a dropped connection is replaced while its messages are relayed, which ends the relaying', async (t) => {
    const [a, b, c] = await Promise.all([...'abc'].map((node) => start(t, node, { relays: true })));
    await connectAll(a, b, c);
    const { connections } = a.transport.metrics;
    b.firewall.forget(); // only a has dialed b
    await eventually(() => {
      a.send('b');
      return a.transport.metrics.connections > connections && !a.transport.isRelayed('b');
    });
    assert.equal(new Set(b.received).size, b.received.length);
    return [...losses(a, b, c), ...(a.events.includes('relayEnded') ? [] : ['no detour'])];
  });

  for (const first of ['both', 'a', 'b']) {
    check(
      `peers stay connected through an outage in which both redial, and ${first} can be reached first`,
      async (t) => {
        const [a, b] = [await start(t, 'a'), await start(t, 'b')];
        const [toA, toB] = [await Link.open(a.port), await Link.open(b.port)];
        t.after(() => Promise.all([toA.close(), toB.close()]));
        await connectAll({ ...a, port: toA.port }, { ...b, port: toB.port });
        for (const link of [toA, toB]) link.cut();
        await eventually(() => a.firewall.accepted >= 1 && b.firewall.accepted >= 2);
        if (first !== 'b') toA.heal();
        if (first !== 'a') toB.heal();
        await eventually(() => a.transport.metrics.connections > 1 && b.transport.metrics.connections > 1);
        const handshakes = (): number =>
          [a, b].reduce((sum, { transport: { metrics } }) => sum + metrics.connections + metrics.refusals, 0);
        const before = handshakes();
        for (const link of [toA, toB]) link.heal();
        if (first !== 'both') await eventually(() => handshakes() > before);
        await exchange(a, b);
        await exchange(a, b);
        return losses(a, b);
      },
    );
  }

  check('stays while it is idle', async (t) => {
    const [a, b] = [await start(t, 'a', { relays: true }), await start(t, 'b', { relays: true })];
    await connectAll(a, b);
    await setTimeout(20_000);
    return laterEvents(a, b);
  });

  check('a connection stays open while one message takes twelve seconds to arrive', async (t) => {
    const [a, b] = [await start(t, 'a', { relays: true }), await start(t, 'b', { relays: true })];
    await connectAll(a, b);
    b.firewall.bytesPerSecond = 250_000;
    const number = a.send('b', 3_000_000);
    await eventually(() => b.received.includes(number) || laterEvents(a, b).length > 0);
    return laterEvents(a, b);
  });
});
