import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MEMORY_MS, SendWindow, SMALL_BYTES } from './send-window.ts';

const TIMEOUT_MS = 5_000;
const SLOW_MS = 3_500;
const LEAST_REQUESTS = 32;

/** Fills a window for a minute after its replies have become slow, and returns the size of the last round. */
function sendRounds(responseMs: number, { isShedding }: { isShedding: boolean }): number {
  const window = new SendWindow({ queueingMs: 800, doublingMsMax: 2_000, rebaseMs: MEMORY_MS });
  window.onReply(window.enter(SMALL_BYTES, 0, TIMEOUT_MS), 0, 100);
  let flights: number[] = [];
  for (let nowMs = 100; nowMs < 60_000; nowMs += responseMs) {
    if (isShedding) window.congestedAtMs = nowMs;
    flights = [];
    while (flights.length < 1_000 && window.hasRoom({ bytes: SMALL_BYTES, timeoutMs: TIMEOUT_MS }))
      flights.push(window.enter(SMALL_BYTES, nowMs, TIMEOUT_MS));
    for (const flight of flights) window.onReply(flight, 0, nowMs + responseMs);
  }
  return flights.length;
}

test('in an overload, replies that take most of the timeout do not widen the window', () => {
  assert.equal(sendRounds(SLOW_MS, { isShedding: true }), LEAST_REQUESTS);
});

test('in an overload, the window still adapts to a path that has become moderately slow', () => {
  assert(sendRounds(1_500, { isShedding: true }) > 4 * LEAST_REQUESTS);
});

test('without an overload, the window adapts to a path that takes most of the timeout', () => {
  assert(sendRounds(SLOW_MS, { isShedding: false }) > 4 * LEAST_REQUESTS);
});

// This is a router's window. A wider one would suit a path that has become this slow. But after a minute of overload, it lets queues delay the
// coordinators' heartbeats, and transactions across shards then fall to a quarter of the capacity at times.
test('in an overload, replies that take half of the timeout are attributed to queueing', () => {
  assert.equal(sendRounds(TIMEOUT_MS / 2, { isShedding: true }), LEAST_REQUESTS);
});
