import assert from 'node:assert/strict';
import { test } from 'node:test';
import { retry, until } from './retry.ts';

const START_MS = 1_000;
const RETRY_ALL = { intervalMs: 100, isRetryable: () => true };
const fail = (earlierAttempts) => Promise.reject(new Error(`attempt ${earlierAttempts + 1}`));

class InstantClock {
  elapsedMs = 0;

  realNow() {
    return START_MS + this.elapsedMs;
  }

  async sleep(delayMs) {
    this.elapsedMs += delayMs;
  }
}

test('retry pauses after each failure, and resolves with the first success', async () => {
  const clock = new InstantClock();
  const result = await retry(clock, async (earlier) => (earlier < 2 ? fail(earlier) : 'done'), RETRY_ALL);
  assert.deepEqual([result, clock.elapsedMs], ['done', 200]);
});

for (const [what, options, attempts] of [
  ['an error that is not retryable', { isRetryable: ({ message }) => message === 'attempt 1' }, 2],
  ['its last attempt', { attemptsMax: 3 }, 3],
  ['the first failure past its timeout', { timeoutMs: 250 }, 4],
]) {
  test(`retry rejects without a further pause after ${what}`, async () => {
    const clock = new InstantClock();
    await assert.rejects(retry(clock, fail, { ...RETRY_ALL, ...options }), { message: `attempt ${attempts}` });
    assert.equal(clock.elapsedMs, 100 * (attempts - 1));
  });
}

test('until() resolves with the first result that is not false', async () => {
  const clock = new InstantClock();
  assert.deepEqual([await until(clock, async () => clock.elapsedMs > 25 && 0), clock.elapsedMs], [0, 30]);
});

for (const [what, optionsFor] of Object.entries({
  'its last attempt': () => ({ attemptsMax: 3 }),
  'its timeout': () => ({ timeoutMs: 300 }),
  'a cancellation': (clock) => ({ isCancelled: () => clock.elapsedMs > 250 }),
})) {
  test(`until() does not poll again after ${what}`, async () => {
    const clock = new InstantClock();
    const result = await until(clock, () => clock.elapsedMs >= 300, { intervalMs: 100, ...optionsFor(clock) });
    assert.deepEqual([result, clock.elapsedMs], [false, 300]);
  });
}

test('retry() and until() reject with the error of an interrupted sleep', async () => {
  const clock = { sleep: () => Promise.reject(new Error('aborted')) };
  const never = () => false;
  await assert.rejects(retry(clock, fail, RETRY_ALL), /aborted/);
  await assert.rejects(until(clock, never), /aborted/);
});
