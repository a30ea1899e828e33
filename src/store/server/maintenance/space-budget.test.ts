import assert from 'node:assert/strict';
import { test } from 'node:test';
import { budgetSpace } from './space-budget.ts';

const MiB = 2 ** 20;

/** All sizes are in MiB. */
function budget({ free, pages = 0, unflushed = 0, total = 640, isSweeping = false, isPinned = false, wasLow = false }) {
  const sizes = { freeBytes: free * MiB, totalBytes: total * MiB, pageBytes: pages * MiB };
  return budgetSpace({ ...sizes, unflushedBytes: unflushed * MiB, isSweeping, isPinned }, wasLow);
}

test('the reserve is 64 MiB, or a quarter of a smaller disk', () => {
  assert.equal(budget({ free: 64 }).isLow, false);
  assert.equal(budget({ free: 63 }).isLow, true);
  assert.equal(budget({ free: 12, total: 48 }).isLow, false);
  assert.equal(budget({ free: 11, total: 48 }).isLow, true);
});

test('free pages count as space for data, but not as space for file growth', () => {
  assert.partialDeepStrictEqual(budget({ free: 40, pages: 300 }), { isLow: false, dataBytes: 276 * MiB, fileBytes: 0 });
  assert.equal(budget({ free: 40, pages: 23 }).isLow, true);
});

test('half of the disk reserve must stay outside the storage file, even after the next flush', () => {
  assert.partialDeepStrictEqual(budget({ free: 31, pages: 300 }), { isLow: true, leftBytes: 31 * MiB, dataBytes: 0 });
  assert.equal(budget({ free: 40, pages: 300, unflushed: 9 }).isLow, true);
  assert.equal(budget({ free: 32, pages: 300, wasLow: true }).isLow, false);
});

test('the low-disk state has hysteresis, with a larger margin during a compaction', () => {
  assert.equal(budget({ free: 60, pages: 19, wasLow: true }).isLow, true);
  assert.equal(budget({ free: 60, pages: 20, wasLow: true }).isLow, false);
  assert.equal(budget({ free: 60, pages: 67, wasLow: true, isSweeping: true }).isLow, true);
  assert.equal(budget({ free: 60, pages: 68, wasLow: true, isSweeping: true }).isLow, false);
});

test("a compaction's flushes never use the log's reserved space, even if each row copies a page", () => {
  const rows = budget({ free: 48, isSweeping: true }).flushBytesMax / 64;
  assert.ok(rows > 0 && 3 * rows * 4096 < 16 * MiB, `${rows} rows`);
});

test("a flush is allowed if it fits in the free disk space or the file's free pages", () => {
  assert.equal(budget({ free: 0, pages: 4, unflushed: 1 }).canFlush, true);
  assert.equal(budget({ free: 2, unflushed: 1 }).canFlush, false);
});

test('with a pinned snapshot, compaction flushes do not count free pages, but writes are still admitted', () => {
  const pinned = budget({ free: 48, pages: 400, isSweeping: true, isPinned: true });
  assert.equal(pinned.flushBytesMax, budget({ free: 48, isSweeping: true }).flushBytesMax);
  assert.equal(pinned.isLow, false);
});

test("a compaction's flushes get smaller as they make the file grow", () => {
  const before = budget({ free: 64, isSweeping: true });
  const after = budget({ free: 40, pages: 24, isSweeping: true });
  assert.ok(after.flushBytesMax < before.flushBytesMax / 2);
});
