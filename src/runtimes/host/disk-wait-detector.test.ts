// Needs its own process: it replaces the clock and the count of page faults.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { hasWaitedForDisk } from '../../kernel/disk-waits.ts';
import { runSlice } from './disk-wait-detector.ts';

const CACHED = { ms: 0.004, faults: 0 };
const COLD = { ms: 1, faults: 1 };
const COLD_ON_FAST_DISK = { ms: 0.1, faults: 1 };
const SLOW_BUT_CACHED = { ms: 1, faults: 0 };
const WITH_FAULTS = { skip: process.platform === 'win32' && 'Windows does not count major faults' };

const rowsOf = (count: number, row: typeof CACHED) => Array.from({ length: count }, () => row);

/** Reads rows in one time slice, in virtual time, until the detector reports a disk wait. */
function readSlice(t: TestContext, rows: readonly (typeof CACHED)[]) {
  const total = { rows: 0, ms: 0, faults: 0 };
  const clock = t.mock.method(process, 'uptime', () => total.ms / 1_000).mock;
  const usage = t.mock.method(process, 'resourceUsage', () => ({ majorPageFault: total.faults })).mock;
  runSlice(() => {
    for (const { ms, faults } of rows) {
      total.rows += 1;
      total.ms += ms;
      total.faults += faults;
      if (hasWaitedForDisk()) break;
    }
  });
  const result = { ...total, clockReads: clock.callCount(), systemCalls: usage.callCount() };
  t.mock.restoreAll();
  return result;
}

test('a time slice of cached rows reads the clock for only a few rows', (t) => {
  for (const count of [30, 100, 1_000]) {
    const { rows, ms, clockReads, systemCalls } = readSlice(t, rowsOf(count, CACHED));
    assert.equal(rows, count);
    assert.ok(clockReads <= count / 4, `${clockReads} reads of the clock for ${count} rows`);
    assert.ok(systemCalls <= Math.floor(2 * ms), `${systemCalls} system calls in ${ms} ms`);
  }
});

test('a time slice ends after three uncached rows, even if the previous slice was cached', WITH_FAULTS, (t) => {
  readSlice(t, rowsOf(100, CACHED));
  assert.equal(readSlice(t, rowsOf(100, COLD)).rows, 3);
});

test('a time slice of uncached rows on a fast disk ends within two milliseconds', WITH_FAULTS, (t) => {
  assert.ok(readSlice(t, rowsOf(100, COLD_ON_FAST_DISK)).ms < 2);
});

test(
  'uncached rows end a time slice after at most nine disk waits, however many cached rows precede them',
  WITH_FAULTS,
  (t) => {
    for (let cached = 1; cached <= 300; cached += 1) {
      const { faults } = readSlice(t, [...rowsOf(cached, CACHED), ...rowsOf(100, COLD)]);
      assert.ok(faults <= 9, `${faults} waits after ${cached} cached rows`);
    }
  },
);

test('a slow time slice without page faults is not ended', (t) => {
  assert.equal(readSlice(t, rowsOf(100, SLOW_BUT_CACHED)).rows, 100);
});
