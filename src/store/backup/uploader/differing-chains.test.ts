import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DifferingChains } from './differing-chains.ts';

test('the ids are saved when they change, and again after a failure', async () => {
  const saved: string[] = [];
  const differing = new DifferingChains(['a'], async (ids) => {
    if (saved.push(ids.join()) === 1) throw new Error('no space left');
  });
  await differing.set('a', true);
  await differing.set('b', false);
  assert.deepEqual(saved, []);
  for (let attempt = 0; attempt < 3; attempt += 1) {
    await differing.set('b', true);
    assert(differing.has('b'));
  }
  await differing.set('a', false);
  assert.deepEqual(saved, ['a,b', 'a,b', 'b']);
});
