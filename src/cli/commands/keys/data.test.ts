// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { coterie } from '../../../../test/support/command.ts';
import { freePorts } from '../../../../test/support/ports.ts';
import { Etcd, isEtcdMissing, runEtcdctl } from '../../../../test/support/servers/etcd.ts';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { until } from '../../../../test/support/until.ts';
import { connect, type KeyValue, open, type Store } from '../../../exports/coterie.ts';
import { saveBackup, streamBackup } from '../../../store/backup/file/backup-file.ts';
import { serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const root = temporaryDirectory();
const newPath = pathsIn(root);
const withEtcd = { skip: isEtcdMissing };

async function printed(...typed: string[]): Promise<string> {
  const { code, stdout, stderr } = await runRecorded(typed);
  assert.deepEqual([code, stderr], [0, '']);
  return stdout;
}

async function refused(why: RegExp, ...typed: string[]): Promise<void> {
  const { code, stderr } = await runRecorded(typed);
  assert.notEqual(code, 0);
  assert.match(stderr, why);
}

async function etcdctl(address: string, ...typed: string[]): Promise<string> {
  const { stdout, stderr } = await runEtcdctl(address, typed);
  return stdout + stderr;
}

const everything = (store: Store): Promise<KeyValue[]> => Readable.from(store.range({ prefix: '' })).toArray();

async function smallBackup(): Promise<string> {
  await using served = await serveMember();
  await printed('put', 'k', 'saved', '--endpoints', served.address);
  return (await saveBackup(streamBackup(served.member), newPath())).file;
}

test('a backup is a consistent snapshot, even if all keys are deleted, compacted and flushed meanwhile', async () => {
  await using served = await serveMember({ directory: newPath() });
  await using store = connect(served.address);
  await Promise.all(Array.from({ length: 1_200 }, (_, n) => store.put(`k${n % 700}`, `${n}`)));
  await store.delete('k1');
  const before = await everything(store);
  async function* disturbed(): AsyncGenerator<Uint8Array> {
    for await (const chunk of streamBackup(served.member)) {
      await store.delete({ all: true });
      await store.compact((await store.put('later', '')).revision);
      using _flushed = await served.member.pin();
      yield chunk;
    }
  }
  const { file } = await saveBackup(disturbed(), newPath());
  assert.equal((await stat(file)).mode & 0o777, 0o600);
  const data = newPath();
  await printed('restore', file, '--data', data);
  await using restored = await open(data);
  assert.deepEqual(await everything(restored), before);
});

test('an interrupted backup leaves the existing file unchanged, and no temporary file', async () => {
  const file = await smallBackup();
  const [whole, names] = [await readFile(file), await readdir(root)];
  await assert.rejects(saveBackup(Readable.from([whole.subarray(0, 544)]), file), { code: 'backupDamaged' });
  assert.deepEqual([await readFile(file), await readdir(root)], [whole, names]);
});

test('restore rejects damaged files and non-empty directories, and creates nothing', async () => {
  const [file, other, data] = [await smallBackup(), newPath(), newPath()];
  const whole = await readFile(file);
  const flipped = (at: number) => whole.map((byte, index) => (index === at ? byte ^ 1 : byte));
  const cut = [15, 40, whole.length - 1].map((length) => whole.subarray(0, length));
  for (const damaged of [...[15, 100, 600, whole.length - 1].map(flipped), ...cut]) {
    await writeFile(other, damaged);
    await refused(/is damaged or truncated: .* Use another copy/, 'restore', other, '--data', data);
  }
  await writeFile(other, '');
  await refused(/is not a backup/, 'restore', other, '--data', data);
  await refused(/cannot read .* no such file/, 'restore', newPath(), '--data', data);
  assert(!existsSync(data));
  await refused(/is not empty .* give another directory/, 'restore', file, '--data', root);
});

test("restoring a backup again creates a new cluster that starts above the first restore's revisions", async () => {
  const file = await smallBackup();
  const live = async () => {
    const data = newPath();
    await printed('restore', file, '--data', data);
    await using store = await open(data);
    return { ...(await store.status()), last: (await store.put('k', 'later')).revision };
  };
  const [first, second] = [await live(), await live()];
  assert(second.revision > first.last);
  assert.notEqual(second.clusterId, first.clusterId);
});

test('separately restored members form one cluster only if they start at the same revision', async () => {
  const typed = ['restore', await smallBackup(), '--cluster', 'a=x:1,b=y:1', '--json'];
  const idOf = async (name: string, revision: string) =>
    JSON.parse(await printed(...typed, '--data', newPath(), '--name', name, '--revision', revision)).clusterId;
  await refused(/add --revision \d+ here and on the other machines/, ...typed, '--data', newPath(), '--name', 'a');
  const id = await idOf('a', '100');
  assert.equal(await idOf('b', '100'), id);
  assert.notEqual(await idOf('b', '101'), id);
});

test('a member that joins a restored store receives the restored keys, which are not in the log', async () => {
  const directory = newPath();
  const { clusterId } = JSON.parse(await printed('restore', await smallBackup(), '--data', directory, '--json'));
  const [a, b] = (await freePorts(2)).map((port) => ({ host: '127.0.0.1', port }));
  assert(a !== undefined && b !== undefined);
  await using first = await serveMember({ directory, listen: a });
  const change = { type: 'addLearner', node: 'b', to: { peer: b, client: '' } } as const;
  assert.equal(await first.member.changeMembers(change, { timeoutMs: 60_000 }), null);
  const cluster = new Map(Object.entries({ a, b }));
  await using second = await serveMember({ name: 'b', cluster, joins: BigInt(clusterId).toString(16) });
  await until(
    () => second.member.status().revision === first.member.status().revision || undefined,
    () => 'b lags',
  );
  assert.equal(second.member.status().storageBytesInUse, first.member.status().storageBytesInUse);
});

test('--every and --keep leave the newest backups, and all other files', async () => {
  await using served = await serveMember();
  const directory = newPath();
  const typed = ['backup', directory, '--keep', '2', '--json', '--endpoints', served.address];
  await printed(...typed);
  await writeFile(join(directory, 'by-hand.backup'), '');
  const saved: string[] = [];
  const enough = Promise.withResolvers<void>();
  const { code } = await runRecorded([...typed, '--every', '1s'], {
    write: async (line) => void (saved.push(JSON.parse(`${line}`).file) === 2 && enough.resolve()),
    interrupted: () => enough.promise,
  });
  const left = (await readdir(directory)).sort().map((name) => join(directory, name));
  assert.deepEqual([code, left], [0, [join(directory, 'by-hand.backup'), ...saved]]);
});

test('copy moves keys and leases from etcd through directories and a server back to etcd', withEtcd, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using served = await serveMember();
  await using store = connect(etcd.address);
  const [, lease = ''] = (await etcdctl(etcd.address, 'lease', 'grant', '600')).split(' ');
  await etcdctl(etcd.address, 'put', 'leased', 'x', '--lease', lease);
  await store.put(Uint8Array.of(0), Uint8Array.of(0xff));
  const held = async () => (await everything(store)).map((kv) => [kv.key, kv.value, kv.lease]);
  const before = await held();
  const [one, other] = [newPath(), newPath()];
  const copy = async (from: string, to: string) =>
    assert.equal((await runRecorded(['copy', from, to])).stdout, 'copied 2 keys and 1 lease\n');
  await copy(etcd.address, one);
  await copy(one, other);
  await copy(other, served.address);
  await copy(etcd.address, served.address); // the lease is there already
  await etcdctl(etcd.address, 'lease', 'revoke', lease);
  await store.delete({ all: true });
  // In a copy between two servers, only the copy itself keeps the process alive.
  const back = await coterie(['copy', served.address, etcd.address, '--accept-lower-tokens']);
  assert.equal(back.stdout, 'copied 2 keys and 1 lease\n');
  assert.deepEqual(await held(), before);
  assert.match(await etcdctl(etcd.address, 'lease', 'timetolive', lease), /granted with TTL\(600s\)/);
  await refused(/no store found in/, 'copy', newPath(), one);
});

