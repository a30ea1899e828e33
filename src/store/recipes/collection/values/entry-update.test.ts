import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../../exports/coterie.ts';

/** Returns the stored JSON after an update. */
async function updated(prefix, parse, stored, change) {
  await using store = await open(':memory:');
  await store.put(`${prefix}k`, JSON.stringify(stored));
  const validate = (value) => ({ value: parse(value) });
  await store.collection(prefix, { '~standard': { version: 1, vendor: 'test', validate } }).update('k', change);
  return (await store.get(`${prefix}k`)).json();
}

const UNCLEAR = { code: 'invalidValue', message: /does not show/ };

const order = ({ note, to, items }) => ({
  ...(note !== undefined && { note }),
  to: { city: to.city },
  items: items.map(({ sku, count }) => ({ sku, count })),
});
const tea = { sku: 'tea', count: 1, gift: true };
const jam = { sku: 'jam', count: 1, gift: false };
const stored = { note: 'ring', coupon: 'X', to: { city: 'Oslo', zip: '1' }, items: [tea, jam] };

test('an update preserves unknown fields at any depth, and removes what the callback removes', async () => {
  const change = ({ items }) => ({ to: { city: 'Bergen' }, items: [{ ...items[1], sku: 'honey' }] });
  assert.deepEqual(await updated('a/', order, stored, change), {
    coupon: 'X',
    to: { city: 'Bergen', zip: '1' },
    items: [{ ...jam, sku: 'honey' }],
  });
});

test('a new array element inherits no unknown fields, and an update is rejected if it may be a copy of a stored element', async () => {
  const oat = { sku: 'oat', count: 1 };
  const withItems = (change) => updated('b/', order, stored, (old) => ({ ...old, items: change(old.items) }));
  assert.deepEqual((await withItems((all) => [oat, ...structuredClone(all)])).items, [oat, tea, jam]);
  assert.deepEqual((await withItems((all) => all.slice(1))).items, [jam]);
  await assert.rejects(
    withItems(([first]) => [first, { sku: 'jam', count: 2 }]),
    UNCLEAR,
  );
});

test('a rebuilt array element keeps the unknown fields of the stored element with the same id', async () => {
  const lines = (all) => all.map(({ id, count }) => ({ id, count }));
  const before = [1, 2].map((id) => ({ id, count: 1, note: `note ${id}` }));
  const after = [2, 3].map((id) => ({ id, count: 5 }));
  assert.deepEqual(await updated('b/', lines, before, () => after), [{ ...after[0], note: 'note 2' }, after[1]]);
});

test('an update cannot set a field that the schema does not know', async () => {
  const result = await updated('b/', order, stored, (old) => ({
    ...old,
    note: 'knock',
    coupon: 'FREE',
    isAdmin: true,
  }));
  assert.deepEqual(result, { ...stored, note: 'knock' });
});

test('an update that changes nothing leaves the entry as it is stored', async () => {
  const { parse } = z.object({ email: z.string().toLowerCase(), role: z.string().default('user') });
  assert.deepEqual(await updated('b/', parse, { email: 'Ada' }, (same) => ({ ...same })), { email: 'Ada' });
});

test("a field's old name does not resurrect a value that the update removed", async () => {
  const renamed = ({ nick, alias = nick }) => (alias === undefined ? {} : { alias });
  assert.deepEqual(await updated('c/', renamed, { nick: 'ada' }, () => ({})), {});
});

test('a field that would not round-trip is preserved if unchanged, and rejected if changed', async () => {
  const sell = (old) => Object.assign(old, { sold: true });
  const cents = (value) => ({ ...value, price: value.price * 100 });
  assert.deepEqual(await updated('d/', cents, { price: 5 }, sell), { price: 5, sold: true });
  await assert.rejects(
    updated('d/', cents, { price: 5 }, () => ({ price: 6 })),
    { code: 'invalidValue' },
  );
  const split = (value) => ({ ...value, tags: value.tags.split(',') });
  assert.deepEqual(await updated('e/', split, { tags: 'a,b' }, sell), { tags: 'a,b', sold: true });
  const salted = (value) => ({ ...value, pin: `${value.pin} ${Math.random()}` });
  assert.deepEqual(await updated('e/', salted, { pin: '1' }, sell), { pin: '1', sold: true });
});

