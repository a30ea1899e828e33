import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_KEY } from '../../kernel/storage/storage.ts';
import { spanInside } from './namespace-prefix.ts';

test('a key range is clipped to a namespace', () => {
  const cut = (prefix: string, from: string, to: string) => {
    const inside = spanInside(prefix, { single: false, from, to });
    return inside && [inside.from, inside.to];
  };
  assert.deepEqual(cut('t/', 't/', 't0'), ['', MAX_KEY]);
  assert.deepEqual(cut('t/', 'abc', 'z'), ['', MAX_KEY]);
  assert.deepEqual(cut('t/', 't/a', 't/b'), ['a', 'b']);
  assert.deepEqual(cut('t/', 'a', 't/b'), ['', 'b']);
  assert.deepEqual(cut('t/', 't/a', MAX_KEY), ['a', MAX_KEY]);
  assert.equal(cut('t/', 'a', 't/\0'), null);
  assert.equal(cut('t/', 't0', MAX_KEY), null);
  assert.deepEqual(cut('', 'a', 'b'), ['a', 'b']);
  assert.deepEqual(cut('', 'a', MAX_KEY), ['a', MAX_KEY]);
});
