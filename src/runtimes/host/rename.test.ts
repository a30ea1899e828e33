import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { skipWithoutPosix } from '../../../test/support/tools.ts';
import { rename as renameAsync, renameSync } from './rename.ts';
import { pretendWindows } from './windows.fixture.ts';

/** Makes the next renames fail with these codes, and the later ones succeed. Returns the mock. */
function failWith(t, codes) {
  const attempt = t.mock.fn(() => {
    if (codes.length > 0) throw Object.assign(new Error('cannot rename'), { code: codes.shift() });
  });
  t.mock.method(fs, 'renameSync', attempt);
  t.mock.method(fs.promises, 'rename', async () => attempt());
  // An application's test may have fake timers that it never advances.
  t.mock.timers.enable({ apis: ['setTimeout'] });
  t.mock.method(Atomics, 'waitAsync', () => ({ value: 'timed-out' }));
  t.mock.method(Atomics, 'wait', () => 'timed-out');
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.reset();
    syncBuiltinESMExports();
  });
  return attempt.mock;
}

for (const [name, rename] of Object.entries({
  rename: () => renameAsync('a', 'b'),
  renameSync: async () => renameSync('a', 'b'),
})) {
  test(`on Windows, ${name} retries while another program has the file open`, async (t) => {
    pretendWindows(t);
    const attempts = failWith(t, ['EPERM', 'EBUSY', 'EACCES']);
    await rename();
    assert.equal(attempts.callCount(), 4);
  });

  test(`on Windows, ${name} throws other errors at once, and a persistent one after its retries`, async (t) => {
    pretendWindows(t);
    failWith(t, ['ENOENT', ...Array(100).fill('EPERM')]);
    await assert.rejects(rename(), { code: 'ENOENT' });
    await assert.rejects(rename(), { code: 'EPERM' });
  });

  test(`outside Windows, ${name} does not retry`, { skip: skipWithoutPosix() }, async (t) => {
    failWith(t, ['EPERM']);
    await assert.rejects(rename(), { code: 'EPERM' });
  });
}
