/**
 * The state of one rate limit: a sliding window log that needs no synchronized clocks.
 *
 * Granted permits are recorded in buckets, which are keys under one prefix whose value is a count. A bucket counts
 * against the limit until a whole window has passed since its last write. Nobody reads a timestamp to know that:
 *
 * - A client that has seen a bucket unchanged for a window, on its own monotonic clock, ignores and deletes it.
 * - Each bucket has a TTL, so the store deletes it even if no client has been watching.
 *
 * Both add a margin to the window, so they can only be late, provided that no clock runs more than `driftMax` fast. A
 * bucket is written only by the client that created it.
 *
 * Limits with different windows must not delete or count each other's buckets, so each window can have its own folder
 * below the prefix. Buckets directly below the prefix, which is where 0.3 stored them, count for every window.
 */

import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { DEFAULT_TIMING } from '../../../replication/options.ts';
import type { Compare, Operation, RangeRequest } from '../../api/kv_pb.ts';
import { TTL_MS_MAX } from '../../api/lease-limit.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { compare, op, positive } from '../../client/kv/operations.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';
import { keysRead } from '../../client/kv/results.ts';
import { validTtl } from '../../client/kv/ttl.ts';

/** At most `limit` permits in any period of `windowMs`. */
export interface RateLimit {
  /** Maximum number of permits per window. */
  readonly limit: number;
  /** Length of the sliding window in milliseconds. */
  readonly windowMs: number;
}

/** Permits that are granted if a transaction with `compare` and `operations` succeeds. */
export interface Reservation {
  /** At least 1. */
  readonly count: number;
  /** Fails if anyone has taken permits since the last `read`, `observe` or `committed`. */
  readonly compare: Compare;
  /** One put, and at most one delete. */
  readonly operations: readonly Operation[];
  /** Records the successful transaction, so that the next reservation needs no read. */
  committed(revision: number): void;
}

interface Bucket {
  readonly key: string;
  readonly count: number;
  readonly modRevision: number;
  /** The bucket's lease, or 0 if this client has just written the bucket. */
  readonly lease: bigint;
  /** Monotonic time at which the bucket's permits stop counting against the limit. */
  readonly freeAtMs: number;
}

interface OwnBucket {
  readonly key: string;
  /** Monotonic time after which the client starts a new bucket instead of adding to this one. */
  readonly untilMs: number;
}

/** A bucket key in packed form: relative to the client's own prefix, or whole if it has a different prefix. */
type PackedKey = string | { readonly whole: string };

type PackedPermits = readonly [
  buckets: readonly (readonly [key: PackedKey, count: number, modRevision: number, lease: string, freeAtMs: number])[],
  own: readonly [key: PackedKey, untilMs: number] | null,
];

const OPTIONS: OptionTypes<RateLimit> = { limit: 'number', windowMs: 'number' };
/**
 * Up to this `limit`, each write gets its own bucket. Above it, a client reuses its bucket for `BUCKET_SHARE` of the
 * window.
 */
const EXACT_LIMIT_MAX = 32;
const BUCKET_SHARE = 1 / 16;
const REVISION_DIGITS = 16;

/** @param call  names the function or option in warnings */
export function validRateLimit(call: string, rate: RateLimit): RateLimit {
  if (typeof rate !== 'object' || rate === null)
    throw new InvalidArgumentError(`${call} needs { limit, windowMs }: got ${describe(rate)}`);
  checkOptions(call, rate, OPTIONS);
  return { limit: positive(rate.limit, 'limit'), windowMs: validTtl(rate.windowMs, 'windowMs') };
}

/** Returns the key prefix that separates the buckets of this window length from others. */
export function windowFolder({ windowMs }: RateLimit): string {
  return `.window-${windowMs}/`;
}

/**
 * One client's view of a rate limit. Retain it for as long as the limit is in use, because it tracks the age of each
 * bucket.
 */
export class Permits {
  readonly rate: RateLimit;
  /** Reads the buckets as part of a transaction. Pass the keys to `observe`. */
  readonly query: RangeRequest;
  /** How much longer than the window a permit counts, to allow for clock drift. */
  readonly driftMarginMs: number;
  readonly #store: Pick<KeyValueStore, 'clock' | 'commit'>;
  readonly #prefix: string;
  /** Prefix of the buckets that this client writes and may delete. */
  readonly #ownPrefix: string;
  /** The known buckets, in key order. */
  #buckets: readonly Bucket[] = [];
  /** The bucket that this client may add to. */
  #own: OwnBucket | null = null;
  /**
   * The last argument of `unpack`, and its result. A denied call usually changes nothing, so `pack` can reuse the
   * string.
   */
  #unpacked: { readonly packed: string; readonly buckets: readonly Bucket[]; readonly own: OwnBucket | null } | null =
    null;

