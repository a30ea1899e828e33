import assert from 'node:assert/strict';
import { test } from 'node:test';
import { count, list, map, nullable, open, optional, record, strict, text, tuple, union } from './schema.ts';
import { decodeRow, encodeStored } from './stored.ts';

const user = record({ displayName: ['name', text], age: ['age', optional(count)] });

test('a runtime field is stored under its declared name at any depth, and other fields are left out', () => {
  const schema = map(text, list(tuple(count, nullable(union({ member: { person: ['user', user] } })))));
  const holding = (member) => new Map([['k', [[1, member]]]]);
  const value = holding({ type: 'member', person: { displayName: 'a' } });
  assert.deepEqual(schema.save(value), holding({ type: 'member', user: { name: 'a' } }));
  assert.deepEqual(decodeRow(schema, 'row', encodeStored(schema, value)), value);
  assert.deepEqual(user.save({ displayName: 'a', cache: 1 }), { name: 'a' });
});

test('a value without a required field is not written', () => {
  assert.throws(() => user.save({ age: 1 }), /lacks a required field: displayName/);
});

test('unknown fields are refused in stored data and ignored in messages, unless the schema says otherwise', () => {
  const stored = { name: 'a', extra: 1 };
  assert.equal(user.check(stored, 'refuse').path, '.extra');
  assert.equal(user.check(stored, 'ignore'), null);
  assert.equal(strict(user).check(stored, 'ignore').path, '.extra');
  assert.equal(open(user).check(stored, 'refuse'), null);
});

test('a row that cannot be decoded is an error that names the row', () => {
  assert.throws(() => decodeRow(user, 'u1', Uint8Array.of(0xff)), { code: 'badStoredFormat', source: 'row "u1"' });
});
