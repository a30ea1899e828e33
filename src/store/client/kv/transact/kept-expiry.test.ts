// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { Link } from '../../../../../test/support/servers/link.ts';
import { eventually } from '../../../../../test/support/until.ts';
import { runRecorded } from '../../../../cli/recorded-terminal.fixture.ts';
import { connect, op } from '../../../../exports/coterie.ts';
import { deadlineOf, isReplacementId } from '../../../api/deadline.ts';
import { actionOf, visitor } from '../../../console/console.fixture.ts';
import { ANY_JSON } from '../../../recipes/collection/indexes/catalog.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../../server/served.fixture.ts';
import { deadlinesIn } from './kept-expiry.ts';

const HOUR_MS = 3_600_000;
const TTL = { ttlMs: HOUR_MS };
const team = { fields: ['team'] };
const usersIn = (view, indexes = { team }) => view.collection('users/', ANY_JSON, { indexes });
const toBlue = (user) => ({ ...user, team: 'blue' });

async function leasesIn(view) {
  return (await Array.fromAsync(view.range({ prefix: '' }), ({ lease }) => lease)).filter((lease) => lease !== 0n);
}

/** Writes that change the entry `ada` or add an index row for it. `meanwhile` runs after the entry has been read. */
const WRITES = {
  update: (view, meanwhile) =>
    usersIn(view).update('ada', (user) => meanwhile().then(() => toBlue(user)), { keepTtl: true }),
  updateMany: (view, meanwhile) =>
    usersIn(view).updateMany({ all: true }, (user) => meanwhile().then(() => toBlue(user))),
  migrate: (view, meanwhile) => usersIn(view).migrate((user) => meanwhile().then(() => toBlue(user))),
  'an update in a transaction': (view, meanwhile) =>
    view.transact(async (tx) => {
      await usersIn(view).in(tx).update('ada', toBlue, { keepTtl: true });
      await meanwhile();
    }),
  'an index build'(view, meanwhile) {
    const commit = view.commit.bind(view);
    view.commit = async (txn, options) => {
      if (deadlinesIn(op.txn(txn)).length > 0) await meanwhile();
      return commit(txn, options);
    };
    return usersIn(view, { team, name: { fields: ['name'] } })
      .index('name')
      .build();
  },
};

/** Asserts that the entry has changed or got its second index row, and that all its keys expire together. */
async function assertWritten(view, name) {
  const isBuild = name === 'an index build';
  assert.equal((await usersIn(view).get('ada')).value.team, isBuild ? 'red' : 'blue', name);
  const leases = await leasesIn(view);
  assert.deepEqual([leases.length, new Set(leases).size], [isBuild ? 3 : 2, 1], name);
  const leftMs = 1_000 * (await view.secondsLeft(leases[0]));
  assert.ok(leftMs > 0.9 * HOUR_MS && leftMs < 1.2 * HOUR_MS, `${name}: ${leftMs} ms`);
  return leases[0];
}

const putAda = (view, tx) => usersIn(view).in(tx).put('ada', { name: 'Ada', team: 'red' }, TTL);

test('writes that keep or set a TTL succeed across `shards grow`', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  const grown = Promise.withResolvers();
  const writes = [];
  for (const [name, write] of Object.entries(WRITES)) {
    const view = store.namespace(`${name}/`);
    await view.transact((tx) => putAda(view, tx));
    const read = Promise.withResolvers();
    const written = write(view, () => {
      read.resolve();
      return grown.promise;
    });
    writes.push(written.then(() => assertWritten(view, name)));
    await read.promise;
  }
  let [isGrowing, puts] = [true, 0];
  const putting = Array.from({ length: 4 }, async () => {
    while (isGrowing) await store.put(`put/${puts++}`, '', TTL);
  });
  await enableSharding([served], ['b', 'q']);
  isGrowing = false;
  grown.resolve();
  assert.ok((await Promise.all(writes)).every(isReplacementId));
  await Promise.all(putting);
  const leases = await leasesIn(store.namespace('put/'));
  assert.deepEqual([leases.length, leases.filter((lease) => deadlineOf(lease) !== null)], [puts, []]);
});

