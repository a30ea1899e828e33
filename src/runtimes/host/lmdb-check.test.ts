import assert from 'node:assert/strict';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Random } from '../../kernel/random.ts';
import { DamagedRowError, MAX_KEY } from '../../kernel/storage.ts';
import { LmdbEngine, StorageOpenError } from './lmdb-engine.ts';
import { temporaryDirectory } from './test-host.fixture.ts';

const ROWS = 300;
const PAGE_BYTES_AT = 48;

/** Makes a database with branch, leaf, overflow and free pages. */
async function database(
  t: TestContext,
): Promise<{ directory: string; file: string; whole: Buffer; pageBytes: number }> {
  const directory = await temporaryDirectory(t);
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

test('a page that is overwritten, misplaced or cut off is reported with the file and the remedy', async (t) => {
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

test('a lock file that LMDB cannot open is an error, not the end of the process', async (t) => {
  const { directory } = await database(t);
  await rm(join(directory, 'lock.mdb'));
  await mkdir(join(directory, 'lock.mdb'));
  assert.throws(() => LmdbEngine.open(directory), {
    code: 'storageOpen',
    message: /lock\.mdb" must be a regular file/,
  });
});
