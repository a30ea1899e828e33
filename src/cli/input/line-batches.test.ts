import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { LINE_BYTES_MAX, lineBatches } from './line-batches.ts';

async function linesOf(chunks) {
  const batches = await Array.fromAsync(lineBatches(Readable.from(chunks), 'the file', 'shorten it'));
  return batches.flat().map(({ number, text }) => [number, text]);
}

const cut = (bytes, size) =>
  Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) => bytes.subarray(at * size, (at + 1) * size));

const ENCODINGS = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text}`),
  (text) => Buffer.from(text, 'utf16le'),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
];

test('the lines and their numbers are the same in every encoding, with every line end, wherever a chunk ends', async () => {
  const lines = ['{"key":"a long enough first line"}', '', 'é 😀 \u2028 上', ' \t', 'last'];
  const choices = [fc.constantFrom(...ENCODINGS), fc.constantFrom('\n', '\r\n', '\r')] as const;
  await fc.assert(
    fc.property(...choices, fc.boolean(), fc.integer({ min: 1, max: 9 }), async (encode, end, isEnded, size) => {
      // The blank lines make the file longer than the sample that shows its encoding.
      const text = lines.join(end).replace(end, end.repeat(601)) + (isEnded ? end : '');
      assert.deepEqual(await linesOf(cut(encode(text), size)), [
        [1, lines[0]],
        [603, lines[2]],
        [605, lines[4]],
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

test('a compressed file, truncated UTF-16 and a line without an end are refused', async () => {
  await assert.rejects(linesOf([gzipSync('{}')]), /cannot read the file: it is compressed with gzip/);
  await assert.rejects(linesOf([Buffer.from('\ufeff{}', 'utf16le').subarray(0, -1)]), /UTF-16 but is truncated/);
  function* endless() {
    yield Buffer.from('first\n');
    for (;;) yield Buffer.alloc(1 << 20, 'x');
  }
  await assert.rejects(linesOf(endless()), {
    message: `line 2 of the file is longer than ${LINE_BYTES_MAX} bytes: shorten it`,
  });
});
