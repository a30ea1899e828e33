import { owns } from '../../api/shard.ts';
import { LATEST } from '../../machine/mvcc/index-nodes.ts';
import { ownedLeaseKeys, type ShardData } from '../txn/local-evaluation.ts';

/** Size limits of the cache. It is cleared when it has this many leases, and does not store longer keys. */
const CACHED_LEASES_MAX = 256;
const CACHED_KEY_BYTES_MAX = 1_024;

/**
 * Checks whether a lease has a key in this shard, which every replica must know for each put with a lease. A scan of the
 * storage finds the lease's oldest key, which is cached. A cached key is checked against the index at each use, so the
 * cache needs no invalidation, and replicas with different caches get the same result.
 */
export class UsedLeases {
  private readonly keys: Map<bigint, string> = new Map();

  has(lease: bigint, own: ShardData): boolean {
    const cached = this.keys.get(lease);
    if (cached !== undefined && owns(own.shard, cached) && own.versions.index.find(cached, LATEST)?.lease === lease)
      return true;
    this.keys.delete(lease);
    const [oldest] = ownedLeaseKeys(own, lease);
    if (oldest === undefined) return false;
    const [, key] = oldest;
    if (this.keys.size >= CACHED_LEASES_MAX) this.keys.clear();
    if (key.length <= CACHED_KEY_BYTES_MAX) this.keys.set(lease, key);
    return true;
  }

  clear(): void {
    this.keys.clear();
  }
}
