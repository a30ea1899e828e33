import assert from 'node:assert/strict';
import { it } from 'node:test';
import { isMisspelling, nearest } from './nearest.ts';

it('a misspelling has one wrong, missing, extra or swapped letter, in any case', () => {
  for (const word of ['valve', 'valu', 'values', 'vaule', 'VALUE']) assert.ok(isMisspelling(word, 'value'), word);
  for (const word of ['valid', 'val', 'avleu']) assert.ok(!isMisspelling(word, 'value'), word);
});

it('the nearest word is offered, but nothing far away', () => {
  assert.equal(nearest('ptu', ['put', 'get', 'status']), 'put');
  assert.equal(nearest('statsu', ['put', 'get', 'status']), 'status');
  assert.equal(nearest('elephant', ['put', 'get', 'status']), null);
  assert.equal(nearest('rm', ['up']), null);
  assert.equal(nearest('', ['up']), null);
});
