import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { compareBytes, fromByteString, toByteString } from './byte-string.ts';

test('bytes of any length round-trip through a byte string', () => {
  for (const length of [0, 1, 255, 4_096, 4_097, 100_000]) {
    const bytes = Uint8Array.from({ length }, (_, at) => at % 256);
    assert.deepEqual(fromByteString(toByteString(bytes)), bytes);
  }
});

test('byte strings and compareBytes both sort in byte order', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 6 }), fc.uint8Array({ maxLength: 6 }), (a, b) => {
      const order = Math.sign(compareBytes(a, b));
      assert.equal(order, Math.sign(Buffer.compare(a, b)));
      assert.equal(order < 0, toByteString(a) < toByteString(b));
    }),
  );
});
