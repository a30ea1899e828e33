import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rejectForCaller } from '../../../../client/kv/caller-stack.ts';
import { NonRetryableError, RefusedError, UnavailableError } from '../../../../client/kv/errors.ts';
import { asOutageOf } from '../../../../client/kv/outage-errors.ts';
import { judgeError } from './error-verdict.ts';

const HOUR_MS = 3_600_000;
const NOW_MS = 10 * HOUR_MS;
const store = { clock: { date: () => new Date(NOW_MS) } };
const [own, foreign] = [store, {}].map((source) => asOutageOf(source, new UnavailableError('no answer')));
const judge = (error, { name = 'running', outage = undefined, isCutOff = false } = {}) =>
  judgeError(store, { state: { name }, outage }, error, isCutOff);
const revoked = Proxy.revocable({}, {});
revoked.revoke();

const WRAPPERS = {
  'as it is': (error) => error,
  'as a copy for the caller': (error) => rejectForCaller(error).catch((copy) => copy),
  'behind twenty causes': (error) => Array.from({ length: 20 }).reduce((cause) => new Error('', { cause }), error),
  'in an AggregateError': (error) => new AggregateError([revoked.proxy, null, new Error('', { cause: error })]),
  'from a disposal': (error) => new SuppressedError(error, new Error()),
  'suppressed by a disposal': (error) => new SuppressedError(new Error(), error),
};
for (const [how, wrap] of Object.entries(WRAPPERS)) {
  test(`a store outage error thrown ${how} costs no attempt only if it came from the queue's store`, async () => {
    assert.equal(judge(await wrap(own)).type, 'excused');
    assert.equal(judge(await wrap(foreign)).type, 'charged');
  });
}

test('RefusedErrors, timeouts, NonRetryableErrors and endless cause chains use up an attempt', () => {
  const endless = () => Object.defineProperty(new Error(), 'cause', { get: endless });
  for (const error of [new RefusedError('noSpace', ''), new NonRetryableError('', { cause: own }), endless()])
    assert.equal(judge(error).type, 'charged');
  assert.equal(judge(own, { name: 'timedOut', isCutOff: true }).type, 'charged');
});

test('retries after an outage back off from a second to a minute', () => {
  const delaysMs = [0, 1, 5, 6, 2_000].map((attempts) => judge(own, { outage: { sinceMs: NOW_MS, attempts } }).delayMs);
  assert.deepEqual(delaysMs, [1_000, 2_000, 32_000, 60_000, 60_000]);
});

test('outage errors use up attempts after an hour, unless the worker is cut off or lost its lease', () => {
  const outage = { sinceMs: NOW_MS - HOUR_MS, attempts: 1 };
  assert.equal(judge(own, { outage: { ...outage, sinceMs: outage.sinceMs + 1 } }).type, 'excused');
  assert.equal(judge(own, { outage }).type, 'charged');
  assert.equal(judge(own, { outage, isCutOff: true }).type, 'cutOff');
  assert.equal(judge(new Error(), { outage, name: 'leaseLost' }).type, 'leaseLost');
});

test("a previous worker's fast clock does not extend the hour of free outage retries", () => {
  assert.equal(judge(own, { outage: { sinceMs: 2 * NOW_MS, attempts: 1 } }).outage.sinceMs, NOW_MS);
});
