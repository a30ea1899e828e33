import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Retention } from './retention.ts';

test('by time, the oldest revision that is kept is the one that was current at the start of the period', () => {
  const retention = new Retention({ seconds: 10 });
  const look = (seconds: number, revision: number, compactRevision = -1) =>
    retention.check(seconds * 1000, { revision, compactRevision });
  assert.deepEqual([look(0, 5), look(4, 8), look(9, 20)], [null, null, null]);
  assert.deepEqual([look(10, 20), look(11, 20)], [5, 5], 'it is asked for until it is done');
  assert.deepEqual([look(13, 20, 5), look(14, 30, 5), look(60, 30, 8), look(70, 30, 30)], [null, 8, 30, null]);
});

test('by count, history is compacted when it is a tenth too long', () => {
  const look = (revision: number, compactRevision: number) =>
    new Retention({ revisions: 100 }).check(0, { revision, compactRevision });
  assert.deepEqual([look(50, -1), look(111, -1), look(120, 11), look(121, 11)], [null, 11, null, 21]);
});

test('in a sharded store only written revisions count, however far apart they are', () => {
  const retention = new Retention({ revisions: 100 });
  const look = (written: number, revision: number) =>
    retention.checkByCount(0, written, { revision, compactRevision: -1, shardedAt: 1 });
  assert.deepEqual([look(10, 30), look(60, 200), look(60, 10_200), look(100, 20_000)], [null, null, null, null]);
  assert.deepEqual([look(110, 20_010), look(160, 20_100)], [30, 10_200]);
  assert.equal(look(1_160, 21_100), 21_000, 'a burst between two samples');
});
