import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, beforeEach, test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';

const store = await open(':memory:');
after(() => store.close());
beforeEach(() => store.delete({ all: true }));

const User = z.object({ fullName: z.string() });
const indexes = { name: { fields: ['fullName'], unique: true } };
const rename = ({ name, ...rest }) => (name === undefined ? rest : { ...rest, fullName: name });
const textOf = async (key) => (await store.get(`u/${key}`)).valueText;

async function putOld(count, create = (at) => ({ name: `user ${at}` })) {
  const keys = Array.from({ length: count }, (_, at) => String(at).padStart(3, '0'));
  await store.transact((tx) => {
    for (const [at, key] of keys.entries()) tx.put(`u/${key}`, JSON.stringify(create(at)));
  });
}

test('migrate preserves TTLs, indexes, unknown fields and long numbers, and a rerun writes nothing', async () => {
  const users = store.collection('u/', User, { indexes });
  await users.put('new', { fullName: 'Bob' });
  await store.put('u/old', '{"name":"Ada","id":9007199254740993,"more":[{"x":1}]}', { ttlMs: 600_000 });
  const { lease } = await store.get('u/old');
  await using _ = await store.lock('u/lock');
  const keys = new Set();
  assert.equal(await users.migrate((stored, key) => keys.add(key) && rename(stored)), 1);
  assert.equal(await textOf('old'), '{"id":9007199254740993,"more":[{"x":1}],"fullName":"Ada"}');
  assert.deepEqual([[...keys], (await store.get('u/old')).lease], [['new', 'old'], lease]);
  assert.equal((await users.index('name').get('Ada')).key, 'old');
  const { revision } = await store.put('now', '');
  assert.equal(await users.migrate(rename), 0);
  assert.equal((await store.put('now', '')).revision, revision + 1);
  assert.equal(await users.migrate(User.parse), 1);
  assert.equal(await textOf('old'), '{"fullName":"Ada"}');
});

test("migrate stores the schema's output, without computed fields", async () => {
  const Login = z
    .object({ email: z.string().toLowerCase(), id: z.string().default(randomUUID), hex: z.string() })
    .transform((login) => ({ ...login, plain: Buffer.from(login.hex, 'hex').toString() }));
  const logins = store.collection('u/', Login);
  await store.put('u/a', '{"email":"Ada@X","hex":"61","plain":"a","newer":1}');
  assert.deepEqual([await logins.migrate((same) => same), await logins.migrate((same) => same)], [1, 0]);
  const { id } = (await logins.get('a')).value;
  assert.deepEqual(JSON.parse(await textOf('a')), { email: 'ada@x', hex: '61', newer: 1, id });
});

test('a non-idempotent migration function is rejected before anything is stored', async () => {
  await putOld(3, (at) => ({ amount: at }));
  const invoices = store.collection('u/', z.object({ amount: z.number() }).or(z.object({ cents: z.number() })));
  for (const change of [
    ({ amount }) => ({ amount: amount * 100 }),
    ({ amount }) => ({ cents: amount * 100 }),
    (stored) => ({ ...stored, nonce: randomUUID() }),
  ])
    await assert.rejects(invoices.migrate(change), {
      code: 'invalidArgument',
      message: /its own result for 'u\/00[01]'/,
    });
  assert.deepEqual(await Array.fromAsync(invoices.list(), ({ value }) => value.amount), [0, 1, 2]);
});

test('migrate skips entries that throw, fail the schema or are duplicates, and changes the others', async () => {
  const users = store.collection('u/', User, { indexes });
  await users.put('taken', { fullName: 'user 2' });
  await putOld(300, (at) => (at === 0 ? null : { name: at % 20 === 1 ? at : `user ${at}` }));
  await store.put('u/003', 'not JSON');
  const problems = [];
  const onProblem = ({ key, type, otherKey }) => problems.push([key, type, otherKey]);
  await assert.rejects(users.migrate(rename, { onProblem }), (error) => {
    assert.deepEqual([error.code, error.keys.length, error.cause.name], ['migrationFailed', 10, 'TypeError']);
    assert.match(error.message, /changed 282 entries, and could not change 18: '000': .*'001': /);
    return true;
  });
  assert.deepEqual(problems.toSorted().slice(0, 4), [
    ['000', 'threw', undefined],
    ['001', 'invalid', undefined],
    ['002', 'duplicate', 'taken'],
    ['003', 'invalid', undefined],
  ]);
  assert.deepEqual([await textOf('002'), await textOf('299')], ['{"name":"user 2"}', '{"fullName":"user 299"}']);
  assert.equal(await users.migrate(rename, { onProblem: ({ key }) => users.delete(key) }), 0);
});

test('two migrations and a writer can run at once', async () => {
  await putOld(200, (at) => ({ name: `user ${at}`, visits: 0 }));
  const Either = z.preprocess(rename, User.extend({ visits: z.number() }));
  const users = store.collection('u/', Either);
  const visit = (key) => users.update(key, (user) => ({ ...user, visits: user.visits + 1 }));
  const visits = ['001', '050', '199', '199'].map(visit);
  const counts = await Promise.all([users.migrate(rename), users.migrate(rename), ...visits]);
  assert.ok(counts[0] + counts[1] >= 197 && counts[0] + counts[1] <= 200, String(counts));
  assert.equal(await store.collection('u/', User).count({ filter: () => true }), 200);
  assert.equal(await textOf('199'), JSON.stringify({ ...JSON.parse(await textOf('199')), visits: 2 }));
});

test('migrate respects its bounds, reports progress, and can be rerun after an abort', async () => {
  await putOld(100);
  const users = store.collection('u/', User);
  assert.equal(await users.migrate(rename, { from: '010', to: '020' }), 10);
  await assert.rejects(users.migrate(rename, { prefix: undefined }), { code: 'invalidArgument' });
  const controller = new AbortController();
  const onProgress = (progress) => controller.abort(progress);
  await assert.rejects(users.migrate(rename, { signal: controller.signal, onProgress }), { matched: 8, changed: 8 });
  assert.equal(await users.migrate(rename), 82);
});

test('a migration function that returns nothing changes no entry', async () => {
  await putOld(1);
  await assert.rejects(
    store.collection('u/', z.any()).migrate(() => {}),
    { code: 'migrationFailed', message: /must return/ },
  );
});
