import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedCount } from '../../../../test/support/seeds.ts';
import { Random } from '../../../kernel/random.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { DEFAULT_STORE_LIMITS } from '../limits.ts';
import { LATEST, type Version } from './index-nodes.ts';
import { KeyIndex } from './key-index.ts';

/**
 * Key fragments, chosen to produce keys that are prefixes of each other, one- and two-byte length varints, and long
 * keys.
 */
const KEY_PARTS = ['\0', '\x7f', '\x80', '\xff', 'a', 'b', 'c', 'a'.repeat(127)];
const STEPS = 1_500;

function someVersion(random: Random, key: string, modRevision: number, sub: number): Version {
  const version = random.pick([0, 1, 200]);
  const createRevision = version === 0 ? 0 : random.pick([1, modRevision]);
  const lease = random.pick([0n, -1n, 2n ** 40n]);
  return { key, modRevision, sub, createRevision, version, lease, replacedAt: 0, rowBytes: 0 };
}

function savedRows(index: KeyIndex) {
  while (index.save() === null);
  return [...index.storage.entries('', MAX_KEY)];
}

test('splicing a change into an encoded leaf stores the same bytes as changing the decoded leaf', (t) => {
  for (let seed = 1; seed <= seedCount(6, 300); seed += 1) {
    const random = new Random(seed);
    const limits = { ...DEFAULT_STORE_LIMITS, indexNodeEntriesMax: random.pick([8, 16, 64]) };
    // Never evicts a node, and keeps all leaves decoded, because a scan precedes each save.
    const decoded = new KeyIndex(new MemoryStorage(), null, { ...limits, indexCacheNodes: 1e9 });
    const spliced = new KeyIndex(new MemoryStorage(), null, { ...limits, indexCacheNodes: [1, 6, 8_192][seed % 3] });
    const [neverSpliced, splices] = [decoded, spliced].map(({ nodes }) => t.mock.method(nodes, 'finishChange').mock);
    const keys: string[] = [];
    let revision = random.pick([1, 2 ** 14 - 500, 2 ** 32 - 500, 2 ** 50]);
    for (let step = 0; step < STEPS; step += 1) {
      const where = `seed ${seed}, step ${step}`;
      // The tree first grows and splits, and then shrinks and merges.
      if (keys.length > 0 && random.chance(step < STEPS / 2 ? 0.2 : 0.8)) {
        const [key] = keys.splice(random.integer(keys.length), 1);
        assert.deepEqual(spliced.oldest(key), decoded.oldest(key), where);
        for (const index of [decoded, spliced]) index.removeOldest(index.oldest(key));
      } else {
        const key = Array.from({ length: 1 + random.integer(3) }, () => random.pick(KEY_PARTS)).join('');
        revision += random.pick([0, 1, 1, 200]);
        const version = someVersion(random, key, revision, step);
        assert.deepEqual(spliced.find(key, LATEST), decoded.find(key, LATEST), where);
        for (const index of [decoded, spliced]) index.append({ ...version });
        keys.push(key);
      }
      if (!random.chance(0.05)) continue;
      Array.from(decoded.versionsFrom(''));
      assert.deepEqual(savedRows(spliced), savedRows(decoded), where);
      spliced.trim();
    }
    const partialLeaves = ({ calls }) => calls.filter(({ arguments: [, leaf] }) => leaf.rest !== null).length;
    assert.equal(partialLeaves(neverSpliced), 0);
    assert.ok(partialLeaves(splices) > 100, `seed ${seed} spliced only ${partialLeaves(splices)} changes`);
  }
});
