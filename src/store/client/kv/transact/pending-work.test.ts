/** Callbacks that a transaction's function starts and does not await, as with `forEach(async …)`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../../exports/coterie.ts';
import { ANY_JSON } from '../../../recipes/collection/indexes/catalog.ts';

const KEYS = ['a', 'b', 'c'];
const STEPS = {
  'tx.get': (tx, key) => tx.get(key),
  'tx.range': (tx, key) => Array.fromAsync(tx.range({ prefix: key })),
  'tx.increment': (tx, key) => tx.increment(`n/${key}`),
  'queue.in(tx).cancel': (tx, key, store) => store.queue(`q${Math.random()}`).in(tx).cancel(key),
  'collection.in(tx).list': (tx, _, store) => Array.fromAsync(store.collection('c/', ANY_JSON).in(tx).list()),
  'store.get': (_, key, store) => store.get(key),
  'other promises': async () => {
    for (let count = 0; count < 500; count += 1) await undefined;
  },
};

/** Calls `callback` for each key without awaiting it. Resolves with the errors of the callbacks, and of the transaction. */
async function transactEach(store, callback) {
  const callbacks = [];
  const committed = store.transact((tx) => {
    tx.put('done/first', '');
    for (const key of KEYS) callbacks.push(callback(tx, key).catch((error) => error));
  });
  return { error: await committed.catch((error) => error), errors: (await Promise.all(callbacks)).filter(Boolean) };
}

for (const [name, step] of Object.entries(STEPS)) {
  test(`the commit waits for a callback that awaits ${name} several times`, async () => {
    await using store = await open(':memory:');
    const outcome = await transactEach(store, async (tx, key) => {
      for (const round of [1, 2, 3]) await step(tx, key + round, store);
      tx.put(`done/${key}`, '');
    });
    assert.deepEqual(outcome, { error: undefined, errors: [] });
    assert.equal(await store.count({ prefix: 'done/' }), 4);
  });
}

test('a failed call in an unawaited callback fails the whole transaction', async () => {
  await using store = await open(':memory:');
  const calls = [
    (tx) => tx.get(''),
    (tx) => tx.put('k', 5),
    (tx) => tx.add('k', 0.5),
    (tx) => store.queue('q').in(tx).add(1n),
    (tx) => store.topic('t').in(tx).publish(1n),
  ];
  for (const call of calls) {
    const { error } = await transactEach(store, async (tx, key) => {
      await tx.get(key);
      if (key === 'b') await call(tx);
    });
    assert.equal(error?.code, 'invalidArgument', String(call));
  }
  assert.equal(await store.get('done/first'), null);
});

test('a rejected read in an unawaited callback fails the whole transaction', async () => {
  await using store = await open(':memory:');
  const { error } = await transactEach(store, () => store.get('done/first'));
  assert.equal(error?.code, 'invalidArgument');
});

test('a callback that resumes after the commit gets an error that names forEach', async () => {
  await using store = await open(':memory:');
  const { errors } = await transactEach(store, async (tx, key) => {
    for await (const _ of store.watch('done/first', { initial: true })) break;
    tx.put(key, '');
  });
  assert.equal(errors.filter(({ message }) => /commits or fails without this call.*forEach/.test(message)).length, 3);
});

test('a background task that reads forever neither delays the commit nor causes a conflict', async () => {
  await using store = await open(':memory:');
  let [runs, isDone, polling] = [0, false, null];
  const poll = async () => {
    while (!isDone) await Promise.all([store.get('busy'), store.outsideTransaction(() => store.increment('busy'))]);
  };
  await store.transact((tx) => {
    runs += 1;
    polling = poll();
    tx.put('k', '');
  });
  isDone = true;
  await polling;
  assert.equal(runs, 1);
});
