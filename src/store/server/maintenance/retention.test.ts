import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Retention } from './retention.ts';

test('time-based retention keeps the revision that was current at the start of the period', () => {
  const retention = new Retention({ seconds: 10 });
  const look = (seconds: number, revision: number, compactRevision = -1) =>
    retention.check(seconds * 1000, { revision, compactRevision });
  assert.deepEqual([look(0, 5), look(4, 8), look(9, 20)], [null, null, null]);
  assert.deepEqual([look(10, 20), look(11, 20)], [5, 5], 'it is asked for until it is done');
  assert.deepEqual([look(13, 20, 5), look(14, 30, 5), look(60, 30, 8), look(70, 30, 30)], [null, 8, 30, null]);
});

test('count-based retention compacts once history exceeds the count by 10%', () => {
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

const DAY_MS = 86_400_000;
const DEFAULT = { seconds: DAY_MS / 1000, revisionsMin: 10_000 };

test('retention by both age and revision count compacts only history that is beyond both limits', () => {
  const retention = new Retention(DEFAULT);
  const look = (days: number, revision: number, compactRevision = -1) =>
    retention.check(days * DAY_MS, { revision, compactRevision });
  assert.deepEqual([look(0, 9_000), look(30, 9_000), look(30, 15_000)], [null, null, 5_000]);
  assert.deepEqual([look(30.5, 90_000, 5_000), look(31, 90_000, 9_000)], [9_000, 15_000]);
  assert.equal(look(32, 90_000, 15_000), 80_000);
  const isSettled = (revision: number, compactRevision: number) => retention.isSettled({ revision, compactRevision });
  assert.deepEqual([isSettled(9_000, -1), isSettled(90_000, 15_000), isSettled(90_000, 80_000)], [true, false, true]);
});

test("a sharded store's minimum revision count is measured in writes, also across a restart", () => {
  const range = (revision: number) => ({ revision, compactRevision: -1, shardedAt: 1 });
  const first = new Retention(DEFAULT);
  assert.deepEqual([first.needsCount(range(9_000)), first.needsCount(range(50_000))], [false, true]);
  assert.equal(first.checkByCount(0, 2_000, range(50_000)), null);
  assert.equal(first.checkByCount(2 * DAY_MS, 9_000, range(500_000)), null, 'old, but too few');
  const second = new Retention(DEFAULT);
  second.restore(first.save(2 * DAY_MS, 5 * DAY_MS), 0, 6 * DAY_MS);
  assert.equal(second.checkByCount(0, 12_000, range(600_000)), 50_000);
});

test('history keeps aging in a store that restarts every ten minutes, and its age resets if the clock is set back', () => {
  let saved = { unit: 'time', samples: [] };
  const run = (wallMs: number, revision: number) => {
    const retention = new Retention(DEFAULT);
    retention.restore(saved, 0, wallMs);
    const target = retention.check(0, { revision, compactRevision: -1 });
    saved = retention.save(0, wallMs);
    return target;
  };
  const targets = Array.from({ length: 200 }, (_, at) => run(400 * DAY_MS + at * 600_000, 1_000 * (at + 1)));
  assert.equal(targets.findIndex(Boolean), 144);
  assert.equal(targets.at(-1), 55_000);
  assert(saved.samples.length <= 101);
  assert.deepEqual([run(DAY_MS, 201_000), run(1.9 * DAY_MS, 202_000)], [null, null]);
  assert.equal(run(3 * DAY_MS, 300_000), 202_000);
});