test(
  'exceeding the quota raises NOSPACE over both protocols, and the alarm survives a restart and clears as in etcd',
  withEtcd,
  async () => {
    const options = { directory: newPath(), quotaBytes: 10_000 };
    {
      await using served = await serveMember(options);
      await using store = connect(served.address);
      await store.put('large', 'x'.repeat(10_001));
      await assert.rejects(store.put('k', 'v'), {
        code: 'noSpace',
        message: /exceeded: .* quota of 10.0 kB.* compact/,
      });
      assert.match(await printed('alarm', 'disarm', '--endpoints', served.address), /^disarmed NOSPACE of member/);
      assert.equal(await etcdctl(served.address, 'alarm', 'list'), '');
      assert.match(await etcdctl(served.address, 'put', 'k', 'v'), /mvcc: database space exceeded$/m);
      await store.compact((await store.delete('large')).revision);
      assert.match(await etcdctl(served.address, 'defrag'), /^Finished/);
    }
    await using served = await serveMember(options);
    const { address, member } = served;
    const alarm = `memberID:${member.status().memberId} alarm:NOSPACE \n`;
    assert.equal(await etcdctl(address, 'alarm', 'list'), alarm);
    assert.match(await etcdctl(address, 'lease', 'grant', '5'), /mvcc: database space exceeded/);
    const [file, data] = [newPath(), newPath()];
    assert.match(await etcdctl(address, 'snapshot', 'save', file), /Snapshot saved/);
    assert.equal(await etcdctl(address, 'alarm', 'disarm'), alarm);
    assert.equal(await etcdctl(address, 'put', 'k', 'v'), 'OK\n');
    await printed('restore', file, '--data', data);
    await using restored = await open(data);
    assert.equal((await restored.status()).isFull, false);
  },
);

