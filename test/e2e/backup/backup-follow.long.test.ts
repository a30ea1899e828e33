import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { BackgroundDestination } from '../../../src/store/backup/destinations/background.ts';
import { BackupError } from '../../../src/store/backup/error.ts';
import { RemoteStore } from '../../../src/store/backup/follow/remote-store.ts';
import { scrape } from '../../../src/store/server/monitoring/scrape.fixture.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { leaseOrDeadline } from '../../support/leases.ts';
import { freePorts } from '../../support/ports.ts';
import { sample } from '../../support/seeds.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { Etcd, etcdctl, isEtcdMissing } from '../../support/servers/etcd.ts';
import { pathsIn, temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';

const newPath = pathsIn(temporaryDirectory());
const ROOT = ['--user', 'root:secret'];

async function succeed(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runRecorded(words);
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Runs `backup --follow` in this process, and resolves once the destination can be restored. */
async function follow(t: TestContext, to: string, ...flags: string[]) {
  const [interruption, following] = [Promise.withResolvers<void>(), Promise.withResolvers<null>()];
  const lines: string[] = [];
  const warnings: string[] = [];
  const ended = runRecorded(['backup', to, '--follow', ...flags], {
    interrupted: () => interruption.promise,
    warn: (line) => void warnings.push(line),
    write: async (line) => {
      lines.push(String(line));
      if (String(line).startsWith('following')) following.resolve(null);
    },
  });
  const stop = async () => {
    interruption.resolve();
    return { code: (await ended).code, stderr: warnings.join('\n') };
  };
  t.after(stop);
  assert.equal(await Promise.race([following.promise, ended]), null, warnings.join('\n'));
  return { lines, warnings, stop };
}

async function readAll(store) {
  const kvs = await Array.fromAsync(store.range({ prefix: '' }));
  return kvs.map(({ key, value, modRevision, version, lease }) => [
    String.fromCharCode(...key, 0, ...value),
    modRevision,
    version,
    leaseOrDeadline(lease),
  ]);
}

async function restore(to: string): Promise<string> {
  const directory = newPath();
  await succeed('restore', to, '--data', directory);
  return directory;
}

async function restoresAuthentication(to: string): Promise<boolean> {
  const directory = newPath();
  await succeed('restore', to, '--data', directory, '--name', 'a');
  await using restored = await serveMember({ directory });
  return restored.member.auth.state.isEnabled;
}

async function assertRestores(to: string, store): Promise<void> {
  await using restored = await open(await restore(to));
  assert.deepEqual(await readAll(restored), await readAll(store));
}

/** Writes a history with an overwritten key, a deleted key, and a key with a lease. */
async function write(store, round: number): Promise<void> {
  await store.put('replaced', `value ${round}`);
  await store.put(`deleted ${round}`, 'value');
  await store.put(`leased ${round}`, 'value', { ttlMs: 3_600_000 });
  await store.delete(`deleted ${round}`);
}

async function startCluster(t: TestContext, count: number): Promise<TestCluster> {
  const cluster = await TestCluster.start(count);
  t.after(() => cluster.close());
  return cluster;
}

for (const kind of sample(['sharded', 'single-group'], (_, index) => index === 0)) {
  test(`backup --follow resumes after its restart, and backs up the users of a ${kind} server`, async (t) => {
    const { endpoints, nodes } = await startCluster(t, 1);
    const [to, at, [port]] = [newPath(), ['--endpoints', endpoints.join()], await freePorts(1)];
    if (kind === 'sharded') await succeed('shards', 'grow', ...at);
    await using store = connect(endpoints, { user: 'root', password: 'secret', timeoutMs: 60_000 });
    await write(store, 1);
    const first = await follow(t, to, ...at, ...ROOT, '--interval', '1h', '--metrics', `127.0.0.1:${port}`);
    assert((await scrape(`127.0.0.1:${port}`)).get('coterie_continuous_backup_last_full_timestamp_seconds') > 0);
    await write(store, 2);
    assert.deepEqual(await first.stop(), { code: 0, stderr: '' });

    assert.equal((await runRecorded(['user', 'add', 'root', ...at], { input: async () => 'secret' })).code, 0);
    await succeed('user', 'grant', 'root', 'root', ...at);
    await succeed('auth', 'enable', ...at);
    // After a restart, a sharded store's revision has no events, so a watch reaches it only through a progress request.
    await nodes[0].stop();
    await nodes[0].start();
    await readAll(store);
    assert.match((await runRecorded(['backup', to, '--follow', ...at])).stderr, /user/);
    const second = await follow(t, to, ...at, ...ROOT);
    await eventually(() => second.lines.some((line) => line.startsWith('saved a full backup')));
    assert.deepEqual(await second.stop(), { code: 0, stderr: '' });
    assert.doesNotMatch(second.lines.join(), /started chain/);
    await assertRestores(to, store);
  });
}

test('the uploader fails over from a partitioned member', async (t) => {
  const cluster = await startCluster(t, 3);
  const [to, [cutOff, ...others]] = [newPath(), cluster.nodes];
  const uploader = await follow(t, to, '--endpoints', cluster.endpoints.join());
  cluster.isolate(cutOff);
  await cluster.leader([cutOff]);
  await using store = connect(
    others.map(({ client }) => client),
    { discover: false, timeoutMs: 60_000 },
  );
  const { revision } = await store.put('key', 'value');
  await eventually(async () => (await succeed('restore', to, '--list', '--json')).includes(`"revision":${revision}`));
  assert.equal((await uploader.stop()).code, 0);
  await assertRestores(to, store);
});

test("a shared directory cannot back up to another store's destination until it takes that over", async (t) => {
  const [directory, to] = [newPath(), newPath()];
  await (await open(newPath(), { backup: { to } })).close();
  await using store = await open(directory, { shared: true });
  const refused = await runRecorded(['backup', to, '--follow', '--data', directory]);
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /on the same disk.*\n.*it belongs to the store with the id.*--take-over.*\n$/);

  assert.match(await succeed('backup', to, '--take-over', '--data', directory), /now belongs to this store/);
  const uploader = await follow(t, to, '--take-over', '--data', directory);
  assert.match(uploader.lines[0], /nothing was changed/);
  await write(store, 1);
  assert.equal((await uploader.stop()).code, 0);
  await assertRestores(to, store);
});

describe('backup --follow of etcd', { skip: isEtcdMissing }, () => {
  async function startEtcd(t: TestContext): Promise<string> {
    const etcd = await Etcd.start();
    t.after(() => etcd.stop());
    return etcd.address;
  }

  test('following etcd skips an endpoint that is down, and a new user triggers a full backup', async (t) => {
    const [address, to, [closed]] = [await startEtcd(t), newPath(), await freePorts(1)];
    await using store = connect(address);
    await write(store, 1);
    const uploader = await follow(t, to, '--endpoints', `127.0.0.1:${closed},${address}`);
    await write(store, 2);
    await etcdctl(address, 'user', 'add', 'reader:secret');
    await eventually(() => uploader.lines.filter((line) => line.startsWith('saved a full backup')).length === 2);
    await write(store, 3);
    assert.deepEqual(await uploader.stop(), { code: 0, stderr: '' });
    await assertRestores(to, store);
  });

  async function addRoot(address: string): Promise<void> {
    await etcdctl(address, 'user', 'add', 'root:secret');
    await etcdctl(address, 'user', 'grant-role', 'root', 'root');
  }

  test('a backup of etcd is not restored without authentication that was enabled just before the uploader stopped', async (t) => {
    const [address, to, directory] = [await startEtcd(t), newPath(), newPath()];
    await addRoot(address);
    const uploader = await follow(t, to, '--endpoints', address, ...ROOT);
    await etcdctl(address, 'auth', 'enable');
    await etcdctl(address, ...ROOT, 'put', 'private', 'value');
    assert.equal((await uploader.stop()).code, 0);
    if ((await runRecorded(['restore', to, '--data', directory, '--name', 'a'])).code === 1) return;
    await using restored = await serveMember({ directory });
    assert.equal(restored.member.auth.state.isEnabled, true);
  });

  test('a backup of etcd is restored with authentication on, once the uploader has been given a user', async (t) => {
    const [address, to] = [await startEtcd(t), newPath()];
    await addRoot(address);
    await (await follow(t, to, '--endpoints', address)).stop();
    await etcdctl(address, 'auth', 'enable');
    await etcdctl(address, ...ROOT, 'put', 'private', 'value');
    assert.equal((await (await follow(t, to, '--endpoints', address, ...ROOT)).stop()).code, 0);
    assert.equal(await restoresAuthentication(to), true);
  });

  test('a backup of etcd is not restored without authentication if enabling it locked the uploader out', async (t) => {
    const [address, to] = [await startEtcd(t), newPath()];
    await addRoot(address);
    const uploader = await follow(t, to, '--endpoints', address, '--interval', '1h');
    await etcdctl(address, 'put', 'public', 'value');
    await etcdctl(address, 'auth', 'enable');
    await etcdctl(address, ...ROOT, 'put', 'private', 'value');
    await eventually(() => uploader.warnings.some((warning) => warning.includes('user name is empty')));
    await uploader.stop();
    const { code, stderr } = await runRecorded(['restore', to, '--data', newPath()]);
    assert.equal(code, 1);
    assert.match(stderr, /add --accept-older-users/);
    await (await follow(t, to, '--endpoints', address, ...ROOT)).stop();
    assert.equal(await restoresAuthentication(to), true);
  });

  test('a backup of etcd is not restored with a user deleted just before the uploader stopped', async (t) => {
    const [address, to, directory] = [await startEtcd(t), newPath(), newPath()];
    await etcdctl(address, 'user', 'add', 'leaver:secret');
    const uploader = await follow(t, to, '--endpoints', address);
    await etcdctl(address, 'user', 'delete', 'leaver');
    await etcdctl(address, 'put', 'later', 'value');
    assert.equal((await uploader.stop()).code, 0);
    if ((await runRecorded(['restore', to, '--data', directory, '--name', 'a'])).code === 1) return;
    await using restored = await serveMember({ directory });
    assert.deepEqual([...restored.member.auth.state.users.keys()], []);
  });

  test('etcd is not watched from its compaction revision, whose delete events it has dropped', async (t) => {
    const address = await startEtcd(t);
    await using store = connect(address);
    await store.put('deleted', 'value');
    const { revision } = await store.delete('deleted');
    await store.put('later', 'value');
    await etcdctl(address, 'compact', '--physical', String(revision));
    await using followed = new RemoteStore([address], {});
    const readFirst = async (start: number) => {
      for await (const response of followed.watch(start, t.signal)) if (!response.created) return response;
    };
    assert.equal((await readFirst(revision)).compactRevision, revision);
    assert.equal((await readFirst(revision + 1)).events.length, 1);
  });
});

test('conflicting flags are refused before any connection is made', async () => {
  const to = newPath();
  for (const [words, expected] of [
    [['s3://shop/a'], /not a URL: got s3:\/\/…\. For a continuous backup .* add --follow/],
    [['s3://shop/a', '--follow'], /set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY/],
    [['-', '--follow'], /--follow needs a directory or s3:/],
    [[to, '--keep-for', '7d'], /--keep-for is for a continuous backup, and needs --follow/],
    [[to, '--take-over', '--interval', '1s'], /--interval is for a continuous backup, and needs --follow/],
    [[to, '--follow', '--keep', '7'], /--keep cannot be combined with --follow: .* --keep-for/],
    [[to, '--follow', '--every', '1h'], /--every cannot be combined with --follow/],
    [[to, '--follow', '--keep-for', '7'], /7 needs a unit/],
    [[to, '--follow', '--s3-region', 'eu'], /--s3-region is for a bucket/],
    [[join(to, 'inside'), '--follow'], /must be outside the data directory/],
  ] as const) {
    const { code, stderr } = await runRecorded(['backup', ...words, '--data', to]);
    assert.equal(code, 2, stderr);
    assert.match(stderr, expected);
  }
});

test('a start that fails on a full destination prunes it, so that the next start succeeds', async (t) => {
  const [directory, to] = [newPath(), newPath()];
  const clock = t.mock.method(Date, 'now');
  const nowMs = Date.now();
  for (const daysAgo of [6, 4]) {
    clock.mock.mockImplementation(() => nowMs - daysAgo * 86_400_000);
    await using earlier = await open(directory, { backup: { to } });
    await earlier.put('key', `${daysAgo}`);
    await eventually(async () => (await earlier.status()).backup.revision);
  }
  clock.mock.restore();
  await using store = await open(directory, { shared: true });
  await store.put('key', 'missed');
  await store.compact((await store.put('key', 'latest')).revision);
  const full = t.mock.method(BackgroundDestination.prototype, 'create', () =>
    Promise.reject(new BackupError('backupUnusable', 'no space left')),
  );
  const removal = t.mock.method(BackgroundDestination.prototype, 'remove');
  const flags = ['--data', directory, '--keep-for', '1d'];
  const failed = await runRecorded(['backup', to, '--follow', ...flags], { interrupted: () => new Promise(() => {}) });
  assert.deepEqual([failed.code, /no space left/.test(failed.stderr)], [1, true]);
  assert.notEqual(removal.mock.callCount(), 0);
  full.mock.restore();
  assert.equal((await (await follow(t, to, ...flags)).stop()).code, 0);
});
