// Needs its own process: a test speeds up `performance.now`.
import assert from 'node:assert/strict';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { DAY_MS, HOUR_MS } from '../../../kernel/duration.ts';
import { DirectoryDestination } from '../../../store/backup/destinations/directory.ts';
import { ChainWriter, START_MS } from '../../../store/backup/restore/continuous/chain.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const CAUSES = /large uploads are refused, as behind nginx.* without close\(\)/;
const CHECKS = [['--check'], ['--check', '--since', '25h']];

async function newChain(t) {
  const path = join(temporaryDirectory(t), 'backup');
  const writer = await ChainWriter.start(new DirectoryDestination({ path, name: path }));
  const restore = (...words) => runRecorded(['restore', path, ...words]);
  return { path, writer, folder: writer.chain.folder, restore };
}

/** Each day has a full backup with its segment, and then four more segments. */
async function threeDays(t) {
  const chain = await newChain(t);
  const backups = [];
  for (let day = 0; day < 3; day += 1) {
    backups.push((await chain.writer.backUp()).backup);
    for (let quarter = 0; quarter < 4; quarter += 1) {
      chain.writer.nowMs += DAY_MS / 4 - 1_000;
      await chain.writer.upload();
    }
  }
  t.mock.method(Date, 'now', () => START_MS + 3 * DAY_MS);
  return { ...chain, backups };
}

test('--check --since reports what it read and skipped, and never calls the backup intact', async (t) => {
  const { path, restore } = await threeDays(t);
  const { code, stdout } = await restore('--check', '--since', '25h');
  const summary = `
Read: 1 full backup and 6 segments, for the time since 2026-03-03T13:00:00.000Z and for the latest moment, and every start and manifest
Only listed, which finds missing objects but no damage: 2 full backups and 9 segments
No problem found in what was checked of ${path}
`;
  assert.deepEqual([code, stdout.slice(-summary.length)], [0, summary]);
  const json = (await restore('--check', '--since', '2026-03-03T14:00+01:00', '--json')).stdout;
  assert.partialDeepStrictEqual(JSON.parse(json), {
    since: '2026-03-03T13:00:00.000Z',
    checked: { fullBackupsRead: 1, fullBackupsListed: 2, segmentsRead: 6, segmentsListed: 9 },
    hasPassed: true,
  });
  assert.doesNotMatch(stdout.replace(path, '') + json.replace(path, ''), /intact/i);
  const whole = JSON.parse((await restore('--check', '--json')).stdout);
  assert.deepEqual(Object.keys(whole), ['destination', 'chains', 'problems', 'hasPassed']);
  assert.equal((await restore('--check', '--since', '25')).code, 2);
});

test('--check --since finds recent damage, damage that affects the latest restore point, and missing objects', async (t) => {
  const check = async (since, harm, pathOf) => {
    const { path, folder, backups, restore } = await threeDays(t);
    await harm(join(path, pathOf(folder, backups)));
    return (await restore('--check', '--since', since)).code;
  };
  const corrupt = (file) => writeFile(file, 'x');
  const part = (day) => (folder, backups) => folder.partPath(backups[day], 1);
  const segment = (number) => (folder) => folder.segmentPath(number);
  for (const object of [part(2), segment(11)]) assert.equal(await check('1s', corrupt, object), 1);
  for (const object of [part(1), segment(7)]) {
    assert.equal(await check('49h', corrupt, object), 1);
    assert.equal(await check('1s', corrupt, object), 0);
    assert.equal(await check('1s', rm, object), 1);
  }
});