test('a put with a TTL that is retried across `shards grow` is applied once', async () => {
  await using served = await serveMember();
  await using direct = connect(served.address, LONG_TIMEOUT);
  await using link = await Link.open(served.port);
  await using store = connect(link.address, { ...LONG_TIMEOUT, discover: false });
  await store.put('first', '', TTL);
  link.cut();
  const lostReply = store.put('lost reply', '', TTL);
  await eventually(async () => {
    link.heal(); // delivers only the bytes that are already in flight
    link.cut();
    await setTimeout(200);
    return await direct.get('lost reply');
  });
  const lostRequest = store.put('lost request', '', TTL);
  await enableSharding([served], ['m']);
  link.reset();
  link.heal();
  const revisions = (await Promise.all([lostReply, lostRequest])).map(({ revision }) => revision);
  const kvs = await direct.getMany(['lost reply', 'lost request']);
  assert.deepEqual(
    kvs.map(({ version, modRevision, lease }) => [version, modRevision, lease > 0n]),
    revisions.map((revision) => [1, revision, true]),
  );
  assert.ok(isReplacementId(kvs[0].lease) && !isReplacementId(kvs[1].lease));
});

test('a transaction that writes with an expired deadline fails after one retry', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  await store.put('k', '', { ttlMs: 1 });
  for await (const { type, previous } of store.watch('k', { revision: 1, previous: true })) {
    if (type === 'put') continue;
    let runs = 0;
    const write = store.transact((tx) => tx.put('k', String(++runs), { lease: previous.lease }));
    await assert.rejects(write, { code: 'leaseNotFound' });
    assert.equal(runs, 2);
    break;
  }
});

for (const isGrown of [false, true]) {
  const shared = isGrown ? 'the lease that has replaced their deadline' : 'a deadline';
  test(`tenants that share ${shared} need no permission for each other's keys`, async () => {
    await using served = await serveMember();
    const run = async (line, input = '') => {
      const words = [...line.split(' '), `--endpoints=${served.address}`];
      const { code, stderr } = await runRecorded(words, { input: async () => input });
      assert.equal(code, 0, stderr);
    };
    await using root = connect(served.address, LONG_TIMEOUT);
    await root.transact(async (tx) => {
      for (const name of [...Object.keys(WRITES), 'tools']) await putAda(root.namespace(`own/${name}/`), tx);
      tx.put('other/k', '', TTL);
    });
    if (isGrown) await enableSharding([served], ['own/m']);
    const { lease: before } = await root.get('other/k');
    const { id: renewed } = await root.lease(600);
    await root.commit({
      success: ['own/held/users/ada', 'other/held'].map((key) => op.put(key, '{}', { lease: renewed })),
    });
    for (const user of ['root', 'ann']) await run(`user add ${user}`, 'password');
    for (const line of ['user grant root root', 'role add own', 'role grant own readwrite own/ --prefix'])
      await run(line);
    for (const line of ['user grant ann own', 'auth enable']) await run(line);

    for (const [name, write] of Object.entries(WRITES)) {
      await using ann = connect(served.address, { ...LONG_TIMEOUT, user: 'ann', password: 'password' });
      const view = ann.namespace(`own/${name}/`);
      await write(view, async () => {});
      assert.equal((await assertWritten(view, name)) === before, !isGrown, name);
      // A lease that a client keeps alive has no fixed remaining time to preserve.
      await assert.rejects(
        WRITES.update(ann.namespace('own/held/'), async () => {}),
        { code: 'permissionDenied' },
      );
    }
    if (!isGrown) return;

    // These writes name the lease itself, which needs permission for all its keys.
    await using ann = connect(served.address, { ...LONG_TIMEOUT, user: 'ann', password: 'password' });
    const view = ann.namespace('own/tools/');
    await assert.rejects(view.put('k', '', { lease: before }), { code: 'permissionDenied' });
    const visit = visitor(() => view);
    const edited = await visit(actionOf(await visit('edit?key=users/ada')), 'POST', '{"team":"blue"}');
    assert.match(edited.text, /Not saved: .* all keys of its lease/);
    for await (const { key, lease } of view.range({ prefix: '_coterie/' })) if (lease !== 0n) await view.delete(key);
    await assert.rejects(run('collection repair users/ --namespace=own/tools/ --user=ann:password'), /permission/);

    await WRITES.update(view, async () => {});
    await run('collection repair users/ --namespace=own/tools/ --user=ann:password');
    assert.notEqual(await assertWritten(view, 'an update and a repair'), before);
  });
}
