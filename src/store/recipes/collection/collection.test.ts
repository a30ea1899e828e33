import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';

const store = await open(':memory:');
after(() => store.close());
const id = z.string().default(() => randomUUID());
const codesOf = (warnings) => warnings.map(({ code }) => code);

test('every kind of write stores generated defaults at any depth, and changes no given field', async (t) => {
  const warnings = collectWarnings(t);
  const at = z.coerce.date().default(() => new Date(Math.random() * 1e12));
  const orders = store.collection(
    'orders/',
    z.object({ id, at, name: z.string().trim(), items: z.array(z.object({ id })) }),
  );
  const value = { name: ' tea ', items: [{}] };
  await orders.put('a', value);
  await orders.update('b', () => value);
  await orders.update('b', (order) => ({ ...order, items: [...order.items, {}] }));
  await store.transact((tx) => orders.in(tx).put('c', value));
  assert.deepEqual(await orders.page(), await orders.page());
  assert.equal((await store.get('orders/a')).json().name, ' tea ');
  assert.deepEqual([value, warnings], [{ name: ' tea ', items: [{}] }, []]);
});

test('a constant default is stored, and a field that the schema computes is not', async () => {
  const Secret = z.looseObject({ hex: z.string(), uses: z.coerce.number().default(0) });
  const decoded = Secret.transform((secret) => ({ ...secret, plain: Buffer.from(secret.hex, 'hex').toString() }));
  await store.collection('secrets/', decoded).put('a', { hex: '61' });
  assert.deepEqual((await store.get('secrets/a')).json(), { hex: '61', uses: 0 });
});

test('a default that would read back differently is not stored, with one warning', async (t) => {
  const warnings = collectWarnings(t);
  const cents = z.number().transform((dollars) => dollars * 100);
  for (const [at, field] of [cents.prefault(1), z.date().default(() => new Date()), z.bigint().default(1n)].entries()) {
    for (const key of ['a', 'b']) await store.collection(`${at}/`, z.object({ field })).put(key, {});
    assert.equal((await store.get(`${at}/a`)).valueText, '{}');
  }
  assert.deepEqual(codesOf(warnings), new Array(3).fill('defaultNotStored'));
});

test('a stripped field is stored with one warning, unless it is renamed or an update keeps it', async (t) => {
  const warnings = collectWarnings(t);
  const teams = store.collection('teams/', z.object({ users: z.array(z.object({})) }));
  await store.put('teams/a', '{"users":[{"newer":1}]}');
  await teams.update('a', (team) => team);
  await store
    .collection(
      'renamed/',
      z.object({ a: z.number() }).transform(({ a }) => ({ b: a })),
    )
    .put('k', { a: 1 });
  assert.deepEqual(warnings, []);
  for (const key of ['a', 'b']) await teams.put(key, { users: [{ role: 'admin' }] });
  assert.deepEqual(codesOf(warnings), ['strippedField']);
  assert.match(warnings[0].message, /value\.users\[\]\.role.*schema\.parse/);
  assert.match((await store.get('teams/b')).valueText, /admin/);
});

test('the errors for z.date(), keysOnly and a lock in place of its condition say what to do', async () => {
  for (const [schema, value] of [
    [z.date('when?'), new Date()],
    [z.date(), '2026-01-01'],
  ])
    await assert.rejects(store.collection('dates/', schema).put('a', value), {
      code: 'invalidValue',
      message: /z\.coerce\.date/,
    });
  await assert.rejects(Array.fromAsync(store.collection('dates/', z.any()).list({ keysOnly: true })), /store\.range/);
  await using lock = await store.lock('lock');
  for (const condition of [lock, null, false])
    await assert.rejects(
      store.transact(() => {}, { if: condition }),
      /lock\.holds/,
    );
});

test('a default is stored also if it replaces invalid values, or comes from a spread', async () => {
  let now = '2026-01-01T00:00:00Z';
  const source = z.preprocess((given) => ({ id: randomUUID(), ...given }), z.object({ id: z.string() }));
  const events = store.collection('events/', z.object({ source, at: z.iso.datetime().catch(() => now) }));
  await events.put('a', { source: {} });
  const first = await events.get('a');
  now = '2027-01-01T00:00:00Z';
  assert.deepEqual(await events.get('a'), first);
});

test('a write does not run the schema once for each key of a record', async () => {
  let runs = 0;
  const Scores = z.record(z.string().toLowerCase(), z.number()).refine(() => ++runs);
  const scores = Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`Player ${at}`, at]));
  await store.collection('scores/', Scores).put('a', scores);
  assert.ok(runs < 20, `${runs} runs`);
  assert.deepEqual((await store.get('scores/a')).json(), scores);
});

test('a computed field is not stored because another object has an optional field of its name', async () => {
  const proxies = z.array(z.object({ password: z.string().optional(), port: z.number().default(80) }));
  const Login = z.object({ cipher: z.string(), proxies }).transform((login) => ({ ...login, password: 'plain' }));
  await store.collection('logins/', Login).put('a', { cipher: 'x', proxies: [{}] });
  assert.deepEqual((await store.get('logins/a')).json(), { cipher: 'x', proxies: [{ port: 80 }] });
});

test('a computed field is not stored because another element has an optional field of its name', async () => {
  const Encrypted = z.object({ cipher: z.string() }).transform((login) => ({ ...login, password: 'plain' }));
  const Logins = z.array(z.union([Encrypted, z.object({ password: z.string().optional() })]));
  await store.collection('lists/', Logins).put('a', [{}, { cipher: 'x' }]);
  assert.deepEqual((await store.get('lists/a')).json(), [{}, { cipher: 'x' }]);
});

test('the defaults of a large record are stored, also if the schema copies each value first', async () => {
  const Item = z.preprocess((item) => ({ ...item }), z.object({ id: z.string().default(randomUUID) }));
  const carts = store.collection('carts/', z.record(z.string(), Item));
  await carts.put('a', Object.fromEntries(Array.from({ length: 100 }, (_, at) => [at, {}])));
  assert.deepEqual(await carts.get('a'), await carts.get('a'));
});