test('full and partial checks fail once the newest full backup trails the latest restore point by three days', async (t) => {
  const { writer, restore } = await newChain(t);
  await writer.follow({ a: '' });
  for (const flags of CHECKS) assert.match((await restore(...flags)).stderr, CAUSES);
  await writer.backUp();
  writer.nowMs += 3 * DAY_MS - 1;
  await writer.upload();
  t.mock.method(Date, 'now', () => writer.nowMs + 30 * DAY_MS);
  for (const flags of CHECKS) assert.equal((await restore(...flags)).code, 0);

  writer.nowMs += 1;
  await writer.upload();
  for (const flags of CHECKS) {
    const { code, stdout, stderr } = await restore(...flags, '--json');
    assert.deepEqual([code, JSON.parse(stdout).hasPassed], [1, false]);
    assert.match(stderr, /is 3 days older than the latest moment/);
    assert.match(stderr, CAUSES);
    assert.doesNotMatch((await restore(...flags)).stdout, /is intact|No problem/);
  }
  assert.equal((await restore('--max-age', '31d')).code, 0);
});

/** Returns the exit codes of `--check`, `--check --since` and `--max-age`. */
async function codesOf(restore) {
  const codes = [];
  for (const flags of [...CHECKS, ['--max-age', '99d']]) codes.push((await restore(...flags)).code);
  return codes;
}

for (const recordsUsers of [true, false]) {
  test(`checks tolerate an unfinished full backup for a day after the first attempt (auth records: ${recordsUsers})`, async (t) => {
    const { path, writer, folder, restore } = await newChain(t);
    const beginBackup = async () => await rm(join(path, folder.manifestPath((await writer.backUp()).backup)));
    t.mock.method(Date, 'now', () => writer.nowMs);
    writer.recordsUsers = recordsUsers;
    await writer.backUp();
    writer.nowMs += 30 * DAY_MS;
    await beginBackup();
    writer.nowMs += DAY_MS - 1;
    await beginBackup();
    assert.deepEqual(await codesOf(restore), [0, 0, 0]);
    assert.match((await restore('--check')).stderr, /is due, and may still be running: the newest full backup/);
    writer.nowMs += 1;
    assert.deepEqual(await codesOf(restore), [1, 1, 0]);
  });
}

test('checks fail if no full backup has finished or is running an hour after an auth change', async (t) => {
  const { path, writer, folder, restore } = await newChain(t);
  t.mock.method(Date, 'now', () => writer.nowMs);
  await writer.backUp();
  await writer.recordUsers('2');
  await writer.upload();
  writer.nowMs += HOUR_MS - 1;
  assert.deepEqual(await codesOf(restore), [0, 0, 0]);
  for (const flags of [['--check'], ['--check', '--json'], ['--max-age', '2h']]) {
    const { stdout, stderr } = await restore(...flags);
    assert.match(stderr, /may still be running: the users or roles changed after/);
    assert.doesNotMatch(stdout, /intact/);
  }
  writer.nowMs += 1;
  assert.deepEqual(await codesOf(restore), [1, 1, 1]);
  assert.match((await restore('--check')).stderr, /the latest moment needs --accept-older-users/);

  await rm(join(path, folder.manifestPath((await writer.backUp({ authVersion: '2' })).backup)));
  assert.deepEqual(await codesOf(restore), [0, 0, 0]);
  await writer.backUp({ authVersion: '2' });
  assert.doesNotMatch((await restore('--check')).stderr, /is due/);
});

test('an unreadable file is reported with its error, without advice to move or delete it', async (t) => {
  const { path, folder, backups, restore } = await threeDays(t);
  const realNow = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => 1_000 * realNow());
  for (const object of [folder.manifestPath(backups[0]), folder.startPath]) {
    // Replace the file with a folder: unlike missing permissions, that makes the read fail for root too.
    await rm(join(path, object));
    await mkdir(join(path, object));
    const listed = await restore('--list');
    assert.match(listed.stdout, new RegExp(`Problem: cannot read ${object} .*Other objects can be read`));
    const checked = await restore('--check');
    assert.match(checked.stderr, /Leave an unreadable object where it is/);
    assert.doesNotMatch(checked.stderr, /move|delete/);
    assert.deepEqual([listed.code, checked.code], [0, 1]);
  }
});
