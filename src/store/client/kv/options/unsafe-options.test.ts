import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op, open } from '../../../../exports/coterie.ts';
import { collectWarnings } from '../warnings.fixture.ts';

const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const work = async () => {};
const closed = async (resource) => (await resource)[Symbol.asyncDispose]();
const users = (store) => store.collection('users/', schema);
const indexed = (store) => store.collection('indexed/', schema, { indexes: { byAge: { fields: ['age'] } } });
const commit = (store, operation) => store.commit({ success: [operation] });

/** These ignore any other kind of `filter`. */
const WRITES = {
  put: (store, options) => store.put('key', 'new', options),
  delete: (store, options) => store.delete('key', options),
  'delete of a selected key': (store, options) => store.delete({ key: 'key', ...options }),
  'put with a KeyValue': async (store, options) => store.put('key', '', { keyText: 'other', ...options }),
  increment: (store, options) => store.increment('number', 1, options),
  commit: (store, options) => store.commit({ success: [op.delete('key')] }, options),
  'commit, in the transaction': (store, options) => store.commit({ success: [op.delete('key')], ...options }),
  txn: (store, options) => store.txn().then(op.delete('key')).commit(options),
  'op.put': (store, options) => commit(store, op.put('key', 'new', options)),
  'op.delete': (store, options) => commit(store, op.delete('key', options)),
  transact: (store, options) => store.transact((tx) => tx.delete('key'), options),
  'tx.put': (store, options) => store.transact((tx) => tx.put('key', 'new', options)),
  'tx.delete': (store, options) => store.transact((tx) => tx.delete('key', options)),
  'tx.increment': (store, options) => store.transact((tx) => tx.increment('number', 1, options)),
  'collection.put': (store, options) => users(store).put('ada', {}, options),
  'collection.delete': (store, options) => users(store).delete('ada', options),
  'collection.update': (store, options) => users(store).update('ada', () => ({}), options),
  'in(tx).put': (store, options) => store.transact((tx) => users(store).in(tx).put('ada', {}, options)),
  'in(tx).delete': (store, options) => store.transact((tx) => users(store).in(tx).delete('ada', options)),
  'in(tx).update': (store, options) =>
    store.transact((tx) =>
      users(store)
        .in(tx)
        .update('ada', () => ({}), options),
    ),
  'index.build': (store, options) => indexed(store).index('byAge').build(options),
  dropIndex: (store, options) => store.collection('indexed/', schema).dropIndex('byAge', options),
  add: (store, options) => store.queue('q').add(1, options),
  'add of a string': (store, options) => store.queue('q').add('name', options),
  adds: (store, options) => commit(store, store.queue('q').adds(1, options)),
  addMany: (store, options) => store.queue('q').addMany([{ value: 1 }], options),
  'addMany, in a job': (store, options) => store.queue('q').addMany([{ value: 1 }, { value: 2, ...options }]),
  'in(tx).add': (store, options) => store.transact((tx) => store.queue('q').in(tx).add(1, options)),
  'in(tx).addMany': (store, options) =>
    store.transact((tx) =>
      store
        .queue('q')
        .in(tx)
        .addMany([{ value: 1 }], options),
    ),
  changeDelay: (store, options) => store.queue('q').changeDelay('job', 5, options),
  cancel: (store, options) => store.queue('q').cancel('job', options),
  'in(tx).changeDelay': (store, options) =>
    store.transact((tx) => store.queue('q').in(tx).changeDelay('job', 5, options)),
  'in(tx).cancel': (store, options) => store.transact((tx) => store.queue('q').in(tx).cancel('job', options)),
  pause: (store, options) => store.queue('q').pause(options),
  resume: (store, options) => store.queue('q').resume(options),
  retry: (store, options) => store.queue('q').retry(undefined, options),
  discard: (store, options) => store.queue('q').discard('job', options),
  work: (store, options) => closed(store.queue('q').work(work, options)),
  publish: (store, options) => store.topic('t').publish(1, options),
  'in(tx).publish': (store, options) => store.transact((tx) => store.topic('t').in(tx).publish(1, options)),
  take: (store, options) => store.rateLimiter('r', { limit: 9, windowMs: 60_000 }).take('ada', options),
  cron: (store, options) => closed(store.cron('c', '0 3 1 1 *', work, options)),
  triggerCron: (store, options) => store.triggerCron('running', options),
  removeCron: (store, options) => store.removeCron('c', options),
  lease: (store, options) => closed(store.lease(60, options)),
  lock: (store, options) => store.lock('l', options, work),
  acquire: (store, options) => closed(store.semaphore('s', 2).acquire(options)),
  elect: (store, options) => closed(store.elect('e', options)),
};