  /**
   * @param prefix  holds the buckets, and no other keys
   * @param folder  separates this limit's buckets from those of other limits below `prefix`; ends in a slash
   */
  constructor(store: Pick<KeyValueStore, 'clock' | 'commit'>, prefix: string, rate: RateLimit, folder = '') {
    this.#store = store;
    this.#prefix = prefix;
    this.#ownPrefix = prefix + folder;
    this.rate = rate;
    this.query = op.get({ prefix });
    this.driftMarginMs = rate.windowMs * DEFAULT_TIMING.driftMax;
  }

  /** Number of free permits, based on this client's latest view. */
  get available(): number {
    return Math.max(0, this.rate.limit - total(this.#live()));
  }

  /** Time after which a permit is free unless someone else takes it, or 0 if one is free now. */
  get retryAfterMs(): number {
    const next = this.#nextToFree();
    return next === undefined ? 0 : Math.max(1, Math.ceil(next.freeAtMs - this.#store.clock.now()));
  }

  /** The lease of the bucket whose expiry frees the next permit, or 0 if there is none or its age is known exactly. */
  get blockingLease(): bigint {
    return this.#nextToFree()?.lease ?? 0n;
  }

  /** Serializes this object's state into one string, which takes much less memory. */
  pack(): string {
    if (this.#unpacked?.buckets === this.#buckets && this.#unpacked.own === this.#own) return this.#unpacked.packed;
    const packKey = (key: string): PackedKey =>
      key.startsWith(this.#ownPrefix) ? key.slice(this.#ownPrefix.length) : { whole: key };
    const own = this.#own !== null && this.#store.clock.now() < this.#own.untilMs ? this.#own : null;
    const packed: PackedPermits = [
      this.#buckets.map((each) => [packKey(each.key), each.count, each.modRevision, String(each.lease), each.freeAtMs]),
      own && [packKey(own.key), own.untilMs],
    ];
    return JSON.stringify(packed);
  }

  /** Restores the state serialized by `pack`, from an object with the same constructor arguments. */
  unpack(packed: string): void {
    const unpackKey = (key: PackedKey): string => (typeof key === 'string' ? this.#ownPrefix + key : key.whole);
    const [buckets, own]: PackedPermits = JSON.parse(packed);
    this.#buckets = buckets.map(([key, count, modRevision, lease, freeAtMs]) => ({
      key: unpackKey(key),
      count,
      modRevision,
      lease: BigInt(lease),
      freeAtMs,
    }));
    this.#own = own && { key: unpackKey(own[0]), untilMs: own[1] };
    this.#unpacked = { packed, buckets: this.#buckets, own: this.#own };
  }

  async read(signal?: AbortSignal): Promise<void> {
    const { results } = await this.#store.commit({ success: [this.query] }, { signal });
    this.observe(keysRead(results[0]));
  }

  /** Updates the known buckets from the result of `query`. */
  observe(kvs: readonly KeyValue[]): void {
    if (kvs.length === this.#buckets.length && kvs.every((kv, at) => isSameWrite(this.#buckets[at], kv))) return;
    const known = new Map(this.#buckets.map((bucket) => [bucket.key, bucket]));
    const freeAtMs = this.#windowEndMs();
    this.#buckets = kvs.map(({ keyText: key, valueText, modRevision, lease }) => {
      const seen = known.get(key);
      return seen?.modRevision === modRevision
        ? seen
        : { key, count: this.#counts(key) ? countIn(valueText) : 0, modRevision, lease, freeAtMs };
    });
  }

  /**
   * Prepares to take up to `wanted` permits, and returns null if none is free. It changes nothing, so a reservation may
   * be dropped. If its `compare` fails, read again.
   */
  reserve(wanted: number): Reservation | null {
    const count = Math.min(wanted, this.available);
    if (count <= 0) return null;
    const buckets = this.#buckets;
    const nowMs = this.#store.clock.now();
    const bucket = this.#bucketToWrite(nowMs);
    const own = buckets.filter(({ key }) => key.startsWith(this.#ownPrefix));
    const firstKept = own.findIndex(({ key, freeAtMs }) => freeAtMs > nowMs || key === bucket.key);
    const expired = firstKept < 0 ? own : own.slice(0, firstKept);
    const kept = buckets.filter((each) => !expired.includes(each));
    const lastExpired = expired.at(-1);
    const cleanup = lastExpired === undefined ? [] : [op.delete({ from: this.#ownPrefix, to: `${lastExpired.key}\0` })];
    return {
      count,
      compare: compare.modRevision({ prefix: this.#prefix }).lessThan(this.#lastRevision() + 1),
      operations: [this.#put(bucket.key, bucket.count + count), ...cleanup],
      committed: (modRevision) => {
        if (this.#lastRevision() >= modRevision) return; // a later read has already shown the write
        const written = {
          key: bucket.key,
          count: bucket.count + count,
          modRevision,
          lease: 0n,
          freeAtMs: this.#windowEndMs(),
        };
        const others = kept.filter(({ key }) => key !== bucket.key);
        this.#buckets = [...others, written].sort((a, b) => (a.key < b.key ? -1 : 1));
        this.#own = bucket;
      },
    };
  }

  /**
   * Takes up to `wanted` permits without a compare, so that faster clients cannot starve it. It writes the permits
   * first, and grants those that fit within the limit after all earlier ones. The excess counts too, until its window
   * ends. No other write of this object may be in flight. Resolves with the number granted.
   */
  async takeUnconditionally(wanted: number): Promise<number> {
    const count = Math.min(wanted, this.available);
    if (count <= 0) return 0;
    const bucket = this.#bucketToWrite(this.#store.clock.now());
    // Reuse this bucket only if the write succeeds. After an unknown outcome, the write could still arrive and
    // overwrite a later count.
    this.#own = null;
    // Determine the live buckets before the write: a bucket that expires while the response is in flight still counted.
    const live = new Set(this.#live());
    const expired = new Set(this.#buckets.filter((each) => !live.has(each)));
    const { results } = await this.#store.commit({
      success: [this.#put(bucket.key, bucket.count + count), this.query],
    });
    this.#own = bucket;
    this.observe(keysRead(results[1]));
    const excess = total(this.#buckets.filter((each) => !expired.has(each))) - this.rate.limit;
    return Math.max(0, count - Math.max(0, excess));
  }

  #bucketToWrite(nowMs: number): { readonly key: string; readonly count: number; readonly untilMs: number } {
    const own = this.#own;
    const open = own !== null && nowMs < own.untilMs ? this.#buckets.find(({ key }) => key === own.key) : undefined;
    if (own !== null && open !== undefined) return { key: own.key, count: open.count, untilMs: own.untilMs };
    const { limit, windowMs } = this.rate;
    // The revision sorts a new bucket after all known ones, so one range delete can remove the oldest.
    const order = String(this.#lastRevision()).padStart(REVISION_DIGITS, '0');
    const key = `${this.#ownPrefix}${order}-${this.#store.clock.random().toString(36).slice(2)}`;
    return { key, count: 0, untilMs: limit > EXACT_LIMIT_MAX ? nowMs + windowMs * BUCKET_SHARE : nowMs };
  }

  /** Returns the bucket whose expiry frees the next permit, or undefined if one is free now. */
  #nextToFree(): Bucket | undefined {
    const live = this.#live().sort((a, b) => a.modRevision - b.modRevision);
    let used = total(live);
    if (used < this.rate.limit) return undefined;
    return live.find(({ count }) => {
      used -= count;
      return used < this.rate.limit;
    });
  }

  #counts(key: string): boolean {
    return key.startsWith(this.#ownPrefix) || !key.includes('/', this.#prefix.length);
  }

  #put(key: string, count: number): Operation {
    return op.put(key, String(count), { ttlMs: Math.min(this.rate.windowMs + this.driftMarginMs, TTL_MS_MAX) });
  }

  #live(): Bucket[] {
    const nowMs = this.#store.clock.now();
    return this.#buckets.filter(({ freeAtMs }) => freeAtMs > nowMs);
  }

  #windowEndMs(): number {
    return this.#store.clock.now() + this.rate.windowMs + this.driftMarginMs;
  }

  #lastRevision(): number {
    return this.#buckets.reduce((last, { modRevision }) => Math.max(last, modRevision), 0);
  }
}

function isSameWrite(bucket: Bucket | undefined, kv: KeyValue): boolean {
  return bucket?.modRevision === kv.modRevision && bucket.key === kv.keyText;
}

function total(buckets: readonly Bucket[]): number {
  return buckets.reduce((sum, { count }) => sum + count, 0);
}

/** Parses a bucket's permit count. Any other value counts as 0. */
function countIn(text: string): number {
  return /^\d{1,16}$/.test(text) ? Number(text) : 0;
}
