/** Writes to a collection whose unique index has not been built. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { startMember } from './observed-store.fixture.ts';

const { root, connect } = await startMember();
const User = z.object({ email: z.string(), visits: z.number().optional() });
const indexes = { email: { fields: ['email'], unique: true } };
const usersOf = (store = connect(), schema = User) => store.collection('u/', schema, { indexes });
const fill = (length, emailAt = String) =>
  root.transact((tx) => {
    for (let at = 0; at < length; at += 1) tx.put(`u/${at}`, JSON.stringify({ email: emailAt(at) }));
  });

test('the first write builds the index of 1,000 entries, once for all concurrent writes', async () => {
  await fill(1_000);
  let requests = 0;
  const store = connect(() => (requests += 1));
  const puts = await Promise.allSettled(
    ['7', 'a', 'b', 'c', 'c'].map((email, at) => usersOf(store).put(`new${at}`, { email })),
  );
  assert.deepEqual(puts.map(({ reason }) => reason?.code).sort(), [
    'uniqueViolation',
    'uniqueViolation',
    ...new Array(3),
  ]);
  assert.ok(requests < 150, `${requests} requests`);
  assert.equal(await usersOf().index('email').count(), 1_003);
});

test('concurrent first writes from several clients cannot create a duplicate unique value', async () => {
  await fill(5);
  const puts = await Promise.allSettled(['a', 'b', 'c'].map((key) => usersOf().put(key, { email: 'x' })));
  assert.deepEqual(puts.map(({ reason }) => reason?.code).sort(), ['uniqueViolation', 'uniqueViolation', undefined]);
});

test('with over 1,000 entries, a collection that declares an unbuilt unique index rejects only writes of new indexed values', async () => {
  await fill(1_001, (at) => `E${at}`);
  const users = usersOf();
  for (const key of ['new', '0'])
    await assert.rejects(users.put(key, { email: 'x' }), { code: 'indexNotReady', message: /build\(\)/ });
  await users.update('0', (user) => ({ ...user, visits: 1 }));
  await usersOf(connect(), User.extend({ email: z.string().toLowerCase() })).put('1', { email: 'e1' });
  await root.collection('u/', User).put('old', { email: 'old' });
  await users.delete('2');
  await users.index('email').build();
  await users.put('new', { email: 'x' });
});

test('if duplicates fail the first build, new entries are rejected, but either duplicate can be fixed', async () => {
  for (const key of ['0', '1']) {
    await root.delete({ all: true });
    await fill(3, (at) => (at < 2 ? 'same' : 'other'));
    if (key === '0')
      await assert.rejects(usersOf().put('new', { email: 'x' }), { code: 'indexNotReady', message: /'1': duplicate/ });
    await assert.rejects(usersOf().put(key, { email: 'other' }), { code: 'uniqueViolation' });
    await usersOf().put(key, { email: 'corrected' });
    await assert.rejects(usersOf().put('new', { email: 'same' }), { code: 'uniqueViolation' });
    assert.equal(await usersOf().index('email').count(), 3);
  }
});

test('the duplicates of a large collection can be corrected during a build, and after a failed one', async () => {
  await fill(1_004, (at) => `${at % 1_002}`);
  const store = connect();
  const onProblem = ({ key, otherKey }) => key === '1002' && usersOf(store).put(otherKey, { email: 'during' });
  await assert.rejects(usersOf(store).index('email').build({ onProblem }), { code: 'indexBuildFailed' });
  await assert.rejects(usersOf().put('new', { email: 'x' }), { code: 'indexNotReady' });
  await usersOf().put('1', { email: 'after' });
  await usersOf().index('email').build();
  assert.equal(await usersOf().index('email').count(), 1_004);
});

test('a transaction can look up by the index that its own write has built', async () => {
  for (const store of [connect(), connect().namespace('tenant/')]) {
    await store.put('u/old', '{"email":"old"}');
    const found = await store.transact(async (tx) => {
      await usersOf(store).in(tx).put('new', { email: 'new' });
      return await usersOf(store).in(tx).index('email').count();
    });
    assert.equal(found, 2);
  }
});

test('the first write builds an index on a defaulted field without rewriting the entries that lack it', async () => {
  await fill(3);
  const users = connect().collection('u/', User.extend({ team: z.string().default('t') }), {
    indexes: { email: { fields: ['team', 'email'], unique: true } },
  });
  await assert.rejects(users.put('twin', { email: '1' }), { code: 'uniqueViolation' });
  await users.put('new', { email: 'x' });
  assert.equal(await users.index('email').count({ where: { team: 't' } }), 4);
  assert.deepEqual((await root.get('u/1')).json(), { email: '1' });
});

test('in a transaction that also stores index definitions, a lookup without tx is rejected only if it matches the uncommitted entry', async () => {
  const store = connect();
  const users = usersOf(store, User.partial());
  const byEmail = users.index('email');
  // The first write registers the index, and the second a shape that lacks the field.
  for (const [key, user] of Object.entries({ a: { email: 'ada' }, b: { visits: 1 } })) {
    await store.transact(async (tx) => {
      await users.in(tx).put(key, user);
      assert.equal(await byEmail.get('eve'), null);
      assert.equal(await byEmail.count({ where: { email: 'eve' }, verify: false }), 0);
      await assert.rejects(users.page(), { code: 'invalidArgument' });
      if (key === 'a') await assert.rejects(byEmail.get('ada'), { code: 'invalidArgument' });
    });
  }
  assert.equal(await users.count(), 2);
});
