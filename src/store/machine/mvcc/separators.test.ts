import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../kernel/random.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { ALL_KEYS } from '../../api/shard.ts';
import { DEFAULT_STORE_LIMITS } from '../limits.ts';
import { LATEST } from './index-nodes.ts';
import { KeyIndex } from './key-index.ts';
import { BEGINNING, decodeNode } from './node-rows.ts';

/** Removes keys from a deep tree, and then renews its separators between further changes. */
function renewAfterRemovals(seed: number): { readonly before: number; readonly after: number } {
  const random = new Random(seed);
  const storage = new MemoryStorage();
  const limits = { ...DEFAULT_STORE_LIMITS, indexNodeEntriesMax: 8, indexCacheNodes: random.pick([8, 1_000]) };
  let index = new KeyIndex(storage, null, limits);
  const live = new Map<string, number>();
  let revision = 0;
  const put = (key: string): void => {
    revision += 1;
    live.set(key, revision);
    index.append({ key, modRevision: revision, sub: 0, createRevision: 1, version: 1, lease: 0n, replacedAt: 0 });
  };
  const remove = (key: string): void => {
    for (let oldest = index.oldest(key); oldest !== undefined; oldest = index.oldest(key)) index.removeOldest(oldest);
    live.delete(key);
  };
  const reopen = (): void => {
    let saved = index.save();
    while (saved === null) saved = index.save();
    index = new KeyIndex(storage, saved, limits);
  };
  const someKey = (suffix: string): string => `${1_000 + random.integer(600)}${suffix}`;
  for (let count = 0; count < 900; count += 1) put(someKey(''));
  const [from, to] = [random.pick(['', someKey('')]), random.pick([MAX_KEY, someKey('')])];
  const erased = new Set([...live.keys()].filter((key) => (from <= key && key < to) || random.chance(0.3)));
  for (const key of erased) remove(key);
  const countErased = (): number => {
    reopen();
    const items = [...storage.entries('', MAX_KEY)].flatMap(([, row]) => decodeNode(row).items);
    return items.filter(({ key }) => erased.has(key)).length;
  };
  const before = countErased();

  for (let next = BEGINNING; next !== null; next = index.renewSeparators(next, () => {})) {
    if (random.chance(0.5)) put(someKey('+'));
    if (random.chance(0.3)) remove(someKey(''));
  }
  const after = countErased();

  for (let count = 0; count < 300; count += 1) (random.chance(0.5) ? put : remove)(someKey(random.pick(['', '+'])));
  const expected = [...live.keys()].sort();
  const list = (backward: boolean) => Array.from(index.within(ALL_KEYS, LATEST, backward), ({ key }) => key);
  assert.deepEqual(list(false), expected);
  assert.deepEqual(list(true).reverse(), expected);
  for (const [rank, key] of expected.entries()) {
    assert.equal(index.find(key, LATEST)?.modRevision, live.get(key));
    assert.equal(index.count({ ...ALL_KEYS, to: key }), rank);
  }
  return { before, after };
}

test("renewing the B+ tree's separator keys leaves no deleted key in the index, and changes no result", () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const { before, after } = renewAfterRemovals(seed);
    assert.equal(after, 0, `seed ${seed} had ${before}`);
  }
});
