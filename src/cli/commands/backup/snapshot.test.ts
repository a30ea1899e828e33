// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { execute } from '../../../../test/support/command.ts';
import { Etcd, etcdctl } from '../../../../test/support/servers/etcd.ts';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithout } from '../../../../test/support/tools.ts';
import { connect } from '../../../exports/coterie.ts';
import { fromByteString as bytes } from '../../../store/api/byte-string.ts';
import { AuthRequest } from '../../../store/api/command_pb.ts';
import { etcdSnapshotWriter } from '../../../store/etcd/snapshot/serve-snapshot.ts';
import { compact, put, remove, txn } from '../../../store/machine/requests.ts';
import { createMemberServer } from '../../../store/server/etcd.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { hashPassword } from '../../../store/server/services/auth/passwords.ts';
import { listen } from '../../../store/server/transport/listener.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const root = temporaryDirectory();
const newPath = pathsIn(root);
const skip = skipWithout('etcd', 'etcdctl');

async function printed(...typed) {
  const result = await runRecorded(typed);
  assert.equal(result.code, 0, result.stderr);
  return result;
}

/** Serves a member as `coterie etcd` does at `address`, and as `coterie serve` does at `plainAddress`. */
async function serveAsEtcd(t, memberOptions = {}) {
  const served = await serveMember(memberOptions);
  const logged = [];
  const options = {
    writeSnapshot: etcdSnapshotWriter((_line, fields) => logged.push(fields)),
    passwordScheme: 'bcrypt',
  };
  const server = createMemberServer(served.member, undefined, undefined, undefined, options);
  const listener = await listen(server, { host: '127.0.0.1', port: 0 });
  t.after(() => listener.close().then(() => served[Symbol.asyncDispose]()));
  return { member: served.member, address: listener.address, plainAddress: served.address, logged };
}

/**
 * Writes keys on both sides of the shard boundary "m", separately and in one transaction. Returns the writes'
 * revisions.
 */
async function writeHistory(member) {
  const set = (key, value, lease = 0n) => put(bytes(key), bytes(value), { lease });
  for (const id of [7n, 8n, 9n]) await member.call({ type: 'leaseGrant', id, ttlSeconds: 600 }, LONG_TIMEOUT);
  const revisions = [];
  for (const request of [
    set('a', 'old'),
    set('z', 'old'),
    set('gone', ''),
    remove(bytes('gone')),
    set('a', 'new'),
    set('z-large', 'x'.repeat(20_000)),
    set('leased', 'x', 7n),
    txn(
      [],
      ['y1', 'b1', 'y2', 'b2'].map((key) => set(key, key, 8n)),
    ),
    txn(
      [],
      Array.from({ length: 60 }, (_, at) => set(`${'kn'[at % 2]}${at}`, 'x'.repeat(at * 9))),
    ),
    remove(bytes('k5'), { end: bytes('n2') }),
    { type: 'leaseRevoke', id: 8n, grantedAt: 0 },
    set('z', 'last'),
  ])
    revisions.push((await member.call(request, LONG_TIMEOUT)).revision);
  return revisions;
}

/** Returns what a client sees at these revisions, and in a watch from the first. */
async function observe(address, revisions) {
  await using store = connect(address, LONG_TIMEOUT);
  const states = [];
  for (const revision of revisions) states.push(await Array.fromAsync(store.range({ prefix: '' }, { revision })));
  const events = [];
  for await (const event of store.watch({ prefix: '' }, { revision: revisions[0] })) {
    events.push(event);
    if (event.kv?.valueText === 'last') break;
  }
  const lease = JSON.parse(await etcdctl(address, 'lease', 'timetolive', '7', '--keys', '-w', 'json'));
  const leases = (await etcdctl(address, 'lease', 'list')).split('\n').sort();
  return { states, events, leases, lease: [lease['granted-ttl'], lease.keys] };
}

async function save(address, ...flags) {
  const file = newPath();
  await etcdctl(address, ...flags, 'snapshot', 'save', file);
  return file;
}

async function restoreInEtcd(t, file) {
  const etcd = await Etcd.restore(file);
  t.after(() => etcd.stop());
  return etcd.address;
}

async function assertCompactedBelow(address, revision) {
  await using store = connect(address, LONG_TIMEOUT);
  await assert.rejects(store.get('a', { revision: revision - 1 }), { code: 'compacted' });
}

