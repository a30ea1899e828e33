import type { HeldLease } from '../../client/backends/backend.ts';

/**
 * Minimum lease TTL that a pause must outlast, even if the machine holds no lease, because a program may implement
 * leases in another system or with its clock.
 */
const LEASE_MS_MIN = 30_000;
/** Longest lease TTL that a pause outlasts. A longer pause would take too much real time to simulate. */
export const LEASE_MS_MAX = 3_600_000;
/** Time for the store to replace a paused leader, which restarts the leases, and for another holder to do its work. */
const TAKEOVER_MS = 15_000;

/**
 * The leases of one machine's locks, elections, workers and calls of `lease()`. Leases created for `ttlMs` are
 * excluded, because a pause that outlasted them would always expire the program's data.
 */
export class HeldLeases {
  readonly #leases = new Set<HeldLease>();

  add(lease: HeldLease): void {
    this.#leases.add(lease);
    lease.signal.addEventListener('abort', () => this.#leases.delete(lease), { once: true });
  }

  /** Length of a pause after which the leases have expired, and others have taken over. */
  get pauseMs(): number {
    const ttlsMs = this.#ttlsMs.filter((ttlMs) => ttlMs <= LEASE_MS_MAX);
    return ttlsMs.reduce((a, b) => Math.max(a, b), LEASE_MS_MIN) + TAKEOVER_MS;
  }

  /** Whether the machine holds a lease whose TTL is too long for an injected pause to expire it. */
  get hasLongLease(): boolean {
    return this.#ttlsMs.some((ttlMs) => ttlMs > LEASE_MS_MAX);
  }

  get #ttlsMs(): number[] {
    return Array.from(this.#leases, ({ ttlSeconds }) => 1_000 * ttlSeconds);
  }
}
