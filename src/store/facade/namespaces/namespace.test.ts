import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { compare, type Namespace, op, open, type Store } from '../../../exports/coterie.ts';
import { calm } from '../../client/calm.fixture.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { outliving } from '../../recipes/embedded.fixture.ts';
import { BackedStore } from '../backed-store.ts';
import { storeSuite } from '../store.suite.ts';
import { storeInNamespace } from './namespace.fixture.ts';

const anyValue = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } } as const;
const keysOf = (store: Namespace) => Array.fromAsync(store.range({ prefix: '' }), ({ keyText }) => keyText);

describe('in memory', () => {
  let backend: EmbeddedBackend;
  before(async () => {
    backend = await EmbeddedBackend.start(null, 'a');
  });
  after(() => backend.close());
  const connect = () => new BackedStore(outliving(backend));
  storeSuite('a namespace', () => storeInNamespace(connect(), connect()));
});

/** Uses every recipe once, and leaves nothing running. */
async function useRecipes(view: Namespace): Promise<void> {
  const users = view.collection('users/', anyValue, { indexes: { byName: { fields: ['name'] } } } as never);
  const mail = view.queue('mail');
  await view.transact(async (tx) => {
    await users.in(tx).put('1', { name: 'ada' });
    mail.in(tx).add(1, { id: 'one' });
    view.topic('news').in(tx).publish('hello');
  });
  await view.rateLimiter('logins', { limit: 1, windowMs: 5_000 }).take('ada');
  await view.increment('visits', 1, { ttlMs: 5_000 });
  await using _term = await view.elect('leader');
  await using _cron = await view.cron('nightly', '0 3 * * *', () => {});
  await using _worker = mail.work(() => {});
  await mail.result('one');
}

