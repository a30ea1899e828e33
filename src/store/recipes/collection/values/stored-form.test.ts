import assert from 'node:assert/strict';
import { createCipheriv, createDecipheriv, createHash, randomBytes, randomUUID } from 'node:crypto';
import { after, test } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { open } from '../../../../exports/coterie.ts';

const store = await open(':memory:');
after(() => store.close());
const id = z.string().default(() => randomUUID());
const hash = (text) => `$${createHash('sha256').update(text).digest('hex')}`;

/** Returns the stored JSON after a put. */
async function stored(schema, value, options?) {
  await store.delete({ all: true });
  await store.collection('c/', schema, options).put('k', value);
  return (await store.get('c/k')).json();
}

async function assertRefused(schema, value, message = /would reject that output or change it again/) {
  await assert.rejects(stored(schema, value), { code: 'invalidValue', key: 'c/k', message });
  assert.equal(await store.get('c/k'), null);
}

test("every kind of write stores the schema's output, and does not mutate the caller's value", async () => {
  const at = z.coerce.date().default(() => new Date(Math.random() * 1e12));
  const Order = z.object({ id, at, name: z.string().trim(), items: z.array(z.object({ id })) });
  const orders = store.collection('orders/', Order);
  const value = { name: ' tea ', items: [{ isFree: true }], isAdmin: true };
  await orders.put('a', value);
  await orders.update('b', () => value);
  await orders.put('c', { name: '', items: [] });
  await orders.update('c', (order) => ({ ...order, ...value }));
  await orders.put('d', { name: '', items: [] });
  await orders.updateMany({ prefix: 'd' }, (order) => ({ ...order, ...value }));
  await store.transact((tx) => orders.in(tx).put('e', value));
  for (const { key, value: read } of (await orders.page()).entries) {
    assert.equal(read.name, 'tea');
    assert.deepEqual((await store.get(`orders/${key}`)).json(), JSON.parse(JSON.stringify(read)));
  }
  assert.deepEqual(value, { name: ' tea ', items: [{ isFree: true }], isAdmin: true });
});

test('a password that the schema hashes is stored as its hash, or is refused', async () => {
  const once = z.string().transform((text) => (text.startsWith('$') ? text : hash(text)));
  assert.deepEqual(await stored(z.object({ password: once }), { password: 'pw' }), { password: hash('pw') });
  const Plain = z.object({ password: z.string() }).transform(({ password }) => ({ digest: hash(password) }));
  const Either = z.union([Plain, z.object({ digest: z.string() })]);
  assert.deepEqual(await stored(Either, { password: 'pw' }), { digest: hash('pw') });

  class User {
    constructor(fields) {
      Object.assign(this, fields);
    }
  }
  const Twice = z.object({ password: z.string().transform(hash) });
  const Salted = z.object({ password: z.string().transform(async (text) => hash(text + randomUUID())) });
  const Split = z.object({ password: z.string().transform((text) => ({ salt: '', digest: hash(text) })) });
  const Binary = z.object({ password: z.string().transform((text) => createHash('sha256').update(text).digest()) });
  const Bytes = Binary.transform(({ password }) => ({ password: new Uint8Array(password) }));
  for (const schema of [Binary, Bytes, Plain, Twice, Salted, Split, Twice.transform((user) => new User(user))])
    await assertRefused(schema, { password: 'pw' });
  await assertRefused(Twice, { password: 'pw' }, /^c\/k: password: .*before the write/);
});

test('a schema conversion that would apply again on each read is rejected', async () => {
  await assertRefused(z.object({ cents: z.number().transform((dollars) => dollars * 100) }), { cents: 5 });
  await assertRefused(z.object({ at: z.date().default(() => new Date()) }), {});
  await assertRefused(
    z.array(z.number()).transform((all) => all.toReversed()),
    [1, 2],
  );
});

