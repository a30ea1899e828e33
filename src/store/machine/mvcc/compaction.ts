import { assert } from '../../../kernel/assert.ts';
import { entriesWithDamage, type UnverifiedEntry } from '../../../kernel/storage/damaged-entries.ts';
import { afterPrefix, type View } from '../../../kernel/storage/storage.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { CompactionProgress } from '../../api/command_pb.ts';
import { ROWS, rowAfter, rowKey } from './row.ts';
import type { Versions } from './versions.ts';

interface SweepBudget {
  readonly rows: number;
  readonly bytes: number;
}

/** Share of a step's remaining bytes that it reads at once. Removing the versions that those rows replaced takes the rest. */
const READ_SHARE = 0.55;

/**
 * Compaction discards the history below a revision, without blocking other commands.
 *   1. `begin` sets the compaction revision. Reads below it are refused from then on.
 *   2. A sweep visits the rows up to that revision in write order: a few with each command, and more on a timer.
 *   3. For each row, it removes the version that the row replaced, and the row itself if it is a tombstone. Tombstones
 *      at the compaction revision stay until the next compaction, because a watch may start there.
 * Below the cursor, only the versions that were live at the cursor remain. The next compaction resumes there, so the
 * work is proportional to the writes since the last one, and not to the size of the store.
 *
 * The sweep is deterministic and its progress is replicated state, so it continues after a crash or on a snapshot's
 * receiver. A damaged row does not change its course: the index has the row's key, and the storage has its size.
 */
export class Compaction {
  /**
   * Oldest readable revision. Invariant: it never decreases. It starts at -1, as in etcd, so one compaction at 0 is
   * allowed.
   */
  revision = -1;
  /** Replicated time of the next background sweep. */
  wakeAtMs = 0;
  /** Whether the sweep is suspended, because a split is copying the rows to another group. */
  isPaused = false;
  /** The sweep still has to visit the rows with `cursor <= key < end`. */
  private cursor: string = rowKey(0, 0);
  private end: string = rowKey(0, 0);
  /**
   * Bytes by which the last sweep step exceeded its byte budget because of a large row. They are deducted from the
   * budgets of the following steps.
   */
  private owedBytes = 0;

  /**
   * Starts a compaction. Moves the sweep's cursor back to the previous compaction revision, because the tombstones at
   * that revision were kept and can now be removed.
   */
  begin(revision: number, versions: Versions): void {
    assert(
      revision >= this.revision,
      () => `the compaction revision must not decrease (got ${revision} after ${this.revision})`,
    );
    const last = firstRowOf(this);
    if (last < this.cursor) this.cursor = last;
    this.revision = revision;
    this.end = endOf(this);
    this.save(versions);
  }

  /** Moves the sweep back to a revision that it has passed, because a cross-shard transaction has committed there since. */
  revisit(revision: number, versions: Versions): void {
    const first = rowKey(revision, 0);
    if (first >= this.cursor) return;
    this.cursor = first;
    this.save(versions);
  }

  get isSweeping(): boolean {
    return this.cursor < this.end && !this.isPaused;
  }

  /** Continues the sweep for at most `budget.rows` rows, or until it has read and removed `budget.bytes`. */
  sweep(versions: Versions, budget: SweepBudget): void {
    if (!this.isSweeping) return;
    let bytesLeft = budget.bytes - this.owedBytes;
    let rowsLeft = budget.rows;
    let cursor = this.cursor;
    const last = firstRowOf(this);
    while (bytesLeft > 0 && rowsLeft > 0 && cursor < this.end) {
      const { rows, isAll } = this.nextRows(versions.storage, cursor, {
        rows: rowsLeft,
        bytes: READ_SHARE * bytesLeft,
      });
      for (const row of rows) {
        const [key, bytes] = row;
        const before = versions.bytes;
        // A watch may start at the compaction revision, and must see that revision's deletes.
        versions.compactAt(row, key >= last);
        cursor = rowAfter(key);
        bytesLeft -= bytes.length + before - versions.bytes;
        if (bytesLeft <= 0) break;
      }
      rowsLeft -= rows.length;
      if (isAll && bytesLeft > 0) cursor = this.end;
    }
    this.cursor = cursor;
    this.owedBytes = Math.max(0, -bytesLeft);
    this.save(versions);
  }

  private nextRows(
    storage: View,
    cursor: string,
    budget: SweepBudget,
  ): { readonly rows: readonly UnverifiedEntry[]; readonly isAll: boolean } {
    const rows: UnverifiedEntry[] = [];
    let bytes = 0;
    for (const row of entriesWithDamage(storage, cursor, this.end)) {
      rows.push(row);
      bytes += row[1].length;
      if (rows.length === budget.rows || bytes >= budget.bytes) return { rows, isAll: false };
    }
    return { rows, isAll: true };
  }

  reload(storage: View): void {
    const saved = storage.get(COMPACTION);
    if (saved === undefined) {
      this.revision = -1;
      this.wakeAtMs = 0;
      this.owedBytes = 0;
      this.cursor = rowKey(0, 0);
      this.end = this.cursor;
      return;
    }
    const { revision, cursor, wakeAtMs, owedBytes } = CompactionProgress.decode(saved);
    this.revision = revision;
    this.wakeAtMs = wakeAtMs;
    this.owedBytes = owedBytes;
    this.cursor = toByteString(cursor);
    this.end = endOf(this);
  }

  private save(versions: Versions): void {
    const { revision, wakeAtMs, owedBytes } = this;
    const cursor = fromByteString(this.cursor);
    versions.storage.set(COMPACTION, CompactionProgress.encode({ revision, wakeAtMs, owedBytes, cursor }));
    versions.noteChange();
  }
}

function firstRowOf({ revision }: Compaction): string {
  return rowKey(Math.max(0, revision), 0);
}

function endOf({ revision }: Compaction): string {
  return rowKey(revision + 1, 0);
}

/**
 * Implements `StateMachine.removedBelow`: returns a key at or above which no row was ever deleted. Normally that is the
 * compaction's cursor. Once rows were changed out of order (`noteOutOfOrderChange`), it is a key above all rows, so
 * that a snapshot transfer compares every key.
 */
export function sweptBelow(storage: View): string {
  const saved = storage.get(COMPACTION);
  const cursor = saved === undefined ? '' : toByteString(CompactionProgress.decode(saved).cursor);
  const disorder = storage.get(OUT_OF_ORDER);
  return disorder === undefined ? cursor : afterPrefix(ROWS) + toByteString(disorder) + cursor;
}

/**
 * Records that the command in `slot` broke the append-only order of the rows: it wrote a row below existing rows, or
 * removed a row other than by compaction. A replica that receives a snapshot of this state must then compare all row
 * keys and rebuild its index.
 */
export function noteOutOfOrderChange(versions: Versions, slot: number): void {
  versions.storage.set(OUT_OF_ORDER, fromByteString(String(slot)));
  versions.isInWriteOrder = false;
  versions.noteChange();
}

export function hasOutOfOrderChange(storage: View): boolean {
  return storage.get(OUT_OF_ORDER) !== undefined;
}

export const OUT_OF_ORDER = 'gdisorder';

/** Key of the compaction's progress. The prefix `m` marks it as metadata. */
export const COMPACTION = 'mcompaction';