for (const layout of ['single-group', 'sharded']) {
  test(`etcd serves the keys, history and leases of a ${layout} store from its snapshot`, { skip }, async (t) => {
    const { member, address } = await serveAsEtcd(t);
    if (layout === 'sharded') await enableSharding([{ member }], ['m']);
    const revisions = await writeHistory(member);
    const whole = await save(address);
    assert.deepEqual(await observe(await restoreInEtcd(t, whole), revisions), await observe(address, revisions));

    const kept = revisions.slice(4);
    await member.call(compact(kept[0]), LONG_TIMEOUT);
    const file = await save(address);
    const etcd = await restoreInEtcd(t, file);
    assert.deepEqual(await observe(etcd, kept), await observe(address, kept));
    await assertCompactedBelow(etcd, kept[0]);
    const own = JSON.parse((await printed('snapshot', 'status', file, '-w', 'json')).stdout);
    const { hash, revision, totalSize } = JSON.parse(await etcdctl(etcd, 'snapshot', 'status', file, '-w', 'json'));
    assert.deepEqual([own.hash, own.revision, own.totalSize, own.version], [hash, revision, totalSize, '']);
  });

  test(`the backup of a ${layout} store is converted offline`, { skip }, async (t) => {
    const { member, address } = await serveAsEtcd(t);
    if (layout === 'sharded') await enableSharding([{ member }], ['m']);
    const revisions = await writeHistory(member);
    const [backup, file] = [newPath(), newPath()];
    const { revision } = JSON.parse((await printed('backup', backup, '--endpoints', address, '--json')).stdout);
    const { stderr } = await printed('snapshot', 'convert', backup, file);
    const etcd = await restoreInEtcd(t, file);
    assert.equal(/has no history/.test(stderr), layout === 'sharded');
    if (layout === 'single-group') assert.deepEqual(await observe(etcd, revisions), await observe(address, revisions));
    else await assertCompactedBelow(etcd, revision);
    const keysOf = async (at) => JSON.parse(await etcdctl(at, 'get', '', '--prefix', '-w', 'json')).kvs;
    assert.deepEqual(await keysOf(etcd), await keysOf(address));
    assert.match((await runRecorded(['snapshot', 'convert', backup, file])).stderr, /exists/);
    assert.match((await runRecorded(['snapshot', 'convert', file, newPath()])).stderr, /already has etcd's format/);
  });
}

test('users migrate to etcd and back, with a warning for passwords that etcd cannot verify', { skip }, async (t) => {
  const { member, address, logged } = await serveAsEtcd(t);
  const long = 'x'.repeat(73);
  const hash = await hashPassword('before', '');
  for (const user of ['old', 'renewed'])
    await member.call(AuthRequest.of({ action: 'addUser', user, hash }), LONG_TIMEOUT);
  for (const words of [
    ...['user add root:secret', 'user add ann:pässword', `user add long:${long}`, 'user add robot --no-password'],
    ...['role add app', 'role grant-permission app readwrite app/ --prefix', 'user grant-role ann app'],
    ...['user grant-role root root', 'auth enable'],
  ])
    await etcdctl(address, ...words.split(' '));
  const file = await save(address, '--user=root:secret');
  assert.deepEqual(logged, [{ level: 'warn', event: 'snapshotPasswords', users: ['long', 'old', 'renewed'] }]);
  assert.match((await printed('restore', file, '--check')).stderr, /cannot log in .*"long", "old", "renewed"\./);

  const restoreHere = async (snapshot) => {
    const data = newPath();
    await printed('restore', snapshot, '--data', data);
    await using restored = await serveMember({ directory: data });
    await restored.member.catchUp(LONG_TIMEOUT.timeoutMs);
    return accountsOf(restored.member);
  };
  const accountsOf = ({ auth: { state } }) => ({
    ...state,
    users: Object.fromEntries(
      [...state.users].map(([name, { passwordHash, roles }]) => [name, { passwordHash, roles }]),
    ),
    roles: JSON.stringify(
      [...state.roles].map(([name, all]) => [name, all.map(({ type, key, end }) => [type, ...key, ...end])]),
    ),
  });
  assert.deepEqual(await restoreHere(file), accountsOf(member));

  const etcd = await restoreInEtcd(t, file);
  await etcdctl(etcd, '--user=ann:pässword', 'put', 'app/x', 'y');
  await assert.rejects(etcdctl(etcd, '--user=ann:pässword', 'put', 'other', 'y'), /permission denied/);
  for (const password of ['before', '!coterie'])
    await assert.rejects(etcdctl(etcd, `--user=old:${password}`, 'get', 'a'), /authentication failed/);
  const patiently = [`--endpoints=${etcd}`, '--dial-timeout=60s', '--command-timeout=60s'];
  const passwd = [...patiently, '--user=root:secret', 'user', 'passwd', 'renewed', '--interactive=false'];
  assert.equal((await execute('etcdctl', passwd, { input: 'after\n' })).code, 0);
  await etcdctl(etcd, '--user=root:secret', 'compact', '2', '--physical'); // makes etcd commit to its database
  const { users } = await restoreHere(await save(etcd, '--user=root:secret'));
  assert.equal(users.old.passwordHash, hash);
  assert.match(users.renewed.passwordHash, /^\$2a\$/);
});

test("etcd resumes at the store's revision, even if the last write has a far lower one", { skip }, async (t) => {
  const [first, data] = [await serveAsEtcd(t), newPath()];
  await first.member.call(put(bytes('a'), bytes('x')), LONG_TIMEOUT);
  const { revision } = JSON.parse(
    (await printed('restore', await save(first.address), '--data', data, '--json')).stdout,
  );
  const file = await save((await serveAsEtcd(t, { directory: data })).address);
  const etcd = await restoreInEtcd(t, file);
  assert.equal(JSON.parse(await etcdctl(etcd, 'snapshot', 'status', file, '-w', 'json')).revision, revision);
  assert.equal(JSON.parse(await etcdctl(etcd, 'put', 'b', 'y', '-w', 'json')).header.revision, revision + 1);
  assert.equal(await etcdctl(etcd, 'get', '', '--prefix'), 'a\nx\nb\ny\n');
  // The placeholder row that carries the revision must not appear as a key.
  assert.equal(
    /^etcd_debugging_mvcc_keys_total (.*)/m.exec(await (await fetch(`http://${etcd}/metrics`)).text())[1],
    '2',
  );
  assert.equal(JSON.parse((await printed('restore', file, '--check', '--json')).stdout).revision, revision);
});

test("under 'coterie serve', etcdctl gets Coterie's format, and passwords are hashed with scrypt", {
  skip,
}, async (t) => {
  const { member, plainAddress } = await serveAsEtcd(t);
  await etcdctl(plainAddress, 'user', 'add', 'ann:secret');
  assert.match(member.auth.state.users.get('ann').passwordHash, /^scrypt/);
  assert.match(await readFile(await save(plainAddress), 'latin1'), /^coterie backup\n/);
});