test('a field that the schema decodes is preserved, and an in-place mutation of it is detected', async () => {
  const set = z.array(z.string()).transform((all) => new Set(all));
  const { parse } = z.object({ set, big: z.coerce.bigint(), flag: z.stringbool().default(false), n: z.number() });
  const before = { set: ['a'], big: '7', n: 1 };
  assert.deepEqual(await updated('e/', parse, before, (old) => ({ ...old, n: 2 })), { ...before, n: 2 });
  assert.deepEqual((await updated('e/', parse, before, (old) => ({ ...old, set: [...old.set, 'b'] }))).set, ['a', 'b']);
  const add = (old) => old.set.add('b') && old;
  await assert.rejects(updated('e/', parse, before, add), { name: 'ZodError' });
});

test('a field that the schema recomputes in place gets its new value', async () => {
  const { parse } = z.object({ n: z.number(), total: z.number() }).transform(({ n }) => ({ n, total: 10 * n }));
  for (const total of [10, 0])
    assert.deepEqual(await updated('e/', parse, { n: 1, total }, (old) => ({ ...old, n: 2 })), { n: 2, total: 20 });
});

test('a field that the schema renames is stored under its new name, at any depth', async () => {
  const person = ({ name, fullName = name, age }) => ({ fullName, age });
  const team = ({ lead, members }) => ({ lead: person(lead), members: members.map(person) });
  const [old, renamed] = [
    { name: 'Ada', age: 1, x: 1 },
    { fullName: 'Ada', age: 1, x: 1 },
  ];
  const erase = (value) => ({ ...value, lead: { ...value.lead, fullName: 'erased' } });
  const expected = { lead: { ...renamed, fullName: 'erased' }, members: [renamed] };
  assert.deepEqual(await updated('r/', team, { lead: old, members: [old] }, erase), expected);
  // An old field name stored beside the new one is removed when the value changes.
  assert.deepEqual(await updated('r/', team, { lead: { ...old, ...renamed }, members: [old] }, erase), expected);
});

test('setting roles to an empty array also removes a role stored under the old field name', async () => {
  const user = ({ role, roles = [], n }) => ({ roles: [...new Set([...roles, ...(role ? [role] : [])])], n });
  for (const roles of [undefined, ['guest'], ['admin']]) {
    const before = { role: 'admin', roles, n: 1 };
    assert.deepEqual(await updated('r/', user, before, (old) => ({ ...old, roles: [] })), { roles: [], n: 1 });
    const counted = await updated('r/', user, before, (old) => ({ ...old, n: 2 }));
    assert.deepEqual(user(counted), { ...user(before), n: 2 });
  }
});

test('a renamed object with unknown fields keeps its old name, and changing it is rejected', async () => {
  const user = ({ address, home = address, n }) => ({ home: { city: home.city }, n });
  const before = { address: { city: 'Oslo', zip: '1' }, n: 1 };
  assert.deepEqual(await updated('r/', user, before, (old) => ({ ...old, n: 2 })), { ...before, n: 2 });
  await assert.rejects(
    updated('r/', user, before, (old) => ({ ...old, home: { city: 'Bergen' } })),
    UNCLEAR,
  );
});

const ids = (list) => list.map(({ id }) => ({ id }));

test('an element that moves to another array or field takes its own unknown fields along', async () => {
  const board = ({ todo, done, current }) => ({ todo: ids(todo), done: ids(done), current: { id: current.id } });
  const [a, b, c, d] = ['a', 'b', 'c', 'd'].map((id) => ({ id, owner: `owner of ${id}` }));
  const move = ({ todo, done }) => ({ todo: [], done: [...done, todo[0]], current: todo[1] });
  const result = await updated('f/', board, { todo: [a, b], done: [c], current: d }, move);
  assert.deepEqual(result, { todo: [], done: [c, a], current: b });
});

