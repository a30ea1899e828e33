import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RetryTimeout } from './retry-timeout.ts';

const [SMALL, LARGE] = [100, 1e6];
const sent = (bytes: number, sentAtMs = 0) => ({ bytes, sentAtMs, isResent: false, doublings: 0 });

test('an unmeasured link is assumed to be slow, but only for large exchanges', () => {
  const timeout = new RetryTimeout(250);
  assert.deepEqual([timeout.lengthMs(SMALL), timeout.lengthMs(LARGE)], [250, 2_000]);
});

test('the timeout follows the measured time, with retryMs as its floor', () => {
  const [fast, slow] = [new RetryTimeout(250), new RetryTimeout(250)];
  fast.onReply(sent(LARGE), 0, 10);
  slow.onReply(sent(LARGE), 0, 1_500);
  slow.onReply(sent(SMALL), 0, 200);
  assert.deepEqual([fast.lengthMs(LARGE), slow.lengthMs(LARGE), slow.lengthMs(SMALL)], [250, 3_000, 400]);
});

test("a resent request's round trip is not measured, and the timeout stays backed off until another request's is", () => {
  const timeout = new RetryTimeout(250);
  const request = sent(SMALL);
  timeout.onTimeout(request);
  timeout.onSent(request, true, 250);
  timeout.onReply(request, 0, 400);
  assert.deepEqual([timeout.smallMs, timeout.lengthMs(SMALL)], [0, 500]);
  timeout.onReply(sent(SMALL, 1_000), 0, 1_001);
  assert.equal(timeout.lengthMs(SMALL), 250);
});

test("for a while after a large reply, a small request's timeout allows for another large reply", () => {
  const timeout = new RetryTimeout(250);
  timeout.onReply(sent(SMALL), LARGE, 500);
  assert.equal(timeout.isOverdue(sent(SMALL, 1_000), 1_900), false);
  assert.equal(timeout.isOverdue(sent(SMALL, 20_000), 20_250), true);
});

test('the reply to a large request restarts the timers of later requests, and not of earlier ones', () => {
  const timeout = new RetryTimeout(250);
  timeout.onReply(sent(LARGE, 10), 0, 1_010);
  assert.equal(timeout.isOverdue(sent(LARGE, 0), 2_500), true);
  assert.equal(timeout.isOverdue(sent(LARGE, 20), 2_500), false);
});

test('a backed-off request becomes overdue sooner once a later message has overtaken it', () => {
  const timeout = new RetryTimeout(250);
  const request = { ...sent(20_000), doublings: 4 };
  assert.deepEqual(
    [timeout.isOverdue(request, 1_000, 0, false), timeout.isOverdue(request, 1_000, 0, true)],
    [false, true],
  );
});
