import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_TIMING } from '../options.ts';
import { FetchTimeout } from './fetch-timeout.ts';

test('a page that arrives while no request is in flight does not change the timeout', () => {
  const timeout = new FetchTimeout();
  timeout.onPage(60_000, DEFAULT_TIMING);
  assert.equal(timeout.lengthMs(DEFAULT_TIMING), DEFAULT_TIMING.retryMs);

  timeout.onRequest(60_000);
  timeout.onPage(60_040, DEFAULT_TIMING);
  timeout.onFinished();
  timeout.onPage(70_000, DEFAULT_TIMING);
  assert.equal(timeout.lengthMs(DEFAULT_TIMING), 80);
});

test('the timeout that grew during an outage shrinks once heartbeats arrive again', () => {
  const timeout = new FetchTimeout();
  for (let lost = 0; lost < 10; lost += 1) timeout.onExpired(false, DEFAULT_TIMING);
  assert.equal(timeout.lengthMs(DEFAULT_TIMING), 8_000);
  timeout.onExpired(true, DEFAULT_TIMING);
  assert.equal(timeout.lengthMs(DEFAULT_TIMING), 1_000);
});

test('a fetch timeout inflated by one slow response shrinks again once it expires on an idle link', () => {
  const timeout = new FetchTimeout();
  timeout.onRequest(0);
  timeout.onPage(2_500, DEFAULT_TIMING);
  timeout.onExpired(false, DEFAULT_TIMING);
  assert.equal(timeout.lengthMs(DEFAULT_TIMING), 8_000);
  timeout.onExpired(true, DEFAULT_TIMING);
  assert.ok(timeout.lengthMs(DEFAULT_TIMING) <= 1_000);
});
