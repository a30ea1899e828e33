// Needs its own process: it changes the page size of every new LMDB file.
import assert from 'node:assert/strict';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../../src/exports/coterie.ts';
import { Random } from '../../../src/kernel/random.ts';
import { currentEnvironment } from '../../../src/runtimes/host/lmdb/compaction.ts';
import { emulatePageSize, readPageSize } from '../../../src/runtimes/host/lmdb/large-pages.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { sample } from '../../support/seeds.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const ROUNDS_MAX = 30;

/**
 * Writes runs of documents and of small flags, and closes the store, which flushes them. Records the acknowledged
 * writes in `acknowledged`.
 */
async function writeRound(store, pageSize: number, acknowledged: Map<string, string>): Promise<void> {
  const random = new Random(acknowledged.size);
  try {
    for (let batch = 0; batch < 80; batch += 1) {
      const value = () => (batch % 2 === 0 ? 'x'.repeat(pageSize / 16 - 70 - random.integer(60)) : '');
      const entries = Array.from({ length: 10 + random.integer(70) }, (_, n) => [`${acknowledged.size + n}`, value()]);
      await store.transact((tx) => entries.map(([key, text]) => tx.put(key, text)));
      for (const [key, text] of entries) acknowledged.set(key, text);
    }
  } finally {
    await store.close();
  }
}

async function assertHolds(directory: string, acknowledged: Map<string, string>): Promise<void> {
  await using store = await open(directory);
  const stored = new Map(await Array.fromAsync(store.range({ prefix: '' }), (kv) => [kv.keyText, kv.valueText]));
  for (const [key, value] of acknowledged) assert.equal(stored.get(key), value, key);
}

for (const pageSize of sample([16_384, 32_768], (_, index) => index === 0)) {
  test(`a store on which 0.6 got stuck with ${pageSize}-byte pages opens with every acknowledged write`, async (t) => {
    const parent = temporaryDirectory(t);
    const [stuck, twin, backup, restored] = ['stuck', 'twin', 'backup', 'restored'].map((name) => join(parent, name));
    emulatePageSize(t, pageSize);
    const release = await unpackRelease('5aeba2db');
    const acknowledged = new Map<string, string>();
    await assert.rejects(async () => {
      for (let round = 0; round < ROUNDS_MAX; round += 1)
        await writeRound(await release.open(stuck), pageSize, acknowledged);
    }, /MDB_PAGE_FULL/);
    await cp(stuck, twin, { recursive: true });

    for (const words of [
      ['backup', backup, '--from', twin],
      ['restore', backup, '--data', restored],
    ]) {
      const { code, stderr } = await runRecorded(words);
      assert.equal(code, 0, stderr);
    }
    await assertHolds(restored, acknowledged);
    assert.equal(await readPageSize(join(restored, 'storage')), 4_096);

    await writeRound(await open(stuck), pageSize, acknowledged);
    await assertHolds(stuck, acknowledged);
    assert.equal(await readPageSize(currentEnvironment(join(stuck, 'storage'))), pageSize);
  });
}
