/** Backend-independent tests of indexes. `indexes.suite.ts` has the rest. */
import assert from 'node:assert/strict';
import { AsyncResource } from 'node:async_hooks';
import { after, beforeEach, test } from 'node:test';
import * as fc from 'fast-check';
import { z } from 'zod';
import { withoutIndexedValues } from '../../../api/index-keys.ts';
import { EmbeddedBackend } from '../../../embedded/member/embedded.ts';
import { BackedStore } from '../../../facade/backed-store.ts';
import { outliving } from '../../embedded.fixture.ts';
import { QueryRange } from '../query-range.ts';
import { encodeValue } from './encoding.ts';

const backend = await EmbeddedBackend.start(null, 'a');
const other = new BackedStore(backend);
/** Runs before each request of `store`. */
let onRequest = (_) => {};
const store = new BackedStore({
  ...outliving(backend),
  async call(request, signal) {
    await onRequest(request);
    return backend.call(request, signal);
  },
});
after(() => other.close());
beforeEach(() => {
  onRequest = () => {};
  return other.delete({ all: true });
});

const User = z.object({ email: z.string(), age: z.number().optional() });
const indexes = { email: { fields: ['email'], unique: true }, age: { fields: ['age', 'email'] } };
const users = store.collection('u/', User, { indexes });
const otherUsers = other.collection('u/', User, { indexes });
const plain = other.collection('u/', User, { indexes: false });
const fill = (length) => Promise.all(Array.from({ length }, (_, at) => plain.put(`${1_000 + at}`, { email: `${at}` })));
const writes = (request) => request.type === 'put' || (request.success?.some(writes) ?? false);

async function requestsOf(work) {
  const requests = [];
  onRequest = (request) => requests.push(request);
  await work();
  return requests;
}

test('encoded tuples sort as their values do', async () => {
  const text = fc.string({ unit: fc.constantFrom('\0', '\x01', '\x02', 'a', '/', '\uffff', '😀'), maxLength: 3 });
  const tuple = fc.tuple(text, fc.boolean(), fc.oneof(fc.double({ noNaN: true }), fc.constantFrom(0, -0)));
  const byBytes = (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b));
  const property = fc.property(tuple, tuple, (a, b) => {
    for (const start of [0, 1, 2]) {
      const orders = [byBytes(a[0], b[0]), a[1] - b[1], (a[2] > b[2]) - (a[2] < b[2])].slice(start);
      const [left, right] = [a, b].map((values) => values.slice(start).map(encodeValue).join(''));
      assert.equal(byBytes(left, right), orders.find((order) => order !== 0) ?? 0);
    }
  });
  await fc.assert(property, { numRuns: 1_000 });
});

test('the stored keys and the cursor keep their format', async () => {
  await users.put('k', { email: 'a\0', age: -2 });
  const stored = await Array.fromAsync(store.range({ prefix: '_' }), (kv) => [kv.keyText, kv.valueText]);
  const definitions = [
    { name: 'email', fields: ['email'], unique: true, state: 'ready' },
    { name: 'age', fields: ['age', 'email'], unique: false, state: 'ready' },
  ];
  assert.deepEqual(stored, [
    ['_coterie/index/u%2F/definitions', JSON.stringify({ version: 1, indexes: definitions })],
    ['_coterie/index/u%2F/v1/age/n3fffffffffffffff\0sa\x01\x01\0k', 'k'],
    ['_coterie/index/u%2F/v1/email/sa\x01\x01\0', 'k'],
  ]);
  await users.put('l', { email: 'b' });
  assert.equal((await users.page({ limit: 1 })).cursor, 'ZC8jGGs');
});

test('a write takes two requests with indexes and one without, and a lookup never writes', async () => {
  assert.ok(!(await requestsOf(() => users.index('email').get('a'))).some(writes));
  await users.put('first', { email: 'first' });
  for (const value of [
    { email: 'a', age: 1 },
    { email: 'b', age: 2 },
  ])
    assert.equal((await requestsOf(() => store.collection('u/', User, { indexes }).put('k', value))).length, 2);
  assert.equal((await requestsOf(() => users.delete('k'))).length, 2);
  assert.equal((await requestsOf(() => store.collection('none/', User).put('k', { email: 'a' }))).length, 1);
});

test('concurrent first writes do not all try to store the definitions', async () => {
  const put = (_, at) => store.collection('u/', User, { indexes }).put(`${at}`, { email: `${at}` });
  const requests = await requestsOf(() => Promise.all(Array.from({ length: 50 }, put)));
  assert.ok(requests.filter(writes).length < 60);
  assert.equal(await users.index('email').count(), 50);
});

