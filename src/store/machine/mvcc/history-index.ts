import type { View } from '../../../kernel/storage/storage.ts';
import { toByteString } from '../../api/byte-string.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { includes, type Span } from '../../api/span.ts';
import type { StoreLimits } from '../limits.ts';
import { ROW_KEY_BYTES, rowAfter } from './row.ts';

/**
 * A data row with its storage key. `kv` is null if the row is outside the watched range. Such a row still counts
 * against the step's budget.
 */
export type ScannedRow = readonly [at: string, row: Uint8Array, kv: KeyValue | null];

/** The keys of the rows with `from <= storage key < to`. Invariant: it lists every stored row of that interval. */
interface Block {
  readonly from: string;
  readonly to: string;
  /** The rows' storage keys in ascending order, concatenated. */
  readonly rows: string;
  /** The user's key of each row. */
  readonly keys: readonly string[];
  /** Indexes into `keys`, sorted by key. */
  readonly byKey: readonly number[];
  /** Estimated memory use of the block. */
  readonly bytes: number;
  /** Value of `HistoryIndex.uses` when the block was last read. */
  usedAt: number;
}

/** The memory budget for each node of `indexCacheNodes`, which follows the memory setting: 32 MiB by default. */
const BYTES_PER_CACHE_NODE = 4 * 1024;
/** Adjacent blocks are merged up to this size, which is a few thousand rows. */
const BLOCK_BYTES_MAX = 256 * 1024;
/** Maximum number of cached blocks. It bounds the work of a reader that skips all blocks in one step. */
const BLOCKS_MAX = 256;
const ROW_OVERHEAD_BYTES = 48;
/**
 * A scan of fewer rows than this creates no block, because reading them again costs less than merging them into a
 * block.
 */
const FEW_ROWS = 32;

/**
 * Lets watches that catch up share their scans of the history. Rows are stored in write order, so a scan must decode
 * every row to find those of its key range. The second scan of some rows leaves their keys behind, sorted in a block.
 * Later readers find their rows in it by binary search, whatever their key range is. A lone reader builds no blocks.
 *
 * The blocks are a cache. If the missed history has more keys than fit, only readers that are near each other share.
 */
export class HistoryIndex {
  /** The cached blocks, sorted by storage key and disjoint. */
  private blocks: Block[] = [];
  private uses = 0;
  /** Highest storage key at which a scan has started. A scan that starts above it is the first to read its rows. */
  private highestScanStart = '';
  private readonly limits: StoreLimits;

  constructor(limits: StoreLimits) {
    this.limits = limits;
  }

  /** Must be called for each new row. A cross-shard transaction may commit below rows that were written earlier. */
  onAppend(at: string): void {
    const index = this.indexOf(at);
    const block = this.blocks[index];
    if (block !== undefined && block.from <= at) this.blocks.splice(index, 1);
  }

  /** Frees the blocks that start at or before a compacted row, from which no watch can start any more. */
  onCompacted(at: string): void {
    while (this.blocks[0] !== undefined && this.blocks[0].from <= at) this.blocks.shift();
  }

  /** Yields the rows of a span with `from <= storage key < to` in order, and any other rows that it had to read. */
  *rows(storage: View, span: Span, from: string, to: string): Generator<ScannedRow> {
    for (let next = from; next < to;) {
      const block = this.blocks[this.indexOf(next)];
      if (block !== undefined && block.from <= next) {
        yield* this.readBlock(block, storage, span, next, to);
        next = block.to;
      } else {
        const end = block !== undefined && block.from < to ? block.from : to;
        yield* this.scan(storage, span, next, end, end === to);
        next = end;
      }
    }
  }

  private *readBlock(block: Block, storage: View, span: Span, from: string, to: string): Generator<ScannedRow> {
    this.uses += 1;
    block.usedAt = this.uses;
    const { rows, keys, byKey } = block;
    const countBelow = (key: string): number => partitionPoint(byKey, (index) => (keys[index] as string) < key);
    const [first, end] = [countBelow(span.from), countBelow(span.to)];
    if (first >= end) return;
    for (const index of new Uint32Array(byKey.slice(first, end)).sort()) {
      const at = rows.slice(index * ROW_KEY_BYTES, (index + 1) * ROW_KEY_BYTES);
      const row = from <= at && at < to ? storage.get(at) : undefined;
      if (row !== undefined) yield [at, row, KeyValue.decode(row)];
    }
  }

