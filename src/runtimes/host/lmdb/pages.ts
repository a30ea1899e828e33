/**
 * Keeps LMDB's pages full when rows are appended in the middle of the key space.
 *
 * LMDB splits an overflowing page in half, unless the new key is the page's last. The store appends rows (k1, k2, …) in
 * front of other rows (n, p), so the new key is never last, and pages end up a quarter to a half full. Forcing a page
 * break in front of those other rows avoids this.
 *
 *     without a break   [k1 k2      ] [k3 k4      ] [k5 k6      ] [k7 k8 n p]
 *     with a break      [k1 k2 k3 k4] [k5 k6      ] [k7 k8 n p]
 */
import type { RowWriter } from './large-pages.ts';
import type { ChecksummedWrite } from './writes.ts';

/** A placeholder value of almost half a page: two rows of this size fill a page of 4,096 bytes. */
const HALF_PAGE = new Uint8Array(2_000);
/** Largest row for which a page split is forced. Larger rows fill their pages better with LMDB's normal splits. */
const ROW_BYTES_MAX = 448;
/**
 * Minimum total size of consecutive small rows after which a page split is forced. Each forced split wastes about one
 * page.
 */
const RUN_BYTES_MIN = 16 * 1024;

/**
 * Forces an LMDB page split after each long sequence of small rows with equally long keys, so that those rows fill
 * their pages. It does so by writing large placeholder values under the last keys of the sequence. The caller must
 * apply `writes` in the same transaction, which overwrites the placeholders.
 */
export function breakPages(database: RowWriter, writes: readonly ChecksummedWrite[]): void {
  let runBytes = 0;
  for (const [at, { key, value }] of writes.entries()) {
    const bytes = key.length + (value?.length ?? ROW_BYTES_MAX);
    runBytes = bytes > ROW_BYTES_MAX ? 0 : runBytes + bytes;
    if (writes[at + 1]?.key.length === key.length) continue;
    if (runBytes >= RUN_BYTES_MIN && !database.doesExist(key)) {
      // Write half-page placeholders under the last three keys. They do not fit in one page, so LMDB splits it. The
      // lowest of the three keys ends up on the left page, which the new rows then fill.
      const last = writes.slice(at - 2, at + 1);
      for (const write of last.toReversed()) database.putSync(write.key, HALF_PAGE.subarray(key.length));
      database.removeSync(last[0]?.key ?? key);
    }
    runBytes = 0;
  }
}
