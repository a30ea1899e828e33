import type { ServiceError } from '@grpc/grpc-js';
import { StoreErrorCode, type StoreRefusal } from '../api/command_pb.ts';
import { status } from '../api/status-codes.ts';
import { MESSAGES, refuse } from '../machine/refusal.ts';

/** Says what became of a call that got no response. */
export type CallFailure =
  | { readonly type: 'refused'; readonly refusal: StoreRefusal }
  /** The members are as they were, for this reason. */
  | { readonly type: 'rejected'; readonly why: string }
  | { readonly type: 'answerGone'; readonly revision: number; readonly why: string }
  | { readonly type: 'notExecuted'; readonly why: string }
  | { readonly type: 'unknown'; readonly why: string };

/**
 * Reads a gRPC status. What is not known to mean "not executed" means that nobody knows: the connection may have
 * broken after the request was on its way.
 */
export function toCallFailure({ code, details }: Pick<ServiceError, 'code' | 'details'>): CallFailure {
  const refusal = REFUSALS.get(details);
  if (refusal !== undefined) return { type: 'refused', refusal };
  if (OLD_TOKEN.test(details)) return { type: 'refused', refusal: refuse('invalidToken') };
  if (details.startsWith(MESSAGES.damagedRow))
    return { type: 'refused', refusal: { type: 'refused', code: 'damagedRow', message: details } };
  if (code === status.FAILED_PRECONDITION || code === status.NOT_FOUND) {
    return { type: 'rejected', why: details.replace(/^(etcdserver|coterie): /, '') };
  }
  const [, revision, why = ''] = ANSWER_GONE.exec(details) ?? [];
  if (revision !== undefined) return { type: 'answerGone', revision: Number(revision), why };
  if (isNotExecuted(code, details)) return { type: 'notExecuted', why: details };
  return { type: 'unknown', why: details.replace(/^etcdserver: .*, its outcome is unknown: /, '') };
}

function isNotExecuted(code: status, details: string): boolean {
  switch (code) {
    case status.INVALID_ARGUMENT:
    case status.UNAUTHENTICATED:
    case status.PERMISSION_DENIED:
    case status.UNIMPLEMENTED:
      return true;
    default:
      return NOT_EXECUTED.some((known) => details.includes(known));
  }
}

/** These texts of statuses say that a request had no effect: the server's own, etcd's, and grpc-js's before it sends. */
const NOT_EXECUTED = [
  'not executed',
  'etcdserver: no leader',
  'etcdserver: too many requests',
  'No connection established',
  'Stream refused by server', // HTTP/2's REFUSED_STREAM, of a server that shuts down: nothing was processed (RFC 9113, 8.7)
];

/** etcd refuses with this text a token that is older than the last change of any user. */
const OLD_TOKEN = /revision (of auth store|in header) is old$/;

const ANSWER_GONE = /^coterie: executed at revision (\d+), but its answer is gone: (.*); do not repeat it/;

/** Refusals are known by their texts, which are the same here and in etcd. */
const REFUSALS: ReadonlyMap<string, StoreRefusal> = new Map(
  StoreErrorCode.map(refuse).map((refusal) => [refusal.message, refusal]),
);
