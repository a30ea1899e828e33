import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { open } from '../../../exports/coterie.ts';
import { toJson } from './json-value.ts';

const cycle = { next: {} };
cycle.next.next = cycle;

const REFUSED = [
  [{ prices: new Map() }, /value\.prices is a Map/],
  [{ list: [1, { 'a b': new Set() }] }, /value\.list\[1\]\["a b"\] is a Set/],
  [{ far: runInNewContext('new Map()') }, /value\.far is a Map/],
  [{ cause: new Error('x') }, /value\.cause is an Error/],
  [{ cause: new DOMException('x') }, /value\.cause is an Error/],
  [{ user: Promise.resolve() }, /value\.user is a Promise.*await/],
  [{ file: Uint8Array.of(1) }, /value\.file is binary data/],
  [{ file: new ArrayBuffer(1) }, /value\.file is binary data/],
  [{ match: /a/ }, /value\.match is a RegExp/],
  [{ wrapped: { toJSON: () => ({ inner: new Map() }) } }, /value\.wrapped\.inner is a Map/],
  [{ query: new URLSearchParams('a=1') }, /value\.query is a built-in URLSearchParams/],
  [{ keys: new Map([[1, 2]]).keys() }, /value\.keys is a built-in Map Iterator/],
  [[Number.NaN], /value\[0\] is NaN/],
  [Number.NEGATIVE_INFINITY, /value is -Infinity/],
  [{ due: new Date('tomorrow') }, /value\.due is an invalid date/],
  [new Date(Number.NaN), /value is an invalid date/],
  [[{ valueOf: () => Number.NaN, toJSON: () => null }], /value\[0\] is an invalid date/],
  [{ id: 7n }, /value\.id is a bigint/],
  [cycle, /circular/],
  [undefined, /got undefined/],
];

for (const [value, message] of REFUSED) {
  test(`a value that JSON would damage is refused: ${message.source}`, () => {
    assert.throws(() => toJson(value, 'a value'), { code: 'invalidArgument', message });
  });
}

test('dates, toJSON, class instances and undefined are written as JSON.stringify writes them', () => {
  class Point {
    x = 1;
  }
  const shared = { n: 1 };
  const map = Object.assign(new Map([[1, 2]]), { toJSON: () => [[1, 2]] });
  const value = [new Date(0), Buffer.from('a'), new Point(), { gone: undefined }, undefined, shared, shared, map, null];
  assert.equal(toJson(value, 'a value'), JSON.stringify(value));
});

test('queues, topics and collections reject a value that JSON would damage', async () => {
  await using store = await open(':memory:');
  const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
  const value = { to: new Set(['ada']) };
  await assert.rejects(store.queue('q').add(value), /value\.to is a Set/);
  await assert.rejects(store.topic('t').publish(value), /value\.to is a Set/);
  await assert.rejects(store.collection('c/', schema).put('k', value), /value\.to is a Set/);
});

test('a collection accepts a non-JSON value in a field that its schema drops', async () => {
  await using store = await open(':memory:');
  const schema = { '~standard': { version: 1, vendor: 'test', validate: ({ name }) => ({ value: { name } }) } };
  const users = store.collection('users/', schema);
  await users.put('7', { name: 'ada', cache: new Map([[1, 2]]) });
  assert.deepEqual((await users.get('7')).value, { name: 'ada' });
});

test('text keeps a leading byte order mark, and json() skips it', async () => {
  await using store = await open(':memory:');
  await store.put('\ufeffid', '\ufeff[1]');
  const kv = await store.get('\ufeffid');
  assert.deepEqual([kv.keyText, kv.valueText, kv.json()], ['\ufeffid', '\ufeff[1]', [1]]);
});
