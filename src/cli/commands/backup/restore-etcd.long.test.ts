import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { etcdctlKeys, fixture, plainKeys } from '../../../../test/etcd-snapshots/snapshots.ts';
import { freePorts } from '../../../../test/support/ports.ts';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { connect } from '../../../exports/coterie.ts';
import { restore } from '../../../store/backup/restore/restore-directory.ts';
import { checkRestoreFile } from '../../../store/backup/restore/restore-file.ts';
import { EVERYTHING, range } from '../../../store/machine/requests.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const root = temporaryDirectory();
const newPath = pathsIn(root);

const SNAPSHOT = fixture('3.4.db');
const KEYS = etcdctlKeys(fixture('keys.json').toString());
const REVISION = JSON.parse(fixture('keys.json').toString()).header.revision;
const QUIET = { skipHashCheck: true, onProgress: () => {} };

async function saved(bytes) {
  const file = newPath();
  await writeFile(file, bytes);
  return file;
}

async function printed(...typed) {
  const { code, stdout, stderr } = await runRecorded(typed);
  assert.equal(code, 0, stderr);
  return stdout;
}

async function assertRefused(why, file, ...flags) {
  const data = newPath();
  const { code, stderr } = await runRecorded(['restore', file, '--data', data, ...flags]);
  assert.match(stderr, why);
  assert.deepEqual([code, existsSync(data)], [1, false]);
}

const withChecksum = (database) => Buffer.concat([database, hash('sha256', database, 'buffer')]);
const keysOf = async ({ member }) =>
  plainKeys((await member.call(range(EVERYTHING.key, EVERYTHING), LONG_TIMEOUT)).kvs);

async function assertMigrated(served) {
  const { member, address } = served;
  assert.deepEqual(await keysOf(served), KEYS);
  const leases = (await member.call({ type: 'leases' }, LONG_TIMEOUT)).leases.map(({ id }) => id);
  assert.deepEqual(leases.sort(), [-8n, 7n]);
  const lease = await member.call({ type: 'leaseTimeToLive', id: 7n, keys: true }, LONG_TIMEOUT);
  assert.deepEqual([lease.grantedTtlSeconds, lease.keys.map((key) => Buffer.from(key).toString())], [600, ['leased']]);

  const as = (user, password) => connect(address, { user, password, ...LONG_TIMEOUT });
  await using ann = as('ann', 'pässword');
  assert.equal((await ann.get('app/empty'))?.valueText, '');
  await assert.rejects(ann.put('app/empty', 'x'), { code: 'permissionDenied' });
  await assert.rejects(
    ann
      .watch('own', { revision: REVISION + 1 })
      [Symbol.asyncIterator]()
      .next(),
    { code: 'compacted' },
  );
  await using guesser = as('ann', 'secret');
  await assert.rejects(guesser.get('own'), { code: 'wrongPassword' });
  assert.equal(member.auth.state.users.get('robot').passwordHash, '');
}

test("an etcd snapshot keeps its keys, leases and users, also through Coterie's own backup", async () => {
  const [file, data, backup, again] = [await saved(SNAPSHOT), newPath(), newPath(), newPath()];
  assert.match(
    await printed('restore', file, '--check'),
    new RegExp(`intact and contains revision ${REVISION} of etcd`),
  );
  const { revision } = JSON.parse(await printed('restore', file, '--data', data, '--json'));
  assert(revision > 1e12 && revision < 1e14);
  assert.deepEqual(await readFile(file), SNAPSHOT);
  await using served = await serveMember({ directory: data });
  await assertMigrated(served);
  await printed('backup', backup, '--endpoints', served.address, '--user', 'root:secret');
  await printed('restore', backup, '--data', again);
  await using restored = await serveMember({ directory: again });
  await assertMigrated(restored);
});

test('an etcd snapshot is restored into a running sharded cluster', async () => {
  await using target = await serveMember();
  await enableSharding([target], ['many/3']);
  assert.match(await printed('restore', await saved(SNAPSHOT), '--into', target.address), /authentication is enabled/);
  await assertMigrated(target);
});

test("three members restored one by one with etcdutl's flags form a cluster", async (t) => {
  const [file, ports] = [await saved(SNAPSHOT), await freePorts(3)];
  const cluster = new Map(ports.map((port, index) => [`m${index}`, { host: '127.0.0.1', port }]));
  const initial = [...cluster].map(([name, { port }]) => `${name}=http://127.0.0.1:${port}`).join();
  const flags = (name) => [
    'restore',
    file,
    '--name',
    name,
    '--data-dir',
    `${file}.${name}`,
    '--initial-cluster',
    initial,
  ];
  assert.match((await runRecorded(flags('m0'))).stderr, /same revision: add --revision \d+/);
  assert.match((await runRecorded(flags('m3'))).stderr, /--name must be one of the members in --initial-cluster/);
  const elsewhere = [...flags('m0'), '--initial-advertise-peer-urls', `http://127.0.0.1:${ports[1]}`];
  assert.match((await runRecorded(elsewhere)).stderr, /address of 'm1', but --name is 'm0'/);
  for (const name of cluster.keys())
    assert.match(
      await printed(...flags(name), '--bump-revision', '1000', '--mark-compacted'),
      / etcd --name m\d --data-dir /,
    );
  const members = await Promise.all(
    [...cluster.keys()].map((name) => serveMember({ name, cluster, directory: `${file}.${name}` })),
  );
  t.after(() => Promise.all(members.map((served) => served[Symbol.asyncDispose]())));
  for (const served of members) assert.deepEqual(await keysOf(served), KEYS);
  assert.equal(members[0].member.status().revision, REVISION + 1000);
});

