import { bytes, count, flag, list, map, oneOf, record, type Schema, text } from '../../../kernel/data/schema.ts';
import { unpooled } from '../../../kernel/data/unpooled.ts';
import { type Permission, PermissionType } from '../../api/auth_pb.ts';
import { compareBytes } from '../../api/byte-string.ts';
import type { AuthRequest, StoreErrorCode } from '../../api/command_pb.ts';
import { type KeyRange, spanOf } from '../../api/span.ts';

/**
 * Name of the role that has all permissions, and of the user who must have that role while authentication is enabled.
 */
export const ROOT = 'root';

interface User {
  /** Empty for a user who authenticates only with a certificate. */
  readonly passwordHash: string;
  /** Auth revision at which the password was set. Tokens include it, so changing the password invalidates them. */
  readonly stamp: number;
  readonly roles: readonly string[];
}

/** Users and roles, with etcd's semantics. */
export interface Users {
  isEnabled: boolean;
  /** The auth revision, which every change increments. */
  revision: number;
  readonly users: Map<string, User>;
  readonly roles: Map<string, readonly Permission[]>;
}

const userV6 = record<User>({
  passwordHash: ['passwordHash', text],
  stamp: ['stamp', count],
  roles: ['roles', list(text)],
});
const permissionV6 = record<Permission>({
  type: ['type', oneOf(...PermissionType)],
  key: ['key', bytes],
  end: ['end', bytes],
});

export const usersRowV6: Schema<Users> = record<Users>({
  isEnabled: ['isEnabled', flag],
  revision: ['revision', count],
  users: ['users', map(text, userV6)],
  roles: ['roles', map(text, list(permissionV6))],
});

export function noUsers(): Users {
  return { isEnabled: false, revision: 1, users: new Map(), roles: new Map() };
}

/** Applies a change to users or roles. Returns null on success, or the error code that etcd would return. */
export function applyAuthChange(state: Users, request: AuthRequest): StoreErrorCode | null {
  if (state.isEnabled && locksRootOut(request)) return 'rootNeeded';
  switch (request.action) {
    case 'enable':
    case 'disable':
      return setEnabled(state, request.action === 'enable');
    case 'addUser':
    case 'setPassword':
      return setPassword(state, request);
    case 'deleteUser':
      return state.users.delete(request.user) ? null : 'userNotFound';
    case 'grantRole':
    case 'revokeRole':
      return changeRoles(state, request);
    case 'addRole':
      return addRole(state, request.role);
    case 'deleteRole':
      return deleteRole(state, request.role);
    case 'grantPermission':
    case 'revokePermission':
      return changePermissions(state, request);
    case 'logIn':
    case 'renewToken':
      return 'malformedRequest'; // handled by `Auth.execute`
    default:
      return request.action satisfies never;
  }
}

/** Whether a request may change users, roles or permissions. The other requests only concern tokens. */
export function changesUsers({ action }: AuthRequest): boolean {
  return action !== 'logIn' && action !== 'renewToken';
}

function setEnabled(state: Users, isOn: boolean): StoreErrorCode | null {
  const root = state.users.get(ROOT);
  if (isOn && !root?.roles.includes(ROOT)) return root === undefined ? 'noRootUser' : 'noRootRole';
  state.isEnabled = isOn;
  return null;
}

function setPassword({ users, revision }: Users, { action, user, hash }: AuthRequest): StoreErrorCode | null {
  const before = users.get(user);
  if (action === 'setPassword' && before === undefined) return 'userNotFound';
  if (action === 'addUser' && before !== undefined) return 'userExists';
  if (user === '') return 'noUser';
  users.set(user, { passwordHash: hash, stamp: revision, roles: before?.roles ?? [] });
  return null;
}

function changeRoles({ users, roles }: Users, { action, user, role }: AuthRequest): StoreErrorCode | null {
  const before = users.get(user);
  if (before === undefined) return 'userNotFound';
  if (action === 'grantRole' && role !== ROOT && !roles.has(role)) return 'roleNotFound';
  if (action === 'revokeRole' && !before.roles.includes(role)) return 'roleNotGranted';
  const others = before.roles.filter((other) => other !== role);
  users.set(user, { ...before, roles: action === 'grantRole' ? [...others, role].sort() : others });
  return null;
}

function addRole({ roles }: Users, role: string): StoreErrorCode | null {
  if (role === '') return 'emptyRole';
  if (roles.has(role)) return 'roleExists';
  roles.set(role, []);
  return null;
}

function deleteRole({ users, roles }: Users, role: string): StoreErrorCode | null {
  if (!roles.delete(role)) return 'roleNotFound';
  for (const [name, user] of users) users.set(name, { ...user, roles: user.roles.filter((other) => other !== role) });
  return null;
}

/** A role has at most one permission per key range, so granting the same range again replaces the permission. */
function changePermissions({ roles }: Users, { action, role, permission }: AuthRequest): StoreErrorCode | null {
  const before = roles.get(role);
  const isGrant = action === 'grantPermission';
  if (permission === null || (isGrant && isEmpty(permission))) return 'emptyPermission';
  if (before === undefined) return 'roleNotFound';
  const others = before.filter((other) => compareRanges(other, permission) !== 0);
  if (!isGrant && others.length === before.length) return 'permissionNotGranted';
  const granted = { ...permission, key: unpooled(permission.key), end: unpooled(permission.end) };
  roles.set(role, isGrant ? [...others, granted].sort(compareRanges) : others);
  return null;
}

export function compareRanges(a: KeyRange, b: KeyRange): number {
  return compareBytes(a.key, b.key) || compareBytes(a.end, b.end);
}

function isEmpty(range: KeyRange): boolean {
  const { from, to } = spanOf(range);
  return from >= to;
}

function locksRootOut({ action, user, role }: AuthRequest): boolean {
  return (
    (action === 'deleteUser' && user === ROOT) ||
    (action === 'deleteRole' && role === ROOT) ||
    (action === 'revokeRole' && user === ROOT && role === ROOT)
  );
}
