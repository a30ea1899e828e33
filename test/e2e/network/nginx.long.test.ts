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
import { assertOneCleanAttempt } from './attempts.ts';
import { Service } from './service.fixture.ts';

const PATIENT = { timeoutMs: PATIENCE_MS };
/** nginx cuts a stream after this long without traffic. */
const QUIET_MS_MAX = 60_000;

async function connectThroughNginx(t: TestContext, endpoints: string[]): Promise<Store> {
  const address = `127.0.0.1:${await freePorts(1)}`;
  const nginx = await startNginx(
    temporaryDirectory(t),
    `listen ${address} http2; location / { grpc_pass grpc://members; }`,
    `upstream members { ${endpoints.map((endpoint) => `server ${endpoint};`).join(' ')} }`,
  );
  t.after(async () => {
    await nginx.kill();
    if (nginx.complaints !== '') t.diagnostic(`nginx's log ends with: ${nginx.complaints.slice(-2_000)}`);
  });
  return connect(address, PATIENT);
}

/** On a slow machine, a burst is partly shed or causes an election. Such writes are not executed, so a retry is safe. */
async function putUntilAdmitted(store: Store, key: string): Promise<void> {
  const ignoreRefusal = (error) => {
    if (!/^not executed.*(too many requests|no leader)/.test(error.message)) throw error;
  };
  await eventually(() => store.put(key, '').catch(ignoreRefusal));
}

/** The history is compacted all the time, so a watch that is cut cannot resume. */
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
    for (let watches = 0; watches < 300; watches += 1) count().catch(() => {}); // each ends with the store
    await eventually(() => delivered === 300);
    await (await Service.start(store, direct)).assertRecovers(t, 20_000);
    await setTimeout(10_000);
    await store.put('watched', '');
    await eventually(() => delivered === 600);
    assert.equal(lock.signal.aborted, false);
  });

  for (const width of [50, 3_500]) {
    it(`7,000 writes, ${width} at a time, succeed once each although connections are renewed`, async (t) => {
      await using store = await connectThroughNginx(t, cluster.endpoints);
      await assertOneCleanAttempt(t, async () => {
        const key = `written/${randomUUID()}`;
        const unknown: string[] = [];
        const onError = (error) => {
          // On a busy machine, a member's own timeout can pass. A burst can also last until a keepalive ping is due, at
          // which grpc-js drops a connection that nginx is draining.
          assert.match(error.message, /the leader did not respond before the timeout|Connection dropped/);
          unknown.push(error.message);
        };
        const write = async () => {
          for (let count = 0; count < 7_000 / width; count += 1) await putUntilAdmitted(store, key).catch(onError);
        };
        await Promise.all(Array.from({ length: width }, write));
        const { version } = await store.get(key);
        assert.ok(
          version <= 7_000 && version >= 7_000 - unknown.length,
          `${version} writes, ${unknown.length} unknown`,
        );
        return [...new Set(unknown.filter((message) => message.includes('Connection dropped')))];
      });
    });
  }

  describe('a quiet watch outlasts the timeout', { concurrency: true }, () => {
    it('on Coterie', (t) => keepsQuietWatch(t, cluster.endpoints));

    it('on etcd', { skip: isEtcdMissing }, async (t) => {
      const etcd = await Etcd.start();
      t.after(() => etcd.stop());
      await keepsQuietWatch(t, [etcd.address]);
    });
  });
});
