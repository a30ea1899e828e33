/** TTLs, counters and rate limits for a user with few permissions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, op } from '../../../src/exports/coterie.ts';
import { withoutDeadlines } from '../../../src/store/client/calm.fixture.ts';
import { connectBackend } from '../../../src/store/client/connection.ts';
import { BackedStore } from '../../../src/store/facade/backed-store.ts';
import { ANN, ROOT, writeUsers } from '../../releases/contents.ts';
import { operatorOf } from '../../releases/operator.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { Etcd, etcdctl, isEtcdMissing } from '../../support/servers/etcd.ts';

const TTL = { ttlMs: 1_000 * 3_600_000 };
const AS_ANN = { ...ANN, timeoutMs: 60_000 };

test('keys on a member with authentication', async (t) => {
  const cluster = await TestCluster.start(1);
  t.after(() => cluster.close());
  const { endpoints } = cluster;
  await writeUsers(async (line, input = '') => {
    const { code, stderr } = await runRecorded([...line.split(' '), `--endpoints=${endpoints}`], {
      input: async () => input,
    });
    assert.equal(code, 0, stderr);
  });
  const operator = operatorOf(endpoints);
  await operator('role grant shop readwrite limiter/ --prefix');
  await using native = connect(endpoints, AS_ANN);
  await using grpc = new BackedStore(connectBackend(endpoints, AS_ANN));

  await t.test('increment respects safe integers and permissions, over gRPC and the native protocol', async () => {
    const calls = [native, grpc, native, grpc].map((store) => store.increment('shop/n', 1, TTL));
    assert.deepEqual((await Promise.all(calls)).sort(), [1, 2, 3, 4]);
    for (const store of [native, grpc]) {
      await assert.rejects(store.increment('shop/n', Number.MAX_SAFE_INTEGER), { code: 'numberTooLarge' });
      await assert.rejects(store.increment('other'), { code: 'permissionDenied' });
    }
    const kv = await native.get('shop/n');
    assert.ok(kv?.valueText === '4' && kv.lease !== 0n);
  });

  await t.test('tx.add respects permissions, over gRPC and the native protocol', async () => {
    for (const store of [native, grpc]) {
      await store.transact((tx) => tx.add('shop/sold', 1, TTL));
      await assert.rejects(
        store.transact((tx) => tx.add('other', 1)),
        { code: 'permissionDenied' },
      );
    }
    assert.equal((await native.get('shop/sold'))?.valueText, '2');
  });

  await t.test('a shared lease is replaced once it is revoked, or has a key that the user may not write', async () => {
    await using root = connect(endpoints, { ...AS_ANN, ...ROOT });
    await using ann = withoutDeadlines(connect(endpoints, AS_ANN));
    const write = async (): Promise<bigint> => {
      await ann.put('shop/k', '', TTL);
      return (await native.get('shop/k'))?.lease ?? assert.fail('the key must exist');
    };
    const first = await write();
    await root.put('other', '', { lease: first });
    const second = await write();
    await operator(`lease revoke ${second.toString(16)}`);
    assert.equal(new Set([0n, first, second, await write()]).size, 4);
    await assert.rejects(ann.put('other', '', TTL), { code: 'permissionDenied' });
  });

  await t.test('two clients share a rate limit', async () => {
    const limiters = [native, grpc].map((store) => store.rateLimiter('api', { limit: 5, windowMs: TTL.ttlMs }));
    const results = await Promise.all(limiters.flatMap((limiter) => [1, 2, 3, 4].map(() => limiter.take())));
    assert.equal(results.filter(({ allowed }) => allowed).length, 5);
  });

  await t.test('a transaction detects a concurrent delete among thousands of keys', async () => {
    for (let batch = 0; batch < 20; batch += 1)
      await native.commit({ success: Array.from({ length: 100 }, (_, n) => op.put(`shop/r/${batch}/${n}`, '')) });
    const count = await native.transact(async (tx) => {
      const { length } = await Array.fromAsync(tx.range({ prefix: 'shop/r/' }));
      await grpc.delete('shop/r/9/99');
      tx.put('shop/count', String(length));
      return length;
    });
    assert.equal(count, 1_999);
  });

  await t.test('the command line supports incr, --ttl and --if-absent', async () => {
    assert.equal(await operator('incr visits --by=-3'), '-3\n');
    await operator('put shop/code 1 --ttl 1h --if-absent');
    const typed = ['put', 'shop/code', '2', '--if-absent', `--endpoints=${endpoints}`, '--user=ann:ann-password'];
    assert.partialDeepStrictEqual(await runRecorded(typed), { code: 1, stdout: 'not written: the key exists\n' });
    const kv = await native.get('shop/code');
    assert.ok(kv?.valueText === '1' && kv.lease !== 0n);
  });
});

test('a restricted user of etcd writes with a TTL', { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  for (const line of [
    `user add root:${ROOT.password}`,
    `user add ann:${ANN.password}`,
    'user grant-role root root',
    'role add shop',
    'role grant-permission shop --prefix readwrite shop/',
    'user grant-role ann shop',
    'auth enable',
  ])
    await etcdctl(etcd.address, ...line.split(' '));
  await using store = connect(etcd.address, AS_ANN);
  await store.put('shop/k', '', TTL);
  assert.ok((await store.secondsLeft((await store.get('shop/k')).lease)) >= TTL.ttlMs / 1_000);
  await assert.rejects(store.put('other', '', TTL), { code: 'permissionDenied' });
  await using stranger = connect(etcd.address, { ...AS_ANN, password: 'wrong' });
  await assert.rejects(stranger.put('shop/k', '', TTL), { code: 'wrongPassword' });
});
