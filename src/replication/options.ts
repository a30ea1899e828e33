/** Timeouts of a replica, in milliseconds of the node's monotonic clock. `DEFAULT_TIMING` has the defaults. */
export interface Timing {
  /** Interval between a leader's heartbeats. Default: 50. */
  readonly heartbeatMs: number;
  /** Minimum length of the leader lease. It grows while acknowledgements are slow, up to 1,000. Default: 250. */
  readonly leaseMs: number;
  /**
   * Minimum election timeout. Each wait is randomized up to 1.5 times the timeout, which grows under load. Default:
   * 250.
   */
  readonly electionMs: number;
  /**
   * An election timeout that the operator has chosen. No follower gives up on its leader sooner, even if their connection
   * closes. Default: none, so a closed connection starts an election at once.
   */
  readonly toleratedStallMs?: number;
  /** Minimum time after which an unanswered message is resent. It grows on slow links. Default: 250. */
  readonly retryMs: number;
  /**
   * Maximum drift rate of any node's clock, as a fraction of real time. Reads under the leader lease are linearizable
   * only if no clock drifts more. Default: 0.01.
   */
  readonly driftMax: number;
}

/**
 * How a leader knows that it still leads when it answers a linearizable read.
 * - `lease`: from the leader lease. This needs no message, and assumes that no clock stops or drifts beyond `driftMax`.
 * - `quorum`: a quorum acknowledges a heartbeat that was sent after the read arrived. This assumes nothing about clocks.
 */
export type ReadMode = 'lease' | 'quorum';

/** Bounds on a replica's memory, messages and log. `DEFAULT_LIMITS` has the defaults. */
export interface Limits {
  /** Maximum size of the commands in one slot. A single larger command gets a slot of its own. Default: 1 MiB. */
  readonly batchBytesMax: number;
  /** Maximum number of slots that are proposed but not yet chosen. Default: 16. */
  readonly pipelineSlotsMax: number;
  /** The leader stops proposing while this many bytes are proposed but not yet chosen. Default: 4 MiB. */
  readonly pipelineBytesMax: number;
  /**
   * Maximum size of the commands that wait to be proposed. Further commands are refused as `overloaded`. Default: 64
   * MiB.
   */
  readonly queueBytesMax: number;
  /** Approximate maximum size of one message of votes, values or snapshot rows. Default: 1 MiB. */
  readonly pageBytesMax: number;
  /** Size of executed log entries after which the storage is flushed and the log truncated. Default: 32 MiB. */
  readonly flushBytes: number;
  /** Maximum time between flushes. Default: 10,000. */
  readonly flushMs: number;
  /**
   * Maximum size of the log that a leader keeps in memory after a flush, so that a lagging replica needs no snapshot.
   * Default: 64 MiB.
   */
  readonly retainedBytes: number;
  /**
   * Idle time after which a session expires. By default, clients open a new one after half of this time. Default:
   * 60,000.
   */
  readonly sessionTtlMs: number;
  /** Maximum number of sessions. The longest idle session is evicted first. Default: 10,000. */
  readonly sessionsMax: number;
  /**
   * Maximum total size of the command results that sessions store to answer retries. Beyond it, the longest idle
   * sessions are evicted. Default: 16 MiB.
   */
  readonly outcomeBytesMax: number;

  /** Minimum number of commands for which a batch is packed into bytes. Default: 8. */
  readonly packedCommandsMin?: number;
  /**
   * Maximum number of a follower's unanswered read index requests. The oldest is dropped, and its clients retry.
   * Default: 1,000.
   */
  readonly pendingReadIndexesMax?: number;
  /** Maximum number of row keys that one snapshot request lists for comparison. Default: 4,096. */
  readonly comparedRowsMax?: number;
  /**
   * Snapshot pages sent per request. Several are sent because, between busy machines, a round trip takes longer than
   * transferring one page. Default: 4.
   */
  readonly pagesPerFetch?: number;
  /**
   * A checkpoint of the write-ahead log rewrites the unflushed votes, and is skipped if that frees too little space. It
   * is never skipped if those votes are at most this size. Default: 64 KiB.
   */
  readonly checkpointBytesFree?: number;
  /** Size of the log that a replica of a quiescent group keeps in memory. Default: 16 KiB. */
  readonly quiescentLogBytes?: number;
}

/**
 * Upper bound of every leader lease, in any version and configuration. A restarted acceptor assumes that it granted
 * this much, so grants need not be persisted. It is also the default in messages that carry no length. Never lower it.
 */
export const LEASE_MS_MAX = 1_000;

export const DEFAULT_TIMING: Timing = {
  heartbeatMs: 50,
  leaseMs: 250,
  electionMs: 250,
  retryMs: 250,
  driftMax: 0.01,
};

/** Returns the shortest silence after which a follower gives up on its leader. */
export function electionTimeoutMs({ electionMs, toleratedStallMs = 0 }: Timing): number {
  return Math.max(electionMs, toleratedStallMs);
}

/**
 * Returns by how much an operator has lengthened the heartbeat interval. The leader lease does not grow with the
 * interval, so it may lapse for this long before each heartbeat.
 */
export function leaseGapMs({ heartbeatMs, toleratedStallMs }: Timing): number {
  return toleratedStallMs === undefined ? 0 : Math.max(0, heartbeatMs - DEFAULT_TIMING.heartbeatMs);
}

/** Fraction of a lease that the leader may rely on if its own clock runs slow and the acceptor's clock runs fast. */
export function driftFactor({ driftMax }: Pick<Timing, 'driftMax'>): number {
  return (1 - driftMax) / (1 + driftMax);
}

export const DEFAULT_LIMITS: Required<Limits> = {
  batchBytesMax: 1 << 20,
  pipelineSlotsMax: 16,
  pipelineBytesMax: 4 << 20,
  queueBytesMax: 64 << 20,
  pageBytesMax: 1 << 20,
  flushBytes: 32 << 20,
  flushMs: 10_000,
  retainedBytes: 64 << 20,
  sessionTtlMs: 60_000,
  sessionsMax: 10_000,
  outcomeBytesMax: 16 << 20,
  packedCommandsMin: 8,
  pendingReadIndexesMax: 1_000,
  comparedRowsMax: 4_096,
  pagesPerFetch: 4,
  checkpointBytesFree: 64 << 10,
  quiescentLogBytes: 16 << 10,
};
