import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { mkdirSync, readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { link } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../../test/support/tools.ts';
import { givenPath } from '../../../runtimes/host/given-path.ts';
import { destinationSuite } from './destination.suite.ts';
import { DirectoryDestination } from './directory.ts';
import { BLOCKING_FILES, POOLED_FILES } from './files.ts';

const newPath = pathsIn(temporaryDirectory());
const { signal } = new AbortController();
const failWith = (code: string) => Promise.reject(Object.assign(new Error(code), { code, syscall: 'link' }));
const refuseLinks = () => failWith('EPERM');
const withoutLinks = { ...POOLED_FILES, link: refuseLinks };
const filesIn = (root: string) => readdirSync(root, { recursive: true }).map(String).sort();

for (const [name, files] of [
  ['with hard links', POOLED_FILES],
  ['without hard links', withoutLinks],
  ['with blocking calls', BLOCKING_FILES],
  ['with blocking calls and without hard links', { ...BLOCKING_FILES, link: refuseLinks }],
] as const) {
  describe(`a directory ${name}`, () => {
    destinationSuite(() => {
      const path = givenPath(join(newPath(), 'new'));
      return () => new DirectoryDestination(path, files);
    });

    test('only the owner can read the backup directory, and removed objects leave no files', {
      skip: skipWithoutPosix(),
    }, async () => {
      const root = newPath();
      const destination = new DirectoryDestination(givenPath(root), files);
      await Promise.all([1, 2, 3].map((id) => destination.create('a/b/1', Buffer.of(id), signal)));
      const modes = ['', 'a', 'a/b', 'a/b/1'].map((path) => statSync(join(root, path)).mode & 0o777);
      assert.deepEqual(modes, [0o700, 0o700, 0o700, 0o600]);
      await destination.remove('a/b/1', signal);
      assert.deepEqual(filesIn(root), ['.incomplete']);
    });
  });
}

test('temporary files of killed writers are deleted once they are old', async () => {
  const root = newPath();
  mkdirSync(join(root, '.incomplete'), { recursive: true });
  for (const name of ['old', 'recent']) writeFileSync(join(root, '.incomplete', name), 'half');
  utimesSync(join(root, '.incomplete', 'old'), 1, 1);
  await new DirectoryDestination(givenPath(root)).create('a', Buffer.of(1), signal);
  assert.deepEqual(readdirSync(join(root, '.incomplete')), ['recent']);
});

test('without hard links, the next writer completes an object that a killed writer began', async () => {
  const root = newPath();
  const claim = join(root, '.incomplete', `${hash('sha256', 'a').slice(0, 32)}.claim`);
  mkdirSync(claim, { recursive: true });
  writeFileSync(join(claim, 'file'), 'first');
  const destination = new DirectoryDestination(givenPath(root), withoutLinks);
  assert.equal(await destination.create('a', Buffer.from('second'), signal), false);
  assert.equal(String(await destination.read('a', signal)), 'first');
});

test('a hard link counts as created if NFS made it but failed the retransmitted request', async () => {
  const repeated = (from, to) => link(from, to).then(() => failWith('EEXIST'));
  assert.equal(
    await new DirectoryDestination(givenPath(newPath()), { ...POOLED_FILES, link: repeated }).create(
      'a',
      Buffer.of(1),
      signal,
    ),
    true,
  );
});

test('a file in place of the directory is an error, not an empty destination', {
  skip: skipWithoutPosix(),
}, async () => {
  const root = newPath();
  writeFileSync(root, '');
  const destination = new DirectoryDestination(givenPath(root));
  const expected = { code: 'backupUnusable', message: /not a directory\. Check that/ };
  await assert.rejects(destination.list('', signal), expected);
  await assert.rejects(destination.create('a', Buffer.of(1), signal), expected);
});
