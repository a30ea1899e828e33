// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { open } from '../../exports/coterie.ts';

const skip = process.platform !== 'linux' && 'needs /proc';

const listInherited = () => execFileSync('ls', ['-l', '/proc/self/fd/'], { encoding: 'utf8' });

for (const shared of [false, true]) {
  test(`a child process does not inherit the data file of a store with shared: ${shared}`, { skip }, async (t) => {
    const directory = temporaryDirectory(t);
    mkdirSync(join(directory, 'störe'));
    symlinkSync('störe', join(directory, 'link'));
    await using store = await open(join(directory, 'link'), { shared });
    await store.put('key', 'value');
    assert.doesNotMatch(listInherited(), /\.mdb/);
    await store.purge('all'); // replaces the data file
    await store.put('key', 'later');
    assert.doesNotMatch(listInherited(), /\.mdb/);
  });
}
