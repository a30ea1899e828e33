import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesKeptBesideCopy } from './disk-reserve.ts';

const MiB = 2 ** 20;
const keptMiB = (free, total = 640) => bytesKeptBesideCopy({ freeBytes: free * MiB, totalBytes: total * MiB }) / MiB;

test('a database copy must leave the reserved disk space free', () => {
  assert.deepEqual([keptMiB(500), keptMiB(76), keptMiB(32), keptMiB(20, 48)], [64, 64, 64, 12]);
});

test('a compacted copy may use half of the free space if writes cannot resume without it', () => {
  assert.equal(keptMiB(20), 10);
});
