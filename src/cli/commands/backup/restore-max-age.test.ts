import assert from 'node:assert/strict';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { DirectoryDestination } from '../../../store/backup/destinations/directory.ts';
import { ChainWriter, START_MS } from '../../../store/backup/restore/continuous/chain.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

async function backedUp(t) {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'backup');
  await (await ChainWriter.start(new DirectoryDestination({ path, name: path }))).backUp();
  return { directory, path };
}

test('--max-age passes up to its limit, and fails if the latest restore point is older or in the future', async (t) => {
  const { path } = await backedUp(t);
  const now = t.mock.method(Date, 'now');
  const check = (ageMs, ...more) => {
    now.mock.mockImplementation(() => START_MS + ageMs);
    return runRecorded(['restore', path, '--max-age', '5m', ...more]);
  };
  const stdout = `the latest moment in ${path} is 5 min old: 2026-03-01T14:00:00.000Z (revision 1)\n`;
  assert.deepEqual(await check(300_000), { code: 0, stdout, stderr: '' });
  assert.equal((await check(-10_000)).code, 0);
  for (const [ageMs, message] of [
    [300_001, /is 5 min old: .* but --max-age allows 5m\. The backup has stopped/],
    [-7_200_000, /is 2 h in the future: .* clock is ahead/],
  ]) {
    const { code, stdout, stderr } = await check(ageMs);
    assert.match(stderr, message);
    assert.deepEqual([code, stdout], [1, '']);
  }
  const old = await check(400_000, '--json');
  const latest = { chain: 1, revision: 1, time: '2026-03-01T14:00:00.000Z' };
  assert.deepEqual(JSON.parse(old.stdout), {
    destination: path,
    latest,
    ageMs: 400_000,
    maxAgeMs: 300_000,
    isRecent: false,
  });
  assert.deepEqual([old.code, JSON.parse(old.stderr).code], [1, 'backupUnusable']);
});

test('--max-age exits with 1 without a backup, and with 2 for a wrong command line', async (t) => {
  const { directory, path } = await backedUp(t);
  const [empty, file, absent] = ['empty', 'file', 'absent'].map((name) => join(directory, name));
  await Promise.all([mkdir(empty), writeFile(file, '')]);
  for (const [words, expected, message] of [
    [[empty], 1, /holds no continuous backup/],
    [[absent], 1, /holds no continuous backup/],
    [[path, '--chain', '2'], 1, /has no chain 2/],
    [[file], 2, /--max-age is for a continuous backup/],
    [['-'], 2, /--max-age is for a continuous backup/],
    [['gs://bucket/shop'], 2, /must be a directory or s3:/],
    [[path, '--check'], 2, /--max-age cannot be combined with --check/],
    [[path, '--list'], 2, /--max-age cannot be combined with --list/],
    [[path, '--take-over'], 2, /--max-age restores nothing/],
    ...['data', 'data-dir', 'into', 'at', 'name', 'revision'].map((flag) => [
      [path, `--${flag}`, 'a'],
      2,
      new RegExp(`--max-age restores nothing, so it cannot be combined with --${flag}\\b`),
    ]),
  ]) {
    const { code, stderr } = await runRecorded(['restore', '--max-age', '5m', ...words]);
    assert.match(stderr, message);
    assert.equal(code, expected, stderr);
  }
  assert.match((await runRecorded(['restore', path, '--max-age', '5'])).stderr, /5 needs a unit/);
  assert.deepEqual(await readdir(directory), ['backup', 'empty', 'file']);
});
