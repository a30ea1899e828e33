import type { View } from '../../../kernel/storage/storage.ts';
import type { Progress } from '../../../replication/leader/leader.ts';
import { type Log, type Slot, sizeOf, slotAfter } from '../../../replication/log.ts';

/**
 * Write credit that a copy earns per byte transferred. It is below 1 so that the copy catches up with the writes, and
 * lower still while the copy is behind.
 */
const WRITE_SHARE = { gaining: 0.9, behind: 0.6 };
/**
 * Thresholds of the write credit, in pages. The credit starts at `gaining`, and absorbs bursts. The copy counts as
 * behind from when the credit falls to `behind` until it is back at `gaining`.
 */
export const CREDIT_PAGES = { max: 16, gaining: 8, behind: 2, min: -2 };
/**
 * Time in which one page of credit accrues by itself, so that writes never stop altogether while a copy only compares
 * or indexes rows.
 */
const TRICKLE_MS_PER_PAGE = 16_000;
/** Maximum number of pages whose size is measured in one step. A receiver requests fewer at a time. */
const MEASURED_PAGES_MAX = 8;
/** Time without progress after which a copy counts as stalled: it waits for something other than the writers. */
const STALLED_MS = 10_000;
/** A heartbeat that takes longer than this was queued on a congested link. */
const CONGESTED_MS = 1_000;

/**
 * Measures whether one copy of a group is catching up with the writes: a token bucket that the copy fills and writes
 * drain.
 */
export class CopyProgress {
  readonly pageBytes: number;
  /** Minimum bytes charged per row, in a copy whose pages are also limited in rows. Otherwise 0. */
  readonly rowBytesMin: number;
  creditBytes: number;
  /** Time since which the copy has been behind the writes, or null while it is catching up. */
  behindSinceMs: number | null = null;
  /** Row key at which the receiver's last request for rows started, or null if it has sent none. */
  requestedRow: string | null = null;
  /** Row key and log slot below which the copied data has already been credited. Null until the first request. */
  creditedRow: string | null = null;
  creditedSlot: Slot | null = null;
  advancedAtMs: number;
  updatedAtMs: number;
  /** Number of the last heartbeat that the receiver has acknowledged. */
  beat = 0;

  constructor(pageBytes: number, rowBytesMin: number, nowMs: number) {
    this.pageBytes = pageBytes;
    this.rowBytesMin = rowBytesMin;
    this.creditBytes = CREDIT_PAGES.gaining * pageBytes;
    [this.advancedAtMs, this.updatedAtMs] = [nowMs, nowMs];
  }

  isStalled(nowMs: number): boolean {
    return nowMs - this.advancedAtMs > STALLED_MS;
  }

  onRowsRequest(from: string, nowMs: number): void {
    if (from !== this.requestedRow) this.advancedAtMs = nowMs;
    this.requestedRow = from;
    this.creditedRow ??= from;
  }

  onLogRequest(from: Slot, log: Log, nowMs: number): void {
    if (from > (this.creditedSlot ?? 0)) this.advancedAtMs = nowMs;
    for (let slot = this.creditedSlot ?? from; slot < from; slot = slotAfter(slot)) {
      const vote = log.get(slot);
      if (vote === undefined) break; // the receiver got these slots from a snapshot
      this.earn(sizeOf(vote.value));
    }
    if (from > (this.creditedSlot ?? 0)) this.creditedSlot = from;
  }

  /** Counts a slow heartbeat as progress: on a congested link the copy is not stalled, but queued behind the writes. */
  onHeartbeatAck({ beat, sentAtMs }: Progress, nowMs: number): void {
    if (beat > this.beat && nowMs - sentAtMs > CONGESTED_MS) this.advancedAtMs = nowMs;
    this.beat = Math.max(this.beat, beat);
  }

  /** Charges the rows that were written since the last call, and credits those of `source` that the receiver has passed. */
  update(written: { readonly bytes: number; readonly rows: number }, source: View, nowMs: number): void {
    const { pageBytes, rowBytesMin, creditedRow, requestedRow } = this;
    if (creditedRow !== null && requestedRow !== null && creditedRow < requestedRow) {
      this.creditedRow = requestedRow;
      let bytes = 0;
      for (const [key, row] of source.entries(creditedRow, requestedRow)) {
        bytes += Math.max(key.length + row.length, rowBytesMin);
        if (bytes >= MEASURED_PAGES_MAX * pageBytes) break;
      }
      this.earn(bytes);
    }
    const left = this.creditBytes - Math.max(0, written.bytes, written.rows * rowBytesMin);
    const pages = left / pageBytes + (nowMs - this.updatedAtMs) / TRICKLE_MS_PER_PAGE;
    this.creditBytes = pageBytes * Math.max(CREDIT_PAGES.min, Math.min(pages, CREDIT_PAGES.max));
    this.updatedAtMs = nowMs;
    if (pages <= CREDIT_PAGES.behind) this.behindSinceMs ??= nowMs;
    else if (pages >= CREDIT_PAGES.gaining) this.behindSinceMs = null;
  }

  private earn(copiedBytes: number): void {
    this.creditBytes += copiedBytes * (this.behindSinceMs === null ? WRITE_SHARE.gaining : WRITE_SHARE.behind);
  }
}
