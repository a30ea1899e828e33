import { fromByteString } from '../../api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { CLOCK_ID, deadlineOf } from '../../api/deadline.ts';
import type { LeaseTimeToLiveRequest, LeaseTimeToLiveResponse } from '../../api/lease_pb.ts';
import { refuse } from '../../api/refusal.ts';
import { firstOf, type Versions } from '../mvcc/versions.ts';
import type { Leases, LeaseTime } from './leases.ts';

interface LeaseState {
  readonly versions: Versions;
  readonly leases: Leases;
}

/** Answers a lease query at the leader. For a keep-alive, `Leases.tryRenew` must just have succeeded. */
export function answerLeaseQuery(state: LeaseState, request: StoreRequest | null, nowMs: number): StoreResponse {
  const { leases } = state;
  const { revision } = state.versions;
  switch (request?.type) {
    case 'leaseKeepAlive': // as in etcd, a TTL of 0 means that the lease is gone
      return {
        type: 'leaseKeepAlive',
        revision,
        id: request.id,
        ttlSeconds: leases.all.get(request.id)?.ttlSeconds ?? 0,
      };
    case 'leaseTimeToLive':
      return { type: 'leaseTimeToLive', revision, ...timeToLive(state, request, nowMs) };
    case 'leases':
      return { type: 'leases', revision, leases: leases.list(nowMs).map((id) => ({ id })) };
    default:
      return refuse('malformedRequest');
  }
}

function timeToLive(
  state: LeaseState,
  { id, keys, keysLimit }: LeaseTimeToLiveRequest,
  nowMs: number,
): Omit<LeaseTimeToLiveResponse, 'type' | 'revision'> {
  const { leases, versions } = state;
  const { isEnabled, takesTtls, isUsed } = leases.deadlines;
  const timeMs = Math.floor(leases.replicatedMs(nowMs));
  const clock = id === CLOCK_ID && isEnabled ? { timeMs, takesTtls, isUsed } : null;
  const time = leases.timeOf(id, nowMs) ?? timeOfDeadline(state, id, timeMs);
  if (time === null) return { id, ttlSeconds: -1, grantedTtlSeconds: 0, keys: [], clock };
  const keysMax = keysLimit > 0 ? keysLimit : Number.POSITIVE_INFINITY;
  const attached = keys
    ? firstOf(versions.leasedKeys(id), keysMax)
        .map(([, key]) => key)
        .sort()
    : [];
  return {
    id,
    ttlSeconds: time.leftSeconds,
    grantedTtlSeconds: time.ttlSeconds,
    keys: attached.map(fromByteString),
    clock,
  };
}

/**
 * A deadline has no granted TTL, so this reports the remaining time, rounded up. The `copy` command of version 0.10
 * grants a lease with that TTL.
 */
function timeOfDeadline({ leases, versions }: LeaseState, id: bigint, timeMs: number): LeaseTime | null {
  const deadlineMs = deadlineOf(id);
  if (deadlineMs === null || !leases.deadlines.isLive(id, timeMs, versions)) return null;
  const leftSeconds = Math.max(0, Math.floor((deadlineMs - timeMs) / 1_000));
  return { ttlSeconds: leftSeconds + 1, leftSeconds };
}
