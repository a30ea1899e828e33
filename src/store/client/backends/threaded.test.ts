import assert from 'node:assert/strict';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../../test/e2e/ports.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { collectWarnings } from '../kv/warnings.fixture.ts';
import { open } from '../open.ts';

const skip = process.platform === 'win32' && 'Windows cannot rename a directory that is in use';

test("a close that fails in the member's thread rejects with the cause", { skip }, async (t) => {
  const parent = temporaryDirectory(t);
  collectWarnings(t);
  const directory = join(parent, 'data');
  const [port] = await freePorts(1);
  const store = await open(directory, { name: 'a', cluster: { a: `127.0.0.1:${port}` } });
  await rename(directory, join(parent, 'moved'));
  await writeFile(directory, '');
  await assert.rejects(store.close(), /ENOTDIR/);
});
