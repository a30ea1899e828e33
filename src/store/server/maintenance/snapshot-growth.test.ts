import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SnapshotGrowth } from './snapshot-growth.ts';

const MiB = 2 ** 20;

/** Returns the verdict of the last poll. Sizes are in MiB, and the reserve is 64. */
function isExcessive(...polls: [file: number, free: number, isPinned?: boolean][]): boolean | undefined {
  let fileBytes = 0;
  const growth = new SnapshotGrowth(() => fileBytes);
  const verdicts = polls.map(([file, free, isPinned = true]) => {
    fileBytes = file * MiB;
    return growth.isExcessive({ freeBytes: free * MiB, totalBytes: 1_000 * MiB }, isPinned);
  });
  return verdicts.at(-1);
}

test('a pinned snapshot is released before the file grows into the disk space reserved for the log', () => {
  assert.equal(isExcessive([100, 500], [536, 64]), false);
  assert.equal(isExcessive([100, 500], [537, 63]), true);
  assert.equal(isExcessive([100, 48], [102, 46]), false);
  assert.equal(isExcessive([100, 48], [104, 44]), true);
});

test('a snapshot is kept if another program fills the disk, or if the file grew before it was pinned', () => {
  assert.equal(isExcessive([100, 500], [101, 10]), false);
  assert.equal(isExcessive([100, 500], [550, 50, false], [550, 50]), false);
});

test('a pinned snapshot is not released for file growth that happened before free space fell below the reserve', () => {
  assert.equal(isExcessive([100, 500], [120, 480], [120, 40]), false);
  assert.equal(isExcessive([100, 500], [536, 64], [537, 63]), false);
  assert.equal(isExcessive([100, 500], [536, 64], [540, 60], [544, 56]), true);
});
