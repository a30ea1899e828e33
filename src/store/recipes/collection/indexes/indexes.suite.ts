import assert from 'node:assert/strict';
import { it } from 'node:test';
import { z } from 'zod';
import type { Store } from '../../../../exports/coterie.ts';

const User = z.object({ email: z.string().nullish(), team: z.string().optional(), age: z.number().optional() });
const indexes = { email: { fields: ['email'], unique: true }, team: { fields: ['team', 'age'] } } as const;
const keysOf = ({ entries }) => entries.map(({ key }) => key).join();

export function indexTests(current: () => Store): void {
  const usersAt = (name: string) => current().collection(`${name}/`, User, { indexes });
  const rowsAt = (name: string) => Array.fromAsync(current().range({ prefix: `_coterie/index/${name}%2F/v1/` }));

  it('only one concurrent writer gets a unique value, which is freed when its entry changes', async () => {
    const users = usersAt('unique');
    assert.equal(await users.index('email').get('x'), null);
    const puts = await Promise.allSettled(['a', 'b', 'c'].map((key) => users.put(key, { email: 'x' })));
    const { key } = await users.index('email').get({ email: 'x' });
    const errors = puts.flatMap(({ reason }) => (reason ? [[reason.code, reason.index, reason.otherKey]] : []));
    assert.deepEqual(errors, new Array(2).fill(['uniqueViolation', 'email', key]));
    await users.update(key, () => ({ email: null }));
    await users.put('d', { email: 'x' });
    assert.equal(await users.put('d', { email: 'y' }, { ifAbsent: true }), false);
    assert.deepEqual([await users.delete('d'), await users.delete('d'), await rowsAt('unique')], [true, false, []]);
  });

  it('an index is paged within its bounds, in both directions', async () => {
    const users = usersAt('teams');
    for (const [key, age] of Object.entries({ a: 10, b: -1, c: 9, d: 9, e: undefined }))
      await users.put(key, { team: 't', age });
    await users.put('f', { team: 'tt', age: 1 });
    const [team, where] = [users.index('team'), { team: 't' }];
    const first = await team.page({ where, order: 'descend', limit: 2 });
    const last = await team.page({ where, order: 'descend', limit: 2, cursor: first.cursor });
    assert.deepEqual([keysOf(first), keysOf(last), last.cursor], ['a,d', 'c,b', null]);
    assert.equal(keysOf(await team.page({ where, from: 9, to: 10 })), 'c,d');
    assert.equal(await team.count({ prefix: 't' }), 5);
  });

  it('a lookup of the wrong type is refused, also in a transaction', async () => {
    const users = usersAt('typed');
    await users.put('a', { email: '7', team: 't', age: 1 });
    const query = { where: { team: 't' }, to: new Date() };
    await assert.rejects(users.index('email').get(7), /must be a string/);
    await assert.rejects(users.index('team').deleteMany(query), /must be a number/);
    const counted = current().transact((tx) => users.in(tx).index('team').count(query));
    await assert.rejects(counted, /must be a number/);
  });

  it('an index on an array has a row for each distinct element, through writes, builds and a drop', async () => {
    const Article = z.object({ tags: z.array(z.string()), at: z.number() });
    const plain = current().collection('tagged/', Article, { indexes: false });
    const articles = current().collection('tagged/', Article, {
      indexes: { tag: { fields: ['tags', 'at'], arrayField: 'tags' } },
    });
    const [tag, where] = [articles.index('tag'), { tags: 'x' }];
    const rowCount = () => current().count({ prefix: '_coterie/index/tagged%2F/v2/' });
    const many = (mark: string) => Array.from({ length: 100 }, (_, at) => `${mark}${at}`);
    for (const key of ['m', 'n']) await plain.put(key, { tags: many(key), at: 0 });
    await articles.put('a', { tags: ['x', 'y', 'x'], at: 2 }, { ttlMs: 60_000 });
    await articles.put('b', { tags: ['x'], at: 1 });
    await articles.put('c', { tags: [], at: 3 });
    await tag.build();
    const first = await tag.page({ where, limit: 1 });
    const last = await tag.page({ where, cursor: first.cursor });
    assert.deepEqual([keysOf(first), keysOf(last), await rowCount()], ['b', 'a', 203]);
    await articles.update('a', (article) => ({ ...article, tags: ['y', 'z'] }), { keepTtl: false });
    await plain.put('m', { tags: ['x'], at: 0 });
    assert.deepEqual([keysOf(await tag.page({ where })), await tag.count({ where: { tags: 'm1' } })], ['b', 0]);
    await tag.build();
    await articles.delete('n');
    assert.deepEqual([keysOf(await tag.page({ where })), await rowCount()], ['m,b', 4]);
    assert.deepEqual([await articles.dropIndex('tag'), await rowCount()], [true, 0]);
  });

  it('includeMissing indexes missing and null fields as null, which sorts first', async () => {
    const users = current().collection('missing/', User, {
      indexes: { email: { fields: ['team', 'email'], includeMissing: true } },
    });
    for (const [key, email] of Object.entries({ a: '', b: null, c: undefined, d: undefined }))
      await users.put(key, { team: 't', email });
    await users.delete('d');
    const [email, where] = [users.index('email'), { team: 't' }];
    const first = await email.page({ where, limit: 1 });
    assert.equal(keysOf(await email.page({ where, cursor: first.cursor })), 'c,a');
    assert.equal(keysOf(await email.page({ where: { ...where, email: null } })), 'b,c');
    assert.equal(await current().count({ prefix: '_coterie/index/missing%2F/v2/' }), 3);
  });

  it('lookups in a transaction see its writes, and a caught uniqueViolation changes nothing', async () => {
    const users = usersAt('joined');
    await users.put('a', { email: 'x', team: 't', age: 1 });
    await current().transact(async (tx) => {
      void users.in(tx).put('a', { email: 'y' });
      assert.equal(await users.in(tx).index('email').get('x'), null);
      void users.in(tx).put('b', { email: 'x', team: 't', age: 2 });
      await assert.rejects(users.in(tx).put('b', { email: 'y' }), { code: 'uniqueViolation' });
      assert.equal(keysOf(await users.in(tx).index('team').page()), 'b');
    });
    assert.equal(keysOf(await users.index('email').page()), 'b,a');
    assert.equal((await rowsAt('joined')).length, 3);
  });

  it('a lookup in a transaction conflicts with a concurrent insert', async () => {
    const users = usersAt('seats');
    await users.put('first', {});
    const join = (key: string) =>
      current().transact(async (tx) => {
        if (
          (await users
            .in(tx)
            .index('team')
            .count({ where: { team: 't' } })) < 2
        )
          await users.in(tx).put(key, { team: 't', age: 1 });
      });
    await Promise.all(['a', 'b', 'c', 'd'].map(join));
    assert.equal(await users.index('team').count(), 2);
  });

  it('a transaction can have over 1,024 writes for entries and index rows', async () => {
    const users = usersAt('full');
    const putAll = (count: number, domain: string) =>
      current().transact((tx) => {
        for (let at = 0; at < count; at += 1) void users.in(tx).put(`${at}`, { email: `${at}@${domain}` });
      });
    await putAll(342, 'a');
    await putAll(342, 'b');
    assert.equal((await users.index('email').get('341@b'))?.key, '341');
    assert.equal((await rowsAt('full')).length, 342);
  });

  it("index rows share their entry's lease, also when the lease changes", async () => {
    const users = usersAt('leased');
    const value = { email: 'x', team: 't', age: 1 };
    await using lease = await current().lease(60);
    const check = async () => {
      const entry = await current().get('leased/a');
      assert.deepEqual(
        (await rowsAt('leased')).map((row) => row.lease),
        [entry.lease, entry.lease],
      );
    };
    for (const options of [{ lease }, { ttlMs: 60_000 }, { keepTtl: false }])
      await users.update('a', () => value, options).then(check);
    await current().put('leased/a', JSON.stringify(value), { lease });
    await Promise.all([users.index('email').build(), users.index('team').build()]).then(check);
  });

  it('a collection that declares no indexes maintains the stored ones, even one added later', async () => {
    const [plain, users] = [current().collection('undeclared/', User), usersAt('undeclared')];
    await plain.put('a', { email: 'a' });
    await users.index('email').build();
    await assert.rejects(plain.put('twin', { email: 'a' }, { ifAbsent: true }), { code: 'uniqueViolation' });
    for (const key of ['b', 'c', 'd', 'e']) await plain.put(key, { email: key });
    await plain.update('a', () => ({ email: 'z' }));
    await plain.delete('b');
    await plain.deleteMany({ prefix: 'c' });
    await plain.updateMany({ prefix: 'd' }, () => ({ email: 'y' }));
    await current().transact((tx) => plain.in(tx).put('e', { email: 'x' }));
    assert.deepEqual(
      (await rowsAt('undeclared')).map((row) => row.valueText),
      ['e', 'd', 'a'],
    );
  });

  it('a conditional write distinguishes its own failed condition from a newly added index', async () => {
    const plain = current().collection('conditional/', User);
    await plain.put('a', { email: 'a' });
    assert.equal(await plain.put('a', { email: 'b' }, { ifAbsent: true }), false);
    await usersAt('conditional').index('email').build();
    assert.equal(await plain.put('b', { email: 'b' }, { ifAbsent: true }), true);
    assert.equal((await rowsAt('conditional')).length, 2);
  });

  it('lookups find entries that an old instance wrote without a default, and a build stores the default', async () => {
    const old = current().collection('defaulted/', z.object({ email: z.string() }));
    const users = current().collection('defaulted/', User.extend({ team: z.string().default('t') }), {
      indexes: { login: { fields: ['team', 'email'], unique: true } },
    });
    await users.put('new', { email: 'b' });
    await old.put('old', { email: 'a' }, { ttlMs: 60_000 });
    await assert.rejects(old.put('twin', { email: 'b' }), { code: 'uniqueViolation' });
    await assert.rejects(users.put('twin', { email: 'a' }), { code: 'uniqueViolation' });
    assert.equal(keysOf(await users.index('login').page({ where: { team: 't' } })), 'old,new');
    await users.index('login').build();
    const kv = await current().get('defaulted/old');
    assert.deepEqual([kv.json().team, kv.lease !== 0n], ['t', true]);
    assert.equal(await current().count({ prefix: '_coterie/index/defaulted%2F/missing' }), 0);
  });

  it('the first write builds a unique index, also inside a transaction', async () => {
    await current().collection('first/', User).put('a', { email: 'a' });
    const users = usersAt('first');
    const put = (email: string) => current().transact((tx) => users.in(tx).put(email + email, { email }));
    const [twin, other] = await Promise.allSettled(['a', 'b'].map(put));
    assert.deepEqual([twin.reason?.code, other.status], ['uniqueViolation', 'fulfilled']);
    assert.equal(keysOf(await users.index('email').page()), 'a,bb');
  });

  it('writes that bypass the indexes never cause a wrong result, and a build repairs the index', async () => {
    const users = usersAt('raw');
    const email = users.index('email');
    for (const key of ['a', 'b', 'c']) await users.put(key, { email: key });
    await current().put('raw/a', '{"email":"z"}');
    await current().delete('raw/b');
    await current().put('raw/twin', '{"email":"c"}');
    assert.deepEqual(
      [await email.get('a'), keysOf(await email.page({ limit: 1 })), await email.count()],
      [null, 'c', 1],
    );
    await users.delete('twin');
    await users.put('d', { email: 'a' });
    assert.equal(keysOf(await email.page()), 'd,c');
    await email.build();
    assert.deepEqual(
      (await rowsAt('raw')).map((row) => row.valueText),
      ['d', 'c', 'a'],
    );
  });

  it('an index is built on existing entries, is maintained by older code, and stays dropped once dropped', async () => {
    const old = current().collection('added/', User);
    await Promise.all(Array.from({ length: 130 }, (_, at) => old.put(`${at}`, { email: `${at}` })));
    const users = usersAt('added');
    await assert.rejects(users.index('email').get('7'), { code: 'indexNotReady', message: /build\(\)/ });
    await users.index('email').build();
    await old.put('late', { email: 'late' });
    await assert.rejects(old.put('twin', { email: '99' }), { code: 'uniqueViolation' });
    assert.equal(await users.index('email').count(), 131);
    assert.deepEqual([await old.dropIndex('email'), await old.dropIndex('email')], [true, false]);
    await users.put('twin', { email: '99' });
    await assert.rejects(users.index('email').build(), { code: 'indexDropped' });
    await assert.rejects(users.index('email').page(), { code: 'indexDropped' });
    assert.deepEqual(await rowsAt('added'), []);
  });
}
