import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { z } from 'zod';
import { open, type Store } from '../../../exports/coterie.ts';

let store: Store;
beforeEach(async () => {
  store = await open(':memory:');
});
afterEach(() => store.close());

const newSchema = () => z.object({ email: z.string().optional(), text: z.string().optional() });
const User = newSchema();
const Comment = newSchema();
const INDEXED = { indexes: { email: { fields: ['email'], unique: true } } };
const ADA = { email: 'ada@x' };
const refused = (message) => ({ code: 'invalidArgument', message });
const edit = (value) => ({ ...value, text: 'edited' });
const revision = async () => (await store.status()).revision;

const comments = (prefix) => (view) => view.collection(prefix, Comment);
const users = (prefix, options) => (view) => view.collection(prefix, User, options);
const namespace = (prefix) => (view) => view.namespace(prefix);
const inNamespace = (prefix, use) => (view) => use(view.namespace(prefix));
const queue = (view) => view.queue('mail');

/**
 * Each case has the calling collection, the other things in use, and the error's name for the overlap (null for no
 * error).
 */
const LAYOUTS = [
  [users('user'), comments('users/'), /the collection 'user' would reach the collection 'users\/'/],
  [users('user'), users('users/'), /'users\/'/],
  [users('é'), users('éa/'), /'éa\/'/],
  [users('tickets/'), comments('tickets/comments/'), /'tickets\/comments\/'/],
  [users(''), comments('comments/'), /'comments\/'/],
  [users(''), queue, /queues under 'queue\/'/],
  [users('queue/'), queue, /the collection 'queue\/' would reach queues/],
  [users('queue/mail/'), queue, /queues/],
  [users('t'), (view) => view.topic('news'), /topics/],
  [users('l'), (view) => view.rateLimiter('l', { limit: 1, windowMs: 1_000 }), /rate limiters/],
  [users('c'), (view) => view.cron('yearly', '0 0 1 1 *', () => {}).then((cron) => cron.close()), /crons/],
  [users('_'), users('users/', INDEXED), /Coterie's own keys/],
  [users('_'), (view) => view.elect('leader').then((term) => term[Symbol.asyncDispose]()), /Coterie's own keys/],
  [users('t/'), namespace('t/acme/'), /namespace "t\/acme\/"/],
  [users('t/'), (view) => view.namespace('t/acme/').close(), /namespace "t\/acme\/"/],
  [users('t/acme/'), namespace('t/acme/'), /namespace "t\/acme\/"/],
  [users('t/acme/users/'), namespace('t/acme/'), /namespace "t\/acme\/"/],
  [inNamespace('t/', users('')), inNamespace('t/', queue), /queues under 'queue\/' in namespace "t\/"/],
  [inNamespace('t/', users('')), namespace('t/inner/'), /namespace "t\/inner\/"/],
  [inNamespace('t/', users('users/')), comments('t/users/comments/'), /'t\/users\/comments\/'/],
  [inNamespace('queue/', users('mail/')), queue, /queues/],
  [users('users/eu/'), users('users/', INDEXED), /the collection 'users\/',/],

  [users('users/'), comments('user'), null],
  [users('users/'), users('user', INDEXED), null],
  [users('tickets/comments/'), comments('tickets/'), null],
  [users('users/'), comments(''), null],
  [users('users/'), comments('users/'), null],
  [users('users/'), users('users/', INDEXED), null],
  [users('users/'), users('users/eu/'), null],
  [users('users'), users('users/eu/'), null],
  [users('users/', INDEXED), users('users/eu/', INDEXED), null],
  [users(''), () => {}, null],
  [users('queues/'), queue, null],
  [users('t/acme2/'), namespace('t/acme/'), null],
  [inNamespace('t/', users('')), queue, null],
  [inNamespace('t/', users('')), inNamespace('u/', queue), null],
  [inNamespace('t/acme/', users('users/')), inNamespace('t/', comments('')), null],
];

test('a bulk call is rejected if its range overlaps another open collection or recipe, in either opening order', async () => {
  for (const [at, [openOwn, useOther, message]] of LAYOUTS.entries()) {
    for (const isOwnFirst of [true, false]) {
      await using store = await open(':memory:');
      const early = isOwnFirst ? openOwn(store) : null;
      await useOther(store);
      const own = early ?? openOwn(store);
      for (const call of [() => own.updateMany({ all: true }, edit), () => own.deleteMany({ all: true })]) {
        if (message === null) assert.equal(await call(), 0, `layout ${at}`);
        else await assert.rejects(call(), refused(message), `layout ${at}`);
      }
    }
  }
});

test('an overlap blocks neither single-entry calls nor bulk calls outside the overlapping range', async () => {
  const tickets = store.collection('tickets/', User, INDEXED);
  const notes = store.collection('tickets/comments/', Comment);
  for (const key of ['a', 'z']) await tickets.put(key, { email: key });
  await notes.put('c1', {});
  await notes.update('c1', edit);
  await store.transact((tx) => notes.in(tx).put('c2', {}));
  assert.equal(await notes.delete('c2'), true);

  const before = await revision();
  for (const query of [{ all: true }, { prefix: 'c' }, { prefix: 'comments/c' }, { from: 'a' }, { filter: () => true }])
    await assert.rejects(tickets.deleteMany(query), refused(/tickets\/comments/));
  await assert.rejects(tickets.index('email').build(), refused(/tickets\/comments/));
  assert.equal(await revision(), before);

  assert.equal(await tickets.updateMany({ to: 'comments/' }, edit), 1);
  assert.equal(await tickets.updateMany({ from: 'comments0' }, edit), 1);
  assert.equal(await tickets.index('email').deleteMany({ all: true }), 2);
  assert.deepEqual((await notes.get('c1')).value, { text: 'edited' });
});

test('a bulk call by an index changes nothing if an index row points into another collection', async () => {
  const tickets = store.collection('tickets/', User, INDEXED);
  for (let n = 10; n < 30; n += 1) await tickets.put(`${n}`, { email: `${n}` });
  await tickets.put('comments/c1', { email: 'last' });
  store.collection('tickets/comments/', Comment);
  await assert.rejects(tickets.index('email').deleteMany({ all: true }), refused(/tickets\/comments/));
  assert.equal(await tickets.index('email').deleteMany({ to: 'last' }), 20);
});

test('a write is refused if it would bypass the indexes of a collection that contains its key', async () => {
  store.collection('users/', User, INDEXED);
  store.namespace('t/').collection('users/', User, INDEXED);
  const before = await revision();
  for (const [bypass, key] of [
    [store.collection('users/eu/', User), 'u1'],
    [store.collection('users/us/', User, INDEXED), 'u1'],
    [store.collection('', User), 'users/u1'],
    [store.collection('t/users/', User), 'u1'],
    [store.collection('t/users/', User, INDEXED), 'u1'],
    [store.namespace('users/').collection('', User), 'u1'],
  ]) {
    for (const write of [(to) => to.put(key, ADA), (to) => to.update(key, () => ADA), (to) => to.delete(key)]) {
      const error = refused(/would bypass the indexes of the collection 'users\/'/);
      await assert.rejects(write(bypass), error);
      await assert.rejects(
        store.transact((tx) => write(bypass.in(tx))),
        error,
      );
    }
    assert.equal(await bypass.get(key), null);
  }
  await assert.rejects(store.collection('users/eu/', newSchema()).put('u1', ADA), refused(/write the key 'eu\/u1'/));
  assert.equal(await revision(), before);

  await store.collection('users/', User, INDEXED).put('us/u1', ADA);
  await store.namespace('t/').collection('users/', User, INDEXED).put('u1', ADA);
  await store.collection('', User).put('other', ADA);
});

test('the collection "users/" does not count as nested in the indexed collection "user"', async () => {
  store.collection('user', User, INDEXED);
  assert.equal(await store.collection('users/', User).put('u1', ADA), true);
});

test('a per-request schema or a loop over tenants is not reported as an overlap', async () => {
  store.queue('mail');
  store.collection('accounts/', User, INDEXED);
  for (const tenant of ['a', 'ab', 'a']) {
    const view = store.namespace(`tenants/${tenant}/`);
    const usersOfTenant = () => view.collection('users/', newSchema(), INDEXED);
    await view.queue('mail').add(1);
    await usersOfTenant().put('u1', ADA);
    await usersOfTenant().index('email').build();
    assert.equal(await usersOfTenant().updateMany({ all: true }, edit), 1);
    await view.namespace('inner/').collection('', Comment).put('c1', {});
    await view.clear();
    await view.close();
  }
  assert.equal(await store.count({ prefix: 'tenants/' }), 0);
});

test('clear() is rejected if it would delete keys of something opened outside the namespace', async () => {
  for (const [prefix, useOther, message] of [
    ['queue/', queue, /clear\(\) of namespace "queue\/" would reach queues/],
    ['queue/mail/', queue, /queues/],
    ['t/queue/', inNamespace('t/', queue), /queues under 'queue\/' in namespace "t\/"/],
    ['users/', users('users/'), /the collection 'users\/'/],
    ['t/', users('t/users/'), /the collection 't\/users\/'/],
    ['users/eu/', users('users/', INDEXED), /the collection 'users\/'/],
    ['t/acme/', users('t/'), null],
    ['t/', inNamespace('t/acme/', users('users/', INDEXED)), null],
    ['t/', users('t'), null],
  ]) {
    await using store = await open(':memory:');
    await store.put(`${prefix}k`, '');
    useOther(store);
    if (message !== null) await assert.rejects(store.namespace(prefix).clear(), refused(message));
    else await store.namespace(prefix).clear();
    assert.equal(await store.count(`${prefix}k`), message === null ? 0 : 1);
  }
});

test('the overlap check of bulk deletes forgets old closed namespaces, and all but the earliest and latest collections', async () => {
  const outer = store.collection('', User);
  await store.namespace('t/0/').close();
  store.namespace('t/0/');
  for (let n = 1; n <= 1_500; n += 1) {
    await store.namespace(`t/${n}/`).close();
    store.collection(`c/${n}/`, Comment);
    if (n === 700) store.queue('mail');
  }
  store.temporaryNamespace('console/');
  const remembered = [];
  for (const prefix of ['t/0/', 't/1/', 't/1500/', 'c/1/', 'c/700/', 'c/1500/', 'queue/', 'console/'])
    await outer.deleteMany({ prefix }).catch(() => remembered.push(prefix));
  assert.deepEqual(remembered, ['t/0/', 't/1500/', 'c/1/', 'c/1500/', 'queue/']);
});
