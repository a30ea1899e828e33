/** Opens the directories that `program.ts`, a user's own program, wrote on releases 0.1 and 0.10. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { Host } from '../../../src/exports/host.ts';
import { address, decode, encode, MAX_KEY, Process } from '../../../src/exports/kernel.ts';
import {
  DEFAULT_LIMITS,
  DEFAULT_TIMING,
  membershipOf,
  Replica,
  SessionClient,
} from '../../../src/exports/protocols.ts';
import { RpcClient, RpcServer } from '../../../src/exports/rpc.ts';
import { freePorts } from '../../support/ports.ts';
import { eventually } from '../../support/until.ts';
import { type Commit, unpack } from '../archives.ts';

const LOOPBACK = '127.0.0.1';
const RELEASES = [
  ['0.1', 'd0d8ec7'],
  ['0.10', '822f9756'],
] as const;
/** The list's items. The first two are in the flushed state, and the last is only in the log. */
const ITEMS = ['first', 'x'.repeat(3_000), 'last'];

async function unpackCase(t: TestContext, commit: Commit, name: string): Promise<string> {
  return join(await unpack(t, commit, 'host-data'), 'host-data', name);
}

async function start(root: string, node: string, cluster: string, definition, endpoints = new Map()) {
  const waiting = new Map();
  const failed = Promise.withResolvers();
  failed.promise.catch(() => {});
  const host = await Host.open({
    node,
    cluster,
    directory: join(root, node),
    definition,
    segmentBytes: 64 * 1024,
    listen: endpoints.get(node) ?? null,
    peers: new Map([...endpoints].filter(([peer]) => peer !== node)),
    onOutput: (_process, output) => waiting.get(output.id)?.(output.reply),
    onFatal: failed.reject,
  });
  const ask = (process: string, message: object) => {
    const { promise, resolve } = Promise.withResolvers();
    const id = waiting.size + 1;
    waiting.set(id, resolve);
    host.deliver(process, { ...message, id, timeoutMs: 60_000 });
    return Promise.race([promise, failed.promise]);
  };
  return { ask, [Symbol.asyncDispose]: () => host.close() };
}

class Notes extends Process {
  records = [];

  constructor(storage) {
    super();
    this.storage = storage;
  }

  onRecord(record) {
    this.records.push(record);
  }

  onMessage(_from, { id }) {
    const rows = [...this.storage.entries('', MAX_KEY)].map(([key, row]) => [key, decode(row)]);
    this.output({ id, reply: { records: this.records, rows } });
  }
}

/** The list state machine of `program.ts`, ported to the current `StateMachine` interface. */
class List {
  rows = 'unused/';
  derived = 'unused~/';

  constructor(storage, key = 'list') {
    this.storage = storage;
    this.key = key;
  }

  apply(command) {
    this.storage.set(this.key, encode([...this.read(), decode(command)]));
    return { outcome: Array.from(encode({ length: this.read().length })), messages: [] };
  }

  read() {
    const row = this.storage.get(this.key);
    return row === undefined ? [] : decode(row);
  }

  answer = (_command, outcome) => decode(Uint8Array.from(outcome));
  removedBelow = () => this.rows;
  takesRoom = () => true;
  wakeAtMs = () => Number.POSITIVE_INFINITY;
  wake = () => ({ messages: [] });
  due = () => [];
  consult = () => null;
  save = () => true;
  reload = () => true;
  lead() {}
  trim() {}
  derive() {}
}

class NeverFlushes extends Replica {
  onTimer(timer) {
    if (timer !== 'flush') super.onTimer(timer);
  }
}