test('every recipe keeps its keys under the prefix', () =>
  calm(async ({ store }) => {
    const { revision } = await store.put('first', '');
    await useRecipes(store.namespace('t/'));
    await store.put('last', '');
    const kinds = new Set<string>();
    for await (const { keyText } of store.watch({ prefix: '' }, { revision: revision + 1 })) {
      if (keyText === 'last') break;
      assert.match(keyText, /^t\//);
      kinds.add(keyText.split('/')[1]);
    }
    const expected = ['_coterie', 'cron', 'leader', 'limiter', 'queue', 'topic', 'users', 'visits'];
    assert.deepEqual([...kinds].sort(), expected);
  }));

test('an idle namespace has no timer, and makes no request', (t) =>
  calm(async ({ store }) => {
    await useRecipes(store.namespace('t/'));
    await store.clock.wait(10_000);
    const timers = t.mock.method(store.clock, 'after');
    const calls = t.mock.method(BackedStore.prototype, 'commit');
    for (let tenant = 0; tenant < 100; tenant += 1) store.namespace(`${tenant}/`);
    await store.clock.wait(30_000);
    assert.deepEqual([timers.mock.callCount(), calls.mock.callCount()], [0, 0]);
  }));

test('a prefix must end in a slash', async () => {
  await using store = await open(':memory:');
  for (const prefix of ['', 't1', 't/1', new Uint8Array(0)])
    assert.throws(() => store.namespace(prefix), { code: 'invalidArgument', message: /must end in "\/"/ });
  assert.throws(() => store.namespace(undefined as never), { code: 'invalidArgument', message: /got undefined/ });
});

test('the same prefix returns the same namespace object, however it is nested, until that is closed', async () => {
  await using store = await open(':memory:');
  const prefix = Buffer.from('a/b/');
  const inner = store.namespace(prefix);
  prefix.fill('x');
  assert.equal(store.namespace('a/').namespace('b/'), inner);
  await inner.put('k', '');
  assert.deepEqual([await keysOf(store), await keysOf(store.namespace('a/'))], [['a/b/k'], ['b/k']]);

  await inner.close();
  await assert.rejects(inner.get('k'), { code: 'closed', message: /namespace "a\/b\/" is closed/ });
  await assert.rejects(inner.namespace('c/').get('k'), { code: 'closed' });
  const [reopened, nested] = [store.namespace('a/b/'), store.namespace('a/b/c/')];
  await inner.close();
  assert.deepEqual([await keysOf(reopened), await keysOf(nested)], [['k'], []]);
});

test('closing a namespace stops its work and that of nested namespaces, and closing the store stops all', () =>
  calm(async ({ connect }) => {
    const store: Store = connect('service');
    const [closed, nested, sibling] = ['a/', 'a/b/', 'ab/'].map((prefix) => store.namespace(prefix));
    const nextChange = (view: Namespace) => view.watch('k')[Symbol.asyncIterator]().next();
    const [ended, nestedEnded, going] = [closed, nested, sibling].map(nextChange);
    const [lost, kept] = [await closed.lock('l'), await sibling.lock('l')];
    const ran: string[] = [];
    for (const view of [nested, sibling]) view.queue<string>('q').work(({ value }) => void ran.push(value));
    await store.clock.wait(100);

    const write = closed.put('other', '');
    void closed.close();
    await Promise.all([
      assert.rejects(write, { code: 'unknownOutcome' }),
      ...[ended, nestedEnded].map((change) => assert.rejects(change, { code: 'closed' })),
    ]);
    for (const prefix of ['a/b/', 'ab/']) await store.namespace(prefix).queue('q').add(prefix);
    await sibling.put('k', '');
    assert.equal((await going).value.keyText, 'k');
    await store.clock.wait(15_000);
    assert.deepEqual([ran, lost.signal.aborted, kept.signal.aborted], [['ab/'], true, false]);

    const last = assert.rejects(nextChange(sibling), { code: 'closed' });
    await store.close();
    await last;
    for (const view of [sibling, store.namespace('new/')])
      await assert.rejects(view.get('k'), { code: 'closed', message: /the store is closed/ });
  }));

test('a namespace neither compacts nor backs up the store', async () => {
  await using store = await open(':memory:');
  const view = store.namespace('t/') as Store;
  const message = /namespace "t\/" has no (compact|backup)\(\).*open\(\) or connect\(\)/;
  await assert.rejects(view.compact(1), { code: 'invalidArgument', message });
  await assert.rejects(view.backup('unused'), { code: 'invalidArgument', message });
});

test('a transaction refuses the handles of another namespace, and writes nothing', async () => {
  await using store = await open(':memory:');
  const [a, b] = [store.namespace('a/'), store.namespace('b/')];
  for (const [owner, user, message] of [
    [a, b, /belongs to namespace "a\/", but this transaction to namespace "b\/"/],
    [a, store, /belongs to namespace "a\/", but this transaction to the whole store/],
    [store, a, /belongs to the whole store, but this transaction to namespace "a\/"/],
  ] as const) {
    await using lock = await owner.lock('l');
    const adds = owner.queue('q').adds(1);
    const { revision } = await store.status();
    const foreignRecipes = user === store ? [] : [owner.queue('q'), owner.topic('t'), owner.collection('c/', anyValue)];
    for (const call of [
      ...foreignRecipes.map((recipe) => () => user.transact((tx) => recipe.in(tx))),
      () => user.transact(() => assert.fail('the function ran'), { if: lock.holds }),
      () => user.txn().if(lock.holds).then(op.put('k', '')).commit(),
      () => user.commit({ failure: [op.txn({ compares: [lock.holds] })] }),
      () => user.commit({ success: [adds] }),
      () => user.commit(adds as never),
    ])
      await assert.rejects(call, { code: 'invalidArgument', message });
    assert.equal((await store.status()).revision, revision);
  }
});

test('a job refuses the handles of another namespace, and can still be completed', async () => {
  await using store = await open(':memory:');
  const [a, b] = [store.namespace('a/'), store.namespace('b/')];
  const refusal = { code: 'invalidArgument', message: /belongs to namespace/ };
  const queue = a.queue('q', { attempts: 1 });
  await using _worker = queue.work(async (job) => {
    await assert.rejects(job.done(b.queue('q').adds(2)), refusal);
    await assert.rejects(b.commit({ compares: [job.holds] }), refusal);
    await job.doneWith('done', a.queue('next').adds(2));
  });
  assert.equal(await queue.result(await queue.add(1)), 'done');
  assert.deepEqual(await keysOf(b), []);
});

test('lock.holds works in the same namespace of another client, and a lease works in any namespace', () =>
  calm(async ({ store, connect }) => {
    await using lock = await store.namespace('a/').lock('l');
    assert.ok(
      (
        await connect('other')
          .namespace('a/')
          .commit({ compares: [lock.holds] })
      ).succeeded,
    );

    const lease = await store.namespace('a/').lease(10);
    await store.namespace('b/').put('k', '', { lease });
    await lease.close();
    assert.equal(await store.get('b/k'), null);
  }));

test('a recipe of a closed namespace cannot join transactions of the reopened namespace or of the store', async () => {
  await using store = await open(':memory:');
  const queue = store.namespace('a/').queue('q');
  await store.namespace('a/').close();
  const call = store.namespace('a/').transact((tx) => queue.in(tx));
  await assert.rejects(call, { code: 'invalidArgument', message: /one of which is closed/ });
  const outer = store.transact((tx) => queue.in(tx));
  await assert.rejects(outer, { code: 'closed', message: /closed view of namespace "a\/"/ });
});

test('a write without tx through any namespace of the store counts as a write outside the transaction', async () => {
  await using store = await open(':memory:');
  await using other = await open(':memory:');
  const [a, b] = [store.namespace('a/'), store.namespace('b/')];
  await a.transact(() => other.namespace('a/').put('k', ''));
  await assert.rejects(
    a.transact(() => b.put('k', '')),
    /store\.put\(\) was called inside/,
  );
  await assert.rejects(
    a.transact(() => store.delete('k')),
    /store\.delete\(\) was called inside/,
  );
  await assert.rejects(
    store.transact(() => a.queue('q').add(1)),
    /queue\.add\(\) was called inside/,
  );
  await assert.rejects(
    a.transact(() => b.transact((tx) => tx.put('k', ''))),
    /transact\(\) was called inside/,
  );
});

test('a compare of a range without an end sees only the namespace', async () => {
  await using store = await open(':memory:');
  await store.put('u/k', '');
  const isEmpty = { ...compare.version('k').equals(0), key: Uint8Array.of(0), end: Uint8Array.of(0) };
  const nested = op.txn({ compares: [isEmpty], success: [op.put('k', '')] });
  await store.namespace('t/').commit({ success: [nested] });
  assert.deepEqual(await keysOf(store), ['t/k', 'u/k']);
});

test("onError gets a handler's error from using another, closed namespace, but not from closing the worker's own", () =>
  calm(async ({ store }) => {
    const [own, other] = [store.namespace('a/'), store.namespace('b/')];
    await other.close();
    const reported: unknown[] = [];
    const queue = own.queue<string>('q', { attempts: 1 });
    const handle = async ({ value }) => (value === 'other' ? other.get('k') : own.close().then(() => own.get('k')));
    queue.work(handle, { onError: (_, job) => reported.push(job?.value) });
    await queue.addMany([{ value: 'other' }, { value: 'own' }]);
    await store.clock.wait(5_000);
    assert.deepEqual(reported, ['other']);
  }));

test("a worker's warning names its namespace", async (t) => {
  await using store = await open(':memory:');
  const warnings = collectWarnings(t);
  const queue = store.namespace('a/').queue('q', { attempts: 1 });
  await using _worker = queue.work(() => Promise.reject(new Error('no')));
  await assert.rejects(queue.result(await queue.add(1, { id: 'one' })), { code: 'jobFailed' });
  assert.match(warnings[0].message, /^job "one" of queue "q" in namespace "a\/" failed/);
});

test('errors about indexes name their namespace', async () => {
  await using store = await open(':memory:');
  const view = store.namespace('t/').namespace('a/');
  const declare = (field) => view.collection('c/', anyValue, { indexes: { n: { fields: [field], unique: true } } });
  const rejects = (code, call) => assert.rejects(async () => call(), { code, message: / in namespace "t\/a\/"/ });
  const entries = declare('n');
  for (const key of ['c/1', 'c/2']) await view.put(key, '{"n":1}');
  await rejects('indexNotReady', () => entries.index('n').get(1));
  await rejects('indexBuildFailed', () => entries.index('n').build());
  await rejects('indexNotReady', () => entries.put('3', { n: 2 }));
  await rejects('uniqueViolation', () => view.collection('c/', anyValue).put('3', { n: 1 }));
  await rejects('invalidValue', () => entries.put('3', { n: {} }));
  await rejects('invalidArgument', () => entries.index('other'));
  await rejects('indexMismatch', () => declare('m').put('3', {}));
  await entries.dropIndex('n');
  await rejects('indexDropped', () => entries.index('n').get(1));
  await view.put('_coterie/index/c%2F/definitions', 'overwritten');
  await rejects('indexMismatch', () => entries.put('3', {}));
});
