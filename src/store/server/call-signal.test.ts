import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onAbort } from '../api/calls/abort.ts';
import { CallSignal } from './call-signal.ts';

test('aborting calls each listener once, but not a listener that an earlier listener has removed', () => {
  const signal = new CallSignal();
  const called: string[] = [];
  onAbort(signal, () => {
    called.push('first');
    signal.abort();
    removeSecond();
  });
  const removeSecond = onAbort(signal, () => called.push('second'));
  onAbort(signal, () => called.push('third'));
  signal.throwIfAborted();
  signal.abort();
  signal.abort();
  assert.deepEqual(called, ['first', 'third']);
  assert.throws(() => signal.throwIfAborted(), { name: 'AbortError' });
});

test('a derived AbortSignal aborts with the call, whether created before or after the abort', () => {
  const signal = new CallSignal();
  const before = signal.toAbortSignal();
  assert.equal(before.aborted, false);
  signal.abort();
  for (const { reason } of [before, signal.toAbortSignal()]) assert.equal(reason, signal.reason);
});
