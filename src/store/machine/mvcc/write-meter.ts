import type { StoreLimits } from '../limits.ts';

/** Bytes charged for each unflushed write or deletion, in addition to the size of its value. */
const ROW_OVERHEAD_BYTES = 64;
/** Loading or saving an index node takes about as long as writing this many data rows. */
const ROWS_PER_NODE = 4;
/**
 * Maximum size of `WriteMeter.nodeBytes`, which bounds its memory during a rebuild. An evicted node is counted again.
 */
const REMEMBERED_NODES_MAX = 65_536;

/**
 * Measures the cost of writes, so that the replica knows when to yield and when to flush. The size of a command says
 * little about it: a short one can delete many keys, and each scattered key rewrites an index node.
 *
 * Cache misses are not counted. They depend on reads outside the replica's steps, so a recording would not replay.
 * The measurements differ between replicas, and decide only when a replica flushes and when it pauses between two
 * commands. They must not affect replicated state, or the steps of a command.
 */
export class WriteMeter {
  private bytes = 0;
  /** Work since the last yield, in units of one data row. */
  private work = 0;
  /** Bytes charged for each index node since the last flush, by node id. */
  private readonly nodeBytes: Map<number, number> = new Map();

  onRowWritten(bytes: number): void {
    this.bytes += ROW_OVERHEAD_BYTES + bytes;
    this.work += 1;
  }

  onNodeDirtied(): void {
    this.work += ROWS_PER_NODE;
  }

  /** A node's row replaces its unflushed row in memory. So each node counts once for each flush, at its largest size. */
  onNodeWritten(id: number, rowBytes: number): void {
    this.work += ROWS_PER_NODE;
    const bytes = ROW_OVERHEAD_BYTES + rowBytes;
    const counted = this.nodeBytes.get(id) ?? 0;
    if (bytes <= counted) return;
    this.bytes += bytes - counted;
    if (this.nodeBytes.size === REMEMBERED_NODES_MAX) this.nodeBytes.clear();
    this.nodeBytes.set(id, bytes);
  }

  /** Must be called when the whole index is saved, because a flush follows. */
  onSaved(): void {
    this.nodeBytes.clear();
  }

  /**
   * A rebuild rewrites the same rows often, which must not count towards backpressure. Its rows may be flushed without a
   * save of the index, so each node counts in full when it is next written.
   */
  onReloaded(): void {
    this.bytes = 0;
    this.nodeBytes.clear();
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
