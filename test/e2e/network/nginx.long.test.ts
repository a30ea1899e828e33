/** Clients that reach three members through nginx's gRPC proxy. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it, type TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect, type Store } from '../../../src/exports/coterie.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';
import { startNginx } from '../../support/servers/nginx.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithout } from '../../support/tools.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';
import { assertCountsThroughKills } from './counters.fixture.ts';
import { Service } from './service.fixture.ts';

const PATIENT = { timeoutMs: PATIENCE_MS };
/** nginx cuts a stream after this long without traffic. */
const QUIET_MS_MAX = 60_000;
/** By default, nginx renews a connection after 1,000 requests. */
const RARE_RENEWALS = 'keepalive_requests 1000000000; keepalive_time 1d;';
const FREQUENT_RENEWALS = 'keepalive_requests 50;';

async function connectThroughNginx(t: TestContext, endpoints: string[], settings = ''): Promise<Store> {
  const address = `127.0.0.1:${await freePorts(1)}`;
  const nginx = await startNginx(
    temporaryDirectory(t),
    `listen ${address} http2; location / { grpc_pass grpc://members; }`,
    `${settings} upstream members { ${endpoints.map((endpoint) => `server ${endpoint} fail_timeout=1s;`).join(' ')} }`,
  );
  t.after(async () => {
    await nginx.kill();
    if (nginx.complaints !== '') t.diagnostic(`nginx's log ends with: ${nginx.complaints.slice(-2_000)}`);
  });
  return connect(address, PATIENT);
}

/**
 * Retries a put until it is admitted. On a slow machine, a burst is partly shed or causes an election. Such writes are
 * not executed, so a retry is safe.
 */
async function putUntilAdmitted(store: Store, key: string): Promise<void> {
  const ignoreRefusal = (error) => {
    if (!/^not executed.*(too many requests|no leader)/.test(error.message)) throw error;
  };
  await eventually(() => store.put(key, '').catch(ignoreRefusal));
}

/**
 * Checks that an idle watch survives nginx's timeout. The history is compacted continuously, so a disconnected watch
 * could not resume.
 */
async function keepsQuietWatch(t: TestContext, endpoints: string[]): Promise<void> {
  await using direct = connect(endpoints, PATIENT);
  await using store = await connectThroughNginx(t, endpoints);
  const { revision } = await direct.put('quiet', 'first');
  const changes = store.watch('quiet', { revision })[Symbol.asyncIterator]();
  await changes.next();
  const next = changes.next();
  next.catch(() => {}); // awaited below
  for (const endMs = Date.now() + QUIET_MS_MAX + 5_000; Date.now() < endMs; await setTimeout(500)) {
    await direct.put('busy', '');
    await direct.compact((await direct.put('busy', '')).revision);
  }
  await direct.put('quiet', 'second');
  assert.equal((await next).value.kv.valueText, 'second');
}

describe("behind nginx's gRPC proxy", { skip: skipWithout('nginx') }, () => {
  let cluster: TestCluster;
  before(async () => {
    cluster = await TestCluster.start();
  });
  after(() => cluster.close());

  it('300 watches block no call, worker or lease', async (t) => {
    await using direct = connect(cluster.endpoints, PATIENT);
    await using store = await connectThroughNginx(t, cluster.endpoints);
    const lock = await store.lock('lock');
    const { revision } = await store.put('watched', '');
    let delivered = 0;
    const count = async () => {
      for await (const _ of store.watch('watched', { revision })) delivered += 1;
    };
    for (let watches = 0; watches < 300; watches += 1) count().catch(() => {}); // each watch ends when the store closes
    await eventually(() => delivered === 300);
    await (await Service.start(store, direct)).assertRecovers(t, 20_000);
    await setTimeout(10_000);
    await store.put('watched', '');
    await eventually(() => delivered === 600);
    assert.equal(lock.signal.aborted, false);
  });

  for (const [settings, width] of ['', RARE_RENEWALS].flatMap((each) => [50, 3_500].map((width) => [each, width]))) {
    it(`7,000 writes, ${width} at a time, run at most once each with ${settings || 'the defaults'}`, async (t) => {
      await using store = await connectThroughNginx(t, cluster.endpoints, settings);
      const key = `written/${randomUUID()}`;
      const unknown: string[] = [];
      const onError = (error) => {
        assert.equal(error.code, 'unknownOutcome', error.message);
        // Without connection renewals, the only possible error is a member's own timeout on a busy machine.
        if (settings === RARE_RENEWALS) assert.match(error.message, /the leader did not respond before the timeout/);
        unknown.push(error.message);
      };
      const write = async () => {
        for (let count = 0; count < 7_000 / width; count += 1) await putUntilAdmitted(store, key).catch(onError);
      };
      await Promise.all(Array.from({ length: width }, write));
      const { version } = await store.get(key);
      const counts = `${version} writes, ${unknown.length} unknown`;
      t.diagnostic(counts);
      assert.ok(version <= 7_000 && version >= 7_000 - unknown.length, counts);
    });
  }

  it("locks, leases and reads survive nginx's connection renewals", async (t) => {
    await using store = await connectThroughNginx(t, cluster.endpoints, FREQUENT_RENEWALS);
    const use = async (_, user: number) => {
      for (let round = 0; round < 20; round += 1) {
        // The next round would wait for the TTL of a lock that was not released.
        await using _lock = await store.lock(`locks/${user % 10}`, {
          ttlSeconds: 600,
          signal: AbortSignal.timeout(PATIENCE_MS),
        });
        await using _lease = await store.lease(600);
        await store.get('key');
      }
    };
    await Promise.all(Array.from({ length: 20 }, use));
  });

  it('workers commit each job once although connections are renewed', async (t) => {
    const JOBS = 500;
    await using direct = connect(cluster.endpoints, PATIENT);
    await using store = await connectThroughNginx(t, cluster.endpoints, FREQUENT_RENEWALS);
    const name = randomUUID();
    await direct.queue(name).addMany(Array.from({ length: JOBS }, (_, value) => ({ value })));
    let runs = 0;
    const handle = async (job) => {
      runs += 1;
      await job.transact(async (tx) => tx.put(`${name}/${job.value}`, ''));
    };
    for (let workers = 0; workers < 4; workers += 1) store.queue(name).work(handle, { concurrency: 5, onError() {} });
    const committed = () => Array.fromAsync(direct.range({ prefix: `${name}/` }));
    await eventually(async () => (await committed()).length === JOBS);
    t.diagnostic(`${runs} runs`);
    assert.ok((await committed()).every(({ version }) => version === 1));
  });

  it('no increment runs twice while members are killed and connections are renewed', async (t) => {
    await using store = await connectThroughNginx(t, cluster.endpoints);
    await assertCountsThroughKills(t, cluster, store);
  });

  describe("an idle watch survives nginx's idle timeout", { concurrency: true }, () => {
    it("an idle watch on Coterie survives nginx's idle timeout", (t) => keepsQuietWatch(t, cluster.endpoints));

    it("an idle watch on etcd survives nginx's idle timeout", { skip: isEtcdMissing }, async (t) => {
      const etcd = await Etcd.start();
      t.after(() => etcd.stop());
      await keepsQuietWatch(t, [etcd.address]);
    });
  });
});
