import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { op, open } from '../../../../exports/coterie.ts';
import { ANY_JSON } from '../../../recipes/collection/indexes/catalog.ts';

test('each kind of write without tx is rejected with the name of the call to use, and writes nothing', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const collection = store.collection('c/', ANY_JSON, { indexes: { n: { fields: ['n'] } } });
  const [claimed, checked] = [Promise.withResolvers(), Promise.withResolvers()];
  await store.queue('held').add(1);
  await using _worker = store.queue('held').work((job) => {
    claimed.resolve(job);
    return checked.promise;
  });
  using _release = { [Symbol.dispose]: checked.resolve };
  const job = await claimed.promise;
  const writes = [
    [() => store.put('k', ''), /tx\.put\(/],
    [() => store.namespace('n/').put('k', ''), /made in namespace "n\/"/],
    [() => store.delete('k'), /tx\.delete\(/],
    [() => store.increment('n', 1, { ttlMs: 1_000 }), /tx\.increment\(/],
    [() => store.txn().then(op.put('k', '')).commit(), /^store\.txn\(\)/],
    [() => store.transact((tx) => tx.put('k', '')), /nested/],
    [() => store.transact((tx) => void collection.in(tx).put('k', 1)), /nested/],
    [() => store.namespace('n/').clear(), /clear/],
    [() => store.purge('all'), /purge/],
    [() => store.triggerCron('c'), /triggerCron/],
    [() => store.removeCron('c'), /removeCron/],
    [() => store.topic('t').publish(1), /in\(tx\)\.publish\(/],
    [() => queue.add(1), /^queue\.add\(\).*queue\.in\(tx\)\.add\(/],
    [() => queue.add(1, { debounceKey: 'd', delayMs: 1_000 }), /in\(tx\)\.add\(/],
    [() => queue.addMany([{ value: 1 }]), /in\(tx\)\.addMany\(/],
    [() => queue.cancel('id'), /in\(tx\)\.cancel\(/],
    [() => queue.changeDelay('id', 0), /in\(tx\)\.changeDelay\(/],
    ...['pause', 'resume', 'drain', 'retry', 'discard'].map((name) => [() => queue[name](), new RegExp(name)]),
    [() => collection.put('k', 1), /in\(tx\)\.put\(/],
    [() => collection.update('k', () => 1), /in\(tx\)\.update\(/],
    [() => collection.delete('k'), /in\(tx\)\.delete\(/],
    [() => collection.deleteMany({ all: true }), /deleteMany/],
    [() => collection.index('n').build(), /build/],
    [() => collection.dropIndex('n'), /dropIndex/],
    [() => job.done(), /job\.transact\(async/],
    [() => job.transact(() => {}), /job\.transact\(async/],
    [() => job.release(), /job\.release/],
    [() => job.retryAfter(1), /job\.retryAfter/],
  ];
  const forms = [
    (write) => () => write(),
    (write) => async (tx) => {
      await tx.get('unrelated');
      return write();
    },
    (write) => () => Promise.all([setImmediate().then(write)]),
    (write) => (tx) => void collection.in(tx).update('k', write),
  ];
  const { revision } = await store.commit({});
  for (const [write, message] of writes)
    for (const form of forms) await assert.rejects(store.transact(form(write)), { code: 'invalidArgument', message });
  assert.equal((await store.commit({})).revision, revision);
});

test('a rejected write without tx fails the transaction, unless its function awaits and catches the error', async () => {
  await using store = await open(':memory:');
  const writes = [
    () => store.put('k', ''),
    () => store.delete('k'),
    () => store.commit({ success: [op.put('k', '')] }),
    () => store.queue('q').add(1),
    () => store.collection('c/', ANY_JSON).put('k', 1),
    () => store.transact((tx) => tx.put('k', '')),
  ];
  for (const write of writes) {
    for (const next of [() => {}, (tx) => tx.get('unrelated')]) {
      const unawaited = store.transact(async (tx) => {
        tx.put('half', '');
        write().catch(() => {});
        await next(tx);
      });
      await assert.rejects(unawaited, { code: 'invalidArgument' }, String(write));
    }
    await store.transact(() => assert.rejects(write(), { code: 'invalidArgument' }));
  }
  assert.equal(await store.get('half'), null);
});

test('the commit does not wait for the transaction of a task that the function has started', async () => {
  await using store = await open(':memory:');
  const [started, committed] = [Promise.withResolvers(), Promise.withResolvers()];
  const task = () => store.transact(() => Promise.all([started.resolve(), committed.promise]));
  const outer = store.transact(async (tx) => {
    tx.put('k', '');
    globalThis.setImmediate(task);
    await started.promise;
  });
  await outer.then(committed.resolve);
});

test('writes without tx are allowed from background tasks, from coordination recipes and to other stores', async () => {
  await using store = await open(':memory:');
  await using other = await open(':memory:');
  const queue = store.queue('q');
  const id = await queue.add(1);
  const ended = Promise.withResolvers();
  const { late } = await store.transact(async (tx) => {
    tx.put('k', '');
    await other.transact((otherTx) => otherTx.put('k', ''));
    await other.put('k', '');
    await using _lease = await store.lease(5);
    await using _permit = await store.semaphore('seats', 2).acquire();
    await using term = await store.elect('leader');
    await term.proclaim('me');
    await store.lock('lock', () => assert.rejects(store.put('in lock', ''), { code: 'invalidArgument' }));
    assert.ok((await store.rateLimiter('api', { limit: 1, windowMs: 1_000 }).take()).allowed);
    await using _worker = queue.work((job) => store.put('by worker', '').then(() => job.done()));
    await queue.result(id);
    await new Promise((resolve) => setTimeout(() => store.put('by timer', '').then(() => resolve()), 0));
    return { late: ended.promise.then(() => store.put('late', '')) };
  });
  ended.resolve();
  await late;
});

test('outsideTransaction allows anything, and its writes survive a rollback', async () => {
  await using store = await open(':memory:');
  const failing = store.transact(async (tx) => {
    tx.put('k', 'pending');
    const seen = await store.namespace('n/').outsideTransaction(async () => {
      await store.transact((inner) => inner.put('k', 'outside'));
      await store.queue('q').add(1);
      return store.get('k');
    });
    await assert.rejects(store.put('other', ''), { code: 'invalidArgument' });
    throw new Error(seen.valueText);
  });
  await assert.rejects(failing, /^Error: outside$/);
  assert.equal(await store.outsideTransaction(() => store.count({ key: 'k' })), 1);
});

test('the function of collection.update has no tx, and so may write', async () => {
  await using store = await open(':memory:');
  await store.collection('c/', ANY_JSON).update('k', () => store.increment('ids'));
  assert.equal((await store.get('c/k')).json(), 1);
});

test('a write without tx is refused in a callback that has waited for tx, and the transaction fails', async () => {
  await using store = await open(':memory:');
  const accounts = store.collection('a/', ANY_JSON);
  await accounts.put('to', 0);
  const { revision } = await store.commit({});
  for (const read of [
    (tx) => tx.get('a/to'),
    (tx) => Array.fromAsync(tx.range({ prefix: 'a/' })),
    (tx) => accounts.in(tx).get('to'),
  ]) {
    const transfer = (tx) => {
      tx.put('a/from', '90');
      void (async () => {
        await read(tx);
        await accounts.put('to', 10).catch(() => {});
      })();
    };
    await assert.rejects(store.transact(transfer), { code: 'invalidArgument', message: /in\(tx\)\.put/ });
  }
  assert.equal((await store.commit({})).revision, revision);
});
