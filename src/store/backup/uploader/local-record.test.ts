import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../../test/support/tools.ts';
import { runRecorded } from '../../../cli/recorded-terminal.fixture.ts';
import { open } from '../../../exports/coterie.ts';

const RECORD = 'coterie-backup-state.json';
/** File name of the local backup record in release 0.9. Users may have their own files with this name. */
const USERS_FILE = 'backup.json';
const TEMPORARY_SUFFIX = '.0b9f6a52-6f0c-4c5e-9a43-1d2e3f4a5b6c';
const newPath = pathsIn(temporaryDirectory());

function directoryWith(t: TestContext, files: Record<string, string>): string {
  t.mock.method(process, 'emitWarning', () => {}); // the destination is on the same disk
  const directory = newPath();
  mkdirSync(directory);
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(directory, name), text);
    chmodSync(join(directory, name), 0o644);
  }
  return directory;
}

function describeFile(directory: string, name: string) {
  const { mode, ino, mtimeMs } = statSync(join(directory, name));
  return { text: readFileSync(join(directory, name), 'utf8'), mode, ino, mtimeMs };
}

async function putAndClose(directory: string, options = {}): Promise<void> {
  await using store = await open(directory, options);
  await store.put('key', 'value');
}

for (const shared of [false, true]) {
  test(`the backup of ${shared ? 'a shared' : 'an embedded'} store leaves a user's backup.json as it is`, async (t) => {
    const files = { [USERS_FILE]: '{ "users": ["ann"] }\n', [USERS_FILE + TEMPORARY_SUFFIX]: '{ "users": [' };
    const directory = directoryWith(t, files);
    const describeAll = () => Object.keys(files).map((name) => describeFile(directory, name));
    const before = describeAll();
    await putAndClose(directory, { shared, backup: { to: newPath() } });
    assert.deepEqual(describeAll(), before);
    assert.equal(JSON.parse(describeFile(directory, RECORD).text).revision, 2);
  });
}

test('a backup.json left in the data directory by version 0.9 is neither used nor changed', async (t) => {
  const [directory, to] = [directoryWith(t, {}), newPath()];
  await putAndClose(directory, { backup: { to } });
  const record = JSON.parse(describeFile(directory, RECORD).text);
  const upgraded = directoryWith(t, { [USERS_FILE]: JSON.stringify({ ...record, behindSinceMs: 1 }) });
  const before = describeFile(upgraded, USERS_FILE);
  // An owner process without the `backup` option resets a record that names a destination.
  await putAndClose(upgraded, { shared: true });
  assert.deepEqual(describeFile(upgraded, USERS_FILE), before);
  assert.ok(!readdirSync(upgraded).includes(RECORD));
});

test('start-up makes the record unreadable to other users, and removes its temporary file', {
  skip: skipWithoutPosix(),
}, async (t) => {
  const directory = directoryWith(t, { [RECORD]: '', [RECORD + TEMPORARY_SUFFIX]: '' });
  await putAndClose(directory);
  assert.equal(describeFile(directory, RECORD).mode & 0o007, 0);
  assert.ok(!readdirSync(directory).includes(RECORD + TEMPORARY_SUFFIX));
});

test('a restore refuses a directory with a backup.json, as it does with any other file', async (t) => {
  const [directory, file] = [directoryWith(t, { [USERS_FILE]: '{}' }), newPath()];
  await using store = await open(':memory:');
  await store.backup(file);
  const { code, stderr } = await runRecorded(['restore', file, '--data', directory]);
  assert.notEqual(code, 0);
  assert.match(stderr, /is not empty \(backup\.json\)/);
  assert.deepEqual(readdirSync(directory), [USERS_FILE]);
});
