/** The cost of a write, in schema runs, requests and index rows. */
import assert from 'node:assert/strict';
import { after, beforeEach, mock, test } from 'node:test';
import { z } from 'zod';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { BackedStore } from '../../facade/backed-store.ts';

const backend = await EmbeddedBackend.start(null, 'a');
const call = mock.method(backend, 'call');
const store = new BackedStore(backend);
after(() => store.close());
beforeEach(() => store.delete({ all: true }));

const indexes = { email: { fields: ['email'], unique: true }, tag: { fields: ['tags'], arrayField: 'tags' } };
const User = z.object({ email: z.string(), tags: z.array(z.string()), visits: z.number() });
const users = store.collection('u/', User, { indexes });
const userOf = (email) => ({ email, tags: ['a', 'b'], visits: 0 });
const visit = (user) => ({ ...user, visits: user.visits + 1 });
const rows = () => Array.fromAsync(store.range({ prefix: '_coterie/index/u%2F/v' }));

async function costOf(work) {
  const { revision } = await store.put('now', '');
  call.mock.resetCalls();
  await work();
  const requests = call.mock.callCount();
  return { requests, rows: (await rows()).filter(({ modRevision }) => modRevision > revision).length };
}

for (const [kind, fields, given, expected] of [
  ['plain fields', {}, {}, { put: 1, update: 2 }],
  ['a date', { at: z.coerce.date() }, { at: new Date(0) }, { put: 1, update: 2 }],
  ['a constant default', { role: z.string().default('user') }, {}, { put: 2, update: 2 }],
  ['a generated default', { id: z.number().default(Math.random) }, {}, { put: 2, update: 2 }],
  ['a changed field', { name: z.string().trim() }, { name: ' Ada' }, { put: 2, update: 2 }],
  ['a changed indexed field', { email: z.string().toUpperCase() }, {}, { put: 2, update: 2 }],
]) {
  test(`with ${kind}, a put takes ${expected.put} and an update ${expected.update} runs of the schema`, async (t) => {
    const validate = t.mock.fn(User.extend(fields)['~standard'].validate);
    const counted = store.collection('u/', { '~standard': { version: 1, vendor: 'test', validate } }, { indexes });
    const runsOf = async (work) => {
      validate.mock.resetCalls();
      await work();
      return validate.mock.callCount();
    };
    await counted.put('first', { ...userOf('first'), ...given });
    await counted.update('first', visit);
    const put = await runsOf(() => counted.put('k', { ...userOf('k'), ...given }));
    assert.deepEqual({ put, update: await runsOf(() => counted.update('k', visit)) }, expected);
  });
}

test('a field with a default in one union member is not stored for a member that computes it', async () => {
  const sealed = z.object({ sealed: z.string() }).transform((value) => ({ ...value, text: `open ${value.sealed}` }));
  const notes = store.collection('n/', z.union([sealed, z.object({ text: z.string().default('') })]));
  await notes.put('plain', {});
  await notes.put('sealed', { sealed: 's' });
  assert.deepEqual((await store.get('n/sealed')).json(), { sealed: 's' });
});

test('a write skips the index rows that it has read and found correct', async () => {
  const keys = ['a', 'b', 'c', 'd'];
  await users.put('k', userOf('k'));
  const putAll = (tx) => Promise.all(keys.map((key) => users.in(tx).put(key, userOf(key))));
  assert.deepEqual(await costOf(() => store.transact(putAll)), { requests: 2, rows: 12 });
  assert.deepEqual(await costOf(() => users.put('k', userOf('k'))), { requests: 2, rows: 2 });
  assert.deepEqual(await costOf(() => users.update('k', visit)), { requests: 3, rows: 2 });
  assert.deepEqual(await costOf(() => users.updateMany({ all: true }, visit)), { requests: 4, rows: 0 });
  const retag = (user) => ({ ...user, tags: ['b', 'c'] });
  assert.deepEqual(await costOf(() => users.updateMany({ all: true }, retag)), { requests: 4, rows: 5 });
});

test('updateMany repairs an index row that is missing, or has the wrong value or lease', async () => {
  const lease = await store.lease(3_600);
  const contents = async () => (await rows()).map((row) => [row.keyText, row.valueText, row.lease]);
  await users.put('k', userOf('k'), { lease });
  const expected = await contents();
  for (const damage of [
    (key) => store.delete(key),
    (key) => store.put(key, 'x', { lease }),
    (key) => store.put(key, 'k'),
  ]) {
    for (const [key] of expected) await damage(key);
    await users.updateMany({ all: true }, visit);
    assert.deepEqual(await contents(), expected);
  }
});

test('index rows gain and lose a TTL with their entry, also within one transaction', async () => {
  const leasedRows = async () => (await rows()).filter(({ lease }) => lease !== 0n).length;
  await users.put('k', userOf('k'));
  await users.update('k', visit, { ttlMs: 600_000 });
  assert.equal(await leasedRows(), 3);
  await store.transact(async (tx) => {
    await users.in(tx).update('k', visit, { ttlMs: 600_000 });
    await users.in(tx).update('k', visit, { keepTtl: false });
  });
  assert.equal(await leasedRows(), 0);
});
