import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RefusedError } from '../client/kv/errors.ts';
import { BatchSize } from './batch-size.ts';

test('a batch that the store refuses as too large is halved until it has one item', () => {
  const size = new BatchSize(11);
  const tried = [];
  while (size.halveIfTooLarge(new RefusedError('requestTooLarge', 'refused'), size.items)) tried.push(size.items);
  assert.deepEqual([tried, size.items], [[6, 3, 2, 1], 1]);
});

test('an error other than "too large" leaves the batch size unchanged', () => {
  const size = new BatchSize(10);
  assert.deepEqual([size.halveIfTooLarge(new RefusedError('noSpace', 'full'), 10), size.items], [false, 10]);
});

test('the size is half of the smallest batch that has failed', () => {
  const size = new BatchSize(100);
  size.halve(10);
  size.halve(100);
  assert.equal(size.items, 5);
});

test('the size stays within 1 and the maximum', () => {
  const size = new BatchSize(100, 8);
  const sizes = [size.items];
  for (const items of [0, 16, 200]) {
    size.resize(items);
    sizes.push(size.items);
  }
  assert.deepEqual(sizes, [8, 1, 16, 100]);
});
