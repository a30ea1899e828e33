/** Maps the store's refusals and errors to gRPC statuses, with etcd's codes and texts. */
import { errorMessage, isError } from '../../../kernel/realms.ts';
import {
  AnswerGoneError,
  NoLeaderError,
  OverloadedError,
  ShardUnavailableError,
  UnavailableError,
  UnknownOutcomeError,
} from '../../api/calls/errors.ts';
import type { StoreErrorCode, StoreRefusal } from '../../api/command_pb.ts';
import { NO_CERTIFICATE } from '../../api/refusal.ts';
import { status } from '../../api/status-codes.ts';
import { WireError } from '../../api/wire.ts';
import { CANCELLED, Failure, tooManyRequests } from '../transport/call.ts';

export { Failure };

export const NO_LEADER: Failure = new Failure(status.UNAVAILABLE, 'etcdserver: no leader', {
  type: 'notExecuted',
  why: 'etcdserver: no leader',
});

/** etcd's error texts for request fields that hold an invalid value, by field name. */
const ETCD_FIELD_ERRORS: Readonly<Record<string, string>> = {
  order: 'etcdserver: invalid sort option',
  sortBy: 'etcdserver: invalid sort option',
  Operation: 'etcdserver: key not found',
};

/** The gRPC status of each refusal. Where etcd has the same error, this is etcd's status. */
const REFUSAL_STATUS: { readonly [Code in StoreErrorCode]: status } = {
  compacted: status.OUT_OF_RANGE,
  futureRevision: status.OUT_OF_RANGE,
  duplicateKey: status.INVALID_ARGUMENT,
  tooManyOperations: status.INVALID_ARGUMENT,
  emptyKey: status.INVALID_ARGUMENT,
  requestTooLarge: status.INVALID_ARGUMENT,
  keyNotFound: status.INVALID_ARGUMENT,
  valueProvided: status.INVALID_ARGUMENT,
  leaseProvided: status.INVALID_ARGUMENT,
  leaseNotFound: status.NOT_FOUND,
  invalidSortOption: status.INVALID_ARGUMENT,
  notANumber: status.INVALID_ARGUMENT,
  numberTooLarge: status.INVALID_ARGUMENT,
  malformedRequest: status.INVALID_ARGUMENT,
  noSpace: status.RESOURCE_EXHAUSTED,
  leaseExists: status.FAILED_PRECONDITION,
  leaseTtlTooLarge: status.OUT_OF_RANGE,
  tooManyLeases: status.RESOURCE_EXHAUSTED,
  damagedRow: status.DATA_LOSS,
  noUser: status.INVALID_ARGUMENT,
  wrongPassword: status.INVALID_ARGUMENT,
  invalidToken: status.UNAUTHENTICATED,
  permissionDenied: status.PERMISSION_DENIED,
  authOff: status.FAILED_PRECONDITION,
  userExists: status.FAILED_PRECONDITION,
  userNotFound: status.FAILED_PRECONDITION,
  roleExists: status.FAILED_PRECONDITION,
  roleNotFound: status.FAILED_PRECONDITION,
  emptyRole: status.INVALID_ARGUMENT,
  roleNotGranted: status.FAILED_PRECONDITION,
  emptyPermission: status.INVALID_ARGUMENT,
  permissionNotGranted: status.FAILED_PRECONDITION,
  noRootUser: status.FAILED_PRECONDITION,
  noRootRole: status.FAILED_PRECONDITION,
  moved: status.UNAVAILABLE,
  restoring: status.FAILED_PRECONDITION,
  rootNeeded: status.INVALID_ARGUMENT,
};

export function refusalFailure(refusal: StoreRefusal): Failure {
  const code = refusal === NO_CERTIFICATE ? status.PERMISSION_DENIED : REFUSAL_STATUS[refusal.code];
  return new Failure(code, refusal.message, { type: 'refused', refusal });
}

/**
 * Maps a thrown error to a status.
 *
 * UNAVAILABLE covers both "not executed" and "outcome unknown". etcd's clients retry reads after it but never writes,
 * which is safe in both cases. They recognize an error by comparing its whole text, so where etcd has the same error,
 * the explanation goes only into the trailers.
 */
export function errorFailure(error: unknown, hasLeader: boolean): Failure {
  if (error instanceof OverloadedError) return tooManyRequests(error.message);
  if (error instanceof AnswerGoneError) {
    const { revision, why, message } = error;
    return new Failure(status.OUT_OF_RANGE, `coterie: ${message}`, { type: 'answerGone', revision, why });
  }
  if (error instanceof UnavailableError) return notExecutedFailure(error, hasLeader);
  if (error instanceof UnknownOutcomeError) return timedOut(error.why);
  if (error instanceof WireError) {
    const etcdText = error.field === null ? undefined : ETCD_FIELD_ERRORS[error.field];
    return new Failure(status.INVALID_ARGUMENT, etcdText ?? `coterie: ${error.message}`);
  }
  if (isAbort(error)) return CANCELLED;
  const message = errorMessage(error);
  return new Failure(status.INTERNAL, `coterie: internal error: ${message}`);
}

/** etcd's error for a request whose outcome is unknown. */
export function timedOut(why: string): Failure {
  return new Failure(status.UNAVAILABLE, 'etcdserver: request timed out', { type: 'unknown', why });
}

function notExecutedFailure(error: UnavailableError, hasLeader: boolean): Failure {
  const { why } = error;
  const explained = `coterie: not executed, try again: ${why}`;
  if (error instanceof ShardUnavailableError) {
    const details = hasLeader && error.blocker.isRestoring ? explained : NO_LEADER.details;
    return new Failure(status.UNAVAILABLE, details, { type: 'notExecuted', why });
  }
  if (!hasLeader) return NO_LEADER;
  const details = error instanceof NoLeaderError ? NO_LEADER.details : explained;
  return new Failure(status.UNAVAILABLE, details, { type: 'notExecuted', why: explained });
}

function isAbort(error: unknown): boolean {
  return isError(error) && error.name === 'AbortError';
}
