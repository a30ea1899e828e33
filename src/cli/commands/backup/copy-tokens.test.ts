// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { unpackRelease } from '../../../../test/releases/archives.ts';
import { Etcd, isEtcdMissing } from '../../../../test/support/servers/etcd.ts';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually } from '../../../../test/support/until.ts';
import { connect, open } from '../../../exports/coterie.ts';
import { serveEtcd } from '../../../store/server/etcd.ts';
import { enableSharding, LONG_TIMEOUT, serveMember, serveMembers } from '../../../store/server/served.fixture.ts';
import { startServer } from '../../../store/server/start.ts';
import { CORE } from '../../../store/sharding/map.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const newPath = pathsIn(temporaryDirectory());
const firstChange = (store, revision) => store.watch({ prefix: '' }, { revision })[Symbol.asyncIterator]().next();

async function succeed(...words) {
  const { code, stdout, stderr } = await runRecorded(words, { input: async () => 'secret' });
  assert.equal(code, 0, stderr);
  assert.doesNotMatch(stderr, /warning/);
  return stdout;
}

/** The source store. It has one key, and a far higher revision than any new store, even a sharded one. */
const source = newPath();
{
  const first = newPath();
  {
    await using store = await open(first);
    await store.put('copied', 'value');
  }
  await succeed('copy', first, source, '--revision', '5000000');
}
const SOURCE_REVISION = 5_000_000;

/**
 * Factories for each kind of destination. Each returns the destination's argument for `copy`, and a function that opens
 * it.
 */
const TARGETS = {
  'a directory': async () => {
    const directory = newPath();
    await (await open(directory)).close();
    return { to: directory, use: () => open(directory) };
  },
  'a sharded directory': async () => {
    const directory = newPath();
    await using served = await serveMember({ directory });
    await enableSharding([served], ['m']);
    return { to: directory, use: () => open(directory) };
  },
  'a cluster': (t) => cluster(t, null),
  'a cluster with shards': (t) => cluster(t, ['m']),
  'a cluster with partitions': (t) => cluster(t, 2),
};

async function cluster(t, shards) {
  const members = await serveMembers([...'abc']);
  t.after(() => Promise.all(members.map((served) => served[Symbol.asyncDispose]())));
  if (shards !== null) await enableSharding(members, shards);
  return { to: members[0].address, use: () => connect(members[1].address, LONG_TIMEOUT), members };
}

async function assertRaised(store) {
  assert((await store.get('copied')).createRevision > SOURCE_REVISION);
  assert((await store.put('z', '')).revision > SOURCE_REVISION);
  await assert.rejects(firstChange(store, SOURCE_REVISION + 1), { code: 'compacted' });
}

