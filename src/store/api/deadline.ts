/**
 * Deadlines: in place of a lease id, a key with a TTL holds its expiry time by the store's replicated clock.
 *
 * In a store that has deadlines, one range of lease ids is reserved. The ids are negative, because neither etcd nor
 * Coterie generates negative ids. In any other store they are ordinary ids.
 *
 *     0x8020_0000_0000_0000 + (steps of 250 ms << 10) + the low 10 bits of the write's revision     a deadline
 *     0x8021_0000_0000_0000 + milliseconds                                  in a put: requests a deadline
 *
 * A store without deadlines rejects such a put with `leaseNotFound`, whereas it would ignore a new field. All keys with
 * the same id expire in one revision. The revision bits keep that batch small, however many keys have the same
 * deadline.
 */
import { TTL_SECONDS_MIN } from './lease-limit.ts';

const FIRST_DEADLINE = BigInt.asIntN(64, 0x8020n << 48n);
const FIRST_TTL = BigInt.asIntN(64, 0x8021n << 48n);
/** Number of bits for a TTL in milliseconds, which allows up to 139 years. */
const TTL_BITS = 42n;
const REVISION_BITS = 10n;
const STEP_MS = 250;

/** The ids of all deadlines, in the order of their times. `to` is exclusive. */
export const DEADLINE_IDS: LeaseIdRange = { from: FIRST_DEADLINE, to: FIRST_TTL };
export const RESERVED_IDS: LeaseIdRange = { from: FIRST_DEADLINE, to: FIRST_TTL + (1n << TTL_BITS) };

/** A `leaseTimeToLive` query for this id returns the `clock` of a store that has deadlines. */
export const CLOCK_ID: bigint = FIRST_TTL;

/** Leases that replace deadlines have positive ids, because etcd 3.4 forgets negative leases when it starts. */
const FIRST_REPLACEMENT = 0x7ff0n << 48n;
const REPLACEMENT_IDS_END = FIRST_REPLACEMENT + (1n << 40n);
/** Deadlines of about the same time are spread over this many leases. */
export const REPLACEMENTS_PER_TTL = 16n;

export interface LeaseIdRange {
  readonly from: bigint;
  readonly to: bigint;
}

export interface ReplacementLease {
  readonly id: bigint;
  readonly ttlSeconds: number;
}

export function isReservedId(id: bigint): boolean {
  return id < RESERVED_IDS.to && id >= RESERVED_IDS.from;
}

/** Returns whether a lease id is in the range that `leaseForDeadline` uses. Such a lease gets no keep-alives. */
export function isReplacementId(id: bigint): boolean {
  return id >= FIRST_REPLACEMENT && id < REPLACEMENT_IDS_END;
}

/** Returns the lease id with which a put requests a deadline `ttlMs` from now. */
export function ttlId(ttlMs: number): bigint {
  return FIRST_TTL + BigInt(Math.ceil(ttlMs));
}

/** Returns the TTL that a lease id from `ttlId` encodes, or null for any other id. */
export function requestedTtlMs(id: bigint): number | null {
  return id < RESERVED_IDS.to && id > FIRST_TTL ? Number(id - FIRST_TTL) : null;
}

/** Returns the id of the first deadline after `timeMs`, or `DEADLINE_IDS.to` for a time after 2,000 years. */
export function deadlineIdAfter(timeMs: number, revision = 0): bigint {
  const steps = BigInt(Math.floor(timeMs / STEP_MS) + 1);
  const id = FIRST_DEADLINE + (steps << REVISION_BITS) + BigInt.asUintN(Number(REVISION_BITS), BigInt(revision));
  return id < DEADLINE_IDS.to ? id : DEADLINE_IDS.to;
}

/** Returns the replicated time of a deadline, or null for any other id. */
export function deadlineOf(id: bigint): number | null {
  return id < FIRST_TTL && id >= FIRST_DEADLINE ? Number((id - FIRST_DEADLINE) >> REVISION_BITS) * STEP_MS : null;
}

/**
 * Returns the lease that replaces a deadline when its key moves to a store or group with a different clock, or null if
 * `id` is not a deadline. The TTL is the remaining time, rounded up by at most a sixteenth, so that any number of
 * deadlines needs few leases. For a given `timeMs`, a deadline always maps to the same lease. An existing lease with
 * that id may have a shorter TTL, as after `shards grow`.
 *
 * @param timeMs  the source's replicated time. It may lag, but must not be ahead.
 */
export function leaseForDeadline(id: bigint, timeMs: number): ReplacementLease | null {
  const deadlineMs = deadlineOf(id);
  if (deadlineMs === null) return null;
  const leftSeconds = Math.max(TTL_SECONDS_MIN, Math.ceil((deadlineMs - timeMs) / 1_000));
  let stepSeconds = 1;
  while (2 * stepSeconds <= leftSeconds / 16) stepSeconds *= 2;
  const ttlSeconds = Math.ceil(leftSeconds / stepSeconds) * stepSeconds;
  const index = id & (REPLACEMENTS_PER_TTL - 1n);
  return { id: FIRST_REPLACEMENT + BigInt(ttlSeconds) * REPLACEMENTS_PER_TTL + index, ttlSeconds };
}
