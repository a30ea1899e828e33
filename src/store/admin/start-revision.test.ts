import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unseenRevision } from './start-revision.ts';

const NOW_MS = Date.UTC(2027, 0, 1);
const CLOCK = 365 * 86_400 * 100_000;
const HOUR_MS = 3_600_000;
const at = (timeMs) => new Date(timeMs).toISOString();
const WRONG_TIMES = [null, 'garbage', at(0), at(Date.UTC(2025, 5)), at(Date.UTC(2040, 0))];

test("a restore starts at the revision derived from the current time if the backup's is lower, whatever the backup's date", () => {
  for (const takenAt of [at(NOW_MS - 1), ...WRONG_TIMES]) {
    for (const revision of [1, CLOCK - 100]) assert.equal(unseenRevision({ revision, takenAt }, NOW_MS), CLOCK);
    for (const revision of [1e14, (NOW_MS - 1) * 1_000])
      assert.equal(unseenRevision({ revision, takenAt }, NOW_MS), NOW_MS * 1_000);
  }
});

test('a second restore starts above every revision that the first restored store can have issued', () => {
  for (const takenAt of [at(NOW_MS - HOUR_MS), ...WRONG_TIMES]) {
    for (const revision of [1, CLOCK - 1, CLOCK + 1e10, 5e13, 1e14 - 4e8, 1e14, 2e15]) {
      const [first, second] = [0, HOUR_MS].map((laterMs) => unseenRevision({ revision, takenAt }, NOW_MS + laterMs));
      assert(first > revision && second >= first + 3_600 * 100_000, `${revision} of ${takenAt}: ${first}, ${second}`);
      assert(revision > 5e13 || second < 1e14);
    }
  }
});

test('a system clock before 2026 is rejected', () => {
  assert.throws(() => unseenRevision({ revision: 1, takenAt: null }, 0), /clock says 1970.*set the clock/);
});
