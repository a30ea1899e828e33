import assert from 'node:assert/strict';
import { test } from 'node:test';
import { QUIET_MS } from './idle-detector.ts';
import { IdleTrim } from './idle-trim.ts';
import { ManualTimers } from './timers.fixture.ts';

function setUp() {
  const timers = new ManualTimers();
  const member = {
    logBytes: 0,
    trims: 0,
    trim: async () => {
      member.trims += 1;
    },
  };
  const idleTrim = new IdleTrim(member, timers);
  const period = (events: number): void => {
    for (let event = 0; event < events; event += 1) idleTrim.onActivity();
    timers.advance(QUIET_MS);
  };
  return { timers, member, idleTrim, period };
}

test('caches are dropped once after the load ends, despite health probes, and no timer remains', () => {
  const { timers, member, period } = setUp();
  assert.equal(timers.pending, 0);
  for (let periods = 0; periods < 3; periods += 1) period(5_000);
  assert.equal(member.trims, 0);
  period(10);
  assert.deepEqual([member.trims, timers.pending], [1, 0]);
  period(10);
  assert.deepEqual([member.trims, timers.pending], [1, 0]);
});

test('after only a few requests, an idle member frees its caches only if its log is large', () => {
  const { member, period } = setUp();
  period(20);
  assert.equal(member.trims, 0);
  member.logBytes = 20e6;
  period(20);
  assert.equal(member.trims, 1);
});

test('a closed member sets no timer', () => {
  const { timers, idleTrim } = setUp();
  idleTrim.onActivity();
  idleTrim.close();
  idleTrim.onActivity();
  assert.equal(timers.pending, 0);
});
