import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mergeUnreadValues } from './unread-values.ts';

test('history simplification gives writes with an unknown outcome the same value, if their string values were never read or compared', () => {
  const put = (value, completeAt = null) => ({ input: { type: 'put', key: 'k', value }, invokeAt: 0, completeAt });
  const history = [
    ...[put('unread'), put('also unread'), put('read'), put('compared'), put(7), put('acknowledged', 1)],
    { input: { type: 'get', key: 'k' }, invokeAt: 2, completeAt: 3, output: 'read' },
    { input: { type: 'compareAndSet', key: 'k', expected: 'compared', value: 'x' }, invokeAt: 2, completeAt: 3 },
  ];
  const [first, second, ...rest] = mergeUnreadValues(history);
  assert.deepEqual(first, second);
  assert.deepEqual(rest, history.slice(2));
});
