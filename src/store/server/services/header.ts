import type { ResponseHeader } from '../../api/header_pb.ts';
import type { MemberStatus } from '../../api/member-status.ts';
import type { Member } from '../api.ts';
import { waitForFounding } from '../member/founding.ts';
import type { Interceptor } from '../transport/call.ts';

/** Returns the response header fields that identify the responding member. */
export function memberHeader({ clusterId, memberId, round }: MemberStatus): Required<Omit<ResponseHeader, 'revision'>> {
  return { clusterId, memberId, round };
}

/**
 * Maximum age of the cached response header. The header's Paxos round (reported as etcd's Raft term) may thus be
 * slightly stale, which is harmless because nothing relies on it for ordering.
 */
const MAX_AGE_MS = 100;

/**
 * Adds the member's header fields to responses. It caches them, because calling `status()` for every response costs
 * about a fifth of a leader's CPU time. A header from before the cluster had its id is never reused.
 */
export class HeaderCache {
  readonly #member: Member;
  #header: ReturnType<typeof memberHeader> = { clusterId: 0n, memberId: 0n, round: 0 };
  #refreshedAtMs = 0;

  constructor(member: Member) {
    this.#member = member;
  }

  withHeader<Response extends ResponseHeader>(response: Response): Response {
    const now = this.#member.environment.realNow();
    if (this.#header.clusterId === 0n || now - this.#refreshedAtMs > MAX_AGE_MS) {
      this.#header = memberHeader(this.#member.status());
      this.#refreshedAtMs = now;
    }
    return { ...response, ...this.#header };
  }
}

/** Delays calls that arrive just before a new cluster has its id, so that their response headers include the id. */
export function foundingInterceptor(member: Member): Interceptor {
  return (_path, next) => (call) => {
    if (!member.isFounding) return next(call);
    const resume = call.postpone();
    void waitForFounding(member, call.timeoutMs).then(() => resume(() => next(call)));
  };
}