test('removing an element from an array that the schema sorts removes the right stored element', async () => {
  const remove = (old) => ({ ...old, tags: old.tags.filter((tag) => tag !== 'b') });
  for (const factor of [1, 100]) {
    const sorted = ({ price, tags }) => ({ price: price * factor, tags: tags.toSorted() });
    const result = await updated('g/', sorted, { price: 5, tags: ['b', 'a'], coupon: 'X' }, remove);
    assert.deepEqual(result, { price: 5, tags: ['a'], coupon: 'X' });
  }
});

test('an unchanged field keeps its old name if the schema cannot read the new one', async () => {
  const renamed = ({ nick, count }) => ({ alias: nick, count });
  const result = await updated('h/', renamed, { nick: 'ada', count: 1 }, (old) => ({ ...old, count: 2 }));
  assert.deepEqual(result, { nick: 'ada', count: 2 });
});

test('removing a value stored under an old field name preserves the other unknown fields', async () => {
  const renamed = ({ nick, alias = nick }) => (alias === undefined ? {} : { alias });
  assert.deepEqual(await updated('i/', renamed, { nick: 'ada', coupon: 'X' }, () => ({})), { coupon: 'X' });
});

test('the callback gets array elements with defaults that deep-equal plain object literals', async () => {
  const withCounts = (list) => list.map(({ sku, count = 1 }) => ({ sku, count }));
  await updated('j/', withCounts, [{ sku: 'tea' }], (old) => {
    assert.deepEqual(old, [{ sku: 'tea', count: 1 }]);
    return old;
  });
});

test('updating another field preserves the stored format of a time', async () => {
  const at = '2024-01-31T13:00:00.123456+01:00';
  for (const time of [z.coerce.date(), z.iso.datetime({ offset: true })]) {
    const { parse } = z.object({ at: time, n: z.number() });
    assert.deepEqual(await updated('t/', parse, { at, n: 1 }, (old) => ({ ...old, n: 2 })), { at, n: 2 });
  }
});

test('an update of an entry that expires must keep, remove or renew the expiry', async () => {
  await using store = await open(':memory:');
  const codes = store.collection('codes/', z.object({ tries: z.number() }), {
    indexes: { tries: { fields: ['tries'] } },
  });
  const miss = (code) => ({ tries: (code?.tries ?? 0) + 1 });
  const leases = () =>
    Array.fromAsync(store.range({ prefix: '' }), ({ lease }) => lease).then((all) => all.filter(Boolean));
  for (const update of [
    (options) => codes.update('k', miss, options),
    (options) => store.transact((tx) => codes.in(tx).update('k', miss, options)),
  ]) {
    await codes.put('k', { tries: 0 }, { ttlMs: 600_000 });
    const before = await leases();
    for (const options of [undefined, { ttlMs: undefined }, { keepTtl: true, ttlMs: 1 }])
      await assert.rejects(update(options), { code: 'invalidArgument', message: /keepTtl/ });
    await update({ keepTtl: true });
    assert.deepEqual([(await codes.get('k')).value, await leases()], [{ tries: 1 }, before]);
    await update({ ttlMs: 6_000_000 });
    assert.notDeepEqual(await leases(), before);
    await update({ keepTtl: false });
    await update();
    assert.deepEqual(await leases(), []);
  }
  await store.transact(async (tx) => {
    await codes.in(tx).put('k', { tries: 0 }, { ttlMs: 600_000 });
    await assert.rejects(codes.in(tx).update('k', miss), /keepTtl/);
    await codes.in(tx).update('k', miss, { keepTtl: true });
  });
  assert.equal((await leases()).length, 2);
});

