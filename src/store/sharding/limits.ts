import { DEFAULT_LIMITS } from '../../replication/options.ts';
import { DEDUPLICATION_TTL_MS } from '../api/deduplication-ttl.ts';

/**
 * Size and time thresholds of a sharded store. All nodes must use the same values. Simulation tests choose much smaller
 * ones at random.
 */
export interface ShardingLimits {
  /** Maximum number of rows that a shard reads, copies or purges in one step. */
  readonly pageRowsMax: number;
  /** Bytes in one page of history, for a split, a backup or a watch. */
  readonly historyPageBytesMax: number;
  /** Bytes in one page of a range read. */
  readonly rangePageBytesMax: number;
  /** Maximum number of shards that a router reads in parallel for one range, and of such ranges for one transaction. */
  readonly parallelPagesMax: number;
  /**
   * Maximum number of commands that one request may have in flight. Without this limit, a thousand idle groups could
   * wake at once, and their heartbeats would overload the nodes. The router still sends one extra command per timer
   * tick, so that groups that are down do not hold up the rest.
   */
  readonly parallelCommandsMax: number;

  /**
   * A prepared transaction that is unfinished after this time may have lost its coordinator; see
   * `router/coordinator-heartbeats.ts`. Replicas with different values diverge, so every release must keep the default.
   */
  readonly recoveryTimeoutMs: number;
  /**
   * Limit on the total size of a shard's prepared transactions, which are sent to a lagging replica in a single
   * message.
   */
  readonly preparedBytesMax: number;
  /**
   * Maximum number of keys in a shard that a lease revocation locks individually. If the lease has more keys there, the
   * revocation locks ranges that contain them.
   */
  readonly leaseKeyLocksMax: number;
  /**
   * Maximum number of keys that one command deletes in a shard. A larger delete locks its range and takes several
   * commands.
   */
  readonly deleteKeysMax: number;
  /** Maximum number of expired leases that one transaction revokes, and of such transactions in flight. */
  readonly leaseBatchSizeMax: number;
  readonly leaseBatchesMax: number;
  /**
   * Limit on the total size of a shard's deduplication records, which a split or a snapshot sends in a single message.
   */
  readonly deduplicationBytesMax: number;
  /** Lifetime of an unused deduplication record. Clients assume the default, and so must every release. */
  readonly deduplicationTtlMs: number;

  /**
   * Maximum number of copy passes in a split before the source hands off its keys. Each pass copies what was written
   * during the previous one. A split or merge that can slow its writers may take four times as many.
   */
  readonly splitPassesMax: number;
  /** Pause between two pages of the purge that follows a split. */
  readonly purgePauseMs: number;
  /**
   * How long a shard keeps history after a client has compacted it, so that watches that are nearly up to date can
   * still read it, even from another replica.
   */
  readonly compactionGraceMs: number;

  /** Smallest block of revisions that the sequencer reserves in the core's log. */
  readonly revisionBlockMin: number;
  /** Once the core has this many learners, its leader sends them commit broadcasts instead of heartbeats. */
  readonly passiveLearnersMin: number;
}

export const DEFAULT_SHARDING_LIMITS: ShardingLimits = {
  pageRowsMax: 1_000,
  historyPageBytesMax: 1024 * 1024,
  rangePageBytesMax: 512 * 1024,
  parallelPagesMax: 16,
  parallelCommandsMax: 16,
  recoveryTimeoutMs: 1_000,
  preparedBytesMax: 8 * 1024 * 1024,
  leaseKeyLocksMax: 64,
  deleteKeysMax: 2_000,
  leaseBatchSizeMax: 100,
  leaseBatchesMax: 8,
  deduplicationBytesMax: DEFAULT_LIMITS.outcomeBytesMax,
  deduplicationTtlMs: DEDUPLICATION_TTL_MS,
  splitPassesMax: 8,
  purgePauseMs: 10,
  compactionGraceMs: 2_000,
  revisionBlockMin: 10_000,
  passiveLearnersMin: 8,
};

/** Options of the state machines and routers of a sharded store. Omitted limits come from `DEFAULT_SHARDING_LIMITS`. */
export interface ShardingOptions {
  readonly limits?: Partial<ShardingLimits> | undefined;
}

/**
 * Returns the fixed cost in bytes that each row adds to its own size, so that a page's byte limit also enforces its row
 * limit.
 */
export function rowCostBytes({ historyPageBytesMax, pageRowsMax }: ShardingLimits): number {
  return Math.ceil(historyPageBytesMax / pageRowsMax);
}

export function resolveShardingLimits({ limits }: ShardingOptions): ShardingLimits {
  return limits === undefined ? DEFAULT_SHARDING_LIMITS : { ...DEFAULT_SHARDING_LIMITS, ...limits };
}
