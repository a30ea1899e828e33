import type { DamagedRowError } from '../../kernel/storage.ts';
import type { StoreErrorCode, StoreRefusal } from '../api/command_pb.ts';

/** The texts are etcd's, word for word, because clients tell errors apart by them. */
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
  notANumber: 'coterie: the key holds no whole number',
  numberTooLarge: 'coterie: the number would not fit into 64 bits',
  malformedRequest: 'coterie: the request is not one that this version of the store can read',
  noSpace: 'etcdserver: mvcc: database space exceeded',
  leaseExists: 'etcdserver: lease already exists',
  leaseTtlTooLarge: 'etcdserver: too large lease TTL',
  tooManyLeases: 'coterie: there are 100,000 leases, and no room for more: tie more keys to each',
  damagedRow: 'coterie: a value that this needs is damaged on the disk',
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
  moved: 'coterie: the store is growing into many groups: ask again',
};

export function isRefused(response: object): response is StoreRefusal {
  return 'type' in response && response.type === 'refused';
}

/** Names what is damaged. */
export function refuseDamaged({ message }: DamagedRowError): StoreRefusal {
  return { type: 'refused', code: 'damagedRow', message: `${MESSAGES.damagedRow}: ${message}` };
}

export function refuse(code: StoreErrorCode): StoreRefusal {
  return { type: 'refused', code, message: MESSAGES[code] };
}

/** The machine says `answerGone` for this reason. */
export const HISTORY_COMPACTED = 'the history that it was read from is compacted';
