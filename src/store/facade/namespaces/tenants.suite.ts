import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type Namespace, op, type Store } from '../../../exports/coterie.ts';
import { ANY_JSON } from '../../recipes/collection/indexes/catalog.ts';

const indexes = { email: { fields: ['email'], unique: true }, team: { fields: ['team'] } };
const usersIn = (view: Namespace) => view.collection('users/', ANY_JSON, { indexes });
const keysIn = (view: Namespace) => Array.fromAsync(view.range({ prefix: '' }), ({ keyText }) => keyText);
const ADA = { email: 'ada', team: 'red' };

/**
 * The part of the store's suite for nested namespaces. In the range-sharded store, `a/` and `c/` are in different
 * shards.
 */
export function tenantsSuite(current: () => Store): void {
  it('one transaction keeps equal job ids, topics and unique values of two tenants apart', async () => {
    const store = current();
    const views = [store, store.namespace('a/'), store.namespace('c/')];
    const { revision: after } = await store.put('start', '');
    const duplicates: number[] = [];
    await store.transact(async (tx) => {
      for (const [at, view] of views.entries()) {
        await usersIn(view).in(tx).put(`u${at}`, ADA);
        const [mail, news] = [view.queue('mail'), view.topic('news')];
        for (const value of [at, 'second']) {
          mail.in(tx).add(value, { id: 'one', group: 'g', onDuplicate: () => duplicates.push(at) });
          news.in(tx).publish(value);
        }
      }
    });
    assert.deepEqual(duplicates.sort(), [0, 1, 2]);
    const { revision } = await usersIn(store).get('u0');
    for (const [at, view] of views.entries()) {
      assert.deepEqual(await usersIn(view).index('email').get('ada'), { key: `u${at}`, value: ADA, revision });
      const messages = [];
      for await (const message of view.topic('news').subscribe({ after })) if (messages.push(message) === 2) break;
      assert.deepEqual([messages[0].value, messages[1]], [at, { value: 'second', revision }]);
      assert.ok(messages[0].revision < revision);
      await using _worker = view.queue('mail').work(({ value }) => value);
      assert.equal(await view.queue('mail').result('one'), at);
    }
  });

  it("a parent's transaction reads and writes a tenant's collection like the tenant's own transaction", async () => {
    const store = current();
    const run = async (view: Namespace, committer: Namespace) => {
      for (const key of ['1', '2', '3']) await usersIn(view).put(key, { email: key, team: 'red' });
      const seen = await committer.transact(async (tx) => {
        const users = usersIn(view).in(tx);
        void users.delete('1');
        void users.update('2', () => ({ email: 'new', team: 'blue' }));
        void users.put('4', ADA, { ttlMs: 60_000 });
        return [
          await Array.fromAsync(users.list({ order: 'descend' }), ({ key }) => key),
          (await users.getMany(['1', '2'])).map((entry) => entry?.key),
          (await users.index('email').get('new')).key,
          await users.index('team').count({ where: { team: 'red' } }),
        ];
      });
      assert.deepEqual(seen, [['4', '3', '2'], [undefined, '2'], '2', 2]);
      return Array.fromAsync(view.range({ prefix: '' }), (kv) => [kv.keyText, kv.valueText, kv.lease !== 0n]);
    };
    const [own, inner] = [store.namespace('a/'), store.namespace('c/')];
    assert.deepEqual(await run(inner, store), await run(own, own));
  });

  it("a parent's transaction is retried after a tenant's write, and writes nothing if it then finds a duplicate", async () => {
    const store = current();
    const users = usersIn(store.namespace('a/'));
    const prepared = Promise.withResolvers<void>();
    const other = prepared.promise.then(() => users.put('1', ADA));
    const signUp = store.transact(async (tx) => {
      tx.put('logins/ada', 'a');
      await users.in(tx).put('2', ADA);
      prepared.resolve();
      await other;
    });
    await assert.rejects(signUp, { code: 'uniqueViolation', otherKey: '1', message: /in namespace ".*a\/"/ });
    assert.equal(await store.get('logins/ada'), null);
  });

  it("a job's transaction can write the entries and jobs of any tenant", async () => {
    const store = current();
    const queue = store.queue<string>('welcome', { attempts: 1 });
    await using _worker = queue.work((job) =>
      job.transact(async (tx) => {
        const tenant = store.namespace(job.value);
        await usersIn(tenant).in(tx).put('1', ADA);
        tenant.queue('welcome').in(tx).add('next', { id: job.id });
      }),
    );
    for (const prefix of ['a/', 'c/']) {
      await queue.result(await queue.add(prefix));
      const tenant = store.namespace(prefix);
      assert.equal((await usersIn(tenant).index('email').get('ada')).key, '1');
      assert.equal((await tenant.queue('welcome').counts()).waiting, 1);
    }
  });

  it('clear() empties only its namespace, can be resumed after an abort, and revokes no lease', async () => {
    const store = current();
    const tenant = store.namespace('w/');
    await using lease = await store.lease(600);
    const neighbours = ['w', 'w/', 'w0'];
    for (const key of neighbours) await store.put(key, '', { lease });
    for (const key of [Uint8Array.of(0), Uint8Array.of(255, 255)]) await tenant.put(key, '', { lease });
    await tenant.commit({ success: Array.from({ length: 100 }, (_, n) => op.put(`a${n}`, '')) });
    await usersIn(tenant.namespace('inner/')).put('1', ADA);
    await tenant.queue('mail').add(1);
    const total = await tenant.count({ prefix: '' });

    const stop = new AbortController();
    let deleted = 0;
    const onProgress = (progress) => {
      deleted = progress.deleted;
      stop.abort();
    };
    await assert.rejects(tenant.clear({ onProgress, signal: stop.signal }), { name: 'AbortError' });
    assert.ok(deleted > 0 && deleted < total);
    assert.deepEqual([await tenant.clear(), await tenant.clear()], [total - deleted, 0]);
    assert.deepEqual(await keysIn(store), neighbours);
  });
}
