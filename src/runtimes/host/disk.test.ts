import assert from 'node:assert/strict';
import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { skipWithoutPosix } from '../../../test/support/tools.ts';
import { makeDirectory, spaceOf } from './disk.ts';

describe('the space on a file system', () => {
  it('is counted in fragments, not in the preferred size of a transfer', () => {
    const space = spaceOf({ blocks: 100, bavail: 10, bsize: 1_048_576, frsize: 4096 });
    assert.deepEqual(space, { freeBytes: 40_960, totalBytes: 409_600 });
  });

  it('is counted in blocks where no fragment size is reported', () => {
    assert.equal(spaceOf({ blocks: 100, bavail: 10, bsize: 512 }).freeBytes, 5120);
    assert.equal(spaceOf({ blocks: 100, bavail: 10, bsize: 512, frsize: 0 }).freeBytes, 5120);
  });
});

describe('making a directory', () => {
  let parent: string;

  beforeEach(async () => {
    parent = await mkdtemp(join(tmpdir(), 'coterie-disk-'));
  });

  afterEach(() => rm(parent, { recursive: true }));

  it('creates parent directories, and is idempotent', async () => {
    const path = join(parent, 'a', 'b', 'c');
    await makeDirectory(path);
    await makeDirectory(path);
    assert((await stat(path)).isDirectory());
  });

  it("keeps the machine's other users out", { skip: skipWithoutPosix() }, async () => {
    await makeDirectory(join(parent, 'data'));
    assert.equal((await stat(join(parent, 'data'))).mode & 0o077, 0);
  });

  it('fails where a file is in the way', async () => {
    const file = join(parent, 'file');
    await writeFile(file, '');
    await assert.rejects(makeDirectory(file), { code: 'EEXIST' });
    await assert.rejects(makeDirectory(join(file, 'below', 'it')), {
      code: process.platform === 'win32' ? 'EEXIST' : 'ENOTDIR',
    });
  });

  it(
    'fails instead of looping if the file system refuses to create it',
    { skip: process.platform !== 'linux' && 'needs Linux' },
    () => assert.rejects(makeDirectory('/proc/coterie/data'), { message: 'cannot create a directory in "/proc"' }),
  );
});
