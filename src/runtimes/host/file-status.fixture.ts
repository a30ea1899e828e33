/** Changes what `node:fs` reports of files, as other runtimes and mounts do. A test file that uses it needs its own process. */
import fs, { type BigIntStats } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import type { TestContext } from 'node:test';

/** The original functions, saved because `t.mock` cannot restore a method that a test has replaced twice. */
const REAL = { statSync: fs.statSync, fstatSync: fs.fstatSync };
const SECOND_NS = 1_000_000_000n;
const MILLISECOND_NS = 1_000_000n;

/** Makes `statSync` and `fstatSync` report different inode numbers for the same file, until the test ends. */
export function pretendUnstableInodes(t: TestContext): void {
  changeStatus(t, 'statSync', () => ({ ino: 1n }));
}

/**
 * Truncates file timestamps as Deno does, until the test ends: the change time to seconds, and the others to
 * milliseconds.
 */
export function pretendTimesOfDeno(t: TestContext): void {
  for (const method of ['statSync', 'fstatSync'] as const)
    changeStatus(t, method, ({ ctimeNs, mtimeNs, birthtimeNs }) => ({
      ctimeNs: ctimeNs - (ctimeNs % SECOND_NS),
      mtimeNs: mtimeNs - (mtimeNs % MILLISECOND_NS),
      birthtimeNs: birthtimeNs - (birthtimeNs % MILLISECOND_NS),
    }));
}

/** Makes files report no birth time, until the test ends. */
export function pretendNoBirthTimes(t: TestContext): void {
  for (const method of ['statSync', 'fstatSync'] as const) changeStatus(t, method, () => ({ birthtimeNs: 0n }));
}

function changeStatus(
  t: TestContext,
  method: 'statSync' | 'fstatSync',
  change: (status: BigIntStats) => Partial<BigIntStats>,
): void {
  const previous = fs[method];
  fs[method] = (...words) => {
    const status = previous(...words);
    return typeof status?.ino === 'bigint' ? Object.assign(status, change(status)) : status;
  };
  syncBuiltinESMExports();
  t.after(() => {
    Object.assign(fs, REAL);
    syncBuiltinESMExports();
  });
}
