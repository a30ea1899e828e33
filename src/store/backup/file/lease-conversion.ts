/**
 * Chooses the leases of keys that move to a store with another clock, in a restore, a copy or an etcd snapshot:
 *
 *   - A deadline becomes the lease that `leaseForDeadline` returns.
 *   - A real lease with a reserved id gets a positive id. The `copy` of 0.10 makes such leases from deadlines.
 *
 * The result depends only on the source, so members that are restored on different machines get identical rows.
 */
import { deadlineOf, isReservedId, leaseForDeadline, type ReplacementLease } from '../../api/deadline.ts';
import type { RestoreRecord, RestoreSource, SourceClock } from './restore-source.ts';

/** The TTL of a key whose lease or deadline ended between the restored revision and the backup. */
export const UNKNOWN_LEASE_TTL_SECONDS = 60;

/**
 * Step between alternative lease ids. It is above the bits in which replacement leases differ, so two of them never get
 * the same alternative id. The first seven alternatives are still in the range of `isReplacementId`, on which
 * `kept-expiry.ts` relies.
 */
const ALTERNATIVE_ID_STEP = 1n << 37n;

/** Returns the positive id to try if `id` is taken. */
export function alternativeId(id: bigint): bigint {
  return BigInt.asUintN(63, id + ALTERNATIVE_ID_STEP);
}

export class LeaseConversion {
  /**
   * TTLs in seconds, by id, of the leases created so far to replace deadlines. Leases that the source already has are
   * excluded.
   */
  readonly added: Map<bigint, number> = new Map();
  readonly #granted: ReadonlyMap<bigint, number>;
  readonly #clock: SourceClock | null;
  readonly #renumbered = new Map<bigint, bigint>();
  readonly #newIds = new Set<bigint>();

  /**
   * @param granted  the TTLs in seconds of the source's real leases
   * @param clock  null for a source without deadlines
   */
  constructor(granted: ReadonlyMap<bigint, number>, clock: SourceClock | null) {
    this.#granted = granted;
    this.#clock = clock;
  }

  /** Returns the id that a lease or a deadline has in the target. */
  convert(id: bigint): bigint {
    if (!isReservedId(id)) return id;
    if (this.#granted.has(id)) return this.#renumber(id);
    const lease = this.#clock && replacementOf(id, this.#clock);
    if (lease === null) return id;
    let { id: chosen, ttlSeconds } = lease;
    // A restore gives each lease its full TTL, so an existing lease with the same TTL can be shared. After `shards
    // grow`, a lease is shared whatever its TTL.
    const isUsable = (): boolean => (this.#granted.get(chosen) ?? ttlSeconds) === ttlSeconds;
    while (!(this.#clock?.isStopped || isUsable())) chosen = alternativeId(chosen);
    if (!this.#granted.has(chosen)) this.added.set(chosen, ttlSeconds);
    return chosen;
  }

  #renumber(id: bigint): bigint {
    const known = this.#renumbered.get(id);
    if (known !== undefined) return known;
    let chosen = BigInt.asUintN(63, id);
    while (this.#granted.has(chosen) || this.#newIds.has(chosen)) chosen = alternativeId(chosen);
    this.#renumbered.set(id, chosen);
    this.#newIds.add(chosen);
    return chosen;
  }
}

/** Returns the lease for a deadline before any collision is resolved, or null for any other id. */
export function replacementOf(id: bigint, clock: SourceClock): ReplacementLease | null {
  const deadlineMs = deadlineOf(id);
  if (deadlineMs === null) return null;
  return leaseForDeadline(id, endedLater(id, clock) ? deadlineMs - 1_000 * UNKNOWN_LEASE_TTL_SECONDS : clock.timeMs);
}

/** Whether a deadline passed between the restored revision and the backup, so that its remaining time is unknown. */
export function endedLater(id: bigint, { timeMs, isOfLaterRevision = false }: SourceClock): boolean {
  return isOfLaterRevision && (deadlineOf(id) ?? Number.POSITIVE_INFINITY) <= timeMs;
}

/** Yields a source's records without deadlines, and without leases that have reserved ids. */
export async function* convertRecords(
  source: RestoreSource,
  granted: ReadonlyMap<bigint, number>,
): AsyncGenerator<RestoreRecord> {
  const conversion = new LeaseConversion(granted, source.clock ?? null);
  for await (const record of source.records()) {
    if (record.type === 'lease') yield { ...record, id: conversion.convert(record.id) };
    else if (record.type !== 'key' || !isReservedId(record.kv.lease)) yield record;
    else yield { ...record, kv: { ...record.kv, lease: conversion.convert(record.kv.lease) } };
  }
  for (const [id, ttlSeconds] of conversion.added) yield { type: 'lease', id, ttlSeconds };
}
