// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { dropFromPageCache, measureDiskReads, skipWithoutColdReads } from '../../../../test/support/cold-reads.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipUnless } from '../../../../test/support/tools.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { loadGlibc } from '../glibc.ts';
import { LmdbEngine } from './engine.ts';
import type { LmdbStorage } from './storage.ts';

const skip = skipWithoutColdReads() || skipUnless(loadGlibc() !== null, 'needs glibc and the optional package koffi');
const ROWS = 10_000;
const keyOf = (index: number, prefix = 'k') => `${prefix}${String(index).padStart(8, '0')}`;
const indexes = (count: number, step = 1) => Array.from({ length: count }, (_, index) => index * step);

function fill(storage: LmdbStorage, count: number, valueBytes: number, prefix = 'k'): Promise<void> {
  for (const index of indexes(count)) storage.set(keyOf(index, prefix), randomBytes(valueBytes));
  return storage.flush();
}

/** Returns whether the largest mapping of the file is marked for random reads. */
function isReadaheadOff({ file }: LmdbEngine): boolean {
  const mappings = readFileSync('/proc/self/smaps', 'utf8').split(/^(?=[\da-f]+-[\da-f]+ )/m);
  const sizeOf = (text: string) => Number(/^Size: +(\d+)/m.exec(text)?.[1]);
  const [largest] = mappings.filter((text) => text.includes(`${file}\n`)).sort((a, b) => sizeOf(b) - sizeOf(a));
  return /^VmFlags:.* rr /m.test(largest);
}

async function openCold(t: TestContext, write: (storage: LmdbStorage) => Promise<void>) {
  const directory = join(temporaryDirectory(), 'storage');
  const writer = LmdbEngine.open(directory);
  await write(writer.storage('rows'));
  await writer.close();
  dropFromPageCache(directory);
  t.mock.method(process, 'constrainedMemory', () => 1);
  const engine = LmdbEngine.open(directory);
  t.after(() => engine.close());
  return { engine, storage: engine.storage('rows') };
}

const readsOf = async (work: () => unknown) => (await measureDiskReads(async () => work())).total;

describe('readahead', { skip }, () => {
  test('is off only while the file exceeds the memory, also after the file has grown or was replaced', async (t) => {
    const memory = t.mock.method(process, 'constrainedMemory', () => 0).mock;
    const engine = LmdbEngine.open(join(temporaryDirectory(), 'storage'));
    t.after(() => engine.close());
    const storage = engine.storage('rows');
    await fill(storage, 100, 3_000, 'a');
    assert.equal(isReadaheadOff(engine), false);
    memory.mockImplementation(() => 1);
    for (const count of [500, 4_000]) {
      await fill(storage, count, 3_000);
      assert.equal(isReadaheadOff(engine), true);
    }
    const { file } = engine;
    await engine.reclaim();
    assert.notEqual(engine.file, file);
    assert.equal(isReadaheadOff(engine), true);
    memory.mockImplementation(() => 0);
    await fill(storage, 1, 1);
    assert.equal(isReadaheadOff(engine), false);
  });

  const SEQUENTIAL_READS = {
    'a scan': (storage: LmdbStorage) => [...storage.entries('', MAX_KEY)],
    'a descending scan': (storage: LmdbStorage) => [...storage.entries('', MAX_KEY, 'descending')],
    'gets of ascending keys': (storage: LmdbStorage) => indexes(ROWS).map((index) => storage.get(keyOf(index))),
  };
  for (const [name, read] of Object.entries(SEQUENTIAL_READS))
    test(`is on for ${name}, until the synchronous work ends`, async (t) => {
      const { engine, storage } = await openCold(t, (storage) => fill(storage, ROWS, 3_000));
      const reads = await readsOf(() => assert.equal(read(storage).length, ROWS));
      assert.ok(reads.bytes > 30e6 && reads.faults < ROWS / 8, JSON.stringify(reads));
      assert.equal(isReadaheadOff(engine), true);
    });

  test('is off for gets in random order', async (t) => {
    const { storage } = await openCold(t, (storage) => fill(storage, ROWS, 3_000));
    const reads = await readsOf(() => indexes(300, 4_093).map((index) => storage.get(keyOf(index % ROWS))));
    assert.ok(reads.faults > 150 && reads.bytes < 300 * 16_000, JSON.stringify(reads));
  });

  test('is on for gets of large values', async (t) => {
    const { storage } = await openCold(t, (storage) => fill(storage, 40, 2 ** 20));
    const reads = await readsOf(async () => {
      for (const index of indexes(40, 17)) await storage.get(keyOf(index % 40));
    });
    // Without readahead, each value takes 256 faults.
    assert.ok(reads.bytes > 20e6 && reads.faults < 40 * 64, JSON.stringify(reads));
  });

  test('is turned off again for ascending keys that lie far apart in the file', async (t) => {
    const { storage } = await openCold(t, (storage) => fill(storage, 4 * ROWS, 3_000));
    const reads = await readsOf(() => indexes(200, 200).map((index) => storage.get(keyOf(index))));
    // On a device with megabytes of readahead, one read fetches many of these rows, so readahead correctly stays on.
    assert.ok(reads.bytes < 200 * 150_000 || reads.faults < 50, JSON.stringify(reads));
  });
});
