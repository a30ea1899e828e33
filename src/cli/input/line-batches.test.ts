import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { LINE_BYTES_MAX, lineBatches } from './line-batches.ts';

async function linesOf(chunks) {
  const batches = await Array.fromAsync(lineBatches(Readable.from(chunks), 'the file', 'shorten it'));
  return batches.flat().map(({ number, text }) => [number, text]);
}

const cut = (bytes, size) =>
  Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) => bytes.subarray(at * size, (at + 1) * size));

const ENCODINGS = [(text) => Buffer.from(text), (text) => Buffer.from(`\ufeff${text}`)];

test('lines and line numbers do not depend on a byte order mark, line endings or chunk boundaries', async () => {
  const lines = ['{"key":"a"}', '', 'é 😀 \u2028 上', ' \t', 'last'];
  const choices = [fc.constantFrom(...ENCODINGS), fc.constantFrom('\n', '\r\n', '\r')] as const;
  await fc.assert(
    fc.property(...choices, fc.boolean(), fc.integer({ min: 1, max: 9 }), async (encode, end, isEnded, size) => {
      const text = lines.join(end) + (isEnded ? end : '');
      assert.deepEqual(await linesOf(cut(encode(text), size)), [
        [1, lines[0]],
        [3, lines[2]],
        [5, lines[4]],
      ]);
    }),
    { numRuns: 60 },
  );
});

test('a line that is not UTF-8 has no text, and the next is still read', async () => {
  assert.deepEqual(await linesOf([Buffer.from('caf\xe9\ntea', 'latin1')]), [
    [1, null],
    [2, 'tea'],
  ]);
});

test('a line longer than the limit is rejected', async () => {
  function* endless() {
    yield Buffer.from('first\n');
    for (;;) yield Buffer.alloc(1 << 20, 'x');
  }
  await assert.rejects(linesOf(endless()), {
    message: `line 2 of the file is longer than ${LINE_BYTES_MAX} bytes: shorten it`,
  });
});
