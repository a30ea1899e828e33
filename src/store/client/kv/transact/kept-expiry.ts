/**
 * Lets a transaction keep a key's expiry although the key's deadline has become a lease (`leaseForDeadline`).
 *
 * - `shards grow` changes the lease id without a new revision, so no compare fails. The commit is rejected with
 *   `leaseNotFound`, and the body is retried to read the new id.
 * - Such a lease may hold the keys of many tenants, and writing with it needs permission for all of them. A client
 *   that is denied this permission gives its keys a TTL of the remaining time instead.
 */
import { assert } from '../../../../kernel/assert.ts';
import { deadlineOf, isReplacementId } from '../../../api/deadline.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import type { PutShape } from '../operations.ts';
import { rootOf } from '../scope.ts';

export type Expiry = Pick<PutShape, 'lease' | 'ttlMs'>;

interface LeaseReader {
  secondsLeft(id: bigint): Promise<number>;
}

/** The clients that got `permissionDenied` for a write with a lease that replaces a deadline. */
const denied = new WeakSet<object>();

/** Tracks the TTLs and leases that one run of a transaction preserves on the keys that it rewrites. */
export class KeptExpiries {
  readonly #store: object;
  readonly #secondsLeft = new Map<bigint, Promise<number>>();
  #hasReplacementLease = false;

  constructor(store: object) {
    this.#store = store;
  }

  async of(lease: bigint): Promise<Expiry> {
    if (!isReplacementId(lease)) return { lease };
    const store = this.#store;
    if (!denied.has(rootOf(store))) {
      this.#hasReplacementLease = true;
      return { lease };
    }
    assert(isLeaseReader(store), 'the store of a transaction must be able to read leases');
    const secondsLeft = this.#secondsLeft.get(lease) ?? store.secondsLeft(lease);
    this.#secondsLeft.set(lease, secondsLeft);
    return { ttlMs: 1_000 * (Math.max(0, await secondsLeft) + 1) }; // the store rounds the remaining seconds down
  }

  /** Handles a commit that was rejected with `permissionDenied`. Returns whether a retry may succeed. */
  onDenied(): boolean {
    if (this.#hasReplacementLease) denied.add(rootOf(this.#store));
    return this.#hasReplacementLease;
  }
}

/** Returns the ids of the deadlines that an operation writes with, at any depth. */
export function deadlinesIn(operation: Operation): bigint[] {
  if (operation.type === 'txn') return [...operation.success, ...operation.failure].flatMap(deadlinesIn);
  return operation.type === 'put' && deadlineOf(operation.lease) !== null ? [operation.lease] : [];
}

function isLeaseReader(store: object): store is LeaseReader {
  return 'secondsLeft' in store;
}
