import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { connect, type Store } from '../../../src/exports/coterie.ts';
import type { Codec, Method } from '../../../src/store/api/codec.ts';
import {
  CampaignRequest,
  electionService,
  LeaderRequest,
  ProclaimRequest,
  ResignRequest,
} from '../../../src/store/api/election_pb.ts';
import { LeaseGrantRequest, leaseService } from '../../../src/store/api/lease_pb.ts';
import { LockRequest, lockService, UnlockRequest } from '../../../src/store/api/lock_pb.ts';
import { storeInNamespace } from '../../../src/store/facade/namespaces/namespace.fixture.ts';
import { storeSuite } from '../../../src/store/facade/store.suite.ts';
import { embedded } from '../../../src/store/recipes/embedded.fixture.ts';
import { lockSuite } from '../../../src/store/recipes/lock/lock.suite.ts';
import { queueSuite } from '../../../src/store/recipes/queue/queue.suite.ts';
import { recipesSuite } from '../../../src/store/recipes/recipes.suite.ts';
import { TestClient } from '../../../src/store/server/transport/grpc/test-client.fixture.ts';
import { coterie } from '../../support/command.ts';
import { MAIN } from '../../support/paths.ts';
import { sample } from '../../support/seeds.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { eventually, until } from '../../support/until.ts';
import { Instances } from '../instances/instances.ts';

const SUITES = [lockSuite, queueSuite, recipesSuite];
/** The suites to run on an embedded store here. The short tests already run all suites on an in-memory store. */
const EMBEDDED_SUITES = sample(SUITES, (suite) => suite === lockSuite);

for (const suite of EMBEDDED_SUITES) {
  suite('a store in this process', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'coterie-locks-'));
    return embedded(directory, () => rm(directory, { recursive: true }));
  });
}

interface Served {
  readonly addresses: readonly string[];
  /** Returns a new store for a test. Default: a client connected to the addresses. */
  readonly connect?: () => Store;
  stop(): Promise<void>;
}

const SERVERS: readonly { readonly name: string; readonly skip: string | false; start(): Promise<Served> }[] = [
  {
    name: 'three members',
    skip: false,
    start: async () => {
      const cluster = await TestCluster.start();
      return { addresses: cluster.nodes.map(({ client }) => client), stop: () => cluster.close() };
    },
  },
  {
    name: 'three instances of a service',
    skip: false,
    start: async () => {
      const instances = await Instances.start();
      const { addresses } = instances;
      return { addresses, connect: () => instances.connect(), stop: () => instances.stop() };
    },
  },
  {
    name: 'a real etcd',
    skip: isEtcdMissing,
    start: async () => {
      const etcd = await Etcd.start();
      return { addresses: [etcd.address], stop: () => etcd.stop() };
    },
  },
];

/**
 * The servers against which the CLI commands run. A sample is enough: the commands use only the client, which the
 * suites test against every server.
 */
const COMMAND_SERVERS = sample(
  SERVERS.map(({ name }) => name),
  (name) => name === 'three members',
);