test('a restore preserves users, and authenticated watchers resume on the restored store', async () => {
  const [file, directory] = [newPath(), newPath()];
  await using old = await serveMember();
  const at = ['--endpoints', old.address];
  await runRecorded(['user', 'add', 'root', ...at], { input: async () => 'secret' });
  await printed('user', 'grant', 'root', 'root', ...at);
  await printed('auth', 'enable', ...at);
  await using store = connect(old.address, { user: 'root', password: 'secret', timeoutMs: 60_000 });
  await store.put('k', 'saved');
  await refused(/^coterie: etcdserver: user name is empty/, 'backup', file, ...at);
  await printed('backup', file, '--user', 'root:secret', ...at);
  await store.put('k', 'lost');
  const changes = store.watch('k', { initial: true })[Symbol.asyncIterator]();
  const next = async () => (await changes.next()).value?.kv?.valueText;
  assert.equal(await next(), 'lost');
  await old[Symbol.asyncDispose]();
  await printed('restore', file, '--data', directory);
  await using _restored = await serveMember({ directory }, old.port);
  assert.equal(await next(), 'saved');
  await store.put('k', 'new');
  assert.equal(await next(), 'new');
  await refused(/user name is empty/, 'get', 'k', ...at);
  const copied = await runRecorded(['copy', old.address, newPath(), '--from-user', 'root:secret']);
  assert.deepEqual([copied.code, copied.stdout], [0, 'copied 1 key\n']);
});

test('a store that retains two revisions auto-compacts the older ones', async () => {
  await using store = await open(':memory:', { keepHistory: { revisions: 2 } });
  for (let revision = 2; revision <= 9; revision += 1) await store.put('k', `${revision}`);
  await until(
    async () => (await store.status()).compactRevision === 7 || undefined,
    () => 'nothing is compacted',
  );
  assert.equal((await store.get('k', { revision: 7 }))?.valueText, '7');
});

test('with --data, the error for a large value offers no flag, and says what can raise the limit', async () => {
  const directory = newPath();
  await (await open(directory)).close();
  const large = 'x'.repeat(3_000_000);
  const line = JSON.stringify({ key: 'k', value: large });
  const expectRefusals = async (limit: RegExp) => {
    for (const typed of [
      ['put', 'k', large],
      ['put', 'k', large, '--namespace', 't/', '--json'],
      ['queue', 'add', 'q', JSON.stringify(large)],
      ['collection', 'import', 'users/'],
    ]) {
      const inputChunks = () => Readable.from([Buffer.from(line)]);
      const { code, stderr } = await runRecorded([...typed, '--data', directory], { inputChunks });
      assert.equal(code, 1, stderr);
      assert.match(stderr, /only a running program that shares the directory can raise .*maxRequestBytes/);
      assert.doesNotMatch(stderr, /--max-request-bytes/);
      if (typed[0] !== 'collection') assert.match(stderr, limit);
    }
  };
  await expectRefusals(/the limit is 1\.5 MiB/);
  await using owner = await open(directory, { shared: true, maxRequestBytes: '2MiB' });
  await expectRefusals(/the limit is 2 MiB/);
  await assert.rejects(owner.put('k', large), /You can raise it/);
});
