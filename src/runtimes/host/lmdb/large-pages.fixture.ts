import type { TestContext } from 'node:test';
import { loadLmdb } from '../installation.ts';

/** Makes LMDB behave as on a system with this page size, for the files that this thread creates during the test. */
export function emulatePageSize(t: TestContext, pageSize: number): void {
  const lmdb = loadLmdb();
  const { open } = lmdb;
  t.mock.method(lmdb, 'open', (options: object) => open({ pageSize, ...options }));
}

/** Returns the page size of an environment that is not open. */
export async function readPageSize(path: string): Promise<number> {
  const root = loadLmdb().open({ path, noSubdir: false, readOnly: true });
  const { pageSize } = root.getStats() as { pageSize: number };
  await root.close();
  return pageSize;
}
