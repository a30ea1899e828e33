/** The reads that a transaction's function makes without `tx`. `outside-calls.suite.ts` runs the basics on every backend. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, op, open } from '../../../../exports/coterie.ts';
import { ANY_JSON } from '../../../recipes/collection/indexes/catalog.ts';

const all = (items) => Array.fromAsync(items);
const times = (length, call) => Promise.all(Array.from({ length }, (_, index) => call(index)));
const usersOf = (store) => store.collection('users/', ANY_JSON, { indexes: { n: { fields: ['n'], unique: true } } });

/** Opens a store with the users `u0` to `u39`, which take more than one page. */
async function openWithUsers() {
  const store = await open(':memory:');
  const users = usersOf(store);
  await users.index('n').build();
  await store.transact((tx) => times(40, (n) => users.in(tx).put(`u${n}`, { n })));
  return store;
}

/** Returns a function that calls `read`, and in its first run then `change`. */
function disturbed(store, read, change) {
  const work = async () => {
    work.runs += 1;
    await read();
    if (work.runs === 1) await store.outsideTransaction(change);
  };
  work.runs = 0;
  return work;
}

async function countRuns(store, read, change, view = store) {
  const work = disturbed(store, read, change);
  await view.transact((tx) => work().then(() => tx.put('result', '')));
  return work.runs;
}

const USERS = { prefix: 'users/' };
/** Reads that all depend on `u9`, which is the last key. */
const READS = {
  get: (store) => store.get('users/u9'),
  'get with unset options': (store) => store.get('users/u9', { revision: undefined, consistency: undefined }),
  getMany: (store) => store.getMany(Array.from({ length: 200 }, (_, at) => `users/u${199 - at}`)),
  range: (store) => all(store.range(USERS)),
  'a descending range': (store) => all(store.range(USERS, { order: 'descend', limit: 1 })),
  'a sorted range': (store) => all(store.range(USERS, { sortBy: 'value', limit: 1 })),
  'a filtered range': (store) => all(store.range(USERS, { minModRevision: 2 })),
  count: (store) => store.count(USERS),
  "a txn's read": (store) => store.commit({ success: [op.txn({ success: [op.get(USERS, { limit: 1 })] })] }),
  "a txn's condition": (store) => store.txn().if(compare.version('users/u9').equals(1)).commit(),
  'a nested get': (store) => store.transact((tx) => tx.get('users/u9')),
  'a nested range': (store) => store.transact((tx) => all(tx.range(USERS))),
  'a nested read without tx': (store) => store.transact(() => store.get('users/u9')),
  "a namespace's get": (store) => store.namespace('users/').get('u9'),
  'collection.get': (store) => usersOf(store).get('u9'),
  'collection.getMany': (store) => usersOf(store).getMany(['u9']),
  'collection.list': (store) => all(usersOf(store).list()),
  'collection.page': (store) => usersOf(store).page(),
  'collection.count': (store) => usersOf(store).count(),
  'index.get': (store) => usersOf(store).index('n').get(9),
  'index.list': (store) => all(usersOf(store).index('n').list()),
  'index.count': (store) => usersOf(store).index('n').count({ verify: false }),
};

for (const [name, read] of Object.entries(READS)) {
  test(`${name} without tx is validated at commit, and is rejected after the transaction wrote its keys`, async () => {
    await using store = await openWithUsers();
    const users = usersOf(store);
    for (const view of [store, store.namespace('other/')]) {
      const runsAfter = (change) => countRuns(store, () => read(store), change, view);
      assert.equal(await runsAfter(() => store.put('unrelated', '')), 1);
      assert.equal(await runsAfter(() => users.delete('u9')), 2);
      assert.equal(await runsAfter(() => users.put('u9', { n: 9 })), 2);
    }
    const stale = store.transact(async (tx) => {
      await users.in(tx).delete('u9');
      await read(store);
    });
    await assert.rejects(stale, { code: 'invalidArgument', message: /has written the key .* cannot see/ });
  });
}