const lists = ({ current, done }) => ({ current: current && { n: current.n }, done: done.map(({ n }) => ({ n })) });

test('a moved object keeps its unknown fields if spread, and is rejected if deep-copied', async () => {
  const before = { current: { n: 1, owner: 'Ada' }, done: [] };
  const finish = (copy) => (old) => ({ current: null, done: [copy(old.current)] });
  assert.deepEqual(
    await updated(
      'k/',
      lists,
      before,
      finish((task) => ({ ...task, n: 2 })),
    ),
    {
      current: null,
      done: [{ n: 2, owner: 'Ada' }],
    },
  );
  await assert.rejects(updated('k/', lists, before, finish(structuredClone)), UNCLEAR);
});

test('an object keeps its unknown fields if another one is spread into it', async () => {
  const counter = z.object({ n: z.number() });
  const { parse } = counter.extend({ live: counter, draft: counter });
  const before = { n: 1, coupon: 'X', live: { n: 1, views: 9 }, draft: { n: 2, author: 'Ada' } };
  const publish = (old) => ({ ...old, ...old.draft, live: { ...old.live, ...old.draft } });
  assert.deepEqual(await updated('k/', parse, before, publish), { ...before, n: 2, live: { n: 2, views: 9 } });
});

test('an object with a different id inherits no unknown fields from the one it replaces', async () => {
  const { parse } = z.object({ owner: z.object({ id: z.string() }) });
  const before = { owner: { id: 'ada', email: 'ada@example.com' } };
  assert.deepEqual(await updated('k/', parse, before, () => ({ owner: { id: 'bob' } })), { owner: { id: 'bob' } });
});

test('an old field name is removed when the value changes, even if it equalled the default', async () => {
  const renamed = z
    .object({ tier: z.string().optional(), plan: z.string().optional() })
    .transform(({ tier, plan = tier ?? 'free' }) => ({ plan })).parse;
  for (const before of [{ tier: 'free' }, { tier: 'free', plan: 'free' }])
    assert.deepEqual(await updated('l/', renamed, { ...before, x: 1 }, () => ({ plan: 'pro' })), { plan: 'pro', x: 1 });
});

test('an update preserves the unknown fields of an object that the schema renames, and rejects adding a field to that object', async () => {
  const user = ({ address, home = address, n }) => ({ home: { city: home.city, floor: home.floor }, n });
  for (const unknown of [[], 'Oslo']) {
    const before = { address: { city: 'Oslo', unknown }, n: 1 };
    assert.deepEqual(await updated('l/', user, before, (old) => ({ ...old, n: 2 })), { ...before, n: 2 });
    await assert.rejects(
      updated('l/', user, before, (old) => ({ ...old, home: { ...old.home, floor: 2 } })),
      UNCLEAR,
    );
  }
});

test('an entry that the schema upgrades by its version number is stored in the new version', async () => {
  const Current = z.object({ version: z.literal(2), cents: z.number() });
  const First = z.object({ version: z.literal(1), price: z.number() });
  const renaming = z.union([Current, First.transform(({ price }) => ({ version: 2, cents: 100 * price }))]);
  const converting = z.preprocess((old) => (old.version === 2 ? old : { version: 2, cents: 100 * old.cents }), Current);
  for (const [{ parse }, name] of [
    [renaming, 'price'],
    [converting, 'cents'],
  ]) {
    const raise = (old) => ({ ...old, cents: old.cents + 1 });
    assert.deepEqual(await updated('m/', parse, { version: 1, [name]: 5, x: 1 }, raise), {
      version: 2,
      cents: 501,
      x: 1,
    });
  }
});