for (const { name, skip, start } of SERVERS) {
  describe(name, { skip }, () => {
    let served: Served;
    let address: string;

    before(async () => {
      served = await start();
      address = served.addresses.at(-1) ?? '';
    });
    after(() => served.stop());

    const connectTo = (): Store => served.connect?.() ?? connect(served.addresses);
    // Instances differ from members only in how a client reaches them.
    const suites = sample(SUITES, (suite) => suite === lockSuite || name !== 'three instances of a service');
    for (const suite of suites) suite(name, async () => ({ connect: connectTo, tearDown: async () => {} }));
    storeSuite(name, async () => {
      const store = connectTo();
      await store.delete({ all: true });
      return { store, tearDown: () => store.close() };
    });
    if (name === 'a real etcd') storeSuite('a namespace', () => storeInNamespace(connectTo(), connectTo()));

    it('the Lock service serves clients that have no lock recipe of their own', async () => {
      using client = new TestClient(address);
      const [first, second] = [await leaseOf(client), await leaseOf(client)];
      const { key } = await client.call(lockService.lock, LockRequest.of({ name: bytes('l'), lease: first }));
      assert.equal(text(key), `l/${first.toString(16)}`);
      const again = await client.call(lockService.lock, LockRequest.of({ name: bytes('l'), lease: first }));
      assert.equal(text(again.key), text(key));
      const next = client.call(lockService.lock, LockRequest.of({ name: bytes('l'), lease: second }));
      await using store = connect(served.addresses);
      await eventually(async () => (await store.count({ prefix: 'l/' })) >= 2);
      await client.call(lockService.unlock, UnlockRequest.of({ key }));
      await client.call(lockService.unlock, UnlockRequest.of({ key }));
      assert.equal(text((await next).key), `l/${second.toString(16)}`);

      const impatient = new AbortController();
      const given = client.call(lockService.lock, LockRequest.of({ name: bytes('l'), lease: first }), impatient);
      await eventually(async () => (await store.count({ prefix: 'l/' })) >= 2);
      impatient.abort();
      await assert.rejects(given, { code: 1 });
      await eventually(async () => (await store.count({ prefix: 'l/' })) <= 1);

      const unleased = await client.call(lockService.lock, LockRequest.of({ name: bytes('m') }));
      assert.match(text(unleased.key), /^m\/[0-9a-f]+$/);
      const unknown = client.call(lockService.lock, LockRequest.of({ name: bytes('l'), lease: 77n }));
      await assert.rejects(unknown, { code: 2, details: 'etcdserver: requested lease not found' });
    });

    it('the Election service serves clients that have no election recipe of their own', async () => {
      using client = new TestClient(address);
      const call = <Q, S>(method: Method<Q, S>, codec: Codec<Q>, request: Partial<Q>): Promise<S> =>
        client.call(method, codec.of(request));
      const name = bytes('e');
      const seen: string[] = [];
      const { path, request, response } = electionService.observe;
      const observing = client.grpc.makeServerStreamRequest(
        path,
        (asked: LeaderRequest) => Buffer.from(request.encode(asked)),
        response.decode,
        LeaderRequest.of({ name }),
      );
      observing.on('data', ({ kv }) => seen.push(text(kv.value))).on('error', () => {});
      await assert.rejects(call(electionService.leader, LeaderRequest, { name }), {
        code: 2,
        details: 'election: no leader',
      });
      const lease = await leaseOf(client);
      const { leader } = await call(electionService.campaign, CampaignRequest, { name, lease, value: bytes('a') });
      assert.ok(leader !== null);
      assert.deepEqual([text(leader.name), text(leader.key), leader.lease], ['e', `e/${lease.toString(16)}`, lease]);
      await sees(seen, 'a');
      await call(electionService.proclaim, ProclaimRequest, { leader, value: bytes('b') });
      await sees(seen, 'b');
      assert.equal(text((await call(electionService.leader, LeaderRequest, { name })).kv?.value), 'b');
      await call(electionService.campaign, CampaignRequest, { name, lease, value: bytes('c') });
      await sees(seen, 'c');
      observing.cancel();
      assert.deepEqual(seen, ['a', 'b', 'c']);
      await call(electionService.resign, ResignRequest, { leader });
      await call(electionService.resign, ResignRequest, { leader });
      await assert.rejects(call(electionService.proclaim, ProclaimRequest, { leader }), {
        code: 2,
        details: 'election: not leader',
      });
      for (const [method, codec] of [
        [electionService.proclaim, ProclaimRequest],
        [electionService.resign, ResignRequest],
      ] as const) {
        const without = client.callRaw(method.path, codec.encode({ leader: null, value: bytes('') }));
        await assert.rejects(without, { code: 2, details: '"leader" field must be provided' });
      }
    });

    if (!COMMAND_SERVERS.includes(name)) return;

    it('coterie lock runs a command while it holds the lock, and exits with its exit code', async () => {
      const script = 'echo $COTERIE_LOCK_KEY; exit 7';
      const { code, stdout, stderr } = await coterie(lock('job', 'sh', '-c', script));
      assert.deepEqual({ code, stderr }, { code: 7, stderr: '' });
      assert.match(stdout, /^job\/[0-9a-f]+\n$/);
      await using store = connect(served.addresses);
      await using _held = await store.lock('job');
      const tried = await coterie(['lock', 'job', '--try', '--endpoints', address, '--', 'true']);
      assert.deepEqual(tried, {
        code: 1,
        stdout: '',
        stderr: "coterie: the lock 'job' is held by another client: omit --try to wait for it\n",
      });
      assert.equal((await coterie(lock('other', '/no/such/program'))).code, 1);
    });

    it('coterie lock terminates the command when the lock is lost', async () => {
      await using store = connect(served.addresses);
      const command = ['sh', '-c', 'echo up; exec sleep 60'];
      await using running = new Subprocess('running').spawn(process.execPath, [
        MAIN,
        'lock',
        'job',
        '--ttl',
        '6',
        '--endpoints',
        address,
        '--',
        ...command,
      ]);
      await running.printed(/^up\n$/);
      await store.delete({ prefix: 'job/' });
      assert.equal(await running.ended, 143);
    });

    it('coterie queue work runs a command for each job, and retries it on failure', async () => {
      const at = ['--endpoints', address];
      const script = 'echo "$COTERIE_JOB_ID $COTERIE_JOB_ATTEMPT $(cat)"; [ $COTERIE_JOB_ATTEMPT = 2 ]';
      await coterie(['queue', 'add', 'mail', '{"to":"ada"}', '--id', 'a', ...at]);
      await using working = new Subprocess('working').spawn(process.execPath, [
        MAIN,
        'queue',
        'work',
        'mail',
        ...at,
        '--',
        'sh',
        '-c',
        script,
      ]);
      await working.printed(/^a 1 \{"to":"ada"\}\na 2 \{"to":"ada"\}\n$/);
      const idle = 'waiting\t0\ndelayed\t0\nactive\t0\nfailed\t0\n';
      while ((await coterie(['queue', 'counts', 'mail', ...at])).stdout !== idle);
      assert.equal(await working.end('SIGINT'), 0);
    });

    it('coterie elect and etcdctl elect campaign in the same election', { skip: isEtcdMissing }, async () => {
      await using listening = new Subprocess('listening').spawn(process.execPath, [
        MAIN,
        'elect',
        'chair',
        '--listen',
        '--endpoints',
        address,
      ]);
      await listening.printed(/^\n$/);
      await using ours = new Subprocess('ours').spawn(process.execPath, [
        MAIN,
        'elect',
        'chair',
        '--value',
        'we',
        '--endpoints',
        address,
      ]);
      await ours.printed(/^chair\/[0-9a-f]+\twe\n$/);
      await listening.printed(/\twe\n$/);
      await using theirs = new Subprocess('theirs').spawn('etcdctl', [
        'elect',
        'chair',
        'they',
        '--endpoints',
        address,
      ]);
      assert.equal(await ours.end('SIGINT'), 0);
      await theirs.printed(/^chair\/[0-9a-f]+\nthey\n$/);
      await using watching = new Subprocess('watching').spawn('etcdctl', [
        'elect',
        '-l',
        'chair',
        '--endpoints',
        address,
      ]);
      await watching.printed(/^chair\/[0-9a-f]+\nthey\n$/);
      await listening.printed(/\tthey\n$/);
      await theirs.end('SIGINT');
      await listening.printed(/^\nchair\/[0-9a-f]+\twe\n(\n)?chair\/[0-9a-f]+\tthey\n\n$/);
      await watching.end('SIGINT');
      assert.equal(await listening.end('SIGINT'), 0);
    });

    it("etcdctl lock and Coterie's lock exclude each other", { skip: isEtcdMissing }, async () => {
      await using store = connect(served.addresses);
      await using theirs = new Subprocess('theirs').spawn('etcdctl', ['lock', 'shared', '--endpoints', address]);
      await theirs.printed(/^shared\/[0-9a-f]+\n\n$/);
      const data = ['shared/1', 'shared/2', 'shared/3'];
      for (const key of data) await store.put(key, 'created between the waiters');
      assert.equal(await store.lock('shared', { ifAvailable: true }), null);
      const ours = store.lock('shared');
      await theirs.end('SIGINT');
      await using _held = await ours;
      // etcdctl would wait for the data keys too.
      for (const key of data) await store.delete(key);
      await using next = new Subprocess('next').spawn('etcdctl', [
        'lock',
        'shared',
        '--endpoints',
        address,
        'echo',
        'mine',
      ]);
      await eventually(async () => (await store.count({ prefix: 'shared/' })) >= 2);
      await _held.release();
      await next.printed(/^mine\n$/);
    });

    function lock(name: string, ...command: readonly string[]): string[] {
      return ['lock', name, '--endpoints', address, '--', ...command];
    }
  });
}

async function leaseOf(client: TestClient): Promise<bigint> {
  return (await client.call(leaseService.leaseGrant, LeaseGrantRequest.of({ ttlSeconds: 60 }))).id;
}

async function sees(seen: readonly string[], value: string): Promise<void> {
  await until(
    () => seen.at(-1) === value || undefined,
    () => `the observer saw ${seen}, and not ${value}`,
  );
}

function bytes(text: string): Uint8Array {
  return Buffer.from(text);
}

function text(bytes: Uint8Array | undefined): string {
  return Buffer.from(bytes ?? []).toString();
}
