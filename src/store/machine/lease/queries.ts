import { fromByteString } from '../../api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import type { LeaseTimeToLiveRequest, LeaseTimeToLiveResponse } from '../../api/lease_pb.ts';
import { refuse } from '../../api/refusal.ts';
import { firstOf, type Versions } from '../mvcc/versions.ts';
import type { Leases } from './leases.ts';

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
  { leases, versions }: LeaseState,
  { id, keys, keysLimit }: LeaseTimeToLiveRequest,
  nowMs: number,
): Omit<LeaseTimeToLiveResponse, 'type' | 'revision'> {
  const time = leases.timeOf(id, nowMs);
  if (time === null) return { id, ttlSeconds: -1, grantedTtlSeconds: 0, keys: [] };
  const keysMax = keysLimit > 0 ? keysLimit : Number.POSITIVE_INFINITY;
  const attached = keys
    ? firstOf(versions.leasedKeys(id), keysMax)
        .map(([, key]) => key)
        .sort()
    : [];
  return { id, ttlSeconds: time.leftSeconds, grantedTtlSeconds: time.ttlSeconds, keys: attached.map(fromByteString) };
}
