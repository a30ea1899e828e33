// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../kernel/random.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { DEFAULT_STORE_LIMITS } from '../limits.ts';
import { LATEST, type SavedIndex, type Version } from './index-nodes.ts';
import { KeyIndex } from './key-index.ts';

/** Reference implementation of the index: a plain list of all versions, in insertion order. */
class PlainIndex {
  readonly versions: Version[] = [];

  seenAt(revision: number, from = '', to = MAX_KEY): Version[] {
    const seen = new Map<string, Version>();
    for (const version of this.versions) if (version.modRevision <= revision) seen.set(version.key, version);
    const within = [...seen.values()].filter(({ key, version }) => version !== 0 && from <= key && key < to);
    return within.sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  removeOldest(key: string): void {
    const at = this.versions.findIndex((version) => version.key === key);
    this.versions.splice(at, 1);
  }
}

const positions = (versions: Iterable<Version>) =>
  Array.from(versions, ({ key, modRevision, sub }) => [key, modRevision, sub]);
const span = (from: string, to: string) => ({ single: false, from, to });

function versionOf(key: string, modRevision: number, sub: number, deletes = false): Version {
  return { key, modRevision, sub, createRevision: 1, version: deletes ? 0 : 1, lease: 0n, replacedAt: 0 };
}

function saved(index: KeyIndex): SavedIndex {
  for (;;) {
    const done = index.save();
    if (done !== null) return done;
  }
}

test('find, count and range match a plain list of versions, across saves and reloads', () => {
  const random = new Random(7);
  for (const keyBytes of [4, 300, 5_000]) {
    const plain = new PlainIndex();
    const storage = new MemoryStorage();
    let index = new KeyIndex(storage, null);
    const keyOf = (number: number) => String(number).padStart(keyBytes, 'k');
    // key 77 gets enough versions to fill many leaves
    const aKey = () => keyOf(random.integer(3) === 0 ? 77 : random.integer(150));
    for (let revision = 1; revision <= 1_200; revision += 1) {
      for (let sub = 0; sub <= random.integer(3); sub += 1) {
        const version = versionOf(aKey(), revision, sub, random.integer(4) === 0);
        index.append({ ...version });
        plain.versions.push(version);
      }
      for (let removals = random.integer(revision > 600 ? 5 : 2); removals > 0; removals -= 1) {
        const key = aKey();
        const oldest = index.oldest(key);
        assert.deepEqual(oldest?.modRevision, plain.versions.find((version) => version.key === key)?.modRevision);
        if (oldest === undefined || (oldest.replacedAt === 0 && oldest.version !== 0)) continue;
        index.removeOldest(oldest);
        plain.removeOldest(key);
      }
      if (revision % 100 !== 0) continue;
      index = new KeyIndex(storage, saved(index));
      const oldestWhole = Math.max(1, revision - 50);
      for (const at of [LATEST, revision, oldestWhole + random.integer(50)]) {
        const [from = '', to = ''] = [aKey(), aKey()].sort();
        const expected = positions(plain.seenAt(at, from, to));
        assert.deepEqual(positions(index.within(span(from, to), at)), expected);
        assert.deepEqual(positions(index.within(span(from, to), at, true)), expected.toReversed());
        if (at === LATEST) assert.equal(index.count(span(from, to)), expected.length);
      }
      assert.equal(index.size, plain.seenAt(LATEST).length);
    }
  }
});

test('a query on a saved index reads only a few nodes, however many keys there are', () => {
  const storage = new CountingStorage();
  const index = new KeyIndex(storage, null);
  for (let number = 0; number < 50_000; number += 1) index.append(versionOf(`key ${number}`, number, 0));
  for (let revision = 50_000; revision < 60_000; revision += 1) index.append(versionOf('key 5', revision, 0));
  const again = new KeyIndex(storage, saved(index));
  storage.reads = 0;
  assert.equal(again.size, 50_000);
  assert.equal(again.count(span('', 'key 4')), 33_334);
  assert.equal(again.find('key 4711', LATEST)?.modRevision, 4_711);
  assert.equal([...again.within(span('key 4', 'key 50'), LATEST)].length, 11_112);
  assert.ok(storage.reads < 500, `${storage.reads} nodes were read`);
  storage.reads = 0;
  for (const order of [false, true]) positions(again.within(span('key 49999', 'key 50000'), LATEST, order));
  assert.ok(storage.reads < 20, `${storage.reads} nodes were read for one key beside a long history`);
});

/** Returns a saved index of 5,000 keys in about 80 leaves, none of which is cached. */
function reopened(indexCacheNodes: number) {
  const storage = new CountingStorage();
  const keys = Array.from({ length: 5_000 }, (_, number) => `key ${10_000 + number}`);
  const first = new KeyIndex(storage, null);
  for (const key of keys) first.append(versionOf(key, 1, 0));
  return { storage, keys, index: new KeyIndex(storage, saved(first), { ...DEFAULT_STORE_LIMITS, indexCacheNodes }) };
}

test("leaves loaded by single-key reads are cached beyond the cache's node limit, but not without bound", () => {
  const [roomy, small] = [20, 6].map((nodes) => {
    const { storage, keys, index } = reopened(nodes);
    for (const key of keys) index.find(key, 1);
    storage.reads = 0;
    for (const key of keys) assert.equal(index.find(key, 1)?.key, key);
    return storage.reads;
  });
  assert.equal(roomy, 0);
  assert.ok(small >= 80, `${small} nodes were read again`);
});

test('a read sees a write to a leaf that is cached in encoded form', () => {
  const random = new Random(3);
  const { keys, index } = reopened(20);
  for (let revision = 2; revision < 500; revision += 1) {
    const key = random.pick(keys);
    const before = index.find(key, revision - 1)?.modRevision;
    index.append(versionOf(key, revision, 0));
    assert.equal(index.find(key, revision)?.modRevision, revision);
    assert.equal(index.find(key, revision - 1)?.modRevision, before);
  }
});

class CountingStorage extends MemoryStorage {
  reads = 0;

  override get(key: string): Uint8Array | undefined {
    this.reads += 1;
    return super.get(key);
  }
}
