import type { Store } from '../../src/exports/coterie.ts';
import { deadlineOf } from '../../src/store/api/deadline.ts';

const BATCH = 500;

/** Grants and returns leases that are never renewed, like those left by short-lived programs that write with a TTL. */
export async function leaveLeases(store: Store, count: number) {
  const leases = [];
  while (leases.length < count) {
    const length = Math.min(BATCH, count - leases.length);
    leases.push(...(await Promise.all(Array.from({ length }, () => store.lease(86_400, { keepAlive: false })))));
  }
  return leases;
}

/**
 * Returns a key's lease id, or 'deadline' if the id is a per-key deadline or the lease that replaces it in a restore or
 * copy.
 */
export function leaseOrDeadline(id: bigint): bigint | 'deadline' {
  return deadlineOf(id) !== null || id >> 48n === 0x7ff0n ? 'deadline' : id;
}
