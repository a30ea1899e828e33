/** The rate limiter's API and request batching. `permits.ts` has the algorithm. */

import { describe } from '../../../kernel/text/describe-value.ts';
import { toByteString } from '../../api/byte-string.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { toBytes } from '../../client/kv/bytes.ts';
import { rejectForCaller } from '../../client/kv/caller-stack.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { CALL_OPTIONS, type CallOptions } from '../../client/kv/options/call-options.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';
import { keysRead } from '../../client/kv/results.ts';
import { isClosedNamespace, prefixOf } from '../../client/kv/scope.ts';
import { asRecipe } from '../../client/kv/transact/bodies.ts';
import { keyPrefix } from '../names.ts';
import { type ActiveKey, KeyMemory, type LeaseExpiry, type PackedState } from './key-memory.ts';
import { Permits, type RateLimit, validRateLimit, windowFolder } from './permits.ts';

export interface RateLimitResult {
  /** Whether the call got a permit. */
  readonly allowed: boolean;
  /** Number of permits that were left after this call. */
  readonly remaining: number;
  /** 0 if the call was allowed. Otherwise the time after which a permit is free, unless another caller takes it. */
  readonly retryAfterMs: number;
}

/** A sliding-window rate limit that all clients of the store share. */
export interface RateLimiter {
  /**
   * Takes one permit if one is free. A call that rejects has no permit, but may have used one up.
   * @param key  each key, such as a user id, has its own limit. Default: the empty string.
   */
  take(key?: string, options?: CallOptions): Promise<RateLimitResult>;
}

/** Resolves with a lease's remaining TTL in whole seconds. */
type SecondsLeft = (lease: bigint) => Promise<number>;

interface Waiter extends PromiseWithResolvers<RateLimitResult> {
  readonly signal: AbortSignal | undefined;
}

/** After this many failed compares, a client takes its permits unconditionally. */
const CONFLICTS_MAX = 2;
/** A call waits out the margin for clock drift, instead of being denied, if the margin is no longer than this. */
const MARGIN_WAIT_MS_MAX = 1_000;
/** Margin added to a lease's remaining TTL. Covers rounding, and the store's delay in deleting the lease's keys. */
const EXPIRY_DELAY_MS = 2_000;

/** The cache of key states that all rate limiters of a client and its namespaces share. */
export type LimiterMemory = KeyMemory<LimitedKey>;

/** The limits that one store or namespace uses. Limiters with the same name and options share their state. */
export class RateLimiters {
  readonly #store: KeyValueStore;
  readonly #secondsLeft: SecondsLeft;
  readonly #memory: LimiterMemory;

  constructor(store: KeyValueStore, secondsLeft: SecondsLeft, memory: LimiterMemory = new KeyMemory(store.clock)) {
    this.#store = store;
    this.#secondsLeft = secondsLeft;
    this.#memory = memory;
  }

  named(name: string, options: RateLimit): RateLimiter {
    const prefix = keyPrefix('limiter', name);
    // The memory is by prefix, so that it outlasts a namespace that the program drops after each call.
    const scope = `${encodeURIComponent(toByteString(prefixOf(this.#store)))}/`;
    const rate = validRateLimit('rateLimiter()', options);
    return {
      take: async (key = '', callOptions = {}) => {
        if (typeof key !== 'string')
          throw new InvalidArgumentError(`a rate limiter's key must be a string: got ${describe(key)}`);
        toBytes(key, "a rate limiter's key");
        checkOptions('take()', callOptions, CALL_OPTIONS);
        callOptions.signal?.throwIfAborted();
        return this.#limitedKey(scope, `${prefix}${encodeURIComponent(key)}/`, rate).take(callOptions.signal);
      },
    };
  }

  #limitedKey(scope: string, prefix: string, rate: RateLimit): LimitedKey {
    // A closed namespace must not be served through one that was reopened. This uncached key rejects with `closed`.
    if (isClosedNamespace(this.#store)) return new LimitedKey(this.#store, prefix, rate, this.#secondsLeft, () => {});
    const id = `${scope}${prefix}${rate.limit}/${rate.windowMs}`;
    return this.#memory.activate(id, (packed) => {
      const created = new LimitedKey(this.#store, prefix, rate, this.#secondsLeft, () => this.#memory.onIdle(id));
      if (packed !== null) created.resume(packed);
      return created;
    });
  }
}

/**
 * Serves the calls for one rate-limited key in arrival order. Calls that arrive during a request are batched into the
 * next one. While idle, it can be replaced by its `PackedState`.
 */
class LimitedKey implements ActiveKey {
  readonly #store: KeyValueStore;
  readonly #rate: RateLimit;
  readonly #permits: Permits;
  readonly #secondsLeft: SecondsLeft;
  readonly #onIdle: () => void;
  #waiters: Waiter[] = [];
  #isServing = false;
  /** Cached expiry time of the most recently queried lease, or null. */
  #expiry: LeaseExpiry | null = null;