test('a decoded field is stored in input form only if its output would not round-trip', async () => {
  const schema = z.object({
    flag: z.stringbool(),
    big: z.coerce.bigint(),
    bytes: z.base64().transform((text) => Uint8Array.fromBase64(text)),
    set: z.array(z.string()).transform((all) => new Set(all)),
    list: z.string().transform((text) => text.split(',')),
    day: z.iso.date().transform((day) => new Date(day)),
    none: z
      .string()
      .nullable()
      .transform((text) => text ?? undefined),
    absent: z.stringbool().default(false),
    size: z.coerce.number(),
    at: z.coerce.date(),
    name: z.string().trim(),
  });
  const asGiven = { flag: 'yes', big: '7', bytes: 'AAE=', set: ['a'], list: 'a,b', day: '2027-01-08', none: null };
  assert.deepEqual(await stored(schema, { ...asGiven, size: '5', at: '2027-01-08T01:00+01:00', name: ' a', x: 0 }), {
    ...asGiven,
    size: 5,
    at: '2027-01-08T00:00:00.000Z',
    name: 'a',
  });
});

test('decoded fields stay with their elements when the schema sorts an array', async () => {
  const Line = z.object({ sku: z.string(), isGift: z.stringbool() });
  const sorted = z.array(Line).transform((all) => all.toSorted((a, b) => a.sku.localeCompare(b.sku)));
  const lines = [
    { sku: 'tea', isGift: 'yes' },
    { sku: 'jam', isGift: 'no' },
  ];
  assert.deepEqual(await stored(sorted, lines), lines.toReversed());
});

const KEY = randomBytes(32);
function encrypt(text) {
  const cipher = createCipheriv('aes-256-gcm', KEY, Buffer.alloc(12));
  return Buffer.concat([cipher.update(text), cipher.final(), cipher.getAuthTag()]).toString('hex');
}
function decrypt(hex) {
  const bytes = Buffer.from(hex, 'hex');
  const decipher = createDecipheriv('aes-256-gcm', KEY, Buffer.alloc(12)).setAuthTag(bytes.subarray(-16));
  return `${decipher.update(bytes.subarray(0, -16))}${decipher.final()}`;
}
const opened = (value) => ({ ...value, plain: decrypt(value.sealed), length: value.sealed.length });
const zodFields = { sealed: z.string(), uses: z.number().default(0) };
const valibotFields = { sealed: v.string(), uses: v.optional(v.number(), 0) };

for (const [name, create] of Object.entries({
  'a Zod object': () => z.object(zodFields).transform(opened),
  'a loose Zod object': () => z.looseObject(zodFields).transform(opened),
  'a Zod object that is copied first': () => z.preprocess((all) => ({ ...all }), z.object(zodFields)).transform(opened),
  'an asynchronous Zod object': () => z.object(zodFields).transform(async (value) => opened(value)),
  'a Valibot object': () => v.pipe(v.object(valibotFields), v.transform(opened)),
  'an ArkType object': () => type({ sealed: 'string', uses: 'number = 0' }).pipe(opened),
  'an ArkType object that strips': () => type({ '+': 'delete', sealed: 'string', uses: 'number = 0' }).pipe(opened),
})) {
  test(`no write stores the computed fields of ${name}, even if they are in the input`, async () => {
    const [sealed, other] = [encrypt('secret'), encrypt('other')];
    for (const given of [{ sealed }, { sealed, plain: 'secret', uses: 0 }, { sealed, plain: 'forged' }]) {
      const schema = create();
      assert.deepEqual(await stored(schema, given), { sealed, uses: 0 });
      await store.collection('c/', schema).update('k', (old) => ({ ...old, sealed: other, uses: 1 }));
      assert.deepEqual((await store.get('c/k')).json(), { sealed: other, uses: 1 });
    }
  });
}

test('a strict schema can have computed fields', async () => {
  const [schema, sealed] = [z.strictObject(zodFields).transform(opened), encrypt('secret')];
  assert.deepEqual(await stored(schema, { sealed }), { sealed, uses: 0 });
  await store.collection('c/', schema).update('k', (old) => ({ ...old, uses: 1 }));
  assert.deepEqual((await store.get('c/k')).json(), { sealed, uses: 1 });
});

