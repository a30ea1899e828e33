import { rowAfter } from './row.ts';

/** Approximate memory limit of the list of recent rows. At the limit, the older half is dropped. */
const BYTES_MAX = 64 * 1024;
const ENTRY_OVERHEAD_BYTES = 64;

interface RecentRow {
  /** Storage key of the row. */
  readonly at: string;
  readonly key: string;
}

/**
 * Lists the keys of the newest data rows, so that a reader who follows the history need not scan and decode every row.
 * Invariant: `rows` is ascending, and includes every stored row at or above `from`. A row may have been removed since.
 */
export class RecentRows {
  private from: string;
  private rows: RecentRow[] = [];
  private bytes = 0;

  /** @param from  a storage key above all rows that have been written */
  constructor(from: string) {
    this.from = from;
  }

  add(at: string, key: string): void {
    if (at < this.from) return;
    // A cross-shard transaction may commit below rows that were written earlier.
    const index = this.indexOf(at);
    if (this.rows[index]?.at === at) return;
    this.rows.splice(index, 0, { at, key });
    this.bytes += ENTRY_OVERHEAD_BYTES + key.length;
    if (this.bytes > BYTES_MAX) this.dropOlderHalf();
  }

  /** Returns the rows with `from <= at < to`, or null if the list does not reach back that far. */
  between(from: string, to: string): readonly RecentRow[] | null {
    return from < this.from ? null : this.rows.slice(this.indexOf(from), this.indexOf(to));
  }

  /** Returns the index of the first row at or above `at`, which is usually near the end. */
  private indexOf(at: string): number {
    return this.rows.findLastIndex((row) => row.at < at) + 1;
  }

  private dropOlderHalf(): void {
    for (const { at, key } of this.rows.splice(0, Math.ceil(this.rows.length / 2))) {
      this.bytes -= ENTRY_OVERHEAD_BYTES + key.length;
      this.from = rowAfter(at);
    }
  }
}
