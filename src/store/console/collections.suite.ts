import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Namespace, Store } from '../../exports/coterie.ts';
import { StoredCollection } from '../recipes/collection/collection.ts';
import { ANY_JSON } from '../recipes/collection/indexes/catalog.ts';
import { actionOf, linkTo, visitor } from './console.fixture.ts';

const INDEXES = { email: { fields: ['email'], unique: true }, team: { fields: ['team', 'age'] } } as const;

/** Opens a collection with a unique index on `email`, and an index on `team` and `age`. */
export function usersOf(store: Namespace, prefix: string) {
  return store.collection<unknown, { email: string; team: string; age: number }, typeof INDEXES>(
    prefix,
    ANY_JSON as never,
    { indexes: INDEXES },
  );
}

/** Returns the entry key that each index row of a collection points to. */
export async function rowsOf(store: Namespace, prefix: string): Promise<string[]> {
  const rows = await Array.fromAsync(store.range({ prefix: `_coterie/index/${encodeURIComponent(prefix)}/v1/` }));
  return rows.map(({ valueText }) => valueText);
}

/** The console's writes to indexed collections, and its pages for them, on every kind of store. Part of `recipesSuite`. */
export function consoleCollectionTests(getStore: () => Store): void {
  const visit = visitor(getStore);
  const edit = async (key: string, text: string) => visit(actionOf(await visit(`edit?key=${key}`)), 'POST', text);

  it("the console's edit and delete maintain the indexes, and keep the text as typed and the TTL", async () => {
    const store = getStore();
    const users = usersOf(store, 'console-edit/');
    await users.put('ada', { email: 'old', team: 'a', age: 1 }, { ttlMs: 3_600_000 });
    const { lease } = (await store.get('console-edit/ada')) ?? assert.fail();
    assert.match((await visit('edit?key=console-edit/ada')).text, /indexes of console-edit\/ .* has no schema/);
    const text = '{ "email": "new", "team": "b", "age": 2,\n "id": 12345678901234567890 }';
    assert.match(String((await edit('console-edit/ada', text)).headers['location']), /notice=saved$/);
    assert.partialDeepStrictEqual(await store.get('console-edit/ada'), {
      value: new TextEncoder().encode(text),
      lease,
    });
    assert.equal((await users.index('email').get('new'))?.key, 'ada');
    assert.equal(await users.index('team').count({ where: { team: 'b' } }), 1);
    const rows = await Array.fromAsync(store.range({ prefix: '_coterie/index/console-edit%2F/v1/' }));
    assert.deepEqual(
      rows.map((row) => row.lease),
      [lease, lease],
    );

    const asked = await visit(linkTo(await visit('key?key=console-edit/ada'), 'Delete'));
    await users.put('ada', { email: 'newest', team: 'b', age: 2 });
    const again = await visit(actionOf(asked), 'POST');
    assert.match(again.text, /Not deleted: the key has changed.*newest/);
    assert.match(String((await visit(actionOf(again), 'POST')).headers['location']), /notice=deleted$/);
    assert.deepEqual([await users.get('ada'), await rowsOf(store, 'console-edit/')], [null, []]);
    assert.equal((await visit(actionOf(again), 'POST')).status, 404);
  });

  it('the console rejects a duplicate or invalid value, and keeps the typed text', async () => {
    const store = getStore();
    const users = usersOf(store, 'console-refused/');
    await users.put('ada', { email: 'a' });
    await users.put('eve', { email: 'e' });
    for (const [text, status, why] of [
      ['{"email":"a"}', 409, /Not saved: the index .*email.* is unique, but .*eve.* the same email as .*ada/],
      ['{"email":', 400, /Not saved: .* must be JSON/],
      ['{"email":{"at":1}}', 400, /Not saved: console-refused\/eve: email: the index .* needs a number/],
    ] as const) {
      const reply = await edit('console-refused/eve', text);
      assert.equal(reply.status, status);
      assert.match(reply.text, why);
      assert.ok(reply.markup.includes(`\n${text.replaceAll('"', '&quot;')}</textarea>`));
    }
    assert.deepEqual((await users.index('email').get('e'))?.value, { email: 'e' });
  });

  it('the console atomically updates the indexes of all collections that contain a key, in all namespaces', async () => {
    const store = getStore();
    const tenant = store.namespace('console-all/t1/');
    const all = [
      [store, 'console-all/', 't1/users/ada'],
      [store, 'console-all/t1/users/', 'ada'],
      [tenant, 'users/', 'ada'],
    ] as const;
    // `collection()` would reject these overlapping index builds, but separate clients can create them.
    for (const [view, prefix] of all)
      await new StoredCollection(view, prefix, ANY_JSON, { indexes: INDEXES }).index('email').build();
    await usersOf(store, 'console-all/').put('other', { email: 'taken' });
    await tenant.put('users/ada', '{}');
    const check = async (email: string): Promise<void> => {
      for (const [view, prefix, key] of all) {
        assert.equal((await usersOf(view, prefix).index('email').get(email))?.key, key);
        assert.equal((await rowsOf(view, prefix)).filter((each) => each === key).length, 1);
      }
    };
    await edit('console-all/t1/users/ada', '{"email":"first"}');
    await check('first');
    const inside = 'namespaces/console-all:t1:/';
    await visit(inside + actionOf(await visit(`${inside}edit?key=users/ada`)), 'POST', '{"email":"second"}');
    await check('second');
    assert.equal((await edit('console-all/t1/users/ada', '{"email":"taken"}')).status, 409);
    await check('second');
    await visit(actionOf(await visit('delete?key=console-all/t1/users/ada')), 'POST');
    assert.deepEqual(await Promise.all(all.map(([view, prefix]) => rowsOf(view, prefix))), [['other'], [], []]);
  });

  it('the console maintains and looks up indexes on arrays and missing values', async () => {
    const store = getStore();
    const indexes = {
      tag: { fields: ['tags'], arrayField: 'tags' },
      due: { fields: ['due'], includeMissing: true },
    } as const;
    const tasks = store.collection<unknown, { tags: string[]; due?: number }, typeof indexes>(
      'console-kinds/',
      ANY_JSON as never,
      { indexes },
    );
    await tasks.put('t1', { tags: ['a', 'b'], due: 1 });
    await tasks.put('t2', { tags: ['b'], due: 2 });
    const withTags = (count: number) => JSON.stringify({ tags: Array.from({ length: count }, (_, at) => `x${at}`) });
    assert.match((await edit('console-kinds/t1', withTags(101))).text, /Not saved: .* at most 100 distinct elements/);
    assert.equal((await edit('console-kinds/t1', withTags(100))).status, 303);
    assert.equal((await edit('console-kinds/t1', '{"tags":["b","c"]}')).status, 303);
    assert.equal(await store.count({ prefix: '_coterie/index/console-kinds%2F/v2/' }), 5);
    const found = async (query: string) =>
      (await visit(`collection?prefix=console-kinds/&${query}`)).text.match(/\bt\d\b/g) ?? [];
    assert.deepEqual(await found('index=tag&value0=a'), []);
    assert.deepEqual(await found('index=tag&value0=b'), ['t1', 't2']);
    assert.deepEqual(await found('index=tag'), ['t1', 't2', 't1']);
    assert.deepEqual(await found('index=due&value0=null'), ['t1']);
    const { text } = await visit('collections?prefix=console-kinds');
    assert.match(text, /tag tags elements of tags ready due due includes missing values ready/);
  });

  it('the console lists collections, pages through their entries, and looks them up by an index', async () => {
    const store = getStore();
    const users = usersOf(store, 'console-shown/');
    for (const start of [100, 126]) {
      await store.transact(async (tx) => {
        for (let at = start; at < start + 26; at += 1)
          await users.in(tx).put(`u${at}`, { name: `n${at}`, email: `e${at}`, team: 'core', age: 200 - at });
      });
    }
    const list = await visit('collections?prefix=console-shown');
    assert.match(list.text, /console-shown\/ email email unique ready team team, age ready/);
    const first = await visit(linkTo(list, 'console-shown/'));
    assert.match(
      first.text,
      /52 entries Key email team age name u100 e100 core 100 n100 .* u149 e149 core 51 n149 Next/,
    );
    assert.deepEqual((await visit(linkTo(first, 'Next page'))).text.match(/u\d+/g), ['u150', 'u151']);
    const byTeam = await visit(`${linkTo(first, 'team')}&value0=core`);
    assert.match(byTeam.text, /Entries with team = &quot;core&quot; Key team age name email u151 /);
    assert.deepEqual((await visit(linkTo(byTeam, 'Next page'))).text.match(/u\d+/g), ['u101', 'u100']);
    assert.deepEqual((await visit(`${linkTo(first, 'team')}&value0=core&value1=60`)).text.match(/u\d+/g), ['u140']);
    assert.deepEqual((await visit(`${linkTo(first, 'email')}&value0=e107`)).text.match(/u\d+/g), ['u107']);
  });
}