test('a computed field is not stored, even if declared, random on each read, or inside a record', async () => {
  const Declared = z
    .object({ a: z.number(), twice: z.number().optional() })
    .transform(({ a }) => ({ a, twice: 2 * a }));
  assert.deepEqual(await stored(Declared, { a: 1, twice: 2 }), { a: 1 });
  const Varying = z.looseObject({ a: z.number() }).transform((value) => ({ ...value, nonce: randomUUID() }));
  assert.deepEqual(await stored(Varying, { a: 1, nonce: 'x' }), { a: 1 });
  const many = (value) => Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`id${at}`, value]));
  assert.deepEqual(await stored(z.record(z.string(), Declared), many({ a: 1, twice: 2 })), many({ a: 1 }));
});

test('a put of an invalid field stores its .catch() fallback, even if the schema copies its input first', async () => {
  const Invoice = z.object({ n: z.number(), status: z.enum(['due', 'paid']).catch('due') });
  for (const schema of [Invoice, z.preprocess((invoice) => ({ ...invoice }), Invoice)])
    for (const [status, expected] of [
      ['due', 'due'],
      ['paid', 'paid'],
      ['bogus', 'due'],
    ])
      assert.deepEqual(await stored(schema, { n: 1, status }), { n: 1, status: expected });
});

test('a field that is computed in one member of a union is stored in another of the same shape', async () => {
  const Auto = z.object({ kind: z.literal('auto') }).transform((value) => ({ ...value, title: 'Auto' }));
  const schema = z.union([Auto, z.object({ kind: z.literal('own'), title: z.string().default('') })]);
  assert.deepEqual(await stored(schema, { kind: 'auto', title: 'Auto' }), { kind: 'auto' });
  assert.deepEqual(await stored(schema, { kind: 'own', title: 'Mine' }), { kind: 'own', title: 'Mine' });
});

test('a computed field is stored if it is indexed, and each update computes it again', async () => {
  const Tag = z.object({ name: z.string() }).transform((tag) => ({ ...tag, length: tag.name.length }));
  const options = { indexes: { length: { fields: ['length'] } } };
  assert.deepEqual(await stored(Tag, { name: 'ab' }, options), { name: 'ab', length: 2 });
  for (const [name, tags] of [
    ['abc', store.collection('c/', Tag, options)],
    ['abcd', store.collection('c/', Tag)],
  ]) {
    await tags.update('k', (tag) => ({ ...tag, name }));
    assert.deepEqual((await store.get('c/k')).json(), { name, length: name.length });
  }
});

test('a generated default is stored, even if it comes from .catch() or from a preprocess step', async () => {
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
  assert.equal((await store.get('scores/a')).json()['player 7'], 7);
});

test('a computed field is not stored, even if a nested object has an optional field of that name', async () => {
  const proxies = z.array(z.object({ password: z.string().optional(), port: z.number().default(80) }));
  const Login = z.object({ cipher: z.string(), proxies }).transform((login) => ({ ...login, password: 'plain' }));
  await store.collection('logins/', Login).put('a', { cipher: 'x', proxies: [{}] });
  assert.deepEqual((await store.get('logins/a')).json(), { cipher: 'x', proxies: [{ port: 80 }] });
});

