// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { sample, seedCount } from '../../../../test/support/seeds.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { Random } from '../../../kernel/random.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { loadLmdb } from '../installation.ts';
import { LmdbEngine } from './engine.ts';
import { emulatePageSize, readPageSize } from './large-pages.fixture.ts';
import { STORAGE_KEY_BYTES_MAX } from './storage.ts';

const SEEDS = seedCount(1, 25);
const FLUSHES = 6;
const RUNS_PER_FLUSH = 40;

test('a new file has pages of 4 kB, also on a system with larger ones', async (t) => {
  const directory = temporaryDirectory(t);
  emulatePageSize(t, 16_384);
  await LmdbEngine.open(directory).close();
  assert.equal(await readPageSize(directory), 4_096);
});

const between = (random: Random, min: number, max: number) => min + random.integer(Math.floor(max) - min + 1);

/** Generators of the key and value lengths for a run of rows, which is placed between runs of tiny rows. */
const SHAPES = {
  'values around a sixteenth of a page': (random, page) => [4, between(random, 150, page / 15)],
  'values of any size': (random, page) => [between(random, 4, 100), between(random, 0, page >> between(random, 0, 8))],
  'long keys': (random) => [between(random, 150, STORAGE_KEY_BYTES_MAX), between(random, 0, 50)],
  'long keys with values in overflow pages': (random, page) => [between(random, 150, page / 17), page / 2],
};

/** Writes, overwrites and deletes runs of similar rows, and compares the storage with a map. */
async function fuzz(directory: string, random: Random, drawShape: () => number[]): Promise<void> {
  const engine = LmdbEngine.open(directory);
  try {
    const storage = engine.storage('kv');
    const expected = new Map<string, number>();
    for (let flush = 0; flush < FLUSHES; flush += 1) {
      const deleted = [...expected.keys()].sort().splice(between(random, 0, expected.size), between(random, 0, 400));
      for (const key of deleted) {
        storage.delete(key);
        expected.delete(key);
      }
      for (let run = 0; run < RUNS_PER_FLUSH; run += 1) {
        const isTiny = random.chance(0.5);
        const [keyBytes, valueBytes] = isTiny ? [4, 0] : drawShape();
        const place = between(random, 0, 255);
        const rows = isTiny && random.chance(0.02) ? 2_500 : between(random, 8, 48);
        for (let row = 0; row < rows; row += 1) {
          const key = String.fromCharCode(place, row >> 8, row & 0xff).padEnd(keyBytes, 'k');
          storage.set(key, new Uint8Array(valueBytes));
          expected.set(key, valueBytes);
        }
      }
      await storage.flush();
    }
    // The read verifies each row's checksum, which a placeholder lacks.
    assert.deepEqual(new Map(Array.from(storage.entries('', MAX_KEY), ([key, { length }]) => [key, length])), expected);
  } finally {
    await engine.close();
  }
}

for (const pageSize of sample([4_096, 8_192, 16_384, 32_768], (size) => size >= 16_384)) {
  for (const [name, shape] of Object.entries(SHAPES)) {
    test(`an existing file with pages of ${pageSize} bytes stores ${name}`, async (t) => {
      const parent = temporaryDirectory(t);
      for (let seed = 1; seed <= SEEDS; seed += 1) {
        const path = join(parent, String(seed));
        await loadLmdb().open({ path, pageSize, overlappingSync: false }).close();
        const random = new Random(seed);
        await assert.doesNotReject(
          fuzz(path, random, () => shape(random, pageSize)),
          `seed ${seed}`,
        );
        await rm(path, { recursive: true });
      }
    });
  }
}
