import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import { z } from 'zod';
import { RefusedError } from '../../../client/kv/errors.ts';
import { EmbeddedBackend } from '../../../embedded/member/embedded.ts';
import { BackedStore } from '../../../facade/backed-store.ts';
import { outliving } from '../../embedded.fixture.ts';
import { StoredCollection } from '../collection.ts';
import { findCollections, listCollections, openWithoutSchema, readCollection } from './catalog.ts';
import { checkIndex } from './check.ts';

const backend = await EmbeddedBackend.start(null, 'a');
const store = new BackedStore(backend);
after(() => store.close());
beforeEach(() => store.delete({ all: true }));

const User = z.object({ email: z.string() });
const indexes = { email: { fields: ['email'], unique: true } };
/** Unlike `collection()`, this allows nested collections, as different clients can create them. */
const create = (prefix, within = store) =>
  new StoredCollection(within, prefix, User, { indexes }).put('a', { email: 'a' });
const names = (found) => found.map(({ namespace, prefix }) => `${namespace}|${prefix}`);
const observed = (onRequest) =>
  new BackedStore({
    ...outliving(backend),
    async call(request, signal) {
      onRequest(request);
      return backend.call(request, signal);
    },
  });

test('collections are listed without reading their index rows', async () => {
  for (const prefix of ['u/', 'u/é/', 'v:']) await create(prefix);
  await create('inner/', store.namespace('t/'));
  const users = store.collection('u/', User, { indexes });
  for (let at = 0; at < 20; at += 1) await users.put(`${at}`, { email: `${at}` });
  await store.put('_coterie/index/%/stray', '');
  await store.put('_coterie/index/w%2F/definitions', 'overwritten');
  let requests = 0;
  const found = await listCollections(observed(() => (requests += 1)));
  assert.deepEqual(names(found), ['|u/', '|u/é/', '|v:', '|w/']);
  assert.deepEqual([found[0].indexes[0].definition.state, found[3].error.code], ['ready', 'indexMismatch']);
  assert.equal(requests, 6);
  assert.deepEqual(names(await listCollections(store.namespace('t/'))), ['|inner/']);
});

test('findCollections finds the collections that contain a key or range, also in a namespace', async () => {
  const long = `${'x'.repeat(100)}/`;
  for (const prefix of ['u/', 'u/é/', 'v/', 'dropped/', long]) await create(prefix);
  await store.collection('dropped/', User, { indexes }).dropIndex('email');
  await create('u/', store.namespace('t/'));
  for (const [keys, expected] of [
    ['u/é/1', ['|u/é/', '|u/']],
    ['u', []],
    ['dropped/a', []],
    [`${long}a`, [`|${long}`]],
    [Uint8Array.of(117, 47, 255), ['|u/']],
    ['t/u/a', ['t/|u/']],
    [{ prefix: 't/u/' }, ['t/|u/']],
    [{ prefix: 'u' }, ['|u/é/', '|u/']],
    [{ from: 'u/z', to: 'v/' }, ['|u/é/', '|u/']],
  ])
    assert.deepEqual(names(await findCollections(store, keys)), expected);
});

test("a user who may read only one collection's index definitions finds that collection", async () => {
  await create('u/');
  const restricted = observed((request) => {
    for (const { key } of request.success ?? [request]) {
      if (!String(Buffer.from(key)).startsWith('_coterie/index/u%2F/')) throw new RefusedError('permissionDenied', '');
    }
  });
  assert.deepEqual(names(await findCollections(restricted, 'u/a')), ['|u/']);
});

test('a collection opened without its schema maintains stored indexes, but never adds or builds one', async () => {
  await create('u/');
  await store.collection('u/', User, { indexes: { later: { fields: ['email'] } } }).put('b', { email: 'b' });
  const users = openWithoutSchema(store, await readCollection(store, 'u/'));
  await users.put('a', { email: 'new', other: 1 });
  assert.equal((await users.index('email').get('new')).key, 'a');
  await assert.rejects(users.put('c', { email: 'b' }), { code: 'uniqueViolation' });
  await assert.rejects(users.put('c', { email: {} }), { code: 'invalidValue' });
  await assert.rejects(users.index('later').page(), { code: 'indexNotReady' });
  await store.delete({ all: true });
  await users.put('a', { email: 'a' });
  assert.equal(await store.count({ prefix: '_' }), 0);
});

test('a schemaless index repair does not index a lock key as an entry with missing fields', async () => {
  const users = store.collection('u/', User, { indexes: { email: { fields: ['email'], includeMissing: true } } });
  await users.put('a', { email: 'a' });
  await using _ = await store.lock('u/a');
  const options = { repair: true, onFault() {}, onProgress() {} };
  const { faults } = await checkIndex(store, await readCollection(store, 'u/'), 'email', options);
  assert.deepEqual([faults, await users.index('email').count()], [0, 1]);
});
