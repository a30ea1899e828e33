import { SortedMap } from '../../kernel/data/sorted-map.ts';
import { afterPrefix, type Storage } from '../../kernel/storage.ts';
import { GrantedLease, type LeaseRevokeRequest } from '../api/lease_pb.ts';
import type { StoreLimits } from './limits.ts';

/** A lease ends at `endsAtMs` by the leader's clock; that is null until the leader has looked at it. */
interface Lease extends GrantedLease {
  endsAtMs: number | null;
  /** The leader looks at it then, or earlier than it ends: to renew a lease does not change that. */
  look: string;
}

/**
 * Keeps the leases. That they were granted is replicated; how long each still goes on is known to the leader alone, in
 * memory, so that to keep one alive costs no write. A new leader does not know it, and gives each its full time again.
 */
export class Leases {
  private granted: Map<bigint, Lease> = new Map();
  /** Orders the leases by when the leader looks at them next. */
  private looks: SortedMap<bigint> = new SortedMap();

  get size(): number {
    return this.granted.size;
  }

  has(id: bigint): boolean {
    return this.granted.has(id);
  }

  get all(): ReadonlyMap<bigint, GrantedLease> {
    return this.granted;
  }

  grant(id: bigint, ttlSeconds: number, grantedAt: number, storage: Storage): void {
    this.add(id, { ttlSeconds, grantedAt });
    storage.set(...leaseRow(id, { ttlSeconds, grantedAt }));
  }

  private add(id: bigint, granted: GrantedLease): void {
    const lease = { ...granted, endsAtMs: null, look: '' };
    this.granted.set(id, lease);
    this.lookAt(lease, id, 0);
  }

  private lookAt(lease: Lease, id: bigint, ms: number): void {
    lease.look = lookKey(ms) + leaseDigits(id);
    this.looks.set(lease.look, id);
  }

  /** Tells whether the lease to revoke exists. An expiry names one grant, as the id may have been granted again since. */
  isRevocable({ id, grantedAt }: LeaseRevokeRequest): boolean {
    const lease = this.granted.get(id);
    return lease !== undefined && (grantedAt === 0 || grantedAt === lease.grantedAt);
  }

  remove(id: bigint, storage: Storage): void {
    const lease = this.granted.get(id);
    if (lease === undefined) return;
    this.granted.delete(id);
    this.looks.delete(lease.look);
    storage.delete(leaseKey(id));
  }

  reload(storage: Storage): void {
    this.granted = new Map();
    this.looks = new SortedMap();
    for (const [key, row] of storage.entries(LEASE_PREFIX, afterPrefix(LEASE_PREFIX))) {
      this.add(BigInt.asIntN(64, BigInt(`0x${key.slice(LEASE_PREFIX.length)}`)), GrantedLease.decode(row));
    }
  }

  // ------------------------------------------------------------------------------------------ at the leader

  /** A new leader begins to count the time of every lease. */
  lead(): void {
    this.looks = new SortedMap();
    for (const [id, lease] of this.granted) {
      lease.endsAtMs = null;
      this.lookAt(lease, id, 0);
    }
  }

  /** Tells whether this leader has found a lease expired, and its revocation is still to be executed. */
  isExpired(id: bigint): boolean {
    return this.granted.get(id)?.endsAtMs === ENDING;
  }

  /** Has a lease go on for its full time, in seconds; 0 if it is gone, or about to go. */
  renew(id: bigint, nowMs: number): number {
    const lease = this.granted.get(id);
    if (lease === undefined || lease.endsAtMs === ENDING) return 0;
    lease.endsAtMs = nowMs + lease.ttlSeconds * 1000;
    return lease.ttlSeconds;
  }

  /** Returns the time that a lease was granted for and what is left of it, in seconds; null if it is gone. */
  timeOf(id: bigint, nowMs: number): { readonly ttlSeconds: number; readonly leftSeconds: number } | null {
    const lease = this.granted.get(id);
    if (lease === undefined) return null;
    return { ttlSeconds: lease.ttlSeconds, leftSeconds: Math.max(0, Math.floor(leftMs(lease, nowMs) / 1000)) };
  }

  /** Lists all leases as etcd does: the one that ends next is first. */
  list(nowMs: number): readonly bigint[] {
    const left = [...this.granted].map(([id, lease]) => [id, leftMs(lease, nowMs)] as const);
    return left.sort(([, a], [, b]) => a - b).map(([id]) => id);
  }

  /**
   * Finds the leases whose time has passed, each once. Only so many at a time, or those that got their full time together
   * when a leader was elected would hold up everybody else when they end together.
   */
  ending(nowMs: number, { leaseChecksPerStep, leaseExpiriesPerStep }: StoreLimits): LeaseRevokeRequest[] {
    const ending: LeaseRevokeRequest[] = [];
    for (let looks = 0; looks < leaseChecksPerStep && ending.length < leaseExpiriesPerStep; looks += 1) {
      const [look, id] = this.looks.first() ?? ['', 0n];
      const lease = this.granted.get(id);
      if (lease === undefined || look > lookKey(nowMs)) break;
      this.looks.delete(look);
      lease.endsAtMs ??= nowMs + lease.ttlSeconds * 1000;
      if (lease.endsAtMs > nowMs) this.lookAt(lease, id, lease.endsAtMs);
      else {
        lease.endsAtMs = ENDING;
        ending.push({ type: 'leaseRevoke', id, grantedAt: lease.grantedAt });
      }
    }
    return ending;
  }
}

function leftMs({ endsAtMs, ttlSeconds }: Lease, nowMs: number): number {
  return endsAtMs === null ? ttlSeconds * 1000 : endsAtMs - nowMs;
}

export function leaseRow(id: bigint, granted: GrantedLease): readonly [key: string, value: Uint8Array] {
  return [leaseKey(id), GrantedLease.encode(granted)];
}

function leaseKey(id: bigint): string {
  return LEASE_PREFIX + leaseDigits(id);
}

/** Writes an id as 16 hexadecimal digits. */
export function leaseDigits(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0');
}

/** Leases are no rows of the store's, but under the prefix of all that it keeps beside them. */
export const LEASE_PREFIX = 'mlease';
/** The revocation of such a lease is under way, and nothing brings it back. */
const ENDING = Number.NEGATIVE_INFINITY;

/** Sorts as the time does, in whole milliseconds: a lease may go on for some hundred years. */
function lookKey(ms: number): string {
  return String(Math.ceil(ms)).padStart(16, '0');
}

/** Leases are no rows, so all of them travel in one message to a member that lags; so many take some megabytes. */
export const LEASES_MAX = 100_000;

/** This is etcd's minimum, as a leader is not elected faster. */
export const TTL_SECONDS_MIN = 2;
export const TTL_SECONDS_MAX = 9_000_000_000;
