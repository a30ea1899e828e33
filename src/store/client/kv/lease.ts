import type { OptionTypes } from '../../../kernel/options.ts';
import { DEFAULT_TIMING, driftFactor } from '../../../replication/options.ts';
import type { Clock } from './clock.ts';
import { LeaseLostError } from './errors.ts';
import { EventLoopDelay } from './event-loop-delay.ts';
import type { CallOptions } from './options/call-options.ts';
import { asOutageOf } from './outage-errors.ts';
import { StoppedError } from './stopped.ts';
import { inBackground } from './traces.ts';

/**
 * A lease with a TTL. Keys attached to the lease are deleted when it expires or is revoked. It never expires earlier
 * than one TTL after its last renewal.
 */
export interface Lease extends AsyncDisposable {
  readonly id: bigint;
  /** The granted TTL: the requested one, raised to the store's minimum. */
  readonly ttlSeconds: number;
  /**
   * Aborts with a `LeaseLostError` when the lease is closed, is revoked, or may have expired because it was not renewed
   * in time. To allow for clock drift, it aborts after 98% of the TTL. That is before the keys expire, unless this
   * process is paused.
   */
  readonly signal: AbortSignal;
  /**
   * Revokes the lease and deletes its keys. Never rejects: if the store is unreachable, the lease expires after its
   * TTL.
   */
  close(): Promise<void>;
}

export interface LeaseOptions extends CallOptions {
  /** Renews the lease in the background. Pass false for keys that should expire after the TTL. Default: true. */
  readonly keepAlive?: boolean;
}

export const LEASE_OPTIONS: OptionTypes<LeaseOptions> = { keepAlive: 'boolean', signal: 'signal' };

/** The store requests that a lease needs. */
export interface LeaseCalls {
  /** The store that gets the requests. */
  readonly store: object;
  /** Renews the lease. Resolves with its new TTL in seconds, or 0 if the lease no longer exists. */
  keepAlive(id: bigint): Promise<number>;
  revoke(id: bigint): Promise<void>;
}

/** Renewals per TTL, chosen so that the lease survives one lost renewal. */
const RENEWALS_PER_TTL = 3;
/** After a failed renewal, the next attempt comes after TTL / RETRIES_PER_TTL. */
const RETRIES_PER_TTL = 20;

/** The client's side of a lease: renews it if `keepAlive` is set, and aborts `signal` once it may have expired. */
export class ClientLease implements Lease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly #clock: Clock;
  readonly #calls: LeaseCalls;
  readonly #lost: AbortController = new AbortController();
  /** Detects a blocked event loop. Null if the lease is not kept alive. */
  readonly #loopDelay: EventLoopDelay | null;
  /** These two functions cancel the timer for the next renewal and the timer that marks the lease as expired. */
  #cancelRenewal: () => void;
  #cancelExpiry: () => void;
  #closed: Promise<void> | null = null;

  /** @param requestedAtMs  `clock.now()` before the grant was sent. The store starts the TTL no earlier than that. */
  constructor(
    id: bigint,
    ttlSeconds: number,
    requestedAtMs: number,
    clock: Clock,
    calls: LeaseCalls,
    keepAlive: boolean,
  ) {
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.#clock = clock;
    this.#calls = calls;
    this.#loopDelay = keepAlive ? new EventLoopDelay(clock, 1_000 * ttlSeconds) : null;
    this.#cancelExpiry = this.#scheduleExpiry(ttlSeconds, requestedAtMs);
    this.#cancelRenewal = keepAlive ? this.#scheduleRenewal(RENEWALS_PER_TTL, requestedAtMs) : () => {};
  }

  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /**
   * Whether this process was able to renew the lease recently: keep-alive is on, and the event loop was not blocked.
   */
  static couldRenew(lease: Lease): boolean {
    return #loopDelay in lease && lease.#loopDelay !== null && !lease.#loopDelay.wasBlocked;
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Writes the id as a string, because a 64-bit id does not fit in a number. */
  toJSON(): object {
    return { id: String(this.id), ttlSeconds: this.ttlSeconds };
  }

  async #close(): Promise<void> {
    this.#lose('it was closed');
    // A failed revoke is harmless: the lease is no longer renewed, so it expires.
    await this.#calls.revoke(this.id).catch(() => {});
  }

  async #keepAlive(): Promise<void> {
    const requestedAtMs = this.#clock.now();
    try {
      const leftSeconds = await this.#calls.keepAlive(this.id);
      if (leftSeconds <= 0) return this.#lose('it expired or was revoked');
      if (this.signal.aborted) return;
      this.#cancelExpiry();
      this.#cancelExpiry = this.#scheduleExpiry(leftSeconds, requestedAtMs);
      // The TTL counts from the request, so a slow response must not delay the next renewal.
      this.#cancelRenewal = this.#scheduleRenewal(RENEWALS_PER_TTL, requestedAtMs);
    } catch (error) {
      if (error instanceof StoppedError) return this.#lose(error.why);
      if (!this.signal.aborted) this.#cancelRenewal = this.#scheduleRenewal(RETRIES_PER_TTL, this.#clock.now());
    }
  }

  #scheduleRenewal(timesPerTtl: number, fromMs: number): () => void {
    const leftMs = (this.ttlSeconds * 1000) / timesPerTtl - (this.#clock.now() - fromMs);
    return this.#clock.after(Math.max(0, leftMs), () => inBackground(() => this.#keepAlive()));
  }

  #scheduleExpiry(seconds: number, fromMs: number): () => void {
    const leftMs = fromMs + Math.floor(seconds * 1000 * driftFactor(DEFAULT_TIMING)) - this.#clock.now();
    return this.#clock.after(leftMs, () => {
      this.#lose('it was not renewed within its TTL', { isOutage: ClientLease.couldRenew(this) });
    });
  }

  #lose(why: string, { isOutage = false } = {}): void {
    this.#cancelRenewal();
    this.#cancelExpiry();
    this.#loopDelay?.stop();
    if (this.signal.aborted) return;
    const error = new LeaseLostError(this.id, why);
    this.#lost.abort(isOutage ? asOutageOf(this.#calls.store, error) : error);
  }
}
