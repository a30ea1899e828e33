/**
 * Thresholds at which the state machine splits its work into steps. The defaults keep a step to a millisecond or two.
 * Simulations draw much smaller values, so that a few keys take the same paths as millions.
 *
 * All replicas of a group must use the same values: the sweep's progress is replicated state.
 */
export interface StoreLimits {
  /** Keys that one step of a command deletes or compares. */
  readonly keysPerStep: number;
  /** Rows and bytes that one step of a long read, or of a watch that reads history, visits. */
  readonly readRowsPerStep: number;
  readonly readBytesPerStep: number;

  /** Rows of compacted history that every command sweeps, on top of two for each row that it writes. */
  readonly sweepRowsPerCommand: number;
  /** Rows that a background step sweeps, and the pause between two such steps. */
  readonly sweepRowsPerStep: number;
  readonly sweepPauseMs: number;
  /** Byte budget of a sweep, per row of its row budget. */
  readonly sweepBytesPerRow: number;

  /** Entries in a node of the key index, where a long key counts as several. At least 8. */
  readonly indexNodeEntriesMax: number;
  /** Index nodes that are used before the least recently used ones are evicted. Up to twice as many stay in memory. */
  readonly indexCacheNodes: number;
  /** Changed index nodes that one step writes before a flush. */
  readonly indexSaveNodesPerStep: number;
  /** Old index nodes that one step of a rebuild deletes, and rows that it indexes. */
  readonly indexClearNodesPerStep: number;
  readonly indexBuildRowsPerStep: number;
  /** A rebuild of more rows than this saves the index as it goes, so that nodes can be evicted. */
  readonly indexUnsavedRowsMax: number;

  /** Leases that the leader checks for expiry, and proposes to revoke, with one heartbeat. */
  readonly leaseChecksPerStep: number;
  readonly leaseExpiriesPerStep: number;
  /** Time after a grant or an election at which a lease that was not renewed since gets a checkpoint. */
  readonly leaseFirstCheckpointMs: number;
  /** Longest time after a renewal at which a lease gets a checkpoint again. */
  readonly leaseRenewedCheckpointMs: number;
  /** Longest time without a log entry while a lease has a checkpoint. */
  readonly leaseClockIntervalMs: number;

  /** Events and bytes that a watch buffers for its reader, and that one response holds. Past the buffer it reads history. */
  readonly watchEventsMax: number;
  readonly watchBytesMax: number;
}

export const DEFAULT_STORE_LIMITS: StoreLimits = {
  keysPerStep: 500,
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
  indexUnsavedRowsMax: 600_000,
  leaseChecksPerStep: 2_000,
  leaseExpiriesPerStep: 100,
  leaseFirstCheckpointMs: 500,
  leaseRenewedCheckpointMs: 5_000,
  leaseClockIntervalMs: 1_000,
  watchEventsMax: 1_000,
  watchBytesMax: 1024 * 1024,
};