for (const [name, revision, keys] of [
  ['3.6-layout.db', 1_000_000, KEYS],
  ['empty.db', 1, []],
]) {
  test(`${name} is restored`, async () => {
    const data = newPath();
    const { backup } = JSON.parse(await printed('restore', await saved(fixture(name)), '--data', data, '--json'));
    assert.equal(backup.revision, revision);
    await using served = await serveMember({ directory: data });
    assert.deepEqual(await keysOf(served), keys);
    assert.equal(served.member.auth.state.isEnabled, keys.length > 0);
  });
}

test("restoring the db file from etcd's data directory needs a flag, because it may lack writes", async () => {
  const [directory, data] = [newPath(), newPath()];
  const file = join(directory, 'member/snap/db');
  await mkdir(join(file, '..'), { recursive: true });
  await writeFile(file, fixture('member.db'));
  await assertRefused(/etcd data directory, not a snapshot: .*etcdctl snapshot save/, directory);
  await assertRefused(/no checksum.*write-ahead log.*etcdctl snapshot save.*--skip-hash-check/, file);
  const { stderr } = await runRecorded(['restore', file, '--data', data, '--skip-hash-check']);
  assert.match(stderr, new RegExp(`warning: .* writes after revision ${REVISION} are missing`));
  await using served = await serveMember({ directory: data });
  assert.deepEqual(await keysOf(served), KEYS);
});

test('restore uses the valid bbolt meta page with the higher transaction id', async () => {
  const revisionOf = async (database) => (await checkRestoreFile(await saved(database), QUIET)).revision;
  const database = SNAPSHOT.subarray(0, -32);
  const [newer, older] = [database, fixture('empty.db')].map((file) => file.subarray(0, 4096));
  const pages = database.subarray(8192);
  assert.equal(await revisionOf(Buffer.concat([newer, older, pages])), REVISION);
  assert.equal(await revisionOf(Buffer.concat([older, newer, pages])), REVISION);
  assert.equal(await revisionOf(fixture('3.6-layout.db').subarray(0, -32).fill(0, 0, 100)), 1_000_000);
});

test('a truncated, damaged or foreign file is refused, and no directory is made', async () => {
  for (const length of [40, 4096, 8192 + 32, SNAPSHOT.length - 4096, SNAPSHOT.length - 1])
    await assertRefused(/damaged or truncated/, await saved(SNAPSHOT.subarray(0, length)), '--skip-hash-check');
  await assertRefused(/no checksum, so it is a truncated/, await saved(SNAPSHOT.subarray(0, -32)));
  const edited = (file, from, to) => Buffer.from(file.toString('latin1').replaceAll(from, to), 'latin1');
  await assertRefused(/its checksum is/, await saved(edited(SNAPSHOT, 'value-7', 'value-8')), '--skip-hash-check');
  const later = fixture('3.6-layout.db').subarray(0, -32);
  await assertRefused(/storage version "4.0.0"/, await saved(withChecksum(edited(later, '3.6.0', '4.0.0'))));
  await assertRefused(/bbolt database, but not etcd's/, await saved(withChecksum(edited(later, 'meta', 'metb'))));
});

test('a damaged bbolt page header or element is reported as damage, or is harmless', async () => {
  const database = SNAPSHOT.subarray(0, -32);
  let refusals = 0;
  for (let page = 8192; page < database.length; page += 4096) {
    if (database.readBigUInt64LE(page) !== BigInt(page / 4096)) continue;
    for (const at of [0, 8, 11, 15, 22, 24, 30]) {
      const damaged = Buffer.from(database);
      damaged[page + at] ^= 0x41;
      await checkRestoreFile(await saved(damaged), QUIET).catch((error) => {
        assert.equal(error.name, 'BackupError', error.stack);
        refusals += 1;
      });
    }
  }
  assert(refusals > 20);
});

test('a snapshot file that changes during the restore leaves no data directory behind', async () => {
  const [file, one, other] = [await saved(SNAPSHOT), newPath(), newPath()];
  await mkdir(other);
  const { state } = await checkRestoreFile(file, QUIET);
  async function* pages(onProgress) {
    yield* state.pages(onProgress);
    await writeFile(file, SNAPSHOT.subarray(0, 8192));
  }
  const directories = new Map([
    ['a', one],
    ['b', other],
  ]);
  const members = new Map([
    ['a', null],
    ['b', null],
  ]);
  await assert.rejects(
    restore({ ...state, pages }, { members, directories, revision: 1e15 }),
    /changed while it was being read/,
  );
  assert.deepEqual([existsSync(one), await readdir(other)], [false, []]);
});
