// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { nameBoot } from '../boot.ts';
import { LmdbEngine } from './engine.ts';
import { CLEAN_CLOSE, lastFlushStamp, removeStamp, type Stamp, writeStamp } from './stamp.ts';

const VALUE = Uint8Array.of(1);
const LAST_FLUSH = lastFlushStamp(nameBoot());

const stampsIn = (directory: string) =>
  ['clean-close', 'last-flush'].filter((name) => existsSync(join(directory, name)));

/** Closes the engine, and puts its stamps back as a kill at this moment would have left them. */
async function kill(engine: LmdbEngine, directory: string): Promise<void> {
  const path = join(directory, 'last-flush');
  const stamp = existsSync(path) ? readFileSync(path) : null;
  await engine.close();
  removeStamp(directory, CLEAN_CLOSE);
  if (stamp === null) rmSync(path, { force: true });
  else writeFileSync(path, stamp);
}

async function flush(engine: LmdbEngine, ...keys: string[]): Promise<void> {
  for (const key of keys) engine.storage('kv').set(key, VALUE);
  await engine.storage('kv').flush();
}

async function killedAfterFlush(t: TestContext): Promise<{ directory: string; file: string }> {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  await flush(engine, 'row-15', 'row-25', 'row-35', 'row-45');
  engine.storage('other');
  await flush(engine, 'row-55');
  await kill(engine, directory);
  return { directory, file: engine.file };
}

/** Puts a key out of order. */
function damage(file: string): void {
  writeFileSync(file, readFileSync(file, 'latin1').replaceAll('row-35', 'row-05'), { encoding: 'latin1', flag: 'r+' });
}

/** Returns whether the startup check has run, since only that check repairs the damage. */
const isRepaired = (file: string): boolean => readFileSync(file).includes('row-35');

/** Damages the file as a failing disk does, which changes no timestamp. */
function damageSilently(directory: string, file: string, stamp: Stamp): void {
  damage(file);
  assert.ok(writeStamp(directory, stamp, file));
}

/**
 * Opens the engine, and reports whether it skipped the check after an unclean exit: exactly then it writes no stamp.
 */
function openAfterKill(directory: string): { engine: LmdbEngine; hasSkippedCheck: boolean } {
  const engine = LmdbEngine.open(directory);
  return { engine, hasSkippedCheck: stampsIn(directory).length === 0 };
}

test('the first start after a kill skips the integrity check, but a second in a row runs it, despite flushes', async (t) => {
  const { directory, file } = await killedAfterFlush(t);
  damageSilently(directory, file, LAST_FLUSH);
  const first = LmdbEngine.open(directory);
  first.storage('other').set('later', VALUE);
  await first.storage('other').flush();
  await kill(first, directory);
  assert.equal(isRepaired(file), false);
  await LmdbEngine.open(directory).close();
  assert.equal(isRepaired(file), true);
});

test('a start that skipped the integrity check writes no stamp before a clean close, even after a compaction', async (t) => {
  const { directory } = await killedAfterFlush(t);
  const engine = LmdbEngine.open(directory);
  await flush(engine, 'later');
  await engine.reclaim();
  assert.deepEqual(stampsIn(directory), []);
  await engine.close();
  assert.deepEqual(stampsIn(directory), ['clean-close']);
});

for (const [work, run] of Object.entries({
  nothing: async (engine) => engine.storage('kv'),
  'a flush': (engine) => flush(engine, 'later'),
  'a compaction': (engine) => engine.reclaim(),
} satisfies Record<string, (engine: LmdbEngine) => Promise<unknown>>)) {
  test(`repeatedly killed starts that do ${work} alternate between running and skipping the integrity check`, async (t) => {
    const { directory } = await killedAfterFlush(t);
    await LmdbEngine.open(directory).close();
    const skips = [];
    for (let start = 0; start < 4; start += 1) {
      const { engine, hasSkippedCheck } = openAfterKill(directory);
      skips.push(hasSkippedCheck);
      await run(engine);
      await kill(engine, directory);
    }
    assert.deepEqual(skips, [false, true, false, true]);
  });
}

for (const [when, stamp] of Object.entries({
  'it was modified': null,
  'the machine has restarted': lastFlushStamp('an earlier one'),
  '0.8 wrote the stamp, which names no boot': { name: 'last-flush', suffix: '' } as const,
})) {
  test(`after a kill, the file is checked and repaired before it is opened if ${when}`, async (t) => {
    const { directory, file } = await killedAfterFlush(t);
    if (stamp === null) damage(file);
    else damageSilently(directory, file, stamp);
    const engine = LmdbEngine.open(directory);
    assert.deepEqual(engine.storage('kv').get('row-35'), VALUE);
    await engine.close();
  });
}

test('damage found by a read or a compaction deletes the integrity stamp at once', async (t) => {
  const { directory, file } = await killedAfterFlush(t);
  await LmdbEngine.open(directory).close();
  for (const find of [
    async (engine: LmdbEngine) => engine.storage('kv').get('row-35'),
    (engine: LmdbEngine) => engine.reclaim(),
  ]) {
    const engine = LmdbEngine.open(directory);
    assert.equal(existsSync(join(directory, 'last-flush')), true);
    damage(file);
    await assert.rejects(find(engine), /is damaged/);
    assert.equal(existsSync(join(directory, 'last-flush')), false);
    await engine.close();
    assert.equal(existsSync(join(directory, 'clean-close')), false);
  }
});

test('flushes are refused after a compaction has found damage', async (t) => {
  const { directory, file } = await killedAfterFlush(t);
  const engine = LmdbEngine.open(directory);
  t.after(() => engine.close());
  const storage = engine.storage('kv');
  damage(file);
  const damaged = readFileSync(file);
  await assert.rejects(engine.reclaim(), /is damaged/);
  storage.set('row-36', VALUE);
  await assert.rejects(storage.flush(), /is damaged/);
  assert.ok(readFileSync(file).equals(damaged));
});