test('a computed field is not stored, even if another element has an optional field of that name', async () => {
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

test('a computed field is not stored, even if it was empty in an earlier write', async () => {
  const sealed = encrypt('secret');
  for (const empty of [undefined, null, '']) {
    const fields = { sealed: z.string().nullish(), plain: z.string().nullish() };
    const schema = z
      .object(fields)
      .transform((all) => ({ ...all, plain: all.sealed ? decrypt(all.sealed) : all.plain }));
    for (const plain of [undefined, 'secret']) {
      await stored(schema, { sealed: empty ?? null, plain: plain && empty });
      assert.deepEqual(await stored(schema, { sealed, plain }), { sealed });
    }
  }
});

test('a computed field is not stored, even if the schema also declares its type', async () => {
  const sealed = encrypt('ada@example.com');
  for (const [declared, wrap] of [
    [z.string(), (text) => text],
    [z.array(z.string()), (text) => [text]],
    [z.object({ text: z.string() }), (text) => ({ text })],
  ]) {
    const schema = z
      .object({ sealed: z.string(), plain: declared.optional() })
      .transform((value) => ({ ...value, plain: wrap(decrypt(value.sealed)) }));
    assert.deepEqual(await stored(schema, { sealed }), { sealed });
  }
  const Stock = z
    .object({ n: z.number(), level: z.enum(['low', 'high']).optional() })
    .transform(({ n }) => ({ n, level: n > 0 ? 'high' : 'low' }));
  assert.deepEqual(await stored(Stock, { n: 0 }), { n: 0 });
});

test('an update does not run the schema once for each key of a record', async () => {
  const record = (value) => Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`Player ${at}`, value]));
  const Renamed = z.preprocess(({ points, score = points }) => ({ score }), z.object({ score: z.number() }));
  for (const [scores, before, after] of [
    [z.record(z.string(), Renamed), { points: 1 }, { score: 1 }],
    [z.record(z.string(), Renamed), { score: 1, newer: 1 }],
    [z.record(z.string(), z.string().toLowerCase()), 'A'],
    [z.record(z.string().toLowerCase(), z.number()), 1],
  ]) {
    let runs = 0;
    const games = store.collection(
      'games/',
      z.object({ n: z.number(), scores }).refine(() => ++runs),
    );
    await store.put('games/a', JSON.stringify({ n: 0, scores: record(before) }));
    await games.update('a', (game) => ({ ...game, n: 1 }));
    assert.deepEqual((await store.get('games/a')).json(), { n: 1, scores: record(after ?? before) });
    assert.ok(runs < 30, `${runs} runs`);
  }
});

test('a timestamp that the schema always overwrites is treated as computed, regardless of clock ticks', async () => {
  for (const [declared, spell] of [
    [z.number(), (ms) => ms],
    [z.iso.datetime(), (ms) => new Date(ms).toISOString()],
    [z.coerce.date(), (ms) => new Date(ms)],
  ]) {
    for (const msPerRun of [0, 0.1, 0.3, 1]) {
      let ms = Date.parse('2030-01-01');
      const now = () => {
        ms += msPerRun;
        return spell(Math.floor(ms));
      };
      const stamped = (at) => z.object({ n: z.number(), at }).transform((all) => ({ ...all, at: now() }));
      for (const value of [{ n: 1 }, { n: 1, at: now() }])
        assert.deepEqual(await stored(stamped(declared.optional()), value), { n: 1 });
      for (const at of [declared.default(now), declared.catch(now)])
        assert.ok('at' in (await stored(z.object({ at }), {})));
      assert.ok('at' in (await stored(stamped(declared), { n: 1, at: now() })));
    }
  }
});

test('text that the schema decodes into bytes is stored as given, in each common encoding', async () => {
  for (const [text, bytes] of [
    ['0xabcd', [0xab, 0xcd]],
    ['abcd-ef01', [0xab, 0xcd, 0xef, 0x01]],
    ['data:image/png;base64,AAE=', [0, 1]],
    ['-_8', [0xfb, 0xff]],
    ['é', [0xe9]],
  ]) {
    const schema = z.object({ text: z.string().transform(() => Uint8Array.from(bytes)) });
    assert.deepEqual(await stored(schema, { text }), { text });
  }
});

test('a put stores its value as of the call, even if the caller later mutates a decoded field', async () => {
  const lists = store.collection(
    'lists/',
    z.object({ set: z.array(z.number()).transform((all) => new Set(all)), name: z.string().trim() }),
  );
  const value = { set: [1], name: ' a' };
  const written = lists.put('k', value);
  value.set.push(2);
  await written;
  assert.deepEqual((await store.get('lists/k')).json(), { set: [1], name: 'a' });
});