test('an array that the schema deduplicates and strips of blanks is preserved, and can be changed', async () => {
  const tags = z.array(z.string().trim().toLowerCase()).transform((all) => [...new Set(all.filter(Boolean))]);
  const { parse } = z.object({ tags, n: z.number() });
  const before = { tags: ['A', 'a ', '', 'B'], n: 1 };
  assert.deepEqual(await updated('n/', parse, before, (old) => ({ ...old, n: 2 })), { ...before, n: 2 });
  const add = (old) => ({ ...old, tags: [...old.tags, 'c'] });
  assert.deepEqual((await updated('n/', parse, before, add)).tags, ['a', 'b', 'c']);
});

test('an array element with a strict schema and a computed field can be spread in an update', async () => {
  const { parse } = z.array(z.strictObject({ n: z.number() }).transform(({ n }) => ({ n, twice: 2 * n })));
  assert.deepEqual(await updated('o/', parse, [{ n: 1 }], ([line]) => [{ ...line, n: 2 }]), [{ n: 2 }]);
});

test('a computed field stored by release 0.10 is removed when its value changes', async () => {
  const opened = ({ hex }) => ({ hex, plain: Buffer.from(hex, 'hex').toString() });
  assert.deepEqual(await updated('p/', opened, { hex: '61', plain: 'a' }, (old) => ({ ...old, hex: '62' })), {
    hex: '62',
  });
});

test('an update preserves, and refuses to replace, an array stored under an old name that .catch() hides', async () => {
  const roles = z.array(z.enum(['user'])).catch([]);
  const renaming = z.preprocess(
    ({ groups, ...rest }) => ({ roles: groups, ...rest }),
    z.object({ roles, n: z.number() }),
  );
  const joining = z
    .object({ groups: roles, roles, n: z.number() })
    .transform(({ groups, roles, n }) => ({ roles: roles.length > 0 ? roles : groups, n }));
  for (const { parse } of [renaming, joining]) {
    const before = { groups: ['admin'], n: 1 };
    assert.deepEqual(await updated('q/', parse, before, (old) => ({ ...old, n: 2 })), { ...before, n: 2 });
    for (const replaced of [[], ['user']])
      await assert.rejects(
        updated('q/', parse, before, (old) => ({ ...old, roles: replaced })),
        UNCLEAR,
      );
    const promote = (old) => ({ ...old, roles: ['user'] });
    assert.deepEqual(await updated('q/', parse, { newer: ['x'], n: 1 }, promote), {
      newer: ['x'],
      n: 1,
      roles: ['user'],
    });
  }
});

test('a defaulted array can be changed while another array is stored under both old and new names', async () => {
  const list = z.array(z.string());
  const { parse } = z
    .object({ groups: list.optional(), roles: list.optional(), tags: list.default([]) })
    .transform(({ groups, roles = groups, tags }) => ({ roles, tags }));
  const before = { groups: ['a'], roles: ['b'] };
  assert.deepEqual((await updated('q/', parse, before, (old) => ({ ...old, tags: ['c'] }))).tags, ['c']);
});

test('an object with unknown fields cannot be replaced if the schema outputs a class instance with private state', async () => {
  class Money {
    readonly #cents;
    constructor(cents) {
      this.#cents = cents;
    }
    toJSON() {
      return { cents: this.#cents, label: `${this.#cents} cents` };
    }
  }
  const price = z.object({ cents: z.number() }).transform(({ cents }) => new Money(cents));
  const { parse } = z.object({ price, n: z.number() });
  const raise = (old) => ({ ...old, price: new Money(2) });
  const before = { price: { cents: 1, currency: 'EUR' }, n: 1 };
  assert.deepEqual(await updated('r/', parse, before, (old) => ({ ...old, n: 2 })), { ...before, n: 2 });
  await assert.rejects(updated('r/', parse, before, raise), UNCLEAR);
  assert.equal((await updated('r/', parse, { price: new Money(1), n: 1 }, raise)).price.cents, 2);

  const counts = z.record(z.string(), z.number()).transform((all) => new Map(Object.entries(all)));
  assert.deepEqual(await updated('r/', counts.parse, { a: 1, b: 2 }, () => ({ a: 1 })), { a: 1 });
});
