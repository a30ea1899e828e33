import assert from 'node:assert/strict';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connect, open, type Store } from '../../../src/exports/coterie.ts';
import { Members } from '../../../src/store/client/members.ts';
import { freePorts } from '../../support/ports.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { Instances } from './instances.ts';

const WRITE_EVERY_MS = 10;
const PROGRAM = fileURLToPath(new URL('../../support/servers/instance.ts', import.meta.url));

/** One process of a service, which a test can restart any number of times. */
class Instance extends Subprocess {
  readonly directory: string;
  readonly #cluster: Readonly<Record<string, string>>;

  constructor(name: string, directory: string, cluster: Readonly<Record<string, string>>) {
    super(name);
    this.directory = directory;
    this.#cluster = cluster;
  }

  get address(): string {
    return this.#cluster[this.name] ?? '';
  }

  /** Starts the process, and resolves when its store is open. */
  async start(): Promise<void> {
    const options = JSON.stringify({ name: this.name, cluster: this.#cluster });
    await this.fork(PROGRAM, [this.directory, options]).ready();
  }

  told(expected: string): Promise<void> {
    return new Promise((resolve) => {
      this.child.on('message', (message) => {
        if (message === expected) resolve();
      });
    });
  }

  tell(message: object): void {
    this.child.send(message);
  }

  /** Makes the process close its store and exit by itself. */
  override stop(): Promise<number | null> {
    this.tell({});
    return this.ended;
  }

  /** Deletes the process's data, as in a new container. */
  empty(): Promise<void> {
    return rm(this.directory, { recursive: true });
  }
}

describe('the instances of a service', () => {
  const directory = temporaryDirectory();
  let instances: readonly Instance[];
  let store: Store;

  afterEach(async () => {
    await store.close();
    await Promise.all(instances.map((instance) => instance.kill()));
  });

  /** Creates the instances a, b and c without starting them, and a client for them. */
  async function service(name: string): Promise<readonly [Instance, Instance, Instance]> {
    const [a, b, c] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const cluster = { a: a ?? '', b: b ?? '', c: c ?? '' };
    const at = (member: string): Instance => new Instance(member, join(directory, name, member), cluster);
    const made = [at('a'), at('b'), at('c')] as const;
    instances = made;
    store = connect(Object.values(cluster), { timeoutMs: PATIENCE_MS });
    return made;
  }

  /**
   * Waits until the member list equals `expected`, in which `?` marks a learner. It polls because the responding member
   * may lag.
   */
  async function untilMembers(expected: string): Promise<void> {
    let found = '';
    const look = async () => {
      const { members } = await store.status();
      const names = members.map(({ name, learner }) => `${name}${learner ? '?' : ''}`);
      found = names.sort().join(' ');
      return found === expected || undefined;
    };
    await until(look, () => `the members are ${found}, and not ${expected}`);
  }

  it('blocking the main thread does not cost an instance its leadership', async () => {
    const all = await service('busy');
    await Promise.all(all.map((instance) => instance.start()));
    const keepsLead = async () => {
      const { leader, round } = await store.status();
      const leading = all.find(({ name }) => name === leader);
      if (leading === undefined) return undefined;
      let isDone = false;
      void leading.told('computed').then(() => {
        isDone = true;
      });
      leading.tell({ computeMs: 4_000 });
      for (let written = 0; !isDone; written += 1) {
        await store.put('meanwhile', String(written));
        await setTimeout(WRITE_EVERY_MS);
      }
      const status = await store.status();
      return (status.leader === leader && status.round === round) || undefined;
    };
    // A busy machine causes an election now and then. A computation that blocked the member would cause one every time.
    await until(keepsLead, () => 'every computation is followed by an election');
  });

  it('a deploy replaces the instances one by one, with empty disks, while clients write', async (t) => {
    const all = await service('deploy');
    await Promise.all(all.map((instance) => instance.start()));
    let isDone = false;
    const acknowledged = new Map<string, string>();
    const writing = (async () => {
      for (let written = 0; !isDone && !t.signal.aborted; written += 1) {
        const key = `k${written % 100}`;
        const value = String(written);
        await store.put(key, value).then(
          () => acknowledged.set(key, value),
          () => acknowledged.delete(key), // the write's outcome is unknown
        );
        await setTimeout(WRITE_EVERY_MS);
      }
    })();
    for (const instance of all) {
      await instance.stop();
      await instance.empty();
      await instance.start();
    }
    isDone = true;
    await writing;
    await untilMembers('a.2 b.2 c.2');
    for (const [key, value] of acknowledged) assert.equal((await store.get(key))?.valueText, value);
  });

  it('two instances that lose their disks at once wait for the data, and never start empty', async () => {
    const [a, b, c] = await service('two');
    await Promise.all([a.start(), b.start(), c.start()]);
    await store.put('key', 'value');
    await using alone = connect(c.address, { discover: false });
    await until(
      async () => (await alone.get('key', { consistency: 'stale' })) ?? undefined,
      () => 'c has not what the others have',
    );
    await Promise.all([a.kill(), b.kill()]);
    await rename(b.directory, `${b.directory}-kept`);
    await a.empty();
    const isGiven = a.start();
    const isGivenUp = assert.rejects(b.start(), /b ended with code \w+ before it served/);
    await until(
      () => ([a, b].every(({ complaints }) => /is waiting to join the cluster/.test(complaints)) ? true : undefined),
      () => `they do not say that they wait: ${a.complaints} ${b.complaints}`,
    );
    assert.equal((await alone.get('key', { consistency: 'stale' }))?.valueText, 'value');
    await b.kill();
    await rename(`${b.directory}-kept`, b.directory);
    await isGivenUp;
    await Promise.all([b.start(), isGiven]);
    assert.equal((await store.get('key'))?.valueText, 'value');
    await untilMembers('a.2 b c');
  });

  it('an existing single-process store becomes the first member, whichever instance has it', async () => {
    const [a, b, c] = await service('grown');
    {
      await using alone = await open(b.directory);
      await alone.put('before', 'all');
    }
    const others = [a.start(), c.start()];
    await b.start();
    await Promise.all(others);
    assert.equal((await store.get('before'))?.valueText, 'all');
    await untilMembers('a a.2 c'); // b keeps the default name "a" of its data, so a joins as "a.2"
  });

  it('an instance that cannot become a member reports the remedy', async () => {
    const [a, b, c] = await service('wrong');
    const cluster = { a: a.address, b: b.address, c: c.address };
    for (const { directory: own } of [a, b]) await (await open(own)).close();
    await a.start();
    await assert.rejects(open(b.directory, { name: 'b', cluster }), {
      name: 'MemberError',
      code: 'foreignCluster',
      message: /"\w" and "\w" have data from two different clusters\. Keep all data directories/,
    });
    await assert.rejects(open(join(directory, 'other'), { name: 'a', cluster }), {
      name: 'MemberError',
      code: 'portInUse',
    });
    await assert.rejects(open(b.directory, { name: 'd', cluster }), {
      code: 'invalidArgument',
      message: /name must be one of the names in "cluster" \(a, b, c\): got 'd'/,
    });
    await assert.rejects(open(a.directory, { name: 'c', cluster }), { name: 'InUseError', code: 'inUse' });
    await assert.rejects(open(':memory:', { name: 'c', cluster }), { code: 'invalidArgument' });
    const given = new AbortController();
    const waiting = open(join(directory, 'given-up'), {
      name: 'c',
      cluster: { c: c.address, d: b.address },
      signal: given.signal,
    });
    given.abort(new Error('enough'));
    await assert.rejects(waiting, { message: 'enough' });
  });
});

it('an instance whose member was removed reports that, and the remedy', async (t) => {
  const instances = await Instances.start();
  t.after(() => instances.stop());
  await using store = instances.connect();
  await using members = new Members(instances.addresses);
  const { id } = await members.find((await store.status()).name);
  const watching = assert.rejects(store.watch('k')[Symbol.asyncIterator]().next(), {
    code: 'closed',
    message: /the member in ".*" was replaced or removed: move ".*" aside and start again/,
  });
  await members.change('memberRemove', id);
  await watching;
  await assert.rejects(store.get('k'), { code: 'unavailable', message: /was replaced or removed/ });
});

it('a standalone server replaces the instances, and keeps their data', async (t) => {
  const instances = await Instances.start();
  const directory = await mkdtemp(join(tmpdir(), 'coterie-server-'));
  const [client, peer, calls = 0] = await freePorts(3);
  const flags = ['--join', instances.addresses[1] ?? '', '--peer', `127.0.0.1:${peer}`];
  const server = new TestNode({ name: 's', client: `127.0.0.1:${client}`, calls }, directory, flags);
  t.after(async () => {
    await server.kill();
    await instances.stop();
    await rm(directory, { recursive: true });
  });
  await using before = connect(instances.addresses);
  await before.put('key', 'value');
  await server.start();
  await using store = connect(server.client, { timeoutMs: PATIENCE_MS });
  await using members = new Members([server.client]);
  await until(
    async () => {
      const others = (await store.status()).members.filter(({ name }) => name !== 's');
      // Remove the instances one at a time. A removal is refused until the remaining members form a quorum.
      for (const { id } of others) await members.change('memberRemove', id).catch(() => {});
      return others.length === 0 || undefined;
    },
    () => 'the instances are still members',
  );
  assert.equal((await store.get('key'))?.valueText, 'value');
});
