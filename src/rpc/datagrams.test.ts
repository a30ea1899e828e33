import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { encode } from '../exports/kernel.ts';
import { cut, MESSAGE_BYTES_MAX, Reassembler, sealBy } from './datagrams.ts';

const FROM = '127.0.0.1:1';

for (const [name, seal] of [
  ['a checksum', sealBy(undefined)],
  ['a key', sealBy(new Uint8Array(32).fill(7))],
] as const) {
  describe(`with ${name}`, () => {
    test('a message arrives as it was sent, its fragments in any order and doubled', async () => {
      const bytes = fc.uint8Array({ minLength: 1, maxLength: 5_000 });
      await fc.assert(
        fc.property(bytes, fc.iterator(fc.nat(), { minLength: Number.POSITIVE_INFINITY }), (message, keys) => {
          const reassembler = new Reassembler(seal);
          const datagrams = cut(encode([message]), seal);
          const shuffled = [...datagrams, ...datagrams.slice(1)]
            .map((datagram) => [keys.next().value ?? 0, datagram] as const)
            .sort(([a], [b]) => a - b);
          const taken = shuffled.flatMap(([, datagram]) => reassembler.take(datagram, FROM, 0) ?? []);
          assert.ok(taken.length >= 1);
          for (const each of taken) assert.deepEqual(each, message);
        }),
      );
    });

    test('a flipped bit anywhere is noticed', () => {
      const reassembler = new Reassembler(seal);
      let altered = 0;
      for (const datagram of cut(new Uint8Array(1_300), seal)) {
        for (let bit = 0; bit < datagram.length * 8; bit += 7) {
          const copy = Buffer.from(datagram);
          copy[bit >> 3] = (copy[bit >> 3] ?? 0) ^ (1 << (bit & 7));
          assert.equal(reassembler.take(copy, FROM, 0), null);
          altered += 1;
        }
      }
      assert.equal(reassembler.counters.corrupted, altered);
    });
  });
}

describe('a reassembler', () => {
  const seal = sealBy(undefined);
  const [first = Buffer.alloc(0), ...rest] = cut(encode([new Uint8Array(3_000)]), seal);

  test('does not make a message of parts of two', () => {
    const reassembler = new Reassembler(seal);
    for (const datagram of [...cut(encode([new Uint8Array(3_000).fill(1)]), seal).slice(0, 1), ...rest]) {
      assert.equal(reassembler.take(datagram, FROM, 0), null);
    }
  });

  test('keeps messages of different senders apart', () => {
    const reassembler = new Reassembler(seal);
    reassembler.take(first, '127.0.0.1:2', 0);
    for (const datagram of rest) assert.equal(reassembler.take(datagram, FROM, 0), null);
  });

  test('takes no message that is too long', () => {
    const reassembler = new Reassembler(seal);
    const datagrams = cut(new Uint8Array(3 * MESSAGE_BYTES_MAX), seal);
    assert.ok(datagrams.every((datagram) => reassembler.take(datagram, FROM, 0) === null));
    assert.equal(reassembler.counters.malformed, datagrams.length);
  });

  test('gives up a message whose fragments are lost: after its time, or the oldest when too many wait', () => {
    const reassembler = new Reassembler(seal);
    reassembler.take(first, FROM, 0);
    for (const datagram of rest) assert.equal(reassembler.take(datagram, FROM, 2_001), null);
    assert.equal(reassembler.counters.incomplete, 1);
    for (let port = 0; port < 10_000; port += 1) reassembler.take(first, `127.0.0.2:${port}`, 2_001);
    assert.ok(reassembler.counters.incomplete > 1_000);
  });

  test('refuses what is sealed with another key', () => {
    const reassembler = new Reassembler(sealBy(new Uint8Array(32)));
    const [datagram = first] = cut(new Uint8Array(10), sealBy(new Uint8Array(32).fill(1)));
    assert.equal(reassembler.take(datagram, FROM, 0), null);
    assert.equal(reassembler.counters.corrupted, 1);
  });
});
