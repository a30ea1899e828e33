import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';

/** Returns the stored JSON after an update. */
async function updated(prefix, parse, stored, change) {
  await using store = await open(':memory:');
  await store.put(`${prefix}k`, JSON.stringify(stored));
  const validate = (value) => ({ value: parse(value) });
  await store.collection(prefix, { '~standard': { version: 1, vendor: 'test', validate } }).update('k', change);
  return (await store.get(`${prefix}k`)).json();
}

const order = ({ note, to, items }) => ({
  ...(note !== undefined && { note }),
  to: { city: to.city },
  items: items.map(({ sku, count }) => ({ sku, count })),
});
const tea = { sku: 'tea', count: 1, gift: true };
const jam = { sku: 'jam', count: 1, gift: false };
const stored = { note: 'ring', coupon: 'X', to: { city: 'Oslo', zip: '1' }, items: [tea, jam] };

test('update keeps unknown fields at any depth, and removes what the change removes', async () => {
  const change = ({ items }) => ({ to: { city: 'Bergen' }, items: [{ ...items[1], sku: 'honey' }] });
  assert.deepEqual(await updated('a/', order, stored, change), {
    coupon: 'X',
    to: { city: 'Bergen', zip: '1' },
    items: [{ ...jam, sku: 'honey' }],
  });
});

test('a rebuilt element keeps its unknown fields, and a new one gets none', async (t) => {
  const warnings = collectWarnings(t);
  const items = [
    { sku: 'jam', count: 2 },
    { sku: 'oat', count: 1 },
  ];
  const result = await updated('b/', order, stored, (old) => ({ ...old, items }));
  assert.deepEqual(result.items, [{ ...jam, count: 2 }, items[1]]);
  assert.equal(warnings[0]?.code, 'lossyUpdate');
});

test('a field under an old name does not bring back a removed value', async () => {
  const renamed = ({ nick, alias = nick }) => (alias === undefined ? {} : { alias });
  assert.deepEqual(await updated('c/', renamed, { nick: 'ada' }, () => ({})), {});
});

test('update does not transform an unchanged part again', async (t) => {
  const warnings = collectWarnings(t);
  const sell = (old) => Object.assign(old, { sold: true });
  const cents = (value) => ({ ...value, price: value.price * 100 });
  assert.deepEqual(await updated('d/', cents, { price: 5 }, sell), { price: 5, sold: true });
  const split = (value) => ({ ...value, tags: value.tags.split(',') });
  assert.deepEqual(await updated('e/', split, { tags: 'a,b' }, sell), { tags: 'a,b', sold: true });
  assert.deepEqual(
    warnings.map(({ code }) => code),
    ['lossyUpdate'],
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

test('the right element is removed from an array that the schema sorts', async (t) => {
  collectWarnings(t);
  const remove = (old) => ({ ...old, tags: old.tags.filter((tag) => tag !== 'b') });
  for (const factor of [1, 100]) {
    const sorted = ({ price, tags }) => ({ price: price * factor, tags: tags.toSorted() });
    const result = await updated('g/', sorted, { price: 5, tags: ['b', 'a'], coupon: 'X' }, remove);
    assert.deepEqual(result, { price: 5, tags: ['a'], coupon: 'X' });
  }
});

test('a field that the schema renames is kept if the change leaves it alone', async (t) => {
  collectWarnings(t);
  const renamed = ({ nick, count }) => ({ alias: nick, count });
  const result = await updated('h/', renamed, { nick: 'ada', count: 1 }, (old) => ({ ...old, count: 2 }));
  assert.deepEqual(result, { nick: 'ada', count: 2 });
});

test('removing a value that has an old name keeps the other unknown fields', async () => {
  const renamed = ({ nick, alias = nick }) => (alias === undefined ? {} : { alias });
  assert.deepEqual(await updated('i/', renamed, { nick: 'ada', coupon: 'X' }, () => ({})), { coupon: 'X' });
});

test('an element that has only gained defaults equals a literal', async () => {
  const withCounts = (list) => list.map(({ sku, count = 1 }) => ({ sku, count }));
  await updated('j/', withCounts, [{ sku: 'tea' }], (old) => {
    assert.deepEqual(old, [{ sku: 'tea', count: 1 }]);
    return old;
  });
});

test('an update of another field rewrites a time that the schema converts, and keeps one that it only checks', async () => {
  const at = '2024-01-31T13:00:00.123456+01:00';
  for (const [time, expected] of [
    [z.coerce.date(), '2024-01-31T12:00:00.123Z'],
    [z.iso.datetime({ offset: true }), at],
  ]) {
    const { parse } = z.object({ at: time, n: z.number() });
    assert.deepEqual(await updated('t/', parse, { at, n: 1 }, (old) => ({ ...old, n: 2 })), { at: expected, n: 2 });
  }
});