test("reading an entry without tx is rejected after an unawaited write to it through tx, but not inside an update's callback", async () => {
  await using store = await openWithUsers();
  const users = usersOf(store.namespace('tenant/'));
  await users.put('u', { n: 0 });
  const writes = [
    (own) => own.put('u', { n: 1 }),
    (own) => own.delete('u'),
    (own) => own.update('u', () => ({ n: 1 })),
  ];
  for (const write of writes) {
    const stale = store.transact(async (tx) => {
      void write(users.in(tx));
      await users.get('u');
    });
    await assert.rejects(stale, { code: 'invalidArgument', message: /has written the key/ }, String(write));
  }
  await store.transact(async (tx) => {
    await users.in(tx).put('u', { n: 1 }, { ifAbsent: true });
    await users.get('u');
    await users.in(tx).update('u', async () => ({ n: await users.count() }));
    await users.index('n').get(7);
  });
});

test('a read with an explicit revision or consistency is neither validated nor rejected', async () => {
  await using store = await openWithUsers();
  const { revision } = await store.put('k', '');
  const reads = [{ revision }, { consistency: 'stale' }, { consistency: 'linearizable' }].flatMap((options) => [
    () => store.get('users/u9', options),
    () => store.getMany(['users/u9'], options),
    () => all(store.range(USERS, options)),
    () => store.count(USERS, options),
    () => usersOf(store).page(options),
    () => usersOf(store).index('n').get(9, options),
  ]);
  reads.push(() => store.commit({ success: [op.get('users/u9', { revision })] }));
  reads.push(() => store.outsideTransaction(() => store.get('users/u9')));
  for (const read of reads) {
    const work = disturbed(store, read, () => usersOf(store).put('u9', { n: 9 }));
    await store.transact(async (tx) => {
      tx.delete('users/u9');
      await work();
    });
    assert.equal(work.runs, 1, String(read));
  }
});

test('a range read without tx is unaffected by changes beyond its limit, and by tx writes made after it began', async () => {
  await using store = await openWithUsers();
  const first = () => all(store.range(USERS, { limit: 2 }));
  assert.equal(await countRuns(store, first, () => store.delete('users/u9')), 1);
  await store.transact(async (tx) => {
    for await (const _ of store.range(USERS)) tx.delete('users/u8');
    await first();
  });
});

test("a range read that extends beyond the transaction's namespace is validated in full", async () => {
  await using store = await open(':memory:');
  const read = () => store.count({ from: 'a' });
  for (const key of ['a', 'm/', 'm/k', 'm0', 'z'])
    assert.equal(await countRuns(store, read, () => store.put(key, ''), store.namespace('m/')), 2, key);
});

test('a transaction that throws or writes nothing is retried if it saw an inconsistent state', async () => {
  await using store = await open(':memory:');
  for (const end of [(sum) => sum, (sum) => (sum === 1 ? sum : assert.fail('money is missing'))]) {
    await store.commit({ success: [op.put('a', '0'), op.put('b', '1')] });
    const move = disturbed(
      store,
      () => {},
      () => store.commit({ success: [op.put('a', '1'), op.delete('b')] }),
    );
    const sum = await store.transact(async (tx) => {
      const a = (await tx.get('a')).json();
      await move();
      return end(a + ((await store.get('b'))?.json() ?? 0));
    });
    assert.deepEqual([sum, move.runs], [1, 2]);
  }
  const failing = store.transact(() => store.get('a').then(() => assert.fail('for good')));
  await assert.rejects(failing, /for good/);
});

test('a read-only transaction is not retried if its reads without tx match its snapshot', async () => {
  await using store = await open(':memory:');
  await store.put('setting', '');
  let runs = 0;
  await store.transact(async (tx) => {
    runs += 1;
    await tx.get('busy');
    await store.outsideTransaction(() => store.increment('busy'));
    await Promise.all([store.get('setting'), store.get('missing'), store.count({ prefix: 's' })]);
  });
  assert.equal(runs, 1);
});

