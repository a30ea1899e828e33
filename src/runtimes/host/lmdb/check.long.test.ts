import assert from 'node:assert/strict';
import fs from 'node:fs';
import { mkdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { Random } from '../../../kernel/random.ts';
import { DamagedRowError, MAX_KEY } from '../../../kernel/storage/storage.ts';
import { LmdbEngine, StorageOpenError } from './engine.ts';

const ROWS = 300;
const PAGE_FLAGS_AT = 18;
const PAGE_BYTES_AT = 48;

/** Makes a database with branch, leaf, overflow and free pages. */
async function database(
  t: TestContext,
): Promise<{ directory: string; file: string; whole: Buffer; pageBytes: number }> {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  for (const step of [1, 40]) {
    for (let row = 0; row < ROWS; row += step) {
      engine.storage('kv').set(`row ${row}`, new Uint8Array(row % 100 === 0 ? 20_000 : 100).fill(1));
    }
    await engine.storage('kv').flush();
  }
  await engine.close();
  const whole = await readFile(engine.file);
  return { directory, file: engine.file, whole, pageBytes: whole.readUInt32LE(PAGE_BYTES_AT) };
}

/** Returns true if the damage was reported, and false if every row is still there. Anything else fails. */
async function isReported(directory: string, file: string, damaged: Buffer, what: string): Promise<boolean> {
  await writeFile(file, damaged);
  let engine: LmdbEngine | undefined;
  try {
    engine = LmdbEngine.open(directory);
    assert.equal([...engine.storage('kv').entries('', MAX_KEY)].length, ROWS, what);
    for (let row = 0; row < ROWS; row += 1) assert.ok(engine.storage('kv').get(`row ${row}`), what);
    return false;
  } catch (error) {
    if (!(error instanceof StorageOpenError || error instanceof DamagedRowError)) throw error;
    assert.ok(error.message.includes(`"${file}"`), error.message);
    assert.match(error.message, /from a backup/);
    return true;
  } finally {
    await engine?.close();
  }
}

test('an overwritten, misplaced or truncated page is reported with the file and the remedy', async (t) => {
  const { directory, file, whole, pageBytes } = await database(t);
  let reported = 0;
  for (let at = pageBytes; at < whole.length; at += pageBytes) {
    const damages = {
      zeroed: Buffer.from(whole).fill(0, at, at + pageBytes),
      'overwritten behind its number': Buffer.from(whole).fill(0xf7, at + 20, at + pageBytes),
      misplaced: Buffer.from(whole).fill(whole.subarray(-pageBytes), at, at + pageBytes),
      'cut off': whole.subarray(0, at),
    };
    for (const [how, damaged] of Object.entries(damages)) {
      if (await isReported(directory, file, damaged, `byte ${at}: ${how}`)) reported += 1;
    }
  }
  assert.ok(reported > whole.length / pageBytes, `${reported} reported`);
});

test('a flipped bit in the header or the offsets of a page is reported or harmless', async (t) => {
  const { directory, file, whole, pageBytes } = await database(t);
  const random = new Random('flips');
  let reported = 0;
  for (let flip = 0; flip < 200; flip += 1) {
    const at = (2 + random.integer(whole.length / pageBytes - 2)) * pageBytes + random.integer(48);
    const damaged = Buffer.from(whole);
    damaged.writeUInt8(whole.readUInt8(at) ^ (1 << random.integer(8)), at);
    if (await isReported(directory, file, damaged, `byte ${at}`)) reported += 1;
  }
  assert.ok(reported > 20, `${reported} reported`);
});

test('a lock file that LMDB cannot open causes an error, not a crash', async (t) => {
  const { directory } = await database(t);
  await rm(join(directory, 'lock.mdb'));
  await mkdir(join(directory, 'lock.mdb'));
  assert.throws(() => LmdbEngine.open(directory), {
    code: 'storageOpen',
    message: /lock\.mdb" must be a regular file/,
  });
});

/** Opens and closes a database, and returns true if pages after the meta pages were read to check it. */
async function areTreesChecked(t: TestContext, directory: string): Promise<boolean> {
  const reads = t.mock.method(fs, 'readSync');
  syncBuiltinESMExports();
  const engine = LmdbEngine.open(directory);
  reads.mock.restore();
  syncBuiltinESMExports();
  await engine.close();
  return reads.mock.calls.some((call) => Number(call.arguments.at(4)) > 0);
}

test('the trees are not checked after a clean close, also of a compacted file', async (t) => {
  const { directory } = await database(t);
  assert.equal(await areTreesChecked(t, directory), false);
  const engine = LmdbEngine.open(directory);
  await engine.reclaim();
  await engine.close();
  assert.equal(await areTreesChecked(t, directory), false);
});

test('the B-trees are checked after an unclean exit, or if the clean-close stamp is unusable', async (t) => {
  const { directory } = await database(t);
  const stamp = join(directory, 'clean-close');
  const engine = LmdbEngine.open(directory);
  assert.equal(fs.existsSync(stamp), false, 'a crash leaves no stamp');
  await engine.close();
  for (const spoil of [() => rm(stamp), () => writeFile(stamp, ''), () => utimes(stamp, 1, 1)]) {
    await spoil();
    assert.equal(await areTreesChecked(t, directory), true, String(spoil));
    assert.equal(await areTreesChecked(t, directory), false, String(spoil));
  }
});

test('damage after a clean close is reported at every start, though size and modification time are kept', async (t) => {
  const { directory, file, whole, pageBytes } = await database(t);
  const { atime, mtime } = await stat(file);
  await writeFile(file, whole.fill(0, 2 * pageBytes));
  await utimes(file, atime, mtime);
  for (let start = 0; start < 2; start += 1) assert.throws(() => LmdbEngine.open(directory), { code: 'storageOpen' });
});

test('damage that LMDB finds in an open file is reported with the file and the remedy', async (t) => {
  const { directory, file, whole, pageBytes } = await database(t);
  const engine = LmdbEngine.open(directory);
  const storage = engine.storage('kv');
  for (let at = 2 * pageBytes; at < whole.length; at += pageBytes) {
    if (whole.subarray(at, at + pageBytes).includes('row ')) whole.writeUInt16LE(0, at + PAGE_FLAGS_AT);
  }
  await writeFile(file, whole, { flag: 'r+' });
  const isExplained = ({ message }: Error) =>
    message.startsWith(`"${file}" is damaged: MDB_`) && /backup/.test(message);
  try {
    assert.throws(() => storage.get('row 7'), isExplained);
    assert.throws(() => [...storage.entries('', MAX_KEY)], isExplained);
    storage.set('row 7', Uint8Array.of(1));
    await assert.rejects(storage.flush(), isExplained);
  } finally {
    await engine.close();
  }
  assert.throws(() => LmdbEngine.open(directory), { code: 'storageOpen' }, 'a failed write leaves no stamp');
});
