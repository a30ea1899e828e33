import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FrameQueue } from './frame-queue.ts';
import { DATA, END_STREAM, frame } from './frames.ts';

test('queued frames come out intact and in order, for any mix of small and large payloads', () => {
  const queue = new FrameQueue();
  for (const sizes of [[], [0], [5, 2_000, 0], [40_000], [40_000, 3], [0, 20_000, 20_000, 1_024, 1_025, 0]]) {
    const payloads = sizes.map((size, index) => Buffer.alloc(size, index + 1));
    const expected = Buffer.concat(payloads.map((payload, id) => frame(DATA, END_STREAM, id, payload)));
    for (const [id, payload] of payloads.entries()) queue.push(DATA, END_STREAM, id, payload);
    assert.equal(queue.bytes, expected.length);
    assert.deepEqual(Buffer.concat(queue.take()), expected);
  }
});
