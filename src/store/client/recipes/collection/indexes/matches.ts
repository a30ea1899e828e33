/** Reads the entries that the rows of an index name, and skips the stale rows. */
import type { KeyValue } from '../../../kv/key-value.ts';
import type { Selection } from '../../../kv/selection.ts';
import type { Match, ScanShape } from '../queries.ts';
import type { Reader } from '../snapshot.ts';
import type { IndexLayout } from './layout.ts';

/** Entries per request. Their size is unknown until they are read. */
const BATCH_MAX = 128;

/** @param rowsMax  the number of rows to read, including stale ones, or 0 for all */
export async function* scanRows(
  reader: Reader,
  index: IndexLayout,
  keys: Selection,
  { order, pageSize }: ScanShape,
  rowsMax = 0,
): AsyncGenerator<Match> {
  const rows: KeyValue[] = [];
  let batchSize = pageSize;
  for await (const row of reader.range(keys, { order, limit: rowsMax, pageSize: Math.max(pageSize, BATCH_MAX / 2) })) {
    rows.push(row);
    if (rows.length < Math.min(batchSize, BATCH_MAX)) continue;
    yield* await matchesOf(reader, index, rows.splice(0));
    batchSize *= 2; // to get past many stale rows
  }
  yield* await matchesOf(reader, index, rows);
}

export async function matchesOf(reader: Reader, index: IndexLayout, rows: readonly KeyValue[]): Promise<Match[]> {
  const resolved = await index.resolve(reader, rows);
  return resolved.flatMap(({ row, entry, isStale }) => (isStale ? [] : [{ sortKey: row.key, kv: entry }]));
}
