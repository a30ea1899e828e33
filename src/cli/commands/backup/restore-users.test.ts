// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually } from '../../../../test/support/until.ts';
import { DAY_MS } from '../../../kernel/duration.ts';
import { AuthRequest } from '../../../store/api/command_pb.ts';
import { MemoryDestination } from '../../../store/backup/destinations/memory.fixture.ts';
import { followMember } from '../../../store/backup/uploader/member-store.ts';
import { call, TestClock, TestUploader, write } from '../../../store/backup/uploader/uploader.fixture.ts';
import { EVERYTHING, range } from '../../../store/machine/requests.ts';
import { enableSharding, serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const REFUSED = /users or roles (changed|may have changed) after the full backup.* add --accept-older-users\n$/s;

/** Starts a store with the key `early`, and takes a full backup before the role `late` exists. */
async function setUp(t, { shards = null } = {}) {
  const served = await serveMember();
  t.after(() => served[Symbol.asyncDispose]());
  if (shards !== null) await enableSharding([served], shards);
  const { member } = served;
  const [destination, clock, newPath] = [new MemoryDestination(), new TestClock(), pathsIn(temporaryDirectory(t))];
  const follow = (options?) => new TestUploader(member, destination, clock, options);
  const pathsOf = (folder) => [...destination.objects.keys()].filter((path) => path.includes(`/${folder}/`)).sort();
  const copyDestination = () => {
    const source = newPath();
    for (const [path, object] of destination.objects) {
      mkdirSync(dirname(join(source, path)), { recursive: true });
      writeFileSync(join(source, path), object);
    }
    return source;
  };
  await write(member, 'early');
  await follow().close();
  clock.advance(1_000);

  return {
    member,
    destination,
    clock,
    follow,
    pathsOf,
    changeUsers: (role = 'late') => call(member, AuthRequest.of({ action: 'addRole', role })),
    refuseParts() {
      destination.before = (method, path) => {
        if (method === 'create' && path.includes('/parts/')) throw new Error('the object is too large');
      };
    },
    flipBit(path) {
      const object = Buffer.from(destination.objects.get(path));
      object[40] ^= 1;
      destination.objects.set(path, object);
    },
    run: (...flags) => runRecorded(['restore', copyDestination(), '--data', newPath(), ...flags]),
    /** Restores the destination as it is now. On success, returns the restored keys and roles too. */
    async restore(...flags) {
      const data = newPath();
      const result = await runRecorded(['restore', copyDestination(), '--data', data, '--name', 'a', ...flags]);
      assert.equal(existsSync(data), result.code === 0);
      if (result.code !== 0) return result;
      await using restored = await serveMember({ directory: data });
      const { kvs } = await call(restored.member, range(EVERYTHING.key, EVERYTHING));
      const keys = kvs.map(({ key }) => Buffer.from(key).toString());
      return { ...result, keys, roles: [...restored.member.auth.state.roles.keys()] };
    },
  };
}

/**
 * Asserts that the restore is refused, and that the suggested earlier time and the override flag both restore the old
 * users. Returns the keys at that earlier time.
 */
async function assertRefused({ restore }, keys, ...flags) {
  const { code, stderr } = await restore(...flags);
  assert.equal(code, 1);
  assert.match(stderr, REFUSED);
  const accepted = await restore(...flags, '--accept-older-users');
  assert.deepEqual([accepted.keys, accepted.roles], [keys, []]);
  assert.match(accepted.stderr, /The store has the users and roles of \S+, when authentication was off/);
  const earlier = await restore('--at', /nearest earlier moment .*? --at (\d[^ ]*[\dZ])/.exec(stderr)[1]);
  assert.deepEqual([earlier.code, earlier.roles], [0, []], earlier.stderr);
  return earlier.keys;
}

for (const folder of ['parts', 'full']) {
  test(`with "${folder}" of the newest full backup damaged, restore falls back only if users are unchanged`, async (t) => {
    const store = await setUp(t);
    const { member, clock, follow, pathsOf, flipBit, restore } = store;
    clock.advance(DAY_MS);
    await follow().close();
    await write(member, 'same');
    await follow().close();
    flipBit(pathsOf(folder)[1]);
    const { code, keys, stderr } = await restore();
    assert.deepEqual([code, keys], [0, ['early', 'same']]);
    assert.match(stderr, /is damaged.* was used instead\n$/);

    clock.advance(1_000);
    await store.changeUsers();
    await write(member, 'secret');
    await follow().close();
    assert.deepEqual((await restore()).roles, ['late']);
    flipBit(pathsOf(folder).at(-1));
    assert.match((await restore()).stderr, /checksum is wrong.* The earlier moment has .* authentication was off/);
    assert.deepEqual(await assertRefused(store, ['early', 'same', 'secret']), ['early', 'same']);
  });
}

for (const shards of [null, ['m']]) {
  test(`while full backups fail, restore refuses points after an auth change, but not before (shards: ${shards})`, async (t) => {
    const store = await setUp(t, { shards });
    const { member, destination, clock, follow, pathsOf, restore } = store;
    await using uploader = follow();
    store.refuseParts();
    const before = await write(member, 'public');
    await uploader.reaches(before);
    clock.advance(1_000);
    await store.changeUsers();
    const after = await write(member, 'secret');
    await uploader.reaches(after);
    const keys = ['early', 'public', 'secret'];
    for (const flags of [[], ['--at', `${after}`], ['--at', new Date(clock.wallMs() + 1).toISOString()]])
      assert.deepEqual(await assertRefused(store, keys, ...flags), ['early', 'public']);
    assert.partialDeepStrictEqual(await restore('--at', `${before}`), { code: 0, stderr: '' });

    destination.before = () => {};
    await eventually(() => pathsOf('full').length === 2);
    assert.partialDeepStrictEqual(await restore(), { keys, roles: ['late'], stderr: '' });
  });
}

test('an auth change is recorded before the next segment, even if no probe has seen it', async (t) => {
  const store = await setUp(t);
  const { member, clock, follow } = store;
  const withoutProbes = {
    wallMs: () => clock.wallMs(),
    elapsedMs: () => clock.elapsedMs(),
    after: (delayMs, call) => (delayMs === 1_000 ? () => {} : clock.after(delayMs, call)),
  };
  await using uploader = follow({ clock: withoutProbes, intervalMs: 0 });
  await uploader.reaches(await write(member, 'public'));
  clock.advance(1_000);
  store.refuseParts();
  await store.changeUsers();
  await uploader.reaches(await write(member, 'secret'));
  assert.deepEqual(await assertRefused(store, ['early', 'public', 'secret']), ['early', 'public']);
});

test('close() records an auth change with no later write, even while full backups fail', async (t) => {
  const store = await setUp(t);
  store.clock.advance(DAY_MS);
  store.refuseParts();
  const uploader = store.follow();
  await uploader.warns(/too large/);
  await store.changeUsers();
  await uploader.close();
  assert.deepEqual(await assertRefused(store, ['early']), ['early']);
});

test('an uploader restart writes no auth record unless users changed, and a burst of changes stays restorable', async (t) => {
  const { member, follow, pathsOf, changeUsers, restore } = await setUp(t);
  await write(member, 'later');
  await follow().close();
  assert.equal(pathsOf('users').length, 1);
  const uploader = follow();
  const roles = Array.from({ length: 20 }, (_, index) => `role-${index}`);
  for (const role of roles) {
    await changeUsers(role);
    await write(member, 'later');
  }
  await uploader.close();
  assert.partialDeepStrictEqual(await restore(), { roles, stderr: '' });
  const count = pathsOf('users').length;
  await follow().close();
  assert.equal(pathsOf('users').length, count);
});

test('without auth records, restore refuses an auth change found in a skipped full backup or later', async (t) => {
  const store = await setUp(t);
  const { member, destination, clock, follow, pathsOf, flipBit } = store;
  const deleteAll = (paths) => paths.map((path) => destination.objects.delete(path));
  await write(member, 'public');
  await follow().close();
  clock.advance(1_000);
  await store.changeUsers();
  await write(member, 'secret');
  await follow().close();
  deleteAll(pathsOf('users'));
  flipBit(pathsOf('parts').at(-1));
  const keys = ['early', 'public', 'secret'];
  assert.deepEqual(await assertRefused(store, keys), ['early']);

  // Simulate that the full backup was never uploaded. Nothing then shows when the users changed.
  deleteAll([pathsOf('full').at(-1), pathsOf('parts').at(-1)]);
  store.refuseParts();
  await follow().close();
  assert.deepEqual(await assertRefused(store, keys), ['early']);
});

test('a stale cached auth version is not used to date an auth change', async (t) => {
  const store = await setUp(t);
  const { member, clock, follow, pathsOf } = store;
  const real = followMember(member);
  const cached = { authVersion: (await real.readHead(t.signal)).authVersion, isAuthCached: true };
  let isCaching = true;
  const readHead = async (signal) => ({ ...(await real.readHead(signal)), ...(isCaching ? cached : {}) });
  await using uploader = follow({ store: { ...real, readHead } });
  store.refuseParts();
  await store.changeUsers();
  await uploader.reaches(await write(member, 'secret'));
  clock.advance(1_000);
  isCaching = false;
  await eventually(() => pathsOf('users').length > 1);
  assert.deepEqual(await assertRefused(store, ['early', 'secret']), ['early']);
});

test('an unreadable auth record blocks no upload, and pruning deletes auth records with their segments', async (t) => {
  const { member, destination, clock, follow, pathsOf, changeUsers, restore } = await setUp(t);
  const [first] = pathsOf('users');
  destination.before = (method, path) => {
    if (method === 'read' && path === first) throw new Error('the object is archived');
  };
  await write(member, 'later');
  assert.equal(await follow().close(), true);
  assert.partialDeepStrictEqual(await restore(), { keys: ['early', 'later'], stderr: '' });

  await changeUsers();
  await follow().close();
  clock.advance(DAY_MS / 2);
  await follow({ keepMs: 1_000 }).close();
  assert.deepEqual(pathsOf('users'), [pathsOf('full')[0].replace('/full/', '/users/')]);
  assert.deepEqual((await restore()).roles, ['late']);
});

test('the restore flags suggested for other cluster members do not restore outdated users', async (t) => {
  const store = await setUp(t);
  store.refuseParts();
  await store.changeUsers();
  await store.follow().close();
  assert.match((await store.restore()).stderr, REFUSED);

  const restoreMember = (...flags) => store.run('--name=a', '--cluster=a=127.0.0.1:1,b=127.0.0.1:2', ...flags);
  const first = await restoreMember();
  const advice = /add (--at .*) here/.exec(first.stderr);
  const { code, stderr } = advice === null ? first : await restoreMember(...advice[1].split(' '));
  assert.equal(code, 1, `${advice?.[1]} has restored the older users`);
  assert.match(stderr, REFUSED);
});

test('restore still refuses a point after an auth change whose record was lost', async (t) => {
  const store = await setUp(t);
  const { member, destination, clock, follow, pathsOf, restore } = store;
  await store.changeUsers();
  const secret = await write(member, 'secret');
  const takeSnapshot = () => Promise.reject(new Error('no space for the snapshot'));
  await follow({ store: { ...followMember(member), takeSnapshot } }).close();
  clock.advance(1_000);
  await write(member, 'later');
  await follow().close();
  assert.match((await restore('--at', `${secret}`)).stderr, REFUSED);
  destination.objects.delete(pathsOf('users')[1]);
  assert.equal((await restore('--at', `${secret}`)).code, 1);
});

test('segments uploaded while the auth version was unknown are not used to date an auth change', async (t) => {
  const store = await setUp(t);
  const { member, clock, follow, pathsOf, restore } = store;
  const real = followMember(member);
  const crash = Promise.withResolvers<never>();
  let isCrashing = false;
  let isReadPending = false;
  const readHead = (signal) => {
    if (!isCrashing) return real.readHead(signal);
    isReadPending = true;
    return crash.promise;
  };
  const uploader = follow({ store: { ...real, readHead }, intervalMs: 0 });
  await uploader.reaches(await write(member, 'public'));
  isCrashing = true;
  clock.advance(1_000);
  await store.changeUsers();
  const secret = await write(member, 'secret');
  await eventually(() => isReadPending);
  const segments = pathsOf('changes').length;
  crash.reject(new Error('the store has crashed'));
  await eventually(() => pathsOf('changes').length > segments || uploader.warnings.length > 0);
  await uploader.close(0);

  await write(member, 'later');
  await follow().close();
  const { code, roles } = await restore('--at', `${secret}`);
  assert(code === 1 || roles.includes('late'), 'a revision after the change has the users before it');
});

test('without auth records, an unfinished full backup with unchanged users does not block a restore', async (t) => {
  const { member, destination, clock, follow, pathsOf, restore } = await setUp(t);
  clock.advance(DAY_MS);
  await write(member, 'later');
  await follow().close();
  for (const path of [...pathsOf('users'), pathsOf('full')[1]]) destination.objects.delete(path);
  assert.partialDeepStrictEqual(await restore(), { code: 0, stderr: '' });
});

test('the earlier restore point suggested after damage is not refused for outdated users', async (t) => {
  const store = await setUp(t);
  const { member, clock, follow, pathsOf, flipBit, restore } = store;
  store.refuseParts();
  await store.changeUsers();
  for (const key of ['secret', 'lost']) {
    clock.advance(1_000);
    await write(member, key);
    await follow().close();
  }
  flipBit(pathsOf('changes').at(-1));
  const named = /nearest earlier moment .*? --at (\d[^ ]*[\dZ])/.exec((await restore()).stderr)[1];
  assert.partialDeepStrictEqual(await restore('--at', named), { code: 0, stderr: '' });
});

test('without auth records, restore refuses if a full backup began early and lost its manifest', async (t) => {
  const store = await setUp(t);
  await store.changeUsers();
  await write(store.member, 'secret');
  await store.follow().close();
  for (const path of [...store.pathsOf('users'), store.pathsOf('full')[1]]) store.destination.objects.delete(path);
  assert.deepEqual(await assertRefused(store, ['early', 'secret']), ['early']);
});

test('an auth change undone during a full backup triggers another, even if the auth version reverts (etcd 3.4)', async (t) => {
  const store = await setUp(t);
  const { member, clock, follow, restore } = store;
  const real = followMember(member);
  let { authVersion } = await real.readHead(t.signal);
  const readHead = async (signal) => ({ ...(await real.readHead(signal)), authVersion });
  const [hasBegun, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const takeSnapshot = async (signal) => {
    const snapshot = await real.takeSnapshot(signal);
    hasBegun.resolve();
    return mayEnd.promise.then(() => snapshot);
  };
  clock.advance(DAY_MS);
  await using uploader = follow({ store: { ...real, readHead, takeSnapshot } });
  await hasBegun.promise;
  for (const version of ['with a temporary user', authVersion]) {
    authVersion = version;
    await uploader.reaches(await write(member, 'later'));
  }
  mayEnd.resolve();
  assert.equal(await uploader.close(), true);
  assert.partialDeepStrictEqual(await restore(), { code: 0, stderr: '' });
});