/** These refuse any kind of `filter`. */
const STRICT_WRITES = {
  'delete of a range': (store, options) => store.delete({ prefix: 'k' }, options),
  'delete of a selected range': (store, options) => store.delete({ from: 'a', to: 'z', ...options }),
  'tx.add': (store, options) => store.transact((tx) => tx.add('number', 1, options)),
  drain: (store, options) => store.queue('q').drain(options),
  clear: (store, options) => store.namespace('inner/').clear(options),
};

async function seed(store) {
  await store.put('key', 'old');
  await store.put('inner/key', 'old');
  await users(store).put('ada', { role: 'admin' });
  await store.queue('q').add(1, { id: 'job', delayMs: 60_000 });
}

for (const view of ['store', 'namespace']) {
  test(`every write of a ${view} refuses a filter function that it does not apply, and writes nothing`, async () => {
    await using whole = await open(':memory:');
    const store = view === 'store' ? whole : whole.namespace('tenant/');
    await seed(store);
    const { revision } = await store.put('last', '');
    for (const [name, write] of Object.entries({ ...WRITES, ...STRICT_WRITES })) {
      const message = name in WRITES ? /does not take "filter".*: remove it/ : /does not take ["']filter["']/;
      await assert.rejects(
        async () => write(store, { filter: () => false }),
        { code: 'invalidArgument', message },
        name,
      );
    }
    await assert.rejects(whole.compact(revision, { filter: () => false }), { code: 'invalidArgument' });
    assert.equal((await store.put('last', '')).revision, revision + 1);
  });
}

test("a job's transaction refuses a filter function", async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  await using _worker = queue.work((job) =>
    job.transact((tx) => tx.put('key', ''), { filter: () => false }).catch(({ code }) => code),
  );
  assert.equal(await queue.result(await queue.add(1)), 'invalidArgument');
  assert.equal(await store.get('key'), null);
});

for (const filter of [undefined, 'text', { role: 'admin' }]) {
  test(`a write ignores the filter ${JSON.stringify(filter)}`, async (t) => {
    collectWarnings(t);
    await using store = await open(':memory:');
    await seed(store);
    await using _cron = await store.cron('running', '0 3 1 1 *', work);
    for (const write of Object.values(WRITES)) await write(store, { filter });
  });
}

test('an array in place of the options, as from map, is no filter', async (t) => {
  collectWarnings(t);
  await using store = await open(':memory:');
  await seed(store);
  await Promise.all(['a', 'b'].map(store.increment.bind(store)));
  assert.equal((await store.get('b'))?.valueText, '1');
  await store.commit({ success: ['a', 'b'].map(op.delete) });
  await store.delete('key', []);
  await users(store).delete('ada', []);
  assert.deepEqual(await store.getMany(['a', 'b', 'key', 'users/ada']), [null, null, null, null]);
});

test('a read only warns of a filter function', async (t) => {
  const warnings = collectWarnings(t);
  await using store = await open(':memory:');
  await seed(store);
  assert.equal((await store.get('key', { filter: () => false }))?.valueText, 'old');
  await store.commit({ success: [op.get('key')] }, { filter: () => false });
  assert.equal(await store.queue('q').isPaused({ filter: () => false }), false);
  const warned = warnings.map(({ message }) => /^(\w+)\(\) ignores the option "filter"/.exec(message)?.[1]);
  assert.deepEqual(warned, ['get', 'commit', 'isPaused']);
});
