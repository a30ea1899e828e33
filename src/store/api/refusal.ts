import { formatBytes } from '../../kernel/size.ts';
import type { DamagedRowError } from '../../kernel/storage/storage.ts';
import type { StoreErrorCode, StoreRefusal } from './command_pb.ts';

/**
 * Error message for each code. Texts that start with `etcdserver:` must match etcd's exactly, because clients compare
 * them.
 */
export const MESSAGES: { readonly [Code in StoreErrorCode]: string } = {
  compacted: 'etcdserver: mvcc: required revision has been compacted',
  futureRevision: 'etcdserver: mvcc: required revision is a future revision',
  duplicateKey: 'etcdserver: duplicate key given in txn request',
  tooManyOperations: 'etcdserver: too many operations in txn request',
  emptyKey: 'etcdserver: key is not provided',
  requestTooLarge: 'etcdserver: request is too large',
  keyNotFound: 'etcdserver: key not found',
  valueProvided: 'etcdserver: value is provided',
  leaseProvided: 'etcdserver: lease is provided',
  leaseNotFound: 'etcdserver: requested lease not found',
  invalidSortOption: 'etcdserver: invalid sort option',
  notANumber: 'coterie: cannot increment the key: its value is not a decimal 64-bit integer',
  numberTooLarge: 'coterie: the increment and its result must fit into a signed 64-bit integer',
  malformedRequest: 'coterie: the request is malformed, or this version of the store does not support it',
  noSpace: 'etcdserver: mvcc: database space exceeded',
  leaseExists: 'etcdserver: lease already exists',
  leaseTtlTooLarge: 'etcdserver: too large lease TTL',
  tooManyLeases:
    'coterie: the limit of 100,000 leases is reached: write with TTLs through one long-lived client or use shorter TTLs, and attach several keys to each lease that you grant',
  damagedRow: 'coterie: the request needs a value that is damaged on disk',
  noUser: 'etcdserver: user name is empty',
  wrongPassword: 'etcdserver: authentication failed, invalid user ID or password',
  invalidToken: 'etcdserver: invalid auth token',
  permissionDenied: 'etcdserver: permission denied',
  authOff: 'etcdserver: authentication is not enabled',
  userExists: 'etcdserver: user name already exists',
  userNotFound: 'etcdserver: user name not found',
  roleExists: 'etcdserver: role name already exists',
  roleNotFound: 'etcdserver: role name not found',
  emptyRole: 'etcdserver: role name is empty',
  roleNotGranted: 'etcdserver: role is not granted to the user',
  emptyPermission: 'etcdserver: permission not given',
  permissionNotGranted: 'etcdserver: permission is not granted to the role',
  noRootUser: 'etcdserver: root user does not exist',
  noRootRole: 'etcdserver: root user does not have root role',
  rootNeeded: 'etcdserver: invalid auth management',
  moved: 'coterie: the store is being sharded and its keys are moving: ask again',
  restoring:
    "coterie: not executed: users and roles cannot change until the restore into this store has finished; wait for it, or run 'coterie restore' again if it was interrupted",
};

/** @param quotaBytes  undefined if the store has no quota, or the client does not know it */
export function describeSpaceLimit(quotaBytes?: number): string {
  const quota = quotaBytes === undefined ? 'its quota' : `its quota of ${formatBytes(quotaBytes)}`;
  return (
    `the store has reached ${quota}, or its disk has little more than its reserve (at most 64 MiB) left. ` +
    'Add space, or delete keys and compact the history (after a quota, also disarm the NOSPACE alarm)'
  );
}

/** Explanations, with the limit and the remedy, that clients append to etcd's error texts that state neither. */
const EXPLANATIONS: ReadonlyMap<string, string> = new Map([
  [MESSAGES.noSpace, describeSpaceLimit()],
  [MESSAGES.leaseTtlTooLarge, "a lease's TTL must be at most 9,000,000,000 seconds: use a shorter one"],
]);

/** Returns the text that a client shows for the message of a refusal. */
export function explainRefusal(message: string): string {
  const explanation = EXPLANATIONS.get(message);
  return explanation === undefined ? message : `${message}: ${explanation}`;
}

/**
 * The refusal of a TLS client without a certificate while authentication is disabled. Its code tells clients that a new
 * login would not help.
 */
export const NO_CERTIFICATE: StoreRefusal = {
  type: 'refused',
  code: 'authOff',
  message:
    'coterie: a client certificate is required while authentication is disabled: present one that is signed by ' +
    "the member's --ca (--cert and --key), or start the member with --allow-anonymous (allowAnonymous for open())",
};

/**
 * The error for granting or revoking a lease id that is reserved for deadlines. It reuses an existing code, because
 * clients of 0.10 could not decode a new one.
 */
export const RESERVED_LEASE: StoreRefusal = {
  type: 'refused',
  code: 'malformedRequest',
  message:
    'coterie: this lease id is reserved for the deadlines of keys with a TTL, and cannot be granted or revoked: ' +
    'grant another id, or delete the key',
};

export function isRefused(response: object): response is StoreRefusal {
  return 'type' in response && response.type === 'refused';
}

/** Returns a `damagedRow` error that identifies the damaged row. */
export function refuseDamaged({ message }: DamagedRowError): StoreRefusal {
  return { type: 'refused', code: 'damagedRow', message: `${MESSAGES.damagedRow}: ${message}` };
}

export function refuse(code: StoreErrorCode): StoreRefusal {
  return { type: 'refused', code, message: MESSAGES[code] };
}

/** Error text for the usual reason why an executed command has no response (`answerGone`). */
export const HISTORY_COMPACTED = 'the history needed to build the response has been compacted';