test('a page never makes the store count its range, and survives a compaction', async () => {
  await fill(60);
  await users.index('email').build();
  for (const ordered of [users, users.index('email')]) {
    const requests = await requestsOf(() => ordered.page({ limit: 50 }));
    assert.ok(requests.every(({ type, uncounted }) => type !== 'range' || uncounted));
    const { cursor } = await ordered.page({ limit: 50 });
    onRequest = async ({ type }) => {
      if (type !== 'range') return;
      onRequest = () => {};
      await other.compact((await other.put('x', '')).revision);
    };
    assert.equal((await ordered.page({ cursor })).entries.length, 10);
  }
});

test("a forged cursor cannot leave the range, and a damaged cursor or another query's is rejected", async () => {
  for (const key of ['a', 'b', 'c']) await users.put(key, { email: key, age: 1 });
  for (const [order, key] of [
    ['ascend', 'u/'],
    ['descend', 'u/z'],
  ]) {
    const cursor = new QueryRange('u/', {}, {}).cursorAt(Buffer.from(key));
    assert.deepEqual((await users.page({ from: 'b', to: 'c', order, cursor })).entries, [await users.get('b')]);
  }
  const { cursor } = await users.index('age').page({ where: { age: 1 }, limit: 1 });
  for (const [age, bad] of [
    [2, cursor],
    [1, cursor.slice(0, -2)],
    [1, '%'],
    [1, [cursor]],
  ])
    await assert.rejects(users.index('age').page({ where: { age }, cursor: bad }), { code: 'invalidArgument' });
});

test('malformed index queries and index declarations are rejected', async () => {
  const wheres = [{ email: 'a' }, { age: undefined }, { age: null }, { age: { gt: 1 } }, [1], null];
  const queries = [{ age: 1 }, { reverse: true }, { order: 'desc' }, { limit: 0 }, { limit: '5' }, 'a', null];
  for (const query of [...queries, ...wheres.map((where) => ({ where })), { where: { age: 1, email: 'a' }, to: 'b' }])
    await assert.rejects(users.index('age').page(query), { code: 'invalidArgument' });
  await assert.rejects(users.index('age').get(1), /not unique/);
  await assert.rejects(users.index('email').get({}), /needs all/);
  assert.throws(() => users.index('mail'), /has email, age/);
  for (const email of ['primary', { fields: 'email' }, { fields: [] }, { fields: ['email'], uniq: true }])
    assert.throws(() => store.collection('u/', User, { indexes: { email } }), { code: 'invalidArgument' });
  assert.throws(() => store.collection('', User, { indexes }), /overlap/);
});

test("changing an index's definition without renaming it is an error", async () => {
  await users.put('a', { email: 'a' });
  const changed = store.collection('u/', User, { indexes: { email: { fields: ['email'] } } });
  await assert.rejects(changed.put('b', { email: 'a' }), { code: 'indexMismatch' });
  await assert.rejects(changed.index('email').page(), { code: 'indexMismatch' });
});

test('defaults, dates and nested fields are indexed, also by an instance whose schema lacks them', async () => {
  const Event = z.object({ state: z.string().default('open'), when: z.object({ at: z.coerce.date() }) });
  const events = store.collection('e/', Event, { indexes: { due: { fields: ['state', 'when.at'] } } });
  for (const ms of [5, 50]) await events.put(`${ms}`, { when: { at: new Date(ms) } });
  await store.collection('e/', z.object({}), { indexes: {} }).update('50', (event) => event);
  assert.equal(await events.index('due').count({ where: { state: 'open' }, from: new Date(6) }), 1);
});

test('a build reports each problem, and finishes once they are corrected', async () => {
  const stored = { a: 'x', b: 'x', c: 'Y', d: undefined, e: 'e'.repeat(3_000) };
  for (const [key, email] of Object.entries(stored)) await store.put(`u/${key}`, JSON.stringify({ email }));
  const lower = store.collection('u/', User.extend({ email: z.string().toLowerCase().default('none') }), { indexes });
  const [email, problems] = [lower.index('email'), []];
  const building = email.build({ onProblem: ({ key, type }) => problems.push(`${key} ${type}`) });
  await assert.rejects(building, { code: 'indexBuildFailed', message: /'b': duplicate of the email of 'a'/ });
  assert.deepEqual(problems.sort(), ['b duplicate', 'c changedBySchema', 'e notIndexable']);
  await assert.rejects(email.get('x'), { code: 'indexNotReady' });
  for (const key of ['b', 'c']) await lower.update(key, (user) => ({ ...user, age: 1 }));
  await email.build({ onProblem: ({ key }) => lower.put(key, { email: key }) });
  assert.equal(await email.count(), 5);
  await assert.rejects(lower.put('f', { email: 'E' }), { code: 'uniqueViolation' });
});