  /**
   * Scans rows that no cached block covers. When the reader stops, after one step at most, they may be cached as a new
   * block.
   */
  private *scan(storage: View, span: Span, from: string, to: string, isLast: boolean): Generator<ScannedRow> {
    const rows: string[] = [];
    const keys: string[] = [];
    let wanted = 0;
    let isComplete = false;
    try {
      for (const [at, row] of storage.entries(from, to)) {
        const kv = KeyValue.decode(row);
        const key = toByteString(kv.key);
        const isWanted = includes(span, key);
        rows.push(at);
        keys.push(key);
        wanted += Number(isWanted);
        yield [at, row, isWanted ? kv : null];
      }
      isComplete = true;
    } finally {
      const last = rows.at(-1);
      const end = isComplete ? to : last === undefined ? from : rowAfter(last);
      // No block is needed for a reader that wants most rows, or that was only a few rows behind.
      const isCheap = 2 * wanted > rows.length || (isComplete && isLast && rows.length < FEW_ROWS);
      if (!isCheap && from < end) this.onScanned(from, end, rows, keys);
    }
  }

  private onScanned(from: string, to: string, rows: readonly string[], keys: readonly string[]): void {
    if (from > this.highestScanStart) this.highestScanStart = from;
    else this.add(from, to, rows, keys);
  }

  private add(from: string, to: string, rows: readonly string[], keys: readonly string[]): void {
    const bytesMax = this.limits.indexCacheNodes * BYTES_PER_CACHE_NODE;
    const bytes = keys.reduce((sum, key) => sum + ROW_OVERHEAD_BYTES + key.length, 0);
    const byKey = sortByKey([...keys.keys()], keys);
    const index = this.indexOf(from);
    this.uses += 1;
    this.blocks.splice(index, 0, { from, to, rows: rows.join(''), keys, byKey, bytes, usedAt: this.uses });
    const blockBytesMax = Math.min(BLOCK_BYTES_MAX, bytesMax / 8);
    this.mergeAt(index, blockBytesMax);
    this.mergeAt(index - 1, blockBytesMax);
    while (this.blocks.length > BLOCKS_MAX || this.blocks.reduce((sum, block) => sum + block.bytes, 0) > bytesMax) {
      const oldest = this.blocks.reduce((a, b) => (b.usedAt < a.usedAt ? b : a));
      this.blocks.splice(this.blocks.indexOf(oldest), 1);
    }
  }

  /** Merges the block at `index` with the next one, if no row lies between them and both are small. */
  private mergeAt(index: number, bytesMax: number): void {
    const [left, right] = [this.blocks[index], this.blocks[index + 1]];
    if (left === undefined || left.to !== right?.from || left.bytes + right.bytes > bytesMax) return;
    const keys = left.keys.concat(right.keys);
    this.blocks.splice(index, 2, {
      from: left.from,
      to: right.to,
      rows: left.rows + right.rows,
      keys,
      byKey: sortByKey(left.byKey.concat(right.byKey.map((at) => left.keys.length + at)), keys),
      bytes: left.bytes + right.bytes,
      usedAt: this.uses,
    });
  }

  /** Returns the index of the first block that ends after a storage key. */
  private indexOf(at: string): number {
    return partitionPoint(this.blocks, ({ to }) => to <= at);
  }
}

/** Sorts indexes by their key. Takes linear time if `indexes` consists of two sorted runs. */
function sortByKey(indexes: number[], keys: readonly string[]): number[] {
  return indexes.sort((a, b) => (keys[a] === keys[b] ? a - b : (keys[a] as string) < (keys[b] as string) ? -1 : 1));
}

/** Returns the number of leading items that satisfy a predicate, which must be false for all later items. */
function partitionPoint<Item>(items: readonly Item[], isBelow: (item: Item) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBelow(items[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
}
