// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { closeSync, mkdirSync, openSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { seedCount } from '../../../../test/support/seeds.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { Random } from '../../../kernel/random.ts';
import { DirectoryGuard } from '../directory/guard.ts';
import { loadLmdb } from '../installation.ts';
import { readSnapshot } from './check.ts';
import { currentEnvironment } from './compaction.ts';
import { copyEnvironment } from './copy.ts';
import { LmdbEngine } from './engine.ts';
import { dataFileOf, openEnvironment, openRawDatabase, storageDatabaseName } from './environment.ts';
import { readPageSize } from './large-pages.fixture.ts';
import { checkTrees } from './tree-check.ts';

const PAGE_SIZES = [4_096, 16_384, 65_536];
/**
 * Maximum value sizes: values that fit in a leaf, one overflow page or several, and values larger than the copy's
 * buffer.
 */
const VALUE_BYTES_MAX = [...Array(30).fill(40), ...Array(8).fill(600), 5_000, 5_000, 40_000];
const HUGE_BYTES = 1_200_000;
const STORAGES = ['one', 'other', '#1', '#2'];

type Model = Map<string, Map<string, Uint8Array>>;

/** Makes random flushes to the environment and to its model, and checks that the two are equal. */
async function writeRandomly(directory: string, model: Model, random: Random, flushes: number): Promise<void> {
  const engine = LmdbEngine.open(directory);
  engine.storage('empty');
  for (let flush = 0; flush < flushes; flush += 1) {
    const name = random.pick(STORAGES);
    const [storage, rows] = [engine.storage(name), model.get(name) ?? new Map()];
    model.set(name, rows);
    const deletedPercent = random.pick([0, 10, 70, 100]);
    for (const key of [...rows.keys()].filter(() => random.integer(100) < deletedPercent)) {
      storage.delete(key);
      rows.delete(key);
    }
    for (let left = random.pick([0, 1, 50, 1_500]); left > 0; left -= 1) {
      const key = String(random.integer(5_000)).padEnd(random.pick([1, 20, 150]), '.');
      const bytes = random.integer(1_500) === 0 ? HUGE_BYTES : random.integer(random.pick(VALUE_BYTES_MAX));
      rows.set(key, new Uint8Array(Buffer.alloc(bytes, `${flush} ${key}`)));
      storage.set(key, rows.get(key));
    }
    await storage.flush();
  }
  for (const [name, rows] of model) assert.deepEqual(new Map(engine.storage(name).entries('', 'z')), rows);
  await engine.close();
}

function assertUndamaged(environment: string): void {
  const file = openSync(dataFileOf(environment), 'r');
  try {
    checkTrees(file, readSnapshot(file), false);
  } finally {
    closeSync(file);
  }
}

function storagesIn(root): string[] {
  const prefix = storageDatabaseName('');
  const names = Array.from(root.getKeys(), String).filter((name) => name.startsWith(prefix));
  return names.map((name) => name.slice(prefix.length));
}

/** Returns the shape of each tree, and a hash of each row. */
async function describe(directory: string): Promise<unknown[]> {
  const root = openEnvironment(directory);
  const trees = storagesIn(root).map((name) => {
    const database = openRawDatabase(root, name);
    const { treeDepth, treeBranchPageCount, treeLeafPageCount, overflowPages, lastPageNumber } = database.getStats();
    const rows = Array.from(database.getRange(), ({ key, value }) => hash('sha1', Buffer.concat([key, value])));
    return { name, treeDepth, treeBranchPageCount, treeLeafPageCount, overflowPages, lastPageNumber, rows };
  });
  await root.close();
  return trees;
}

async function copy(from: string, to: string): Promise<void> {
  const root = openEnvironment(from);
  await copyEnvironment(root, { from, to }, DirectoryGuard.create(from));
  await root.close();
}

for (let seed = 0; seed < seedCount(2, 60); seed += 1) {
  const pageSize = PAGE_SIZES[seed % PAGE_SIZES.length];
  test(`a compacted copy equals LMDB's own, and accepts writes: pages of ${pageSize} bytes, seed ${seed}`, async (t) => {
    const parent = temporaryDirectory(t);
    const [original, ours, theirs] = ['original', 'ours', 'theirs'].map((name) => join(parent, name));
    const [random, model] = [new Random(seed), new Map()];
    await loadLmdb().open({ path: original, noSubdir: false, overlappingSync: false, pageSize }).close();
    await writeRandomly(original, model, random, 10 + random.integer(10));
    // The engine may have compacted the file already.
    const from = currentEnvironment(original);
    await copy(from, ours);
    mkdirSync(theirs);
    const root = openEnvironment(from);
    await root.backup(theirs, true);
    await root.close();

    assert.equal(statSync(dataFileOf(ours)).size, statSync(dataFileOf(theirs)).size);
    assert.deepEqual(await describe(ours), await describe(theirs));
    assert.equal(await readPageSize(ours), pageSize);
    await writeRandomly(ours, model, random, 25);
    assertUndamaged(currentEnvironment(ours));
  });
}

test('a copy of an environment that was never written takes writes', async (t) => {
  const [original, ours] = [temporaryDirectory(t), join(temporaryDirectory(t), 'ours')];
  await copy(original, ours);
  await writeRandomly(ours, new Map(), new Random(1), 3);
  assertUndamaged(ours);
});

test('a copy holds no bytes of deleted rows', async (t) => {
  const engine = LmdbEngine.open(temporaryDirectory(t));
  const storage = engine.storage('kv');
  for (let row = 0; row < 200; row += 1) {
    storage.set(`${row}/kept`, Buffer.alloc(row * 40));
    storage.set(`${row}/deleted`, Buffer.alloc(row * 40, 'secret'));
  }
  await storage.flush();
  for (let row = 0; row < 200; row += 1) storage.delete(`${row}/deleted`);
  await storage.flush();
  await engine.reclaim();
  await engine.close();
  assert.equal(readFileSync(engine.file).includes('secret'), false);
});

test('a copy has no bytes of deleted rows behind a large value', async (t) => {
  const directory = temporaryDirectory(t);
  const [from, to] = [join(directory, 'from'), join(directory, 'to')];
  mkdirSync(from);
  const root = openEnvironment(from);
  const database = openRawDatabase(root, 'one');
  const keys = Array.from({ length: 200 }, (_, number) => Buffer.from(`key ${1_000 + number}`));
  root.transactionSync(() => {
    for (const key of keys) database.putSync(key, Buffer.alloc(200, 'secret'));
    for (const key of keys) database.removeSync(key);
    for (const key of keys.slice(0, 20)) database.putSync(key, Buffer.alloc(2_500, 'x'));
  });
  await copyEnvironment(root, { from, to }, DirectoryGuard.create(directory));
  await root.close();
  assert.ok(readFileSync(dataFileOf(from)).includes('secret'));
  assert.ok(!readFileSync(dataFileOf(to)).includes('secret'));
});
