/**
 * A user's program for releases 0.1 to 0.10, which keeps data in directories of its own. Usage: `CASE DIRECTORY`.
 * write.sh runs it on a release. It does not run on later ones, which have no staging and no six-argument `Replica`.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Host } from 'coterie/host';
import { address, decode, encode, Process } from 'coterie/kernel';
import { DEFAULT_LIMITS, DEFAULT_TIMING, membershipOf, Replica, SessionClient } from 'coterie/protocols';
import { RpcClient, RpcServer } from 'coterie/rpc';

const [name, root] = process.argv.slice(2);
const LOOPBACK = '127.0.0.1';

async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, LOOPBACK));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

async function start(node, cluster, definition, endpoints = new Map()) {
  const waiting = new Map();
  let lastId = 0;
  const host = await Host.open({
    node,
    cluster,
    directory: join(root, name, node),
    definition,
    segmentBytes: 64 * 1024,
    listen: endpoints.get(node) ?? null,
    peers: new Map([...endpoints].filter(([peer]) => peer !== node)),
    onOutput: (_process, output) => waiting.get(output.id)?.(output.reply),
    onFatal: assert.ifError,
  });
  const ask = (process, message) =>
    new Promise((resolve) => {
      lastId += 1;
      waiting.set(lastId, resolve);
      host.deliver(process, { ...message, id: lastId, timeoutMs: 60_000 });
    });
  return { ask, close: () => host.close() };
}

class Notes extends Process {
  constructor(storage) {
    super();
    this.storage = storage;
  }

  onMessage(_from, { type, id, records, isStaged }) {
    if (type === 'flushed') return this.output({ id });
    for (const record of records) this.persist(record);
    this.storage.set('set', encode(1));
    if (isStaged) {
      this.storage.stage('staged', encode(2));
      this.storage.adoptStage();
    }
    this.flush({ type: 'flushed', id });
  }
}

/** The cluster has the name of its node, as a store of one member has. */
async function notes(process, records, isStaged) {
  const host = await start('a', 'a', ({ storage }) => new Map([[process, new Notes(storage(process))]]));
  await host.ask(process, { type: 'write', records, isStaged });
  await host.close();
}

/** Appends each command to a list, so that a lost or repeated command shows. */
class List {
  constructor(storage) {
    this.storage = storage;
  }

  apply(command) {
    this.storage.set('list', encode([...this.read(), decode(command)]));
    return { length: this.read().length };
  }

  read() {
    const row = this.storage.get('list');
    return row === undefined ? [] : decode(row);
  }

  reload() {}
}

/** A replica that never receives a snapshot's rows, and flushes its storage while it waits for them. */
class Stalled extends Replica {
  onMessage(from, message) {
    if (message.type !== 'snapshotRows') super.onMessage(from, message);
    else super.onMessage(this.self, { type: 'settle' });
  }
}

/**
 * Of three members, `c` misses the later commands and needs a snapshot. The last command is only in the log. With
 * `crashesInSnapshot`, `c` comes back, and the program ends while `c` receives that snapshot.
 */
async function replicas(nodes, cluster, { items = ['first', 'x'.repeat(3_000), 'last'], crashesInSnapshot } = {}) {
  const ports = await freePorts(nodes.length);
  const endpoints = new Map(nodes.map((node, index) => [node, { host: LOOPBACK, port: ports[index] }]));
  const limits = { ...DEFAULT_LIMITS, flushBytes: 2_000, flushMs: 600_000, retainedBytes: 1 };
  const definition =
    (Class) =>
    ({ node, storage }) => {
      const rows = storage('replica');
      return new Map([
        ['replica', new Class(node, DEFAULT_TIMING, limits, membershipOf(nodes), rows, new List(rows))],
        ['client', new SessionClient({ node, replica: address(node, 'replica'), retryMs: 250 })],
      ]);
    };
  const hosts = await Promise.all(nodes.map((node) => start(node, cluster, definition(Replica), endpoints)));
  for (const item of items) {
    await hosts[0].ask('client', { type: 'call', body: encode(item) });
    for (const host of hosts) await host.ask('client', { type: 'query', query: null, consistency: 'linearizable' });
    await setTimeout(500);
    if (hosts.length === 3) await hosts.pop().close();
  }
  if (crashesInSnapshot) {
    await start('c', cluster, definition(Stalled), endpoints);
    await setTimeout(5_000);
    process.exit();
  }
  for (const host of hosts) await host.close();
}

const cases = {
  records: () => notes('replica', [{ note: 1 }, 'two'], false),
  rows: () => notes('notes', [], false),
  staged: () => notes('notes', [{ note: 1 }], true),
  one: () => replicas(['a'], 'test'),
  three: () => replicas(['a', 'b', 'c'], 'a,b,c'),
  // The next two cases are for 0.10. The second continues from a copy of the data that 0.1 wrote for the case `one`.
  crashed: () => replicas(['a', 'b', 'c'], 'a,b,c', { crashesInSnapshot: true }),
  upgraded: () => replicas(['a'], 'test', { items: ['y'.repeat(3_000), 'later'] }),
  async rpc() {
    const udp = { host: LOOPBACK, port: 0 };
    const server = await RpcServer.open({ directory: join(root, name, 'server'), services: [], listen: { udp } });
    const identity = { name: 'till', directory: join(root, name, 'till') };
    const client = await RpcClient.open({ server: server.endpoint('udp'), identity });
    await client.close();
    await server.close();
  },
};

await cases[name]();
