import assert from 'node:assert/strict';
import { closeSync, openSync, statSync, truncateSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { findDataFileFault, readSnapshot } from './check.ts';
import { dataFileOf, openEnvironment, openRawDatabase, PAGE_BYTES } from './environment.ts';

const keysFrom = (first: number) => Array.from({ length: 10_000 }, (_, index) => Buffer.from(`${first + index}`));

/** Deletes rows from every page and then the rest, in one transaction. LMDB never writes the copies of those pages. */
async function fileWithUnwrittenPages(t: TestContext): Promise<string> {
  const directory = temporaryDirectory(t);
  const root = openEnvironment(directory);
  const rows = openRawDatabase(root, 'rows');
  const [kept, deleted] = [keysFrom(100_000), keysFrom(200_000)];
  root.transactionSync(() => {
    for (const key of [...kept, ...deleted]) rows.putSync(key, Buffer.alloc(100));
  });
  // These writes leave free pages for the last commit to reuse. Otherwise it would append its pages to the file.
  for (const bytes of [20_000, 20_001]) root.transactionSync(() => rows.putSync(Buffer.from('0'), Buffer.alloc(bytes)));
  root.transactionSync(() => {
    for (const key of deleted.filter((_, index) => index % 10 === 0)) rows.removeSync(key);
    for (const key of deleted.toReversed()) rows.removeSync(key);
  });
  await root.close();
  return dataFileOf(directory);
}

function missingPages(path: string): number {
  const file = openSync(path, 'r');
  const { lastPage } = readSnapshot(file);
  closeSync(file);
  return lastPage + 1 - statSync(path).size / PAGE_BYTES;
}

for (const mode of ['header', 'repair'] as const) {
  test(`a file that lacks only free pages passes the check "${mode}", however many they are`, async (t) => {
    const file = await fileWithUnwrittenPages(t);
    assert.ok(missingPages(file) > 64, `${missingPages(file)}`);
    assert.equal(findDataFileFault(file, mode), null);
    assert.equal(missingPages(file), 0);
  });

  test(`a file that also lacks a page in use fails the check "${mode}"`, async (t) => {
    const file = await fileWithUnwrittenPages(t);
    truncateSync(file, statSync(file).size - PAGE_BYTES);
    assert.match(findDataFileFault(file, mode) ?? 'no fault', /its pages need at least/);
  });
}
