/** Finds the leases that expired, or were revoked by another machine, using only the recorded calls to the store. */
import type { NodeId } from '../../../kernel/address.ts';
import { pluralize } from '../../../kernel/text/pluralize.ts';
import { describeKey } from '../../api/calls/describe-key.ts';
import { deadlineOf, requestedTtlMs } from '../../api/deadline.ts';
import type { RunRecord } from '../run-record.ts';
import { isOfRecipe, writesOf } from './store-keys.ts';
import type { Transfer } from './transfer.ts';

export interface LostLease {
  readonly machine: NodeId;
  /** When the lease was revoked, or when its TTL ran out. The store may take a moment longer to delete its keys. */
  readonly atMs: number;
  readonly text: string;
}

/** A lease, reconstructed from store calls. The TTL deadline of a write is treated as a lease that is never renewed. */
interface Lease {
  readonly id: bigint;
  readonly machine: NodeId;
  readonly ttlSeconds: number;
  /** When the store got the grant or the last renewal that it has accepted. */
  renewedAtMs: number;
  wasRenewed: boolean;
  revocation: { readonly by: NodeId; readonly atMs: number } | null;
  /** The time until which each key was attached. */
  readonly keys: Map<string, number>;
}

/** Returns the leases lost in a run. Omits a lease that had no keys attached when it ended. */
export function lostLeasesOf(run: RunRecord, transfers: readonly Transfer[]): LostLease[] {
  const endMs = run.failure?.atMs ?? run.events.at(-1)?.atMs ?? 0;
  return leasesOf(run, transfers).flatMap((lease) => {
    const { machine, ttlSeconds, renewedAtMs, revocation, keys } = lease;
    const expiresAtMs = renewedAtMs + 1_000 * ttlSeconds;
    const revoked = revocation !== null && revocation.atMs < expiresAtMs ? revocation : null;
    const atMs = revoked?.atMs ?? expiresAtMs;
    const attached = [...keys].flatMap(([key, untilMs]) => (untilMs > atMs ? [key] : []));
    const key = attached.find((each) => !isOfRecipe(each)) ?? attached[0];
    if (key === undefined || atMs > endMs || revoked?.by === machine) return [];
    const others = attached.length > 1 ? ` and ${pluralize(attached.length - 1, 'more key')}` : '';
    if (revoked === null && !isHeld(lease))
      return { machine, atMs, text: `the TTL of ${describeKey(key)}${others} passed` };
    const why = revoked === null ? `not renewed for ${pluralize(ttlSeconds, 'second')}` : `revoked by ${revoked.by}`;
    return { machine, atMs, text: `lost its lease on ${describeKey(key)}${others}: ${why}` };
  });
}

/**
 * Whether the program holds the lease explicitly, unlike the implicit lease of a `ttlMs`. Such a lease is renewed, or a
 * lock or election names a key after it.
 */
function isHeld({ id, wasRenewed, keys }: Lease): boolean {
  return wasRenewed || keys.keys().some((key) => key.endsWith(`/${id.toString(16)}`));
}

function leasesOf({ events }: RunRecord, transfers: readonly Transfer[]): Lease[] {
  const all: Lease[] = [];
  const byId = new Map<bigint, Lease>();
  const byKey = new Map<string, Lease | undefined>();
  for (const { from, receivedIn, storeRequest: request, response } of transfers) {
    const reply = response?.storeResponse;
    if (request === undefined || reply === undefined || receivedIn === null) continue;
    const atMs = events[receivedIn]?.atMs ?? 0;
    const lease = 'id' in request && typeof request.id === 'bigint' ? byId.get(request.id) : undefined;
    const start = (id: bigint, ttlSeconds: number): void => {
      const keys = new Map<string, number>();
      const started = { id, machine: from, ttlSeconds, renewedAtMs: atMs, wasRenewed: false, revocation: null, keys };
      all.push(started);
      byId.set(id, started);
    };
    if (reply.type === 'leaseGrant') start(reply.id, reply.ttlSeconds);
    if (lease !== undefined && reply.type === 'leaseKeepAlive' && reply.ttlSeconds > 0) {
      lease.renewedAtMs = atMs;
      lease.wasRenewed = true;
    }
    if (lease !== undefined && reply.type === 'leaseRevoke') lease.revocation ??= { by: from, atMs };
    const writes = writesOf(request, reply);
    for (const id of new Set(writes.map((write) => write.lease))) {
      const ttlMs = requestedTtlMs(id);
      if (ttlMs !== null) start(id, ttlMs / 1_000);
    }
    for (const { key, lease: id } of writes) {
      // A write that preserves a key's TTL deadline uses an id that the store chose, and that no response reveals.
      if (deadlineOf(id) !== null && byKey.get(key) !== undefined) continue;
      byKey.get(key)?.keys.set(key, atMs);
      byKey.set(key, byId.get(id));
      byKey.get(key)?.keys.set(key, Number.POSITIVE_INFINITY);
    }
  }
  return all;
}
