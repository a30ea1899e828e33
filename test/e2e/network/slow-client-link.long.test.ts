import assert from 'node:assert/strict';
import { createServer, connect as dial } from 'node:net';
import { describe, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { Link } from '../../../bench/regions/link.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { WatchCreate } from '../../../src/store/api/watch_pb.ts';
import { connectBackend } from '../../../src/store/client/connection.ts';
import { BackedStore } from '../../../src/store/facade/backed-store.ts';
import { put } from '../../../src/store/machine/requests.ts';
import { LONG_TIMEOUT, serveMember } from '../../../src/store/server/served.fixture.ts';
import { listen } from '../../support/ports.ts';

const VALUE = new Uint8Array(1_000_000);

/** Starts a member that has `VALUE`, with two addresses behind one link whose round trip is 220 ms. */
async function distantMember(t, { megabitsPerSecond = 25, connectMs = 0 }) {
  const served = await serveMember();
  await served.member.call(put(Buffer.from('key'), VALUE), LONG_TIMEOUT);
  const [up, down] = [new Link(110, megabitsPerSecond), new Link(110, megabitsPerSecond)];
  const clients = [];
  const relay = async (client) => {
    clients.push(client.on('error', () => {}));
    await setTimeout(connectMs);
    const member = dial(served.port, '127.0.0.1').on('error', () => {});
    await Promise.all([up.carry(client, member), down.carry(member, client)]);
  };
  const proxies = [createServer(relay), createServer(relay)];
  t.after(() => {
    for (const proxy of proxies) proxy.close();
    for (const client of clients) client.destroy();
    return served[Symbol.asyncDispose]();
  });
  const addresses = await Promise.all(proxies.map(async (proxy) => `127.0.0.1:${await listen(proxy, 0)}`));
  return { addresses, clients };
}

describe('a client on a slow link', { concurrency: true }, () => {
  it('a client waits for a slow gRPC connection for as long as its timeout allows', async (t) => {
    const { addresses } = await distantMember(t, { connectMs: 5_000 });
    await using store = new BackedStore(connectBackend(addresses, LONG_TIMEOUT));
    await using hasty = new BackedStore(connectBackend(addresses, { timeoutMs: 300 }));
    await Promise.all([store.put('other', ''), assert.rejects(hasty.put('other', ''), { code: 'unavailable' })]);
  });

  it('a client does not abandon gRPC reads whose responses are still arriving', async (t) => {
    const { addresses } = await distantMember(t, { megabitsPerSecond: 8 });
    await using store = new BackedStore(connectBackend(addresses, LONG_TIMEOUT));
    const found = await Promise.all(Array.from({ length: 5 }, () => store.get('key')));
    assert(found.every(({ value }) => value.length === VALUE.length));
  });

  it('a client keeps a gRPC connection whose ping is queued behind large writes', async (t) => {
    const { addresses } = await distantMember(t, { megabitsPerSecond: 2 });
    await using store = new BackedStore(connectBackend(addresses, LONG_TIMEOUT));
    await Promise.all(Array.from({ length: 4 }, () => store.put('key', VALUE)));
  });

  it('a client on a slow link still ends a watch whose member stops responding', async (t) => {
    const { addresses, clients } = await distantMember(t, {});
    const backend = connectBackend([addresses[0]], LONG_TIMEOUT);
    t.after(() => backend.close());
    await backend.status(undefined);
    const watch = backend.watch(WatchCreate.of({ key: Buffer.from('key') }), AbortSignal.timeout(60_000));
    await watch.next();
    for (const client of clients) client.cork();
    await assert.rejects(watch.next(), { code: 'unavailable' });
  });

  it('a client keeps a native connection on which one frame of replies takes several seconds', async (t) => {
    const { addresses, clients } = await distantMember(t, { megabitsPerSecond: 0.3 });
    await using store = connect(addresses[0], LONG_TIMEOUT);
    await store.put('small', new Uint8Array(10_000));
    const connections = clients.length;
    await Promise.all(Array.from({ length: 20 }, () => store.get('small')));
    assert.equal(clients.length, connections);
  });
});
