/**
 * Estimates how many bytes a compaction at the current revision would free, from a bounded sample of rows.
 *
 * The numbers of live and of old rows are known, but not their sizes. One sample gives the mean size of the live rows,
 * and another that of the old rows. A sample tends to miss rare large rows. That makes the estimate from the live rows
 * too high and the estimate from the old rows too low, so the lower of the two errs towards no warning.
 *
 * The rows are scattered and may not be in memory, so each is a step of its own. Commands may run between the steps.
 */
import { afterPrefix } from '../../../kernel/storage/storage.ts';
import { toByteString } from '../../api/byte-string.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import type { Slices } from './history-reader.ts';
import type { Version } from './index-nodes.ts';
import { ROW_KEY_BYTES, ROWS, rowKey } from './row.ts';
import type { Versions } from './versions.ts';

const SAMPLE_ROWS_MAX = 256;
/** A sample ends early once its rows add up to this size. */
const SAMPLE_BYTES_MAX = 4_000_000;
/**
 * Number of consecutive rows to read at each sampled revision, so that the sample is not biased to a transaction's
 * first write.
 */
const ROWS_PER_REVISION = 4;
/**
 * Sampling stride. Its multiples, modulo 1, cover the unit interval evenly after any number of steps, and have no
 * period.
 */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

/** Sizes of the sampled rows, one per step. Null for a step that found no row. */
type Sizes = Iterable<number | null>;

interface Write extends Pick<Version, 'key' | 'modRevision' | 'version'> {
  readonly rowBytes: number;
}

export function* estimateHistoryBytes(versions: Versions, compactRevision: number): Slices<number> {
  const { rows, bytes } = versions;
  const keys = versions.index.size;
  if (rows <= keys) return 0;
  const live = yield* sample(liveSizes(versions));
  const notLiveBytes = Math.max(0, bytes - keys * live.meanBytes);
  if (live.rows === keys) return Math.round(notLiveBytes);
  return Math.round(Math.min(notLiveBytes, yield* estimateOldBytes(versions, compactRevision)));
}

/** Returns an upper bound of `estimateHistoryBytes`. It skips the sample of live rows, which reads a leaf for each row. */
export function* estimateHistoryBytesMax(versions: Versions, compactRevision: number): Slices<number> {
  // With so few keys, `estimateHistoryBytes` may ignore the sample of old rows, which is then no upper bound.
  if (versions.index.size <= SAMPLE_ROWS_MAX) return versions.bytes;
  return Math.round(yield* estimateOldBytes(versions, compactRevision));
}

function* estimateOldBytes(versions: Versions, compactRevision: number): Slices<number> {
  const { rows, bytes } = versions;
  const oldRows = rows - versions.index.size;
  const old = yield* sample(oldSizes(versions, compactRevision));
  return oldRows * (old.rows === 0 ? bytes / Math.max(1, rows) : old.meanBytes);
}

function* sample(sizes: Sizes): Slices<{ readonly rows: number; readonly meanBytes: number }> {
  let [rows, bytes] = [0, 0];
  for (const size of sizes) {
    if (size !== null) rows += 1;
    bytes += size ?? 0;
    if (rows === SAMPLE_ROWS_MAX || bytes >= SAMPLE_BYTES_MAX) break;
    yield 0;
  }
  return { rows, meanBytes: bytes / Math.max(1, rows) };
}

/** Yields distinct positions below `count`. Those yielded first are already spread over the whole range. */
function spread(count: number, limit: number): Iterable<number> {
  const positions = new Set<number>();
  for (let step = 1; positions.size < Math.min(count, limit); step += 1) {
    positions.add(Math.floor(((step * GOLDEN_RATIO) % 1) * count));
  }
  return positions;
}

function* liveSizes(versions: Versions): Sizes {
  for (const rank of spread(versions.index.size, SAMPLE_ROWS_MAX)) {
    const version = versions.index.at(rank);
    if (version !== undefined) yield sizeOf(versions, version);
  }
}

/** Samples the writes since the last compaction, and yields the sizes of their tombstones and of the rows they replaced. */
function* oldSizes(versions: Versions, compactRevision: number): Sizes {
  const first = Math.max(0, compactRevision) + 1;
  let writtenBytes = 0;
  for (const offset of spread(versions.written - first + 1, SAMPLE_ROWS_MAX / ROWS_PER_REVISION)) {
    for (const { key, modRevision, version, rowBytes } of writesFrom(versions, first + offset)) {
      yield version === 0 ? ROW_KEY_BYTES + rowBytes : null;
      const isNewKey = version === 1; // the lookup would read a leaf, and find nothing
      const replaced = isNewKey ? undefined : versions.index.find(key, modRevision - 1);
      if (replaced !== undefined) yield sizeOf(versions, replaced);
      writtenBytes += rowBytes;
    }
    if (writtenBytes >= SAMPLE_BYTES_MAX) return;
  }
}

/**
 * Reads the first few writes from `revision` on. Returns copies, because neither a cursor nor its rows may be kept
 * between steps.
 */
function writesFrom({ storage }: Versions, revision: number): Write[] {
  const writes: Write[] = [];
  for (const [, row] of storage.entries(rowKey(revision, 0), afterPrefix(ROWS))) {
    const { key, modRevision, version } = KeyValue.decode(row);
    if (writes.push({ key: toByteString(key), modRevision, version, rowBytes: row.length }) === ROWS_PER_REVISION)
      break;
  }
  return writes;
}

function sizeOf({ storage }: Versions, { modRevision, sub }: Version): number {
  return ROW_KEY_BYTES + (storage.get(rowKey(modRevision, sub))?.length ?? 0);
}
