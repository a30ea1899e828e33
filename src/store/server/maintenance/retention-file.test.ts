import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { DirectoryGuard } from '../../../runtimes/host/directory/guard.ts';
import { pretendWindows } from '../../../runtimes/host/windows.fixture.ts';
import { RetentionFile } from './retention-file.ts';

test('on Windows, saving the retention file does not block while another program has it open', (t) => {
  const directory = fs.mkdtempSync(join(tmpdir(), 'coterie-retention-'));
  pretendWindows(t);
  const { mock } = t.mock.method(fs, 'renameSync', () => {
    throw Object.assign(new Error('cannot rename'), { code: 'EPERM' });
  });
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
    fs.rmSync(directory, { recursive: true });
  });
  new RetentionFile(DirectoryGuard.create(directory)).write({ unit: 'count', samples: [] });
  assert.equal(mock.callCount(), 1);
});
