import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../exports/coterie.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';
import { ANY_JSON } from '../../recipes/collection/indexes/catalog.ts';

const collection = (prefix, options) => (view) => view.collection(prefix, ANY_JSON, options);
const inView = (prefix, use) => (store) => use(store.namespace(prefix));

const LAYOUTS = [
  ['t/acme/', collection('t/'), /^the collection 't\/' of the whole store contains namespace "t\/acme\/"/],
  ['t/acme/', collection('t/acme/'), /contains/],
  ['t/acme/', collection(''), /contains/],
  ['é:acme/', collection('é:'), /'é:' .* contains namespace "é:acme\/"/],
  ['t/acme/', collection('t/acme/users/'), /lies inside namespace "t\/acme\/".*collection\('users\/'\)/],
  ['t/acme/users/', inView('t/acme/', collection('users/')), /of namespace "t\/acme\/" contains/],
  ['queue/', (store) => store.queue('mail'), /the whole store reserves for queues/],
  ['cron/nightly/', () => {}, /reserves for crons/],
  ['t/queue/', inView('t/', (view) => view.queue('mail')), /namespace "t\/" reserves for queues/],
  ['t/topic/', inView('t/', (view) => view.topic('news')), /reserves for topics/],
  ['t/limiter/', inView('t/', (view) => view.rateLimiter('l', { limit: 1, windowMs: 1_000 })), /rate limiters/],
  ['t/_coterie/', inView('t/', collection('users/', { indexes: {} })), /Coterie's own keys/],
  ['t/queue/', inView('t/', (view) => view.topic('news')), null],
  ['t/queue/', (store) => store.queue('mail'), null],
  ['queues/', (store) => store.queue('mail'), null],
  ['t/acme/', collection('t/acme2/'), null],
  ['t/acme/', inView('t/acme/', collection('')), null],
  ['t/', inView('t/acme/', collection('users/')), null],
  ['t/acme/', inView('u/', collection('t/')), null],
];

for (const [order, create] of Object.entries({
  'before the recipe': (store, prefix, use) => [store.namespace(prefix), use(store)],
  'after the recipe': (store, prefix, use) => [use(store), store.namespace(prefix)],
  'and closed before the recipe': (store, prefix, use) => [store.namespace(prefix).close(), use(store)],
})) {
  test(`only an overlap warns, and once, if the namespace is opened ${order}`, async (t) => {
    const warnings = collectWarnings(t);
    for (const [prefix, use, message] of LAYOUTS) {
      await using store = await open(':memory:');
      create(store, prefix, use);
      assert.equal(warnings.length, message === null ? 0 : 1, `${prefix} ${message}`);
      if (message !== null) assert.match(warnings.pop().message, message);
      create(store, prefix, use);
      assert.deepEqual(warnings, []);
    }
  });
}

test('a mistake for every tenant warns once, and many mistakes hide no other kind', async (t) => {
  await using store = await open(':memory:');
  const warnings = collectWarnings(t);
  for (let n = 0; n < 2_000; n += 1) store.namespace(`t/${n}/`);
  for (let n = 0; n < 2_000; n += 1) store.collection(`t/${n}/users/`, ANY_JSON);
  assert.equal(warnings.length, 1);
  for (let n = 0; n < 100; n += 1) store.collection(`t/7/comments/${n}/`, ANY_JSON);
  assert.equal(warnings.length, 10);
  store.collection('t/', ANY_JSON);
  assert.deepEqual([warnings.length, warnings[10].code], [11, 'namespaceOverlap']);
});

test('a store forgets old closed namespaces, and all but its first and latest collections', async (t) => {
  await using store = await open(':memory:');
  const warnings = collectWarnings(t);
  await store.namespace('t/0/').close();
  store.namespace('t/0/');
  for (let n = 1; n <= 1_500; n += 1) {
    await store.namespace(`t/${n}/`).close();
    store.collection(`c/${n}/`, ANY_JSON);
  }
  store.temporaryNamespace('c/');
  for (const n of [0, 1, 1_500]) store.collection(`t/${n}/`, ANY_JSON);
  for (const n of [1, 700, 1_500]) store.namespace(`c/${n}/`);
  const named = warnings.map(({ message }) => /namespace "(.*?)"/.exec(message)[1]);
  assert.deepEqual(named, ['t/0/', 't/1500/', 'c/1/', 'c/1500/']);
});
