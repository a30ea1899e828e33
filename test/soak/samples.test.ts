import assert from 'node:assert/strict';
import { test } from 'node:test';
import { levels } from './samples.ts';

function growing(usageAt) {
  const samples = Array.from({ length: 60 }, (_, minute) => ({ usage: { a: usageAt(minute) } }));
  return levels(samples).flatMap(({ resource, isLevel }) => (isLevel ? [] : [resource]));
}

test('a warm-up and a sawtooth level off, but steady growth and missing samples do not', () => {
  const all = ['memory', 'data', 'log'];
  assert.deepEqual(
    growing((minute) => ({ memory: 100 + 5 * (minute % 7), data: Math.min(minute, 20), log: minute % 32 })),
    [],
  );
  assert.deepEqual(
    growing((minute) => ({ memory: 100 + minute, data: minute / 5, log: 2 * minute })),
    all,
  );
  assert.deepEqual(
    growing(() => null),
    all,
  );
});
