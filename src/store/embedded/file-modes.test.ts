import assert from 'node:assert/strict';
import fs, { chmodSync, readdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../test/support/tools.ts';
import { open } from '../../exports/coterie.ts';
import { collectWarnings } from '../client/kv/warnings.fixture.ts';

const modeOf = (...path) => statSync(join(...path)).mode & 0o7777;
const namesIn = (directory) => readdirSync(directory, { recursive: true }).filter((name) => !name.endsWith('.sock'));
const openTo = (bits, directory) => namesIn(directory).filter((name) => modeOf(directory, name) & bits);

function directoryWithMode(t, mode) {
  const directory = temporaryDirectory(t);
  chmodSync(directory, mode);
  return directory;
}

async function storeWithModes(t, folderMode, fileMode) {
  const directory = directoryWithMode(t, folderMode);
  const store = await open(directory);
  await store.put('secret', 'kept');
  await store.close();
  for (const path of namesIn(directory).map((name) => join(directory, name)))
    chmodSync(path, statSync(path).isDirectory() ? folderMode : fileMode);
  return directory;
}

test('a new store in a world-readable directory is private to its user', {
  skip: skipWithoutPosix(),
}, async (t) => {
  const directory = directoryWithMode(t, 0o755);
  const store = await open(directory);
  await store.put('secret', 'kept');
  const whileOpen = openTo(0o077, directory);
  await store.close();
  assert.deepEqual([whileOpen, openTo(0o077, directory), modeOf(directory)], [[], [], 0o755]);
});

test("an existing store's files are made private, but not the user's directory, files or symlink targets", {
  skip: skipWithoutPosix(),
}, async (t) => {
  const directory = await storeWithModes(t, 0o755, 0o644);
  writeFileSync(join(directory, 'notes'), '');
  chmodSync(join(directory, 'notes'), 0o644);
  symlinkSync('../notes', join(directory, 'storage/link'));
  await (await open(directory)).close();
  assert.deepEqual([openTo(0o077, directory).toSorted(), modeOf(directory)], [['notes', 'storage/link'], 0o755]);
});

test('a volume with an fsGroup stays open to that group', { skip: skipWithoutPosix() }, async (t) => {
  const directory = await storeWithModes(t, 0o2775, 0o664);
  await (await open(directory)).close();
  assert.deepEqual(openTo(0o007, directory), []);
  assert.deepEqual([modeOf(directory, 'storage'), modeOf(directory, 'storage/data.mdb')], [0o2770, 0o660]);
});

test('a store whose modes cannot be changed warns once, and starts', { skip: skipWithoutPosix() }, async (t) => {
  const directory = await storeWithModes(t, 0o755, 0o644);
  const warnings = collectWarnings(t);
  const { mock } = t.mock.method(fs, 'chmodSync', () => assert.fail('operation not permitted'));
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  await using store = await open(directory);
  assert.equal((await store.get('secret'))?.valueText, 'kept');
  assert.equal(warnings.length, 1);
  assert.match(warnings[0].message, /other users.*not permitted.*chmod/);
});
