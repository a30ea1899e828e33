import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, op } from '../../../exports/coterie.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { ALL_KEYS } from '../../api/shard.ts';
import { StoreMachine } from '../machine.ts';
import { comparedRanges, exceedsCompareLimit } from './compare-limit.ts';

const wholeRanges = (count: number) => Array.from({ length: count }, () => ALL_KEYS);
const groupOf = (size: number) => ({ index: { size, count: () => size } });

test('a large group allows 16 passes over its keys, and a small one 4,000,000 keys', () => {
  assert.equal(exceedsCompareLimit(wholeRanges(16), groupOf(10_000_000)), false);
  assert.equal(exceedsCompareLimit(wholeRanges(17), groupOf(10_000_000)), true);
  assert.equal(exceedsCompareLimit(wholeRanges(200), groupOf(20_000)), false);
  assert.equal(exceedsCompareLimit(wholeRanges(201), groupOf(20_000)), true);
});

test('the range compares of all branches count, and compares of single keys do not', () => {
  const compares = [compare.version({ prefix: 'a' }).equals(1), compare.version('a').equals(1)];
  const inner = op.txn({ compares });
  assert.equal(
    comparedRanges(op.txn({ compares, success: [inner], failure: [op.txn({ failure: [inner] })] })).length,
    3,
  );
});

test('a caller who may not read the ranges does not learn that they are large', (t) => {
  const machine = new StoreMachine(new MemoryStorage());
  Object.assign(machine.versions, groupOf(1_000_000));
  const request = op.txn({ compares: Array(17).fill(compare.version({ prefix: 'a' }).equals(1)) });
  assert.equal(machine.checkCompareLimit(request, 'eve')?.code, 'tooManyOperations');
  t.mock.method(machine.auth, 'authorize', () => ({ code: 'permissionDenied' }));
  assert.equal(machine.checkCompareLimit(request, 'eve')?.code, 'permissionDenied');
});
