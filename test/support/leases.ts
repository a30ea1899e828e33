import type { Store } from '../../src/exports/coterie.ts';
import { deadlineOf } from '../../src/store/api/deadline.ts';

const BATCH = 500;

/** Grants leases that nothing renews, as short programs that write with a TTL leave them. Returns them. */
export async function leaveLeases(store: Store, count: number) {
  const leases = [];
  while (leases.length < count) {
    const length = Math.min(BATCH, count - leases.length);
    leases.push(...(await Promise.all(Array.from({ length }, () => store.lease(86_400, { keepAlive: false })))));
  }
  return leases;
}

/** Returns a key's lease id, or 'deadline' for a deadline and for the lease that replaces one in a restore or a copy. */
export function leaseOrDeadline(id: bigint): bigint | 'deadline' {
  return deadlineOf(id) !== null || id >> 48n === 0x7ff0n ? 'deadline' : id;
}