test('an interrupted build resumes, but never skips an entry that had a problem', async () => {
  await fill(400);
  await plain.put('1130', { email: '0' });
  let commits = 0;
  onRequest = (request) => assert.ok(!writes(request) || ++commits < 5, 'crash');
  await assert.rejects(users.index('email').build(), /crash/);
  const requests = await requestsOf(() => assert.rejects(users.index('email').build(), /'1130': duplicate/));
  assert.ok(!requests.some(({ key, keysOnly }) => keysOnly === false && String(Buffer.from(key)) === 'u/'));
});

test('a build leaves no index row for an entry that expires mid-build, whose lease was set by a write bypassing the index', async () => {
  await users.put('a', { email: 'a' });
  const lease = await other.lease(60);
  await plain.put('a', { email: 'a' }, { lease });
  onRequest = ({ type, key }) => type === 'range' && String(Buffer.from(key)) === 'u/' && lease.close();
  await users.index('email').build();
  assert.deepEqual([await plain.get('a'), await other.count({ prefix: '_coterie/index/u%2F/v1/' })], [null, 0]);
});

test('a build terminates even if an entry is changed and one added before every request', async () => {
  await fill(130);
  let serial = 0;
  onRequest = async () => {
    serial += 1;
    assert.ok(serial < 200, 'the build starves');
    await other.collection('u/', User, { indexes: {} }).put('1000', { email: `hot ${serial}` });
    await other.collection('u/', User, { indexes: {} }).put(`${5_000 + serial}`, { email: `new ${serial}` });
  };
  await users.index('email').build();
  assert.equal(await other.count({ prefix: '_coterie/index/u%2F/v1/' }), 130 + serial);
});

test('a put fails with uniqueViolation if a deleted entry with the same unique value is recreated just before the commit', async () => {
  await users.put('a', { email: 'x' });
  await plain.delete('a');
  onRequest = (request) => writes(request) && plain.put('a', { email: 'x' });
  await assert.rejects(users.put('b', { email: 'x' }), { code: 'uniqueViolation' });
});

test('a write maintains an index that is built between its read and its commit', async () => {
  onRequest = (request) => writes(request) && otherUsers.index('email').build();
  await store.collection('u/', User, { indexes: {} }).put('a', { email: 'x' });
  assert.equal((await users.index('email').get('x')).key, 'a');
});

test('a build leaves no rows if its index is dropped concurrently', async () => {
  await fill(3);
  await users.put('1000', { email: '0' });
  onRequest = (request) => writes(request) && otherUsers.dropIndex('email');
  await assert.rejects(users.index('email').build(), { code: 'indexDropped' });
  assert.equal(await other.count({ prefix: '_coterie/index/u%2F/v1/email/' }), 0);
  assert.equal(await other.count({ prefix: '_coterie/index/u%2F/progress' }), 0);
});

test('a query in a transaction misses no entry that the transaction moves during the query', async () => {
  await fill(130);
  await users.index('email').build();
  await store.transact(async (tx) => {
    const email = users.in(tx).index('email');
    const [count] = await Promise.all([email.count(), users.in(tx).put('1000', { email: '00' })]);
    let listed = 0;
    for await (const _ of email.list()) if (++listed === 1) await users.in(tx).put('1099', { email: '999' });
    assert.deepEqual([count, listed], [130, 130]);
  });
});

test('a transaction that stores index definitions is not starved on a hot key', async () => {
  const rivals = [];
  const rival = AsyncResource.bind(() => store.transact((tx) => tx.increment('busy')));
  await store.transact(async (tx) => {
    assert.ok(rivals.length < 10, 'the transaction starves');
    await tx.increment('busy');
    rivals.push(rival());
    // A competing transaction that has to queue for the key is still waiting after these requests.
    for (let step = 0; step < 5; step += 1) await other.put('step', '');
    await users.in(tx).put('a', { email: 'a' });
  });
  await Promise.all(rivals);
});

