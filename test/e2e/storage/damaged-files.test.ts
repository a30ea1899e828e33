import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { open } from '../../../src/exports/coterie.ts';
import { nameBoot } from '../../../src/runtimes/host/boot.ts';
import { LmdbEngine } from '../../../src/runtimes/host/lmdb/engine.ts';
import { lastFlushStamp, writeStamp } from '../../../src/runtimes/host/lmdb/stamp.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const WRITE_AND_DIE = `
  const store = await (await import(process.argv[1])).open(process.argv[2]);
  for (let count = 0; count < 100; count += 1) await store.put('key', 'earlier');
  await store.put('key', 'the last write');
  process.kill(process.pid, 'SIGKILL');`;

async function writeAndDie(directory: string): Promise<void> {
  const client = import.meta.resolve('../../../src/exports/coterie.ts');
  await once(spawn(process.execPath, ['--input-type=module', '-e', WRITE_AND_DIE, client, directory]), 'exit');
}

/** Kills a store right after an acknowledgement, and damages the record of that write. */
async function damageLastWrite(t: TestContext, { losesMark }: { losesMark: boolean }): Promise<[string, string]> {
  const directory = temporaryDirectory(t);
  await writeAndDie(directory);
  const file = join(directory, 'wal', '0000000001.wal');
  const segment = await readFile(file);
  const at = segment.lastIndexOf('the last write');
  segment.write('X', at);
  if (losesMark) segment.fill(0, at + 1);
  await writeFile(file, segment);
  return [directory, file];
}

test('a store whose last acknowledged record was damaged after a kill does not open', async (t) => {
  const [directory, file] = await damageLastWrite(t, { losesMark: false });
  await assert.rejects(open(directory), { code: 'walCorrupt', message: new RegExp(file) });
});

test('a database file that was emptied or deleted is reported with its path and the remedy', async (t) => {
  const directory = temporaryDirectory(t);
  const store = await open(directory);
  await store.put('key', 'value');
  await store.close();
  for (const damage of [truncate, rm]) {
    await damage(join(directory, 'storage', 'data.mdb'));
    await assert.rejects(open(directory), { code: 'storageOpen', message: /data\.mdb" is .*'coterie restore FILE'/ });
  }
});

test('a store that exits without a close is checked at every second start, which repairs a key', async (t) => {
  const directory = temporaryDirectory(t);
  const [storage, file] = [join(directory, 'storage'), join(directory, 'storage', 'data.mdb')];
  await (await open(directory)).close();
  const engine = LmdbEngine.open(storage);
  for (const key of ['row-15', 'row-35']) engine.storage('unused').set(key, Uint8Array.of(1));
  await engine.storage('unused').flush();
  await engine.close();
  await writeAndDie(directory);
  await writeFile(file, (await readFile(file, 'latin1')).replaceAll('row-35', 'row-05'), 'latin1');
  writeStamp(storage, lastFlushStamp(nameBoot()), file); // a failing disk changes no timestamp

  const isRepaired = [];
  for (let run = 0; run < 2; run += 1) {
    await writeAndDie(directory);
    isRepaired.push((await readFile(file)).includes('row-35'));
  }
  assert.deepEqual(isRepaired, [false, true]);
  await using store = await open(directory);
  assert.equal((await store.get('key')).version, 303);
});

test('open warns about a damaged last record that could be a torn write', async (t) => {
  const [directory, file] = await damageLastWrite(t, { losesMark: true });
  const warnings: string[] = [];
  process.on('warning', ({ message }) => warnings.push(message));
  await (await open(directory)).close();
  assert.equal(warnings.filter((message) => message.includes(file) && message.includes('may be lost')).length, 1);
});
