/** Merges sorted runs of rows, such as those of several shards, into revision order in bounded memory. */
import { type Page, takePage } from '../../machine/portable-state.ts';

/** The unread part of a run. All of its row keys are at least `from`. */
interface RunCursor {
  readonly from: string;
}

/** The first rows at a cursor, and the cursors of the rest: none at the end of a run, and several if it was split. */
export interface RunPage<Cursor> {
  readonly rows: Page;
  readonly rest: readonly Cursor[];
}

/**
 * Limits on the rows buffered for the merge, across all runs. Rows beyond a run's share are dropped, and read again
 * later.
 */
const BUFFER_ROWS_MAX = 32_768;
const BUFFER_BYTES_MAX = 16 * 1024 * 1024;

export async function* mergeRows<Cursor extends RunCursor>(
  runs: readonly Cursor[],
  read: (cursor: Cursor) => Promise<RunPage<Cursor>>,
): AsyncGenerator<Page> {
  const cursors = [...runs];
  let buffers: Page[number][][] = [];
  for (;;) {
    const cursor = cursors.sort((a, b) => compareKeys(b.from, a.from)).pop();
    // No unread row is below the lowest cursor.
    const ready = buffers.flatMap((buffer) => buffer.splice(0, countBelow(buffer, cursor?.from)));
    yield* pagesOf(ready.sort(([a], [b]) => compareKeys(a, b)));
    if (cursor === undefined) return;
    buffers = buffers.filter((buffer) => buffer.length > 0);
    const { rows, rest } = await read(cursor);
    const kept = countWithinShare(rows, cursor.from, Math.max(cursors.length, buffers.length) + 1);
    const dropped = rows[kept];
    cursors.push(...(dropped === undefined ? rest : [{ ...cursor, from: dropped[0] }]));
    // Copied, because a row may be a view that keeps its whole page in memory.
    buffers.push(rows.slice(0, kept).map(([key, row]) => [key, new Uint8Array(row)]));
  }
}

/**
 * Returns how many rows fit in one run's share of the buffer. A row at the cursor is next in order, so it is always
 * included.
 */
function countWithinShare(rows: Page, from: string, runs: number): number {
  let bytes = 0;
  for (const [index, [key, row]] of rows.entries()) {
    bytes += row.length;
    if (key !== from && (index >= BUFFER_ROWS_MAX / runs || bytes > BUFFER_BYTES_MAX / runs)) return index;
  }
  return rows.length;
}

function countBelow(rows: Page, bound: string | undefined): number {
  const index = bound === undefined ? -1 : rows.findIndex(([key]) => key >= bound);
  return index === -1 ? rows.length : index;
}

function* pagesOf(rows: Page): Generator<Page> {
  const unread = rows.values(); // an array's iterator stays open when a loop over it ends early
  for (let page = takePage(unread); page.length > 0; page = takePage(unread)) yield page;
}

function compareKeys(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