test('a delete stores no index definitions, so it works on a full store', async () => {
  await fill(2);
  assert.ok(!(await requestsOf(() => users.delete('1000'))).some(writes));
  assert.equal(await users.count(), 1);
});

test('an index that is dropped before the first write stays dropped', async () => {
  assert.equal(await users.dropIndex('email'), true);
  for (const key of ['a', 'b']) await otherUsers.put(key, { email: 'x' });
  await assert.rejects(users.index('email').get('x'), { code: 'indexDropped' });
});

test('a resumed build indexes entries that raw writes changed in the part already scanned', async () => {
  for (const definition of [{ fields: ['email'] }, { fields: ['email'], includeMissing: true }]) {
    onRequest = () => {};
    await other.delete({ all: true });
    await fill(300);
    const email = store.collection('u/', User, { indexes: { email: definition } }).index('email');
    let commits = 0;
    onRequest = (request) => assert.ok(!writes(request) || ++commits !== 5, 'crash');
    await assert.rejects(email.build(), /crash/);
    await plain.put('1001', { email: 'changed' });
    await email.build();
    assert.deepEqual([await email.count(), await email.count({ verify: false })], [300, 300]);
  }
});

const Post = z.object({ tags: z.unknown().optional(), at: z.number().optional() });
const tag = { fields: ['tags', 'at'], arrayField: 'tags' };
const postsWith = (indexes) => store.collection('p/', Post, { indexes });

test('array and includeMissing indexes keep their stored format, separate from the keys that 0.5 reads', async () => {
  await postsWith({ tag: { ...tag, includeMissing: true } }).put('k', { tags: ['a', null, true] });
  const stored = await Array.fromAsync(store.range({ prefix: '_' }), (kv) => [kv.keyText, kv.valueText]);
  const definition = { name: 'tag', fields: tag.fields, unique: false, arrayField: 'tags', includeMissing: true };
  assert.deepEqual(stored, [
    [
      '_coterie/index/p%2F/definitions-v2',
      JSON.stringify({ version: 2, indexes: [{ ...definition, state: 'ready', shapes: ['ac80a15519'] }] }),
    ],
    ['_coterie/index/p%2F/missing-v2/tag/ac80a15519/k', 'k'],
    ['_coterie/index/p%2F/v2/tag/b1\0a\0k', 'k'],
    ['_coterie/index/p%2F/v2/tag/sa\0a\0k', 'k'],
  ]);
  assert.equal(withoutIndexedValues(stored[3][0]), '_coterie/index/p%2F/v2/tag/…');
});

test('rejects an unindexable array, an array query without an element, and a unique array or includeMissing index', async () => {
  const posts = postsWith({ tag });
  for (const tags of [Array.from({ length: 101 }, (_, at) => at), [{}], [['a']]])
    await assert.rejects(posts.put('a', { tags, at: 1 }), { code: 'invalidValue', message: /at most 100/ });
  for (const query of [{}, { from: 'a' }, { where: { tags: ['a'] } }, { where: { tags: null } }])
    await assert.rejects(posts.index('tag').count(query), { code: 'invalidArgument' });
  for (const options of [{ unique: true }, { arrayField: true }, { arrayField: 'other' }, { includeMissing: 1 }])
    assert.throws(() => postsWith({ tag: { ...tag, ...options } }), { code: 'invalidArgument' });
  assert.throws(() => postsWith({ at: { fields: ['at'], unique: true, includeMissing: true } }), /cannot be unique/);
});

test('an index name cannot change kind, and a same-named index added by 0.5 is maintained and dropped too', async () => {
  const at = { fields: ['at'] };
  await postsWith({ tag, at }).put('a', { tags: ['x'], at: 1 });
  for (const changed of [{ tag: at }, { at: { ...at, includeMissing: true } }])
    await assert.rejects(postsWith(changed).put('b', {}), { code: 'indexMismatch' });
  const added = { name: 'tag', ...at, unique: false, state: 'ready' };
  await store.put('_coterie/index/p%2F/definitions', JSON.stringify({ version: 1, indexes: [added] }));
  await postsWith({}).put('b', { tags: ['x'], at: 2 });
  assert.equal(
    await postsWith({ tag })
      .index('tag')
      .count({ where: { tags: 'x' } }),
    2,
  );
  assert.equal(await postsWith({ tag: at }).index('tag').count(), 1);
  await postsWith({}).dropIndex('tag');
  for (const version of ['v1', 'v2'])
    assert.equal(await store.count({ prefix: `_coterie/index/p%2F/${version}/tag/` }), 0);
});
