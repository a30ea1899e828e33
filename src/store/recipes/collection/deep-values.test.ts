import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';

const DEPTH = 20_000;
const nested = (depth: number, leaf = '1') => `${'{"a":'.repeat(depth)}${leaf}${'}'.repeat(depth)}`;
const tooDeep = (code: string, more = {}) => ({ code, message: /is nested too deeply .*: flatten it/, ...more });
const schemaOf = (validate) => ({ '~standard': { version: 1, vendor: 'test', validate } });

/** Overflows the stack for a value of 200 levels, whatever the stack's size. */
function overflowIfDeep(value: unknown) {
  const recurse = (): number => recurse() + 1;
  if (JSON.stringify(value).includes('{"a":'.repeat(200))) recurse();
  return { value };
}

test('a value that is too deep to serialize is an invalid argument', async () => {
  await using store = await open(':memory:');
  const value = JSON.parse(nested(DEPTH));
  await assert.rejects(store.collection('c/', z.unknown()).put('k', value), tooDeep('invalidArgument'));
  await assert.rejects(store.queue('q').add(value), tooDeep('invalidArgument'));
  await assert.rejects(store.topic('t').publish(value), tooDeep('invalidArgument'));
});

for (const [kind, validate] of Object.entries({ a: overflowIfDeep, 'an async': async (v) => overflowIfDeep(v) })) {
  test(`a value that is too deep for ${kind} schema is invalid, and can be skipped and repaired`, async () => {
    await using store = await open(':memory:');
    const entries = store.collection('c/', schemaOf(validate));
    const expected = tooDeep('invalidValue', { key: 'c/k' });
    await assert.rejects(entries.put('k', JSON.parse(nested(200))), expected);
    await store.put('c/k', nested(200));
    await assert.rejects(entries.get('k'), expected);
    await assert.rejects(Array.fromAsync(entries.list()), expected);
    assert.deepEqual(await Array.fromAsync(entries.list({ onInvalid() {} })), []);
    await entries.update('k', (value) => value, { repair: () => 'flat' });
    assert.equal((await entries.get('k')).value, 'flat');
  });
}

test('updating a too deeply nested value fails with an error code, and leaves it readable', async () => {
  await using store = await open(':memory:');
  const entries = store.collection('c/', z.object({ id: z.number().default(1), deep: z.unknown() }));
  for (const leaf of ['1', '12345678901234567891']) {
    await store.put('c/k', `{"deep":${nested(DEPTH, leaf)}}`);
    const updated = entries.update('k', (value) => ({ ...value, id: 2 }));
    await assert.rejects(updated, tooDeep('invalidValue', { key: 'c/k' }));
    assert.equal((await entries.get('k')).value.id, 1);
  }
  await store.put('c/k', '{"deep":12345678901234567891}');
  const deepened = entries.update('k', () => ({ deep: JSON.parse(nested(DEPTH)) }));
  await assert.rejects(deepened, tooDeep('invalidArgument'));
});

test('a deeply nested value in an indexed field is rejected with an error code', async () => {
  await using store = await open(':memory:');
  const entries = store.collection('c/', z.any(), { indexes: { deep: { fields: ['deep'] } } });
  await assert.rejects(entries.put('k', { deep: JSON.parse(nested(1_500)) }), { code: 'invalidValue' });
});

test("a stack overflow from the program's own recursion is not blamed on a flat value", async () => {
  await using store = await open(':memory:');
  const recurse = () => [recurse()];
  await store.put('c/k', nested(3));
  await assert.rejects(store.collection('c/', schemaOf(recurse)).get('k'), RangeError);
  await assert.rejects(store.collection('c/', z.unknown()).update('k', recurse), RangeError);
});
