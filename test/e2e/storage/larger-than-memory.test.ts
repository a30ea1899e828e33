/**
 * Tests an embedded store whose file is not in the page cache. The limits are on disk waits and bytes, never on time.
 */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, type TestContext, test } from 'node:test';
import { open, type Store } from '../../../src/exports/coterie.ts';
import { loadGlibc } from '../../../src/runtimes/host/glibc.ts';
import { dropFromPageCache, measureDiskReads, skipWithoutColdReads } from '../../support/cold-reads.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipUnless } from '../../support/tools.ts';

const skip = skipWithoutColdReads() || skipUnless(loadGlibc() !== null, 'needs glibc and the optional package koffi');
const KEYS = 8_000;
const OVERWRITES = 1_000;
const TURN_FAULTS_MAX = 100;

const randomKey = (prefix: string, index: number) => `${prefix}${createHash('md5').update(`${index}`).digest('hex')}`;
const ascendingKey = (prefix: string, index: number) => `${prefix}${String(index).padStart(8, '0')}`;

async function load(store: Store, prefix: string, keyOf: typeof randomKey, count: number, valueBytes: number) {
  const batch = Math.min(100, Math.ceil(300_000 / valueBytes));
  for (let first = 0; first < count; first += batch)
    await store.transact((tx) => {
      for (let index = first; index < first + batch; index += 1) tx.put(keyOf(prefix, index), randomBytes(valueBytes));
    });
}

/**
 * Compacts, and drives the sweep with writes. Each write sweeps two rows, so the sweep finishes however slowly its
 * timer runs.
 */
async function compactAndSweep(store: Store, revision: number, rows: number): Promise<void> {
  await store.compact(revision);
  await load(store, 'new/', ascendingKey, rows / 2, 1);
}

async function assertShortTurns(work: () => Promise<unknown>): Promise<void> {
  const reads = await measureDiskReads(work);
  assert.ok(reads.total.faults > 3 * TURN_FAULTS_MAX, JSON.stringify(reads));
  assert.ok(reads.worstTurn.faults <= TURN_FAULTS_MAX, JSON.stringify(reads));
}

async function countOf(items: AsyncIterable<unknown>, countMax = Number.POSITIVE_INFINITY): Promise<number> {
  let count = 0;
  for await (const _ of items) if (++count === countMax) break;
  return count;
}

describe('a store that is larger than the memory', { skip }, () => {
  const original = temporaryDirectory();
  let revisionBeforeOverwrites = 0;

  before(async () => {
    await using store = await open(original);
    await load(store, 'random/', randomKey, KEYS, 3_000);
    await load(store, 'ascending/', ascendingKey, KEYS, 3_000);
    await load(store, 'small/', randomKey, 5 * KEYS, 200);
    revisionBeforeOverwrites = (await store.put('loaded', '')).revision;
    await load(store, 'random/', (prefix, index) => randomKey(prefix, (index * 2_749) % KEYS), OVERWRITES, 3_000);
  });

  async function openCold(t: TestContext, prepare?: (warm: Store) => Promise<void>): Promise<Store> {
    const directory = join(temporaryDirectory(), 'copy');
    cpSync(original, directory, { recursive: true });
    const warm = await open(directory); // the first start of a copy reads the whole file
    await prepare?.(warm);
    await warm.close();
    dropFromPageCache(directory);
    t.mock.method(process, 'constrainedMemory', () => 1);
    const store = await open(directory);
    t.after(() => store.close());
    return store;
  }

  const getAtRandom = (store: Store, index: number) => store.get(randomKey('random/', (index * 4_093) % KEYS));

  test('a get reads little more from the disk than its value', async (t) => {
    const store = await openCold(t);
    const { total } = await measureDiskReads(async () => {
      for (let index = 0; index < 100; index += 1) await getAtRandom(store, index);
    });
    assert.ok(total.faults >= 50 && total.bytes <= 100 * 32_000, JSON.stringify(total));
  });

  const SEQUENTIAL_READS = {
    'a scan of ascending keys': (store: Store) => countOf(store.range({ prefix: 'ascending/' })),
    "a watch's replay": (store: Store) => countOf(store.watch({ prefix: 'random/' }, { revision: 2 }), KEYS),
    'a backup': (store: Store) => store.backup(new WritableStream()),
  };
  for (const [name, read] of Object.entries(SEQUENTIAL_READS))
    test(`readahead is used for ${name}, and not for a get after it`, async (t) => {
      const store = await openCold(t);
      const { total } = await measureDiskReads(() => read(store));
      // Without readahead, each page of 4 kB is a fault.
      assert.ok(total.bytes > 5e6 && total.bytes / total.faults > 16_000, JSON.stringify(total));
      const after = await measureDiskReads(() => store.get(randomKey('small/', 12_345)));
      assert.ok(after.total.bytes <= 64_000, JSON.stringify(after.total));
    });

  const SCATTERED_READS = {
    'a range of small values': (store: Store) => countOf(store.range({ prefix: 'small/' }, { limit: 1_000 })),
    'a read of many keys': (store: Store) =>
      store.getMany(Array.from({ length: 500 }, (_, index) => randomKey('random/', 13 * index))),
    'a watch with previous values': async (store: Store) => {
      const revision = (await store.put('last', '')).revision - OVERWRITES / 100;
      await countOf(store.watch({ prefix: 'random/' }, { revision, previous: true }), OVERWRITES);
    },
  };
  for (const [name, read] of Object.entries(SCATTERED_READS))
    test(`an uncached store yields to the event loop during ${name}`, async (t) => {
      const store = await openCold(t);
      await assertShortTurns(() => read(store));
    });

  test('an uncached store yields to the event loop during a compaction of overwritten keys', async (t) => {
    const store = await openCold(t, (warm) => compactAndSweep(warm, revisionBeforeOverwrites, 7 * KEYS));
    const { revision } = await store.put('last', '');
    await assertShortTurns(() => compactAndSweep(store, revision, OVERWRITES));
  });
});
