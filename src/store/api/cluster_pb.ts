// Generated from proto/store/cluster.proto by scripts/generate-wire.ts (npm run wire). Do not edit.
import { TEXT, message, method, read, type Codec, type Method, write } from './codec.ts';
import { ResponseHeader } from './header_pb.ts';

export interface MemberId { readonly id: bigint }
export const MemberId: Codec<MemberId> = message(() => ({ id: read.uint64(1) }), (m) => write.uint64(1, m.id));

export interface Member {
  readonly id: bigint;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly learner: boolean;
  /** Coterie extension: the member's name within Coterie, if it has not started yet or advertises another name. */
  readonly reserved: string;
  /** Coterie extension: the member does not listen for peers, and `peer_urls` only repeats its client URL. */
  readonly hasNoPeerPort: boolean;
  /** Coterie extension: the member does not vote, although `learner` is false. New in 0.4. */
  readonly isHiddenLearner: boolean;
  /** Coterie extension: the instance of a service that runs the member, if that is recorded. New in 0.6. */
  readonly instance: string;
  /** Coterie extension: the name of the member whose vote this member shares, if any. New in 0.6. */
  readonly predecessor: string;
}
export const Member: Codec<Member> = message(() => ({
  id: read.uint64(1), name: read.text(2), peerUrls: read.list(3, TEXT), clientUrls: read.list(4, TEXT),
  learner: read.bool(5), reserved: read.text(1001), hasNoPeerPort: read.bool(1002), isHiddenLearner: read.bool(1003),
  instance: read.text(1004), predecessor: read.text(1005)
}), (m) => {
  write.text(1005, m.predecessor); write.text(1004, m.instance); write.bool(1003, m.isHiddenLearner);
  write.bool(1002, m.hasNoPeerPort); write.text(1001, m.reserved); write.bool(5, m.learner);
  write.list(4, TEXT, m.clientUrls); write.list(3, TEXT, m.peerUrls); write.text(2, m.name); write.uint64(1, m.id);
});

export interface MemberAddRequest {
  readonly peerUrls: readonly string[];
  readonly learner: boolean;
  /** Coterie extension: the new member's name. If it is empty, the cluster chooses one. */
  readonly name: string;
  /** Coterie extension: id of the member that the new member replaces. */
  readonly replaces: bigint;
  /** Coterie extension: the instance of a service that will run the member. New in 0.6. */
  readonly instance: string;
  /** Coterie extension: the new member shares the vote of `replaces` until one of the two stops. New in 0.6. */
  readonly isSuccessor: boolean;
}
export const MemberAddRequest: Codec<MemberAddRequest> = message(() => ({
  peerUrls: read.list(1, TEXT), learner: read.bool(2), name: read.text(1001), replaces: read.uint64(1002),
  instance: read.text(1003), isSuccessor: read.bool(1004)
}), (m) => {
  write.bool(1004, m.isSuccessor); write.text(1003, m.instance); write.uint64(1002, m.replaces);
  write.text(1001, m.name); write.bool(2, m.learner); write.list(1, TEXT, m.peerUrls);
});

export interface MemberAddResponse extends ResponseHeader {
  readonly member: Member | null;
  readonly members: readonly Member[];
}
export const MemberAddResponse: Codec<MemberAddResponse> = message(
  () => ({ ...read.header(1, ResponseHeader), member: read.one(2, Member), members: read.list(3, Member) }),
  (m) => { write.list(3, Member, m.members); write.one(2, Member, m.member); write.header(1, ResponseHeader, m); },
);

export interface MemberUpdateRequest { readonly id: bigint; readonly peerUrls: readonly string[] }
export const MemberUpdateRequest: Codec<MemberUpdateRequest> = message(
  () => ({ id: read.uint64(1), peerUrls: read.list(2, TEXT) }),
  (m) => { write.list(2, TEXT, m.peerUrls); write.uint64(1, m.id); },
);

export interface MemberListRequest { readonly linearizable: boolean }
export const MemberListRequest: Codec<MemberListRequest> = message(
  () => ({ linearizable: read.bool(1) }),
  (m) => write.bool(1, m.linearizable),
);

export interface MemberListResponse extends ResponseHeader {
  readonly members: readonly Member[];
  /** Only from an instance that has no data yet: the newest format that it reads. New in 0.11. */
  readonly readableFormat: number;
}
export const MemberListResponse: Codec<MemberListResponse> = message(
  () => ({ ...read.header(1, ResponseHeader), members: read.list(2, Member), readableFormat: read.whole(100) }),
  (m) => { write.whole(100, m.readableFormat); write.list(2, Member, m.members); write.header(1, ResponseHeader, m); },
);

export const clusterService = {
  memberAdd: method('/etcdserverpb.Cluster/MemberAdd', MemberAddRequest, MemberAddResponse) as
    Method<MemberAddRequest, MemberAddResponse>,
  memberRemove: method('/etcdserverpb.Cluster/MemberRemove', MemberId, MemberListResponse) as
    Method<MemberId, MemberListResponse>,
  memberUpdate: method('/etcdserverpb.Cluster/MemberUpdate', MemberUpdateRequest, MemberListResponse) as
    Method<MemberUpdateRequest, MemberListResponse>,
  memberList: method('/etcdserverpb.Cluster/MemberList', MemberListRequest, MemberListResponse) as
    Method<MemberListRequest, MemberListResponse>,
  memberPromote: method('/etcdserverpb.Cluster/MemberPromote', MemberId, MemberListResponse) as
    Method<MemberId, MemberListResponse>,
};