test('two differing reads of one key cause a retry, even if the key changes back', async () => {
  await using store = await open(':memory:');
  let runs = 0;
  await store.transact(async (tx) => {
    runs += 1;
    await store.get('k');
    if (runs === 1) await store.outsideTransaction(() => store.put('k', ''));
    await store.get('k');
    if (runs === 1) await store.outsideTransaction(() => store.delete('k'));
    tx.put('result', '');
  });
  assert.equal(runs, 2);
});

test('the functions of update, in(tx).update and updateMany have their reads checked', async () => {
  await using store = await openWithUsers();
  const users = usersOf(store);
  const updates = [
    (change) => users.update('u1', change),
    (change) => store.transact((tx) => void users.in(tx).update('u1', change)),
    (change) => users.updateMany({ prefix: 'u9' }, change),
  ];
  for (const update of updates) {
    const work = disturbed(
      store,
      () => store.get('rate'),
      () => store.increment('rate'),
    );
    await update((user) => work().then(() => ({ ...user, id: Math.random() })));
    assert.equal(work.runs, 2, String(update));
  }
});

test("job.transact checks a read outside the queue's namespace", async () => {
  await using store = await open(':memory:');
  const queue = store.namespace('tenant/').queue('q');
  const work = disturbed(
    store,
    () => store.get('rate'),
    () => store.increment('rate'),
  );
  await using _worker = queue.work((job) => job.transact(() => job.progress(1).then(work)));
  await queue.result(await queue.add(1));
  assert.equal(work.runs, 2);
});

test('locks, rate limiters and tasks that the function starts cost at most one retry', async () => {
  await using store = await open(':memory:');
  const everything = () => store.count({ from: 'a' });
  const count = async () => store.put('hits', String(((await store.get('hits'))?.json() ?? 0) + 1));
  const works = [
    () => store.lock('lock', everything),
    () => everything().then(() => store.rateLimiter('api', { limit: 100, windowMs: 60_000 }).take()),
    () => new Promise((resolve) => setImmediate(() => count().then(() => resolve()))),
  ];
  for (const work of works) assert.equal(await countRuns(store, work, () => {}), 2, String(work));
});

test('a range read stays validated although the function takes a lock inside that range', async () => {
  await using store = await open(':memory:');
  let runs = 0;
  await store.transact(async (tx) => {
    runs += 1;
    await store.lock('r/lock', () => store.count({ prefix: 'r/' }));
    if (runs <= 3) await store.outsideTransaction(() => store.put(`r/z${runs}`, ''));
    tx.put('result', '');
  });
  assert.equal(runs, 4);
});

test('the reads of queues, workers and watches are not checked', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const id = await queue.add(1);
  const read = async () => {
    await Promise.all([queue.counts(), queue.get(id), queue.isPaused(), all(queue.list('waiting')), store.queues()]);
    await using _worker = queue.work(() => store.get('k'));
    await queue.result(id);
  };
  assert.equal(await countRuns(store, read, () => store.put('k', '')), 1);
});

test('a transaction that reads and then changes a key, both without tx, is rejected instead of retried forever', async () => {
  await using store = await open(':memory:');
  const endless = store.transact(async (tx) => {
    await store.get('k');
    await store.outsideTransaction(() => store.increment('k'));
    tx.put('result', '');
  });
  await assert.rejects(endless, { code: 'invalidArgument', message: /reads the key "k" without tx and then changes/ });
  assert.equal(await store.get('result'), null);
});

test('conflicts on reads through tx are retried without limit, regardless of their cause', async () => {
  await using store = await open(':memory:');
  let runs = 0;
  await store.transact(async (tx) => {
    runs += 1;
    await tx.get('k');
    if (runs <= 11) await store.outsideTransaction(() => store.increment('k'));
    tx.put('result', '');
  });
  assert.equal(runs, 12);
});
