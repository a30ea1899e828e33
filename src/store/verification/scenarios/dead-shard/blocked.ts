/**
 * Decides what a dead group may block: its own keys, and the keys and leases of the transactions in doubt with it.
 *
 * The end of a lease may also wait for the lease group, for a blocked key that a client has tried to attach to it, and
 * for a shard that such a request has involved. The store learns in the background that a lease has no key in a new shard.
 * So a lease may also wait for a shard that has descended from one of its own, if the store had no time to learn that.
 *
 * This is the oracle of the phase, so it works from the clients' requests. It uses neither the store's locks, nor its
 * read and write sets, nor its lease references: a store that locks or references too much must not be excused by that.
 */
import type { SimulatedWorld } from '../../../../runtimes/sim/world.ts';
import { toByteString } from '../../../api/byte-string.ts';
import { StoreRequest } from '../../../api/command_pb.ts';
import { type GroupId, LEASES, owns, type Shard } from '../../../api/shard.ts';
import { justAfter, overlap, type Span, spanOf } from '../../../api/span.ts';
import type { StoreMap } from '../../../sharding/map.ts';
import type { PrepareCommand } from '../../../sharding/messages.ts';
import { clientsIn } from '../shards/spec.ts';
import { latestMachines, latestMap } from './view.ts';

/** Returns the shard maps, newest first, under which a lease granted at this time may have left a lease reference. */
export type MapsOfLease = (grantedAtMs: number) => readonly StoreMap[];

export class Blocked {
  readonly isLeaseGroupDead: boolean;
  /** Number of transactions in doubt. */
  readonly inDoubtCount: number;
  /**
   * The shards of the dead group. Empty if it was the target of a split or merge, whose sources must then keep serving
   * their keys.
   */
  readonly #shards: readonly Shard[];
  /** The keys of the transactions in doubt. */
  readonly #spans: Span[] = [];
  readonly #leasesInDoubt = new Set<bigint>();
  /** The leases whose revocation or expiry may need the dead group, or a key of an in-doubt transaction. */
  readonly #leasesWaiting = new Set<bigint>();

  /** Takes a snapshot of what the dead group may block. Anything else that the store blocks later is a violation. */
  constructor(world: SimulatedWorld, dead: GroupId, mapsOfLease: MapsOfLease) {
    const { sent } = clientsIn(world);
    const requestsWith = (lease: bigint): StoreRequest[][] =>
      sent.map(({ request }) => flatten(request)).filter((parts) => parts.some((part) => attaches(part, lease)));
    const keysOf = (lease: bigint): Span[] =>
      requestsWith(lease).flatMap((parts) => parts.filter((part) => attaches(part, lease)).flatMap(spansOf));

    this.isLeaseGroupDead = dead === LEASES.group;
    this.#shards = latestMap(world).shards.filter(({ group }) => group === dead);
    const inDoubt = findInDoubt(world, dead);
    this.inDoubtCount = new Set(inDoubt.map(({ attempt }) => attempt.id)).size;
    for (const { body, otherLeases = [] } of inDoubt) {
      const parts = flatten(StoreRequest.decode(body));
      const revoked = [...parts.filter((part) => part.type === 'leaseRevoke'), ...otherLeases].map(({ id }) => id);
      const attached = parts.flatMap((part) => (part.type === 'put' ? part.lease : []));
      this.#spans.push(...parts.flatMap(spansOf), ...revoked.flatMap(keysOf));
      for (const lease of [...revoked, ...attached]) this.#leasesInDoubt.add(lease);
    }

    for (const { request, invokeAt } of sent) {
      if (request.type !== 'leaseGrant') continue;
      const maps = mapsOfLease(invokeAt);
      const related = maps.reduce(withOverlapping, this.#shards);
      const isWaiting =
        (related.length > 0 && maps.some(({ shards }) => shards.length === 0)) ||
        requestsWith(request.id).some((parts) => parts.flatMap(spansOf).some((span) => touches(span, related))) ||
        keysOf(request.id).some((span) => this.hasSpan(span));
      if (isWaiting) this.#leasesWaiting.add(request.id);
    }
  }

  hasKey(key: string): boolean {
    return this.hasSpan(spanOfKey(key));
  }

  hasSpan(span: Span): boolean {
    return touches(span, this.#shards) || this.#spans.some((other) => overlap(other, span));
  }

  /** Whether the lease's revocation or expiry is allowed to block. */
  hasLease(lease: bigint): boolean {
    return this.hasRenewal(lease) || this.#leasesWaiting.has(lease);
  }

  /**
   * Whether a keep-alive of the lease is allowed to block. A keep-alive needs no shard, not even one with the lease's
   * keys.
   */
  hasRenewal(lease: bigint): boolean {
    return this.isLeaseGroupDead || this.#leasesInDoubt.has(lease);
  }
}

function touches(span: Span, shards: readonly Shard[]): boolean {
  return shards.some((shard) => (span.single ? owns(shard, span.from) : span.from < shard.to && shard.from < span.to));
}

/** Adds the shards of an earlier map whose key ranges overlap the given shards. Hash partitions never change. */
function withOverlapping(shards: readonly Shard[], map: StoreMap): readonly Shard[] {
  const earlier = [...map.shards, ...(map.merges ?? []).map(({ merged }) => merged)];
  const isRelated = ({ from, to, partition }: Shard): boolean =>
    partition === null && touches({ single: false, from, to }, shards);
  return [...shards, ...earlier.filter(isRelated)];
}

/** Returns the transactions that are prepared in a healthy group, and in which the dead group takes part. */
function findInDoubt(world: SimulatedWorld, dead: GroupId): PrepareCommand[] {
  const prepares = [...latestMachines(world)].flatMap(([group, { participant }]) =>
    group === dead ? [] : Array.from(participant.prepared.values(), ({ prepare }) => prepare),
  );
  // Only a transaction's first participant knows all the others.
  const withDead = prepares.filter(({ attempt }) => attempt.participants.some(({ group }) => group === dead));
  return prepares.filter(({ attempt }) => withDead.some((other) => other.attempt.id === attempt.id));
}

/** Returns the request and all operations nested in it. */
function flatten(request: StoreRequest): StoreRequest[] {
  return request.type === 'txn' ? [request, ...[...request.success, ...request.failure].flatMap(flatten)] : [request];
}

function attaches(request: StoreRequest, lease: bigint): boolean {
  return request.type === 'put' && request.lease === lease;
}

/** Returns the keys that a request names, without those of the operations nested in it. */
function spansOf(request: StoreRequest): Span[] {
  if (request.type === 'txn') return request.compares.map(spanOf);
  if (request.type === 'range' || request.type === 'delete') return [spanOf(request)];
  return 'key' in request ? [spanOfKey(toByteString(request.key))] : [];
}

function spanOfKey(key: string): Span {
  return { single: true, from: key, to: justAfter(key) };
}
