import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../kernel/random.ts';
import type { Version } from './index-nodes.ts';
import { decodeNode, decodePartialLeaf, encodeNode, findInLeafRow, leafOf } from './node-rows.ts';

test('changing a partly decoded leaf gives the same bytes as changing the fully decoded leaf', () => {
  const random = new Random(1);
  const parts = ['\0', 'a', 'b', '\xff', 'a'.repeat(130)];
  const whole = leafOf([]);
  for (let modRevision = 1; modRevision <= 3_000; modRevision += 1) {
    const isRemoval = whole.items.length > random.integer(60);
    const key = isRemoval
      ? random.pick(whole.items).key
      : Array.from({ length: 1 + random.integer(3) }, () => random.pick(parts)).join('');
    const partial = decodePartialLeaf(encodeNode(whole), key);
    assert.ok(partial?.rest);
    const own = whole.items.filter((item) => item.key === key);
    assert.deepEqual(partial.items, whole.items.filter((item) => item.key >= key).slice(0, own.length + 1));
    assert.equal(partial.items.length + partial.rest.versions, whole.items.length);

    const lease = random.pick([0n, -1n, 2n ** 40n]);
    const added: Version = {
      key,
      modRevision,
      sub: 0,
      createRevision: 1,
      version: 1,
      lease,
      replacedAt: 0,
      rowBytes: 0,
    };
    for (const { keys, items } of [whole, partial]) {
      if (isRemoval) keys.remove(keys.countBelow(key, items), items);
      else keys.insert(keys.countThrough(key, items), added, items);
    }
    assert.deepEqual(encodeNode(partial), encodeNode(whole));
  }
});

test('a lookup in an encoded leaf finds the same version as a search of the decoded leaf', () => {
  const random = new Random(2);
  const parts = ['\0', 'a', 'b', '\xff', 'a'.repeat(130)];
  const someKey = () => Array.from({ length: 1 + random.integer(3) }, () => random.pick(parts)).join('');
  const someRevision = () => random.pick([1, 127, 2 ** 14, 2 ** 32, 2 ** 50]) + random.integer(2);
  for (let size = 0; size <= 64; size += 1) {
    const leaf = leafOf([]);
    const revisions = Array.from({ length: size }, someRevision).sort((a, b) => a - b);
    for (const [sub, modRevision] of revisions.entries()) {
      const [key, lease] = [someKey(), random.pick([0n, -1n])];
      const version = { key, modRevision, sub, createRevision: 1, version: sub, lease, replacedAt: 0, rowBytes: 0 };
      leaf.keys.insert(leaf.keys.countThrough(key, leaf.items), version, leaf.items);
    }
    const row = encodeNode(leaf);
    assert.deepEqual(decodeNode(row).items, leaf.items);
    for (let lookup = 0; lookup < 100; lookup += 1) {
      const [key, revision] = [someKey(), someRevision()];
      const expected = leaf.items.findLast((item) => item.key === key && item.modRevision <= revision);
      assert.deepEqual(findInLeafRow(row, key, revision), expected);
    }
  }
});
