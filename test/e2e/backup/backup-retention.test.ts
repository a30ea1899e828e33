import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtemp, readdir, symlink, utimes, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../../src/exports/coterie.ts';
import { saveBackupAt } from '../../../src/store/backup/file/backup-directory.ts';
import { saveBackup, streamBackup } from '../../../src/store/backup/file/backup-file.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const root = temporaryDirectory();
const newDirectory = () => mkdtemp(join(root, 'backups-'));

/** Backs up a new store at each of the revisions, and returns the names of the files. */
async function backUpAt(revisions, directory, options = {}) {
  await using store = await open(':memory:');
  const names: string[] = [];
  for (const revision of revisions) {
    while ((await store.status()).revision < revision) await store.increment('count');
    names.push(basename((await store.backup(directory, options)).file));
  }
  return names;
}

function warningCodes(t) {
  const codes: string[] = [];
  t.mock.method(process, 'emitWarning', (_message, { code }) => codes.push(code));
  return codes;
}

const withMarkers = (names) => names.flatMap((name) => [name, `${name}.protected`]);
const assertFiles = async (directory, names) => assert.deepEqual((await readdir(directory)).sort(), names.toSorted());

test('a store that started empty does not prune earlier backups, even after passing their revisions', async (t) => {
  const [directory, codes] = [await newDirectory(), warningCodes(t)];
  const good = await backUpAt([4, 5, 5], directory, { keep: 2 });
  assert.deepEqual(codes, []);
  const later = await backUpAt([1, 6, 7, 8], directory, { keep: 2 });
  await assertFiles(directory, [...withMarkers(good.slice(1)), ...later.slice(2)]);
  assert.deepEqual(codes, ['backupsProtected']);
});

test('after repeated empty starts, the backups with the highest revisions stay protected from pruning', async (t) => {
  warningCodes(t);
  const directory = await newDirectory();
  const good = await backUpAt([7, 8, 9], directory);
  for (let start = 0; start < 3; start++) {
    const latest = await backUpAt([1, 2, 3], directory, { keep: 2 });
    await assertFiles(directory, [...withMarkers(good.slice(1)), ...latest.slice(1)]);
  }
});

test('the backup command marks earlier backups as protected and warns, even without --keep', async () => {
  const directory = await newDirectory();
  const good = await backUpAt([5], directory);
  await using empty = await serveMember();
  const { stderr } = await runRecorded(['backup', directory, '--json', '--endpoints', empty.address]);
  assert.match(JSON.parse(stderr).warning, /revision 1, .* revision 5/);
  await assertFiles(directory, [...withMarkers(good), ...(await backUpAt([6], directory, { keep: 1 }))]);
});

test('a slow backup neither protects nor deletes a concurrent backup that finished first', async () => {
  const directory = await newDirectory();
  await using served = await serveMember();
  const { removed, warnings } = await saveBackupAt(
    { path: directory, name: directory, isDirectory: true },
    1,
    async (file) => {
      const slower = await saveBackup(streamBackup(served.member), file);
      await backUpAt([5], directory);
      return slower;
    },
  );
  assert.deepEqual([removed, warnings], [[], []]);
});

test('a dated file that is not a backup is pruned, but an unreadable file is kept', async (t) => {
  const [directory, codes] = [await newDirectory(), warningCodes(t)];
  const unreadable = 'coterie-20200101T000000.000Z.backup';
  await symlink(unreadable, join(directory, unreadable));
  await writeFile(join(directory, 'coterie-20200102T000000.000Z.backup'), 'coterie backup\n');
  await assertFiles(directory, [unreadable, ...(await backUpAt([1], directory, { keep: 1 }))]);
  assert.deepEqual(codes, ['backupsProtected']);
});

test('only dated partial files that have been untouched for a day are pruned', async () => {
  const directory = await newDirectory();
  const ageHours = {
    'coterie-20200101T000000.000Z.backup.0123abcd.part': 25,
    'coterie-20200102T000000.000Z.backup.0123abcd.part': 23,
    'mine.backup.0123abcd.part': 25,
  };
  for (const [name, hours] of Object.entries(ageHours)) {
    const time = new Date(Date.now() - hours * 3_600_000);
    await writeFile(join(directory, name), '');
    await utimes(join(directory, name), time, time);
  }
  await backUpAt([1], directory, { keep: 1 });
  const left = Object.keys(ageHours).map((name) => existsSync(join(directory, name)));
  assert.deepEqual(left, [false, true, true]);
});