  constructor(store: KeyValueStore, prefix: string, rate: RateLimit, secondsLeft: SecondsLeft, onIdle: () => void) {
    this.#store = store;
    this.#rate = rate;
    this.#permits = new Permits(store, prefix, rate, windowFolder(rate));
    this.#secondsLeft = secondsLeft;
    this.#onIdle = onIdle;
  }

  get isServing(): boolean {
    return this.#isServing;
  }

  get isClosed(): boolean {
    return isClosedNamespace(this.#store);
  }

  pack(): PackedState {
    const usefulForMs = 2 * (this.#rate.windowMs + EXPIRY_DELAY_MS);
    return { permits: this.#permits.pack(), expiry: this.#expiry, usefulForMs };
  }

  resume({ permits, expiry }: PackedState): void {
    this.#permits.unpack(permits);
    this.#expiry = expiry;
  }

  take(signal: AbortSignal | undefined): Promise<RateLimitResult> {
    const waiter = { ...Promise.withResolvers<RateLimitResult>(), signal };
    this.#waiters.push(waiter);
    if (!this.#isServing) void asRecipe(this.#store, () => this.#serve());
    return untilAborted(waiter.promise, signal).catch((error) => rejectForCaller(error, signal));
  }

  async #serve(): Promise<void> {
    this.#isServing = true;
    while (this.#waiters.length > 0) {
      const batch = this.#waiters.splice(0).filter(({ signal }) => !signal?.aborted);
      try {
        if (batch.length > 0) await this.#answer(batch);
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
    }
    this.#isServing = false;
    this.#onIdle();
  }

  async #answer(batch: readonly Waiter[]): Promise<void> {
    const granted = await this.#acquire(batch.length);
    if (granted === 0) {
      const retryAfterMs = await this.#retryAfterMs();
      for (const { resolve } of batch) resolve({ allowed: false, remaining: 0, retryAfterMs });
      return;
    }
    const { available } = this.#permits;
    for (const [index, { resolve }] of batch.slice(0, granted).entries()) {
      const remaining = Math.min(available + granted - 1 - index, this.#rate.limit - 1);
      resolve({ allowed: true, remaining, retryAfterMs: 0 });
    }
    this.#waiters = [...batch.slice(granted), ...this.#waiters];
  }

  /** Takes up to `wanted` permits. Returns 0 only after a request has shown that none is free. */
  async #acquire(wanted: number): Promise<number> {
    const permits = this.#permits;
    let conflicts = 0;
    if (permits.available === 0) await permits.read();
    for (;;) {
      const reservation = permits.reserve(wanted);
      if (reservation === null) {
        const { retryAfterMs } = permits;
        if (retryAfterMs > this.#marginWaitMs()) return 0;
        await this.#store.clock.wait(retryAfterMs);
        continue;
      }
      if (conflicts === CONFLICTS_MAX) return permits.takeUnconditionally(wanted);
      const txn = { compares: [reservation.compare], success: reservation.operations, failure: [permits.query] };
      const { succeeded, revision, results } = await this.#store.commit(txn);
      if (succeeded) {
        reservation.committed(revision);
        return reservation.count;
      }
      permits.observe(keysRead(results[0]));
      conflicts += 1;
    }
  }

  #marginWaitMs(): number {
    const { driftMarginMs } = this.#permits;
    return driftMarginMs <= MARGIN_WAIT_MS_MAX ? Math.ceil(driftMarginMs) + 1 : 0;
  }

  async #retryAfterMs(): Promise<number> {
    const { clock } = this.#store;
    const { blockingLease: lease, retryAfterMs: observedMs } = this.#permits;
    // This client may have first seen the bucket long after it was written. The TTL of the bucket's lease then gives an
    // earlier retry time.
    if (lease !== 0n && observedMs > 2 * EXPIRY_DELAY_MS && this.#expiry?.lease !== lease) {
      const seconds = await this.#secondsLeft(lease).catch(() => null);
      if (seconds !== null) this.#expiry = { lease, atMs: clock.now() + seconds * 1_000 + EXPIRY_DELAY_MS };
    }
    const expiryMs = this.#expiry?.lease === lease ? this.#expiry.atMs - clock.now() : 0;
    const waitMs = Math.min(this.#permits.retryAfterMs, expiryMs > 0 ? expiryMs : Number.POSITIVE_INFINITY);
    // Exclude the clock-drift margin, because the next call waits for it instead of being denied.
    return Math.max(1, Math.ceil(this.#marginWaitMs() > 0 ? Math.min(waitMs, this.#rate.windowMs) : waitMs));
  }
}
