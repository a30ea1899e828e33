/** TTLs behind proxies that prevent a client from detecting whether the store supports key deadlines. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../src/exports/coterie.ts';
import { deadlineOf } from '../../../src/store/api/deadline.ts';
import { NativeBackend } from '../../../src/store/client/backends/native.ts';
import { ANY_JSON } from '../../../src/store/recipes/collection/indexes/catalog.ts';
import { exportEntries } from '../../../src/store/recipes/collection/transfer/export.ts';
import { LONG_TIMEOUT, serveMember } from '../../../src/store/server/served.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { isEtcdMissing } from '../../support/servers/etcd.ts';
import { startNginx } from '../../support/servers/nginx.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithout } from '../../support/tools.ts';
import { eventually } from '../../support/until.ts';

const HOUR_MS = 3_600_000;
const TTL = { ttlMs: HOUR_MS };
const usersOf = (store) => store.collection('users/', ANY_JSON, { indexes: { team: { fields: ['team'] } } });

async function assertLastsAnHour(store, key) {
  const leftMs = 1_000 * (await store.secondsLeft((await store.get(key)).lease));
  assert.ok(leftMs > 0.9 * HOUR_MS && leftMs < 1.2 * HOUR_MS, `${key}: ${leftMs} ms`);
}

for (const status of [403, 404, 502])
  test(`a put with a TTL works if a proxy answers LeaseTimeToLive with ${status}`, {
    skip: skipWithout('nginx'),
  }, async (t) => {
    await using served = await serveMember();
    const address = `127.0.0.1:${await freePorts(1)}`;
    await using _nginx = await startNginx(
      temporaryDirectory(t),
      `listen ${address} http2;
       location /etcdserverpb.Lease/LeaseTimeToLive { return ${status}; }
       location / { grpc_pass grpc://${served.address}; }`,
    );
    await using store = connect(address, LONG_TIMEOUT);
    await using direct = connect(served.address, LONG_TIMEOUT);
    await Promise.all(['a', 'b'].map((key) => store.put(key, '', TTL)));
    await store.put('c', '', TTL);
    for (const key of ['a', 'b', 'c']) await assertLastsAnHour(direct, key);
  });

test("etcd's gRPC proxy hides support for key deadlines, so its clients use leases for TTLs", {
  skip: isEtcdMissing,
}, async (t) => {
  await using served = await serveMember();
  const address = `127.0.0.1:${await freePorts(1)}`;
  const flags = [`--endpoints=${served.address}`, `--listen-addr=${address}`, `--advertise-client-url=${address}`];
  const options = { stdio: 'ignore', cwd: temporaryDirectory(t) };
  await using _proxy = new Subprocess('etcd').spawn('etcd', ['grpc-proxy', 'start', ...flags], options);
  await using store = connect(address, LONG_TIMEOUT);
  await using direct = connect(served.address, LONG_TIMEOUT);
  await eventually(() => store.put('ready', '').catch(() => false));

  await usersOf(direct).put('ada', { team: 'red' }, TTL);
  await usersOf(store).put('bob', { team: 'red' }, TTL);
  assert.equal(await usersOf(store).updateMany({ all: true }, () => ({ team: 'blue' })), 2);
  const [ada, bob] = await direct.getMany(['users/ada', 'users/bob']);
  assert.ok(deadlineOf(ada.lease) !== null && bob.lease > 0n);
  const lines = [];
  await exportEntries(store, 'users/', { write: async (text) => void lines.push(...text.trim().split('\n')) });
  assert.equal(lines.length, 2);
  for (const { key, expiresAt } of lines.map((line) => JSON.parse(line))) {
    await assertLastsAnHour(store, `users/${key}`);
    assert.ok(Math.abs(Date.parse(expiresAt) - Date.now() - HOUR_MS) < 0.2 * HOUR_MS, expiresAt);
  }
});

test('a store that is down is not mistaken for a proxy that blocks LeaseTimeToLive', async (t) => {
  const { mock } = t.mock.method(NativeBackend.prototype, 'call');
  await using store = connect(`127.0.0.1:${await freePorts(1)}`, LONG_TIMEOUT);
  await assert.rejects(store.put('k', '', TTL), { code: 'unavailable' });
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[0].type),
    ['leaseTimeToLive'],
  );
});
