// Generated from proto/store/lease.proto by scripts/generate-wire.ts (npm run wire). Do not edit.
import { BYTES, message, method, read, type Codec, type Method, write } from './codec.ts';
import { ResponseHeader } from './header_pb.ts';

export interface LeaseGrantRequest {
  readonly type: 'leaseGrant';
  readonly ttlSeconds: number;
  /** 0 lets the server choose the id. */
  readonly id: bigint;
}
export const LeaseGrantRequest: Codec<LeaseGrantRequest> = message(
  () => ({ type: 'leaseGrant', ttlSeconds: read.whole(1), id: read.int64(2) }),
  (m) => { write.int64(2, m.id); write.whole(1, m.ttlSeconds); },
);

export interface LeaseGrantResponse extends ResponseHeader {
  readonly type: 'leaseGrant';
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly error: string;
}
export const LeaseGrantResponse: Codec<LeaseGrantResponse> = message(() => ({
  type: 'leaseGrant', ...read.header(1, ResponseHeader), id: read.int64(2), ttlSeconds: read.whole(3),
  error: read.text(4)
}), (m) => {
  write.text(4, m.error); write.whole(3, m.ttlSeconds); write.int64(2, m.id); write.header(1, ResponseHeader, m);
});

export interface LeaseRevokeRequest {
  readonly type: 'leaseRevoke';
  readonly id: bigint;
  /** Revokes the lease only if it was granted in this log slot, because ids can be reused. 0 matches any slot. */
  readonly grantedAt: number;
}
export const LeaseRevokeRequest: Codec<LeaseRevokeRequest> = message(
  () => ({ type: 'leaseRevoke', id: read.int64(1), grantedAt: read.whole(101) }),
  (m) => { write.whole(101, m.grantedAt); write.int64(1, m.id); },
);

export interface LeaseRevokeResponse extends ResponseHeader { readonly type: 'leaseRevoke' }
export const LeaseRevokeResponse: Codec<LeaseRevokeResponse> = message(
  () => ({ type: 'leaseRevoke', ...read.header(1, ResponseHeader) }),
  (m) => write.header(1, ResponseHeader, m),
);

export interface LeaseKeepAliveRequest { readonly type: 'leaseKeepAlive'; readonly id: bigint }
export const LeaseKeepAliveRequest: Codec<LeaseKeepAliveRequest> = message(
  () => ({ type: 'leaseKeepAlive', id: read.int64(1) }),
  (m) => write.int64(1, m.id),
);

export interface LeaseKeepAliveResponse extends ResponseHeader {
  readonly type: 'leaseKeepAlive';
  readonly id: bigint;
  /** The new TTL, or 0 if the lease does not exist. */
  readonly ttlSeconds: number;
}
export const LeaseKeepAliveResponse: Codec<LeaseKeepAliveResponse> = message(
  () => ({ type: 'leaseKeepAlive', ...read.header(1, ResponseHeader), id: read.int64(2), ttlSeconds: read.whole(3) }),
  (m) => { write.whole(3, m.ttlSeconds); write.int64(2, m.id); write.header(1, ResponseHeader, m); },
);

export interface LeaseTimeToLiveRequest {
  readonly type: 'leaseTimeToLive';
  readonly id: bigint;
  readonly keys: boolean;
  /** Coterie extension: allows the response to have only this many of the keys. 0 means all of them. */
  readonly keysLimit: number;
}
export const LeaseTimeToLiveRequest: Codec<LeaseTimeToLiveRequest> = message(
  () => ({ type: 'leaseTimeToLive', id: read.int64(1), keys: read.bool(2), keysLimit: read.whole(100) }),
  (m) => { write.whole(100, m.keysLimit); write.bool(2, m.keys); write.int64(1, m.id); },
);

export interface LeaseTimeToLiveResponse extends ResponseHeader {
  readonly type: 'leaseTimeToLive';
  readonly id: bigint;
  /** The remaining TTL, or -1 if the lease does not exist. */
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  readonly keys: readonly Uint8Array[];
  /** Coterie extension: present in the response for `CLOCK_ID`, if the store has deadlines. See `api/deadline.ts`. */
  readonly clock: DeadlineClock | null;
}
export const LeaseTimeToLiveResponse: Codec<LeaseTimeToLiveResponse> = message(() => ({
  type: 'leaseTimeToLive', ...read.header(1, ResponseHeader), id: read.int64(2), ttlSeconds: read.whole(3),
  grantedTtlSeconds: read.whole(4), keys: read.list(5, BYTES), clock: read.one(100, DeadlineClock)
}), (m) => {
  write.one(100, DeadlineClock, m.clock); write.list(5, BYTES, m.keys); write.whole(4, m.grantedTtlSeconds);
  write.whole(3, m.ttlSeconds); write.int64(2, m.id); write.header(1, ResponseHeader, m);
});

export interface DeadlineClock {
  /** The replicated time. */
  readonly timeMs: number;
  /** Whether a put may ask for a deadline. False while the keys move to shards. */
  readonly takesTtls: boolean;
  /** Whether any key has had a deadline. */
  readonly isUsed: boolean;
}
export const DeadlineClock: Codec<DeadlineClock> = message(
  () => ({ timeMs: read.whole(1), takesTtls: read.bool(2), isUsed: read.bool(3) }),
  (m) => { write.bool(3, m.isUsed); write.bool(2, m.takesTtls); write.whole(1, m.timeMs); },
);

export interface LeasesRequest { readonly type: 'leases' }
export const LeasesRequest: Codec<LeasesRequest> = message(() => ({ type: 'leases' }), () => {});

export interface LeaseId { readonly id: bigint }
export const LeaseId: Codec<LeaseId> = message(() => ({ id: read.int64(1) }), (m) => write.int64(1, m.id));

export interface LeasesResponse extends ResponseHeader { readonly type: 'leases'; readonly leases: readonly LeaseId[] }
export const LeasesResponse: Codec<LeasesResponse> = message(
  () => ({ type: 'leases', ...read.header(1, ResponseHeader), leases: read.list(2, LeaseId) }),
  (m) => { write.list(2, LeaseId, m.leases); write.header(1, ResponseHeader, m); },
);

/** The stored form of a lease. */
export interface GrantedLease {
  readonly ttlSeconds: number;
  /** The log slot that granted the lease. */
  readonly grantedAt: number;
}
export const GrantedLease: Codec<GrantedLease> = message(
  () => ({ ttlSeconds: read.whole(1), grantedAt: read.whole(2) }),
  (m) => { write.whole(2, m.grantedAt); write.whole(1, m.ttlSeconds); },
);

export const leaseService = {
  leaseGrant: method('/etcdserverpb.Lease/LeaseGrant', LeaseGrantRequest, LeaseGrantResponse) as
    Method<LeaseGrantRequest, LeaseGrantResponse>,
  leaseRevoke: method('/etcdserverpb.Lease/LeaseRevoke', LeaseRevokeRequest, LeaseRevokeResponse) as
    Method<LeaseRevokeRequest, LeaseRevokeResponse>,
  leaseKeepAlive: method('/etcdserverpb.Lease/LeaseKeepAlive', LeaseKeepAliveRequest, LeaseKeepAliveResponse, 'bidi') as
    Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse>,
  leaseTimeToLive: method('/etcdserverpb.Lease/LeaseTimeToLive', LeaseTimeToLiveRequest, LeaseTimeToLiveResponse) as
    Method<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>,
  leaseLeases: method('/etcdserverpb.Lease/LeaseLeases', LeasesRequest, LeasesResponse) as
    Method<LeasesRequest, LeasesResponse>,
};