/** Starts the group in `root`. `prepare` gets each replica's storage before the replica does. */
async function startGroup(root: string, { Class = Replica, key = 'list', prepare = (_storage) => {}, ...given } = {}) {
  const nodes = readdirSync(root).sort();
  const ports = await freePorts(nodes.length);
  const endpoints = new Map(nodes.map((node, index) => [node, { host: LOOPBACK, port: ports[index] }]));
  const limits = { ...DEFAULT_LIMITS, flushMs: 600_000, retainedBytes: 1, ...given };
  const replicas = [];
  const definition = (boot) => {
    const { node, life } = boot;
    const storage = boot.storage('replica');
    prepare(storage);
    const machine = new List(storage, key);
    const initial = membershipOf(nodes);
    replicas.push(new Class({ node, life, timing: DEFAULT_TIMING, limits, initial, storage, machine }));
    return new Map([
      ['replica', replicas.at(-1)],
      ['client', new SessionClient({ node, life, replica: address(node, 'replica'), retryMs: 250 })],
    ]);
  };
  const cluster = nodes.length === 1 ? 'test' : nodes.join(',');
  const hosts = await Promise.all(nodes.map((node) => start(root, node, cluster, definition, endpoints)));
  const read = (host) => host.ask('client', { type: 'query', query: null, consistency: 'linearizable' });
  return {
    replicas,
    append: (item: string) => hosts[0].ask('client', { type: 'call', body: encode(item) }),
    async assertHolds(items: readonly string[]) {
      for (const host of hosts) assert.deepEqual(await read(host), items);
    },
    async [Symbol.asyncDispose]() {
      for (const host of hosts) await host[Symbol.asyncDispose]();
    },
  };
}

/** Checks the group's state, adds to it, and checks it again after a restart. */
async function assertOpensWhole(root: string, items: readonly string[]): Promise<void> {
  {
    await using group = await startGroup(root);
    await group.assertHolds(items);
    assert.deepEqual(await group.append('more'), { length: items.length + 1 });
    for (const { learner } of group.replicas) assert.equal(learner.membership.cluster, '0000000000000001');
  }
  await using group = await startGroup(root);
  await group.assertHolds([...items, 'more']);
}

