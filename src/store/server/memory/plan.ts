import { DEFAULT_LIMITS, type Limits } from '../../../replication/options.ts';
import { containerMemoryBytes } from '../../../runtimes/host/container-memory.ts';
import { MEMORY_BYTES_DEFAULT } from '../../api/memory-setting.ts';
import { DEFAULT_STORE_LIMITS, type StoreLimits } from '../../machine/limits.ts';

/**
 * How a member divides its memory setting. The shares overlap, because a request is the same bytes in a connection, the
 * leader's queue and the log, and they leave space for garbage that is not yet collected. Nothing here affects
 * replicated state, so each member may have its own setting.
 */
export interface MemoryPlan {
  /** Limits for the log, the unflushed writes and the index cache of the core replica. */
  readonly core: ReplicaMemory;
  /** The same limits as in `core`, for each shard replica. */
  readonly group: ReplicaMemory;
  /** Budget for large responses that are being built or sent. Further responses wait. */
  readonly responsesBytes: number;
  /**
   * Maximum size of one response. A larger response is rejected, unless the store is sharded and its machine has enough
   * memory.
   */
  readonly responseBytesMax: number;
  /** Budget for the calls of all gRPC and HTTP connections of a port. */
  readonly httpBytes: number;
  /** Budget for the buffers of all native connections of a port. */
  readonly nativeBytes: number;
  /** Budget for the requests that wait in the router of a sharded store. */
  readonly routerBytes: number;
  /** Maximum size of each peer's send queue. */
  readonly peerQueueBytes: number;
}

type ReplicaMemory = Pick<Limits & StoreLimits, 'flushBytes' | 'retainedBytes' | 'queueBytesMax' | 'indexCacheNodes'>;

/** A smaller queue would drop the messages of a full pipeline and one page of catch-up. */
const PEER_QUEUE_BYTES_MIN = 16 * 2 ** 20;
/**
 * During a flush a write is in memory four times: in the log, the overlay, the writer thread and LMDB's dirty pages.
 * With flushes of this size, large values also die in V8's young generation. Smaller flushes would rewrite the same
 * nodes of the key index more often.
 */
const FLUSH_BYTES_MAX = 8 * 2 ** 20;
/** Fraction of the core's log limits that each shard replica gets, because a node hosts many groups. */
const GROUP_SHARE = 1 / 4;

export function planMemory(bytes: number = MEMORY_BYTES_DEFAULT): MemoryPlan {
  const share = (fraction: number): number => Math.floor(bytes * fraction);
  // A longer log or queue than the default gains nothing, and makes restarts and overload last longer.
  const core: ReplicaMemory = {
    flushBytes: Math.min(share(1 / 64), FLUSH_BYTES_MAX),
    retainedBytes: Math.min(share(1 / 32), DEFAULT_LIMITS.retainedBytes),
    queueBytesMax: Math.min(share(1 / 8), DEFAULT_LIMITS.queueBytesMax),
    indexCacheNodes: share(DEFAULT_STORE_LIMITS.indexCacheNodes / MEMORY_BYTES_DEFAULT),
  };
  return {
    core,
    group: {
      ...core,
      flushBytes: Math.min(share(GROUP_SHARE / 64), FLUSH_BYTES_MAX),
      retainedBytes: Math.floor(core.retainedBytes * GROUP_SHARE),
    },
    responsesBytes: share(1 / 8),
    responseBytesMax: share(1 / 2),
    httpBytes: share(1 / 2),
    nativeBytes: share(1 / 4),
    routerBytes: share(1 / 8),
    peerQueueBytes: Math.max(share(1 / 32), PEER_QUEUE_BYTES_MIN),
  };
}

/** gRPC's length prefix has 32 bits. */
const MESSAGE_BYTES_MAX = 2 ** 32 - 2 ** 20;
/**
 * Baseline memory that a member needs besides one large response, in addition to an eighth of its setting for logs and
 * caches.
 */
const PROCESS_BYTES = 80 * 2 ** 20;

/**
 * Returns the size limit of a watch response that cannot be fragmented. Unlike a range read it cannot be paginated, so
 * the memory setting limits it only if that was set explicitly.
 */
export function watchResponseBytesMax(bytes: number | undefined, isDefault: boolean = bytes === undefined): number {
  const setting = isDefault || bytes === undefined ? 0.75 * containerMemoryBytes() : bytes;
  return Math.min(Math.max(planMemory(setting).responseBytesMax, (7 / 8) * setting - PROCESS_BYTES), MESSAGE_BYTES_MAX);
}
