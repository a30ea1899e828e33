import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SilenceDetector } from './silence-detector.ts';

/** Returns the second in which the connection is closed, or null if it lasts a minute. */
function closedAfter({ requestBytes = 0, bytesPerSecond = 0, callSeconds = 60, laterSockets = [] }) {
  const timers = [];
  const detector = new SilenceDetector({ after: (_, call) => timers.push(call) });
  let isClosed = false;
  const socket = { bytesRead: 0, destroy: () => (isClosed = true) };
  for (const connected of [socket, ...laterSockets]) detector.onConnected(connected);
  detector.onCallStarted(requestBytes);
  for (let second = 1; second <= 60; second += 1) {
    socket.bytesRead += bytesPerSecond;
    timers.shift()?.();
    if (isClosed) return second;
    if (second === callSeconds) detector.onCallEnded(requestBytes);
  }
  return null;
}

test('an unresponsive connection is closed, with a longer timeout if it has much data to send', () => {
  assert.deepEqual([closedAfter({}), closedAfter({ requestBytes: 3_000_000 })], [15, 39]);
});

test('a connection stays open while it receives anything, or has no calls', () => {
  assert.deepEqual([closedAfter({ bytesPerSecond: 1 }), closedAfter({ callSeconds: 3 })], [null, null]);
});

test('a connection is still monitored after a slower connection attempt to another address of its host', () => {
  const laterSockets = [{ bytesRead: 0, destroy: () => {} }];
  assert.deepEqual([closedAfter({ laterSockets }), closedAfter({ laterSockets, bytesPerSecond: 1 })], [15, null]);
});
