/**
 * Thresholds at which the state machine splits its work into steps. The defaults keep a step to a millisecond or two.
 * Simulations pick much smaller values, so that a few keys exercise the same code paths as millions.
 *
 * All replicas of a group must use the same values. They determine how far each step of compaction (the sweep) gets,
 * and that progress is replicated state.
 */
export interface StoreLimits {
  /** Maximum number of keys that one step of a command deletes or compares. */
  readonly keysPerStep: number;
  /**
   * Number of steps after which a long command deletes the leases' checkpoints, so that keep-alives need not wait for
   * it.
   */
  readonly longCommandSteps: number;
  /**
   * Maximum number of rows written in one step, where an index node counts as several. Further commands wait for the
   * next step.
   */
  readonly writeRowsPerStep: number;
  /** Maximum number of rows and bytes visited in one step of a long read, or of a watch that reads history. */
  readonly readRowsPerStep: number;
  readonly readBytesPerStep: number;

  /**
   * Rows of compacted history that the compaction processes with every command, plus two for each row that the command
   * writes.
   */
  readonly sweepRowsPerCommand: number;
  /**
   * Rows of compacted history that one background step of the compaction processes, and the pause between two steps.
   */
  readonly sweepRowsPerStep: number;
  readonly sweepPauseMs: number;
  /**
   * Limits a compaction step in bytes as well as rows: a step that may process n rows may process n times this many
   * bytes.
   */
  readonly sweepBytesPerRow: number;

  /** Maximum number of entries in a node of the key index, where a long key counts as several. Must be at least 8. */
  readonly indexNodeEntriesMax: number;
  /**
   * Cache size of the key index, in nodes. Each time this many nodes have been used, the others are evicted, so up to
   * twice as many stay in memory. At most this many may have unsaved changes. The index also remembers, for as many
   * subtrees, when their last key was deleted.
   */
  readonly indexCacheNodes: number;
  /** Changed index nodes that one step writes before a flush. */
  readonly indexSaveNodesPerStep: number;
  /**
   * Work per step of an index rebuild: the number of old index nodes to delete, and the number of data rows to index.
   */
  readonly indexClearNodesPerStep: number;
  readonly indexBuildRowsPerStep: number;

  /**
   * Maximum number of leases that the leader checks for expiry in one step, and maximum number that it proposes to
   * revoke in one log entry.
   */
  readonly leaseChecksPerStep: number;
  readonly leaseExpiriesPerStep: number;
  /**
   * Time after a lease is granted, or a leader is elected, at which the leader logs the lease's deadline (a checkpoint)
   * if the lease has not been renewed since.
   */
  readonly leaseFirstCheckpointMs: number;
  /** Maximum time after a lease's last renewal until the leader logs its deadline again. */
  readonly leaseRenewedCheckpointMs: number;
  /**
   * While any lease or key has a logged deadline, an idle leader writes a log entry at this interval to advance the
   * replicated clock.
   */
  readonly leaseClockIntervalMs: number;
  /**
   * Upper bound on `leaseClockIntervalMs` while any key has a deadline. A crash delays each deadline by up to this time
   * beyond the outage. Together with the rounding of deadlines and two heartbeat intervals, that must stay below a
   * second.
   */
  readonly deadlineClockIntervalMs: number;

  /**
   * Maximum number of events and of bytes in a watch's buffer, and in one watch response. A watch that overflows its
   * buffer becomes unsynced and reads the events from the storage.
   */
  readonly watchEventsMax: number;
  readonly watchBytesMax: number;
}

export const DEFAULT_STORE_LIMITS: StoreLimits = {
  keysPerStep: 500,
  longCommandSteps: 20,
  writeRowsPerStep: 2_000,
  readRowsPerStep: 250,
  readBytesPerStep: 64 * 1024,
  sweepRowsPerCommand: 4,
  sweepRowsPerStep: 250,
  sweepPauseMs: 10,
  sweepBytesPerRow: 8 * 1024,
  indexNodeEntriesMax: 64,
  indexCacheNodes: 8_192, // about 100 MB when all are leaves
  indexSaveNodesPerStep: 256,
  indexClearNodesPerStep: 1_000,
  indexBuildRowsPerStep: 500,
  leaseChecksPerStep: 2_000,
  leaseExpiriesPerStep: 100,
  leaseFirstCheckpointMs: 500,
  leaseRenewedCheckpointMs: 5_000,
  leaseClockIntervalMs: 1_000,
  deadlineClockIntervalMs: 500,
  watchEventsMax: 1_000,
  watchBytesMax: 1024 * 1024,
};
