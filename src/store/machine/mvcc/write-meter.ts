import type { StoreLimits } from '../limits.ts';

/** What an unflushed write or deletion counts for, in addition to its value. */
const ROW_OVERHEAD_BYTES = 64;
/** Loading or saving an index node takes about as long as writing this many data rows. */
const ROWS_PER_NODE = 4;

/**
 * Measures the cost of writes, so that the replica knows when to yield and when to flush. The size of a command says
 * little about it: a short one can delete many keys, and each scattered key rewrites an index node.
 *
 * Cache misses are not counted. They depend on reads outside the replica's steps, so a recording would not replay.
 */
export class WriteMeter {
  private bytes = 0;
  /** Work since the last yield, in units of one data row. */
  private work = 0;

  onRowWritten(bytes: number): void {
    this.bytes += ROW_OVERHEAD_BYTES + bytes;
    this.work += 1;
  }

  onNodeDirtied(): void {
    this.work += ROWS_PER_NODE;
  }

  onNodeWritten(bytes: number): void {
    this.bytes += ROW_OVERHEAD_BYTES + bytes;
    this.work += ROWS_PER_NODE;
  }

  /** See `StateMachine.takeWrittenBytes`. */
  takeBytes(): number {
    const { bytes } = this;
    this.bytes = 0;
    return bytes;
  }

  /** See `StateMachine.shouldYield`. */
  shouldYield({ writeRowsPerStep }: StoreLimits): boolean {
    if (this.work < writeRowsPerStep) return false;
    this.work = 0;
    return true;
  }
}
