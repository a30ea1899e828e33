import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_TIMING } from '../options.ts';
import { HeartbeatPace } from './heartbeat-pace.ts';

function extraMsAfter(latenessesMs: readonly number[]): number {
  const pace = new HeartbeatPace();
  let nowMs = 0;
  for (const latenessMs of latenessesMs) {
    nowMs += pace.schedule(nowMs, DEFAULT_TIMING) + latenessMs;
    pace.onTimer(nowMs, DEFAULT_TIMING);
  }
  return pace.extraMs;
}

test('a single stall skips no heartbeat', () => {
  assert.equal(extraMsAfter([1, 1, 5_000]), 0);
});

test('a leader with late timers skips three of four heartbeats until its timers are punctual again', () => {
  const late = Array(20).fill(500);
  assert.equal(extraMsAfter(late), 3 * DEFAULT_TIMING.heartbeatMs);
  assert.equal(extraMsAfter([...late, ...Array(20).fill(1)]), 0);
});