for (const [version, commit] of RELEASES) {
  describe(`directories that a user's program wrote on ${version}`, () => {
    for (const [name, title, process, records, row] of [
      [
        'records',
        'keep records and rows under the names that a store uses',
        'replica',
        [{ note: 1 }, 'two'],
        ['set', 1],
      ],
      ['rows', 'keep the rows of a process without records', 'notes', [], ['set', 1]],
      ['staged', 'keep the rows that a process staged and adopted', 'notes', [{ note: 1 }], ['staged', 2]],
    ] as const) {
      test(title, async (t) => {
        const root = await unpackCase(t, commit, name);
        await using host = await start(
          root,
          'a',
          'a',
          ({ storage }) => new Map([[process, new Notes(storage(process))]]),
        );
        assert.deepEqual(await host.ask(process, { type: 'read' }), { records, rows: [row] });
        assert.equal(existsSync(join(root, 'a/format-2/wal')), version === '0.1');
      });
    }

    test("an RpcServer and an RpcClient start on an old release's directories, and the client keeps its name", async (t) => {
      const root = await unpackCase(t, commit, 'rpc');
      const wal = join(root, 'till/wal');
      const namesIn = (file: string) => readFileSync(join(wal, file), 'latin1').match(/till.[\w-]{16}/g) ?? [];
      const names = () => new Set(readdirSync(wal).flatMap(namesIn));
      const before = names();
      assert.equal(before.size, 1);
      {
        const listen = { udp: { host: LOOPBACK, port: 0 } };
        await using server = await RpcServer.open({ directory: join(root, 'server'), services: [], listen });
        const identity = { name: 'till', directory: join(root, 'till') };
        await using _client = await RpcClient.open({ server: server.endpoint('udp'), identity });
      }
      assert.deepEqual(names(), before);
      for (const node of ['server', 'till'])
        assert.equal(existsSync(join(root, node, 'format-2/wal')), version === '0.1');
    });
  });

  describe(`migration of data from the six-argument Replica constructor of ${version}`, () => {
    test('a migrated replica keeps its flushed state and the tail of its log', async (t) => {
      await assertOpensWhole(await unpackCase(t, commit, 'one'), ITEMS);
    });

    test('a migrated replica sends its state to a lagging replica', async (t) => {
      const root = await unpackCase(t, commit, 'three');
      if (version === '0.1') {
        const { code, stderr } = await runRecorded(['migrate', ...readdirSync(root).map((node) => join(root, node))]);
        assert.equal(code, 0, stderr);
      }
      await assertOpensWhole(root, ITEMS);
    });

    test('a migrated replica keeps its sessions, and the stored replies for retries', async (t) => {
      /**
       * A replica that does not replay its log, because the log's tail would acknowledge and drop the reply stored in
       * the flushed state.
       */
      class Flushed extends Replica {
        onRecord(record) {
          super.onRecord(record.type === 'accepted' ? { type: 'promised', ballot: record.vote.ballot } : record);
        }
      }
      await using group = await startGroup(await unpackCase(t, commit, 'one'), { Class: Flushed });
      await group.assertHolds(ITEMS.slice(0, 2));
      const { sessions, machine } = group.replicas[0].learner;
      const retry = sessions.execute({ session: 1, sequence: 2, acknowledged: 1 }, 0, assert.fail);
      assert.deepEqual(machine.answer(null, retry.outcome), { length: 2 });
    });

    test('the migration is repeated after a crash before the first flush, but not after that flush', async (t) => {
      const root = await unpackCase(t, commit, 'one');
      {
        await using group = await startGroup(root, { Class: NeverFlushes });
        await group.append('unflushed');
      }
      const stored = [];
      const prepare = (storage) =>
        stored.push(Array.from(storage.entries('', MAX_KEY), ([key, row]) => [key, row.length]));
      for (let boot = 1; boot <= 3; boot += 1) {
        await using group = await startGroup(root, { prepare });
        await group.assertHolds([...ITEMS, 'unflushed']);
        await eventually(() => !group.replicas[0].learner.adopting);
      }
      assert.notDeepEqual(stored[0], stored[1]);
      assert.deepEqual(stored[1], stored[2]);
      assert.deepEqual(
        stored[1].map(([key]) => key).filter((key) => !key.startsWith('s/0')),
        ['list', 'p', 's'],
      );
    });

    test('a migrated replica loses no logged command to session limits, which the old release did not have', async (t) => {
      const root = await unpackCase(t, commit, 'one');
      {
        await using group = await startGroup(root, { Class: NeverFlushes });
        for (const item of ['one', 'two']) await group.append(item);
      }
      await using group = await startGroup(root, { outcomeBytesMax: 1 });
      await group.assertHolds([...ITEMS, 'one', 'two']);
    });

    for (const taken of ['r', 'rd']) {
      test(`the migration is refused while the state machine uses the reserved key "${taken}"`, async (t) => {
        const root = await unpackCase(t, commit, 'one');
        const move = (storage, from, to) => {
          storage.set(to, storage.get(from));
          storage.delete(from);
        };
        await assert.rejects(
          async () => {
            await using group = await startGroup(root, { prepare: (storage) => move(storage, 'list', taken) });
            await group.assertHolds(ITEMS);
          },
          new RegExp(`its state machine has the key "${taken}"`),
        );
        await using group = await startGroup(root, {
          key: 'moved',
          prepare: (storage) => move(storage, 'list', 'moved'),
        });
        await group.assertHolds(ITEMS);
      });
    }
  });
}

test('a migrated replica of 0.10 that crashed while receiving a snapshot gets a new snapshot', async (t) => {
  const root = await unpackCase(t, '822f9756', 'crashed');
  let marked = 0;
  {
    await using group = await startGroup(root, { prepare: (storage) => (marked += Number(!!storage.get('s/:r'))) });
    await group.assertHolds(ITEMS);
  }
  assert.equal(marked, 1);
  await assertOpensWhole(root, ITEMS);
});

test('a migrated replica that ran on 0.1 and then on 0.10 keeps the commands of both', async (t) => {
  await assertOpensWhole(await unpackCase(t, '822f9756', 'upgraded'), [...ITEMS, 'y'.repeat(3_000), 'later']);
});
