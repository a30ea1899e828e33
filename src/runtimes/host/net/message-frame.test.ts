import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FRAME_HEAD_BYTES } from './frame.ts';
import { decodeMessageFrame, encodeMessageFrame } from './message-frame.ts';

test('names and batch counts survive a frame, whatever the previous frame held', () => {
  const names = ['replica', 'replica', 'replicb', 'gateway', '', 'Ã©', 'é', '😀', 'replica'];
  for (const [index, to] of names.entries()) {
    const sent = { to, from: names.at(-index) ?? '', message: { type: 'ping' }, walBatches: 2 ** (6 * index) - 1 };
    const payload = Buffer.concat(encodeMessageFrame(sent).parts).subarray(FRAME_HEAD_BYTES);
    assert.deepEqual(decodeMessageFrame(payload), sent);
  }
});
