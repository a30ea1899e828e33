import { assert } from '../../../kernel/assert.ts';
import { hasWaitedForDisk } from '../../../kernel/disk-waits.ts';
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

/** The progress within one step of the sweep. It is not replicated. */
interface SweepStep {
  bytesLeft: number;
  rowsLeft: number;
  cursor: string;
  batch: Batch | null;
}

/** Rows that a step reads together, before it visits any of them. */
interface Batch {
  readonly rows: UnverifiedEntry[];
  bytes: number;
  /** `full`: the batch has used its row or byte budget. `last`: it has reached the end of the range to compact. */
  state: 'reading' | 'full' | 'last';
  visited: number;
}

/**
 * Fraction of a step's remaining byte budget to read in one batch. The rest is for removing the versions that those
 * rows replaced.
 */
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
 *
 * A step's lookups are scattered, and may each wait for the disk. A replica then pauses within the step, and executes
 * nothing else until it has finished it. So the step's result is the same on every replica.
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
  cursor: string = rowKey(0, 0);
  private end: string = rowKey(0, 0);
  /**
   * Bytes by which the last sweep step exceeded its byte budget because of a large row. They are deducted from the
   * budgets of the following steps.
   */
  private owedBytes = 0;
  /** The compaction step that has paused, or null between steps. */
  private step: SweepStep | null = null;

  /**
   * Starts a compaction. Moves the sweep's cursor back to the previous compaction revision, because the tombstones at
   * that revision were kept and can now be removed.
   */
  begin(revision: number, versions: Versions): void {
    assert(this.step === null, 'a compaction must not begin within a step of the sweep');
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

  /** Rewinds the compaction cursor to `revision`, because a cross-shard transaction has committed behind the cursor. */
  revisit(revision: number, versions: Versions): void {
    const first = rowKey(revision, 0);
    if (first >= this.cursor) return;
    this.cursor = first;
    this.save(versions);
  }

  get isSweeping(): boolean {
    return this.cursor < this.end && !this.isPaused;
  }

  /**
   * Returns whether all rows that were overwritten or deleted below `revision` have been removed, with their
   * tombstones.
   */
  hasSweptBelow(revision: number): boolean {
    return this.revision >= revision && this.cursor >= rowKey(revision, 0);
  }

  /** Whether a step has paused, and `sweep` must be called again before anything else is executed. */
  get isMidStep(): boolean {
    return this.step !== null;
  }

  /**
   * Continues the sweep for at most `budget.rows` rows, or until it has read and removed `budget.bytes`. A step that has
   * paused keeps its own budget. If it throws, the next call begins a new step.
   */
  sweep(versions: Versions, budget: SweepBudget): void {
    if (this.step === null && !this.isSweeping) return;
    const bytesLeft = budget.bytes - this.owedBytes;
    const step = this.step ?? { bytesLeft, rowsLeft: budget.rows, cursor: this.cursor, batch: null };
    this.step = null;
    while (step.batch !== null || (step.bytesLeft > 0 && step.rowsLeft > 0 && step.cursor < this.end)) {
      step.batch ??= { rows: [], bytes: 0, state: 'reading', visited: 0 };
      if (!this.readBatch(step.batch, step, versions.storage) || !this.visitBatch(step.batch, step, versions)) {
        this.step = step;
        return;
      }
      step.batch = null;
    }
    this.cursor = step.cursor;
    this.owedBytes = Math.max(0, -step.bytesLeft);
    this.save(versions);
  }

  /** Reads the rows of a compaction batch. Returns false if it paused and must be called again. */
  private readBatch(batch: Batch, { cursor, rowsLeft, bytesLeft }: SweepStep, storage: View): boolean {
    if (batch.state !== 'reading') return true;
    const lastRead = batch.rows.at(-1);
    for (const row of entriesWithDamage(storage, lastRead === undefined ? cursor : rowAfter(lastRead[0]), this.end)) {
      batch.rows.push(row);
      batch.bytes += row[1].length;
      if (batch.rows.length === rowsLeft || batch.bytes >= READ_SHARE * bytesLeft) {
        batch.state = 'full';
        return true;
      }
      if (hasWaitedForDisk()) return false;
    }
    batch.state = 'last';
    return true;
  }

  /** Compacts the rows of a batch. Returns false if it paused and must be called again. */
  private visitBatch(batch: Batch, step: SweepStep, versions: Versions): boolean {
    const last = firstRowOf(this);
    for (let row = batch.rows[batch.visited]; row !== undefined; row = batch.rows[batch.visited]) {
      const [key, bytes] = row;
      const before = versions.bytes;
      // A watch may start at the compaction revision, and must see that revision's deletes.
      versions.compactAt(row, key >= last);
      batch.visited += 1;
      step.cursor = rowAfter(key);
      step.bytesLeft -= bytes.length + before - versions.bytes;
      if (step.bytesLeft <= 0) break;
      if (batch.visited < batch.rows.length && hasWaitedForDisk()) return false;
    }
    step.rowsLeft -= batch.rows.length;
    if (batch.state === 'last' && step.bytesLeft > 0) step.cursor = this.end;
    return true;
  }

  reload(storage: View): void {
    this.step = null;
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