for (const [kind, create] of Object.entries(TARGETS)) {
  test(`copy raises the revision of ${kind} that holds only a lease, and is repeatable`, async (t) => {
    const { to, use, members = [] } = await create(t);
    await succeed('lease', 'grant', '1h', members.length > 0 ? '--endpoints' : '--data', to);
    const { startRevision } = JSON.parse(await succeed('copy', source, to, '--json'));
    assert(startRevision > SOURCE_REVISION);
    assert.equal(JSON.parse(await succeed('copy', source, to, '--json')).startRevision, undefined);
    await using store = await use();
    await assertRaised(store);
    for (const { member } of members) assert.equal(member.status().isRecovering, undefined);
  });

  test(`copy refuses ${kind} whose keys were all deleted, and never compacts its history`, async (t) => {
    const { to, use } = await create(t);
    let revision: number;
    {
      await using store = await use();
      ({ revision } = await store.put('own', 'old'));
      await store.delete('own');
    }
    const { code, stderr } = await runRecorded(['copy', source, to]);
    assert.equal(code, 1);
    assert.match(stderr, /nothing was copied.* below the source's 5000000.*--accept-lower-tokens/);
    {
      await using store = await use();
      assert.equal(await store.count({ prefix: '' }), 0);
    }
    await succeed('copy', source, to, '--accept-lower-tokens');
    await using store = await use();
    assert((await store.get('copied')).modRevision < SOURCE_REVISION);
    assert.equal((await firstChange(store, revision)).value.kv.valueText, 'old');
  });
}

test("copy needs no flag if the destination's revision is already at least the source's", async () => {
  const [from, to] = [newPath(), newPath()];
  for (const directory of [from, to]) {
    await using store = await open(directory);
    await store.put('key', directory);
  }
  await succeed('copy', from, to);
  await using store = await open(to);
  assert.equal((await store.get('key')).modRevision, 3);
  assert.equal((await firstChange(store, 2)).value.kv.valueText, to);
});

test('a repeated copy does not wait for a split of the destination', async (t) => {
  const { to, members } = await cluster(t, ['m']);
  const [{ member }, , stopped] = members;
  await succeed('copy', source, to);
  await stopped[Symbol.asyncDispose]();
  const [shard] = member.core.machine.state.map.shards;
  const command = { type: 'split', shard, at: 'f', replicas: [stopped.member.name] };
  await member.run({ type: 'order', group: CORE, command }, LONG_TIMEOUT);
  await succeed('copy', source, to);
  assert.equal(member.core.machine.state.map.splits.length, 1);
});

test("a continuous backup continues after copy raises the store's revision", async () => {
  await using served = await serveMember();
  const [destination, restored] = [newPath(), newPath()];
  const stop = Promise.withResolvers<void>();
  const follow = ['backup', destination, '--follow', '--endpoints', served.address];
  const following = runRecorded(follow, { interrupted: () => stop.promise });
  const waitForBackup = (revision) =>
    eventually(async () => {
      const { stdout } = await runRecorded(['restore', destination, '--max-age', '1h', '--json']);
      return stdout !== '' && JSON.parse(stdout).latest.revision >= revision;
    }, `the backup of revision ${revision}`);
  try {
    await waitForBackup(1);
    await waitForBackup(JSON.parse(await succeed('copy', source, served.address, '--json')).startRevision + 1);
  } finally {
    stop.resolve();
    await following;
  }
  await succeed('restore', destination, '--data', restored);
  await using store = await open(restored);
  await assertRaised(store);
});

test("with authentication, only root may raise the destination's revision", async () => {
  await using served = await serveMember();
  const lines = ['user add root', 'role add root', 'user grant root root', 'user add app', 'role add app'];
  for (const line of [...lines, 'role grant app readwrite c --prefix', 'user grant app app', 'auth enable'])
    await succeed(...line.split(' '), '--endpoints', served.address);
  const { stderr } = await runRecorded(['copy', source, served.address, '--user', 'app:secret']);
  assert.match(stderr, /nothing was copied.*Only a user with the role root/);
  await succeed('copy', source, served.address, '--user', 'root:secret');
  await using store = connect(served.address, { ...LONG_TIMEOUT, user: 'root', password: 'secret' });
  await assertRaised(store);
});

test('copy refuses an empty etcd, whose revision cannot be raised', { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  assert.match((await runRecorded(['copy', source, etcd.address])).stderr, /nothing was copied.*cannot be raised/);
  await using store = connect(etcd.address, LONG_TIMEOUT);
  assert.equal(await store.count({ prefix: '' }), 0);
  await succeed('copy', source, etcd.address, '--accept-lower-tokens');
});

test("a 0.10 member refuses to raise the revision, but applies a newer member's raise", async (t) => {
  const { checkout } = await unpackRelease('822f9756');
  const load = (file) => import(pathToFileURL(join(checkout, 'src/store/server', file)).href);
  const release = { ...(await load('start.ts')), ...(await load('etcd.ts')) };
  const [current, old] = await serveMembers([...'ab'], {}, undefined, {
    startServer: (options) => (options.name === 'a' ? startServer : release.startServer)(options),
    serveEtcd: (options) => (options.member.name === 'a' ? serveEtcd : release.serveEtcd)(options),
  });
  t.after(() => Promise.all([current, old].map((served) => served[Symbol.asyncDispose]())));
  assert.match(
    (await runRecorded(['copy', source, old.address])).stderr,
    /nothing was copied.*Upgrade the destination/,
  );
  await succeed('copy', source, current.address);
  await eventually(() => old.member.status().revision === current.member.status().revision, 'the jump of 0.10');
  assert.equal(old.member.status().isRecovering, undefined);
});
