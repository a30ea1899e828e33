import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HandGroup, run } from './by-hand.fixture.ts';

test('a leader holds commands back while too much waits for its flush, and goes on when the flush ends', () => {
  const group = new HandGroup('abc', { flushBytes: 1_000, queueBytesMax: 10_000 });
  group.begin('a');
  const commands = 18;
  for (let sequence = 1; sequence <= commands; sequence += 1) {
    group.give('a', run(sequence, 'x'.repeat(1_000)));
    group.settle('abc');
  }
  assert.equal(group.journal('a').length, 12, 'one command starts the flush, and eleven exceed 12,000 bytes');
  for (const done of group.writeFlush('a')) group.give('a', done);
  group.settle('abc');
  assert.equal(group.journal('a').length, commands);
});
