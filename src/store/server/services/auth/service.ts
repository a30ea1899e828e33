import { encode } from '../../../../kernel/data/encode.ts';
import { authService, type ChangePasswordRequest, Permission } from '../../../api/auth_pb.ts';
import { notExecuted } from '../../../api/calls/errors.ts';
import { isQuarantinedMember } from '../../../api/calls/member-warnings.ts';
import type { Method } from '../../../api/codec.ts';
import { type AuthAction, AuthRequest } from '../../../api/command_pb.ts';
import type { Done } from '../../../api/header_pb.ts';
import { isRefused, refuse } from '../../../api/refusal.ts';
import { status } from '../../../api/status-codes.ts';
import { parsePrincipal } from '../../../machine/auth/principal.ts';
import { ROOT } from '../../../machine/auth/users.ts';
import type { Member } from '../../api.ts';
import { describeQuarantine } from '../../lifecycle.ts';
import { Failure, refusalFailure } from '../failure.ts';
import { memberHeader } from '../header.ts';
import type { Caller, ServiceRegistry, UnaryHandler } from '../registry.ts';
import type { Authenticator } from './authenticator.ts';
import { hashPassword, PASSWORD_LENGTH_MAX } from './passwords.ts';

const HASHED = new Failure(
  status.INVALID_ARGUMENT,
  'coterie: pre-hashed passwords are not supported: send the plain password, and the member will hash it',
);
const TOO_LONG = new Failure(
  status.INVALID_ARGUMENT,
  `coterie: password is too long: it must have at most ${PASSWORD_LENGTH_MAX} characters`,
);

/**
 * Limit on the size of all users and roles. They are stored as one row, which must fit into a 64 MiB message to reach a
 * lagging or joining member.
 */
const USERS_MIB_MAX = 32;
const TOO_MANY = new Failure(
  status.FAILED_PRECONDITION,
  `coterie: this change would exceed the limit of ${USERS_MIB_MAX} MiB for all users and roles: delete some, or use shorter names and keys`,
);
const ADDING_ACTIONS: ReadonlySet<AuthAction> = new Set(['addUser', 'addRole', 'grantRole', 'grantPermission']);

type AuthChange = Partial<AuthRequest> | Failure;

/** Serves etcd's Auth service. */
export function serveAuth(registry: ServiceRegistry, member: Member, authenticator: Authenticator): void {
  registry.unary(authService.authenticate, async (credentials, caller) => {
    const token = await authenticator.logIn(credentials, caller);
    return typeof token === 'string' ? { ...currentHeader(member), token } : token;
  });
  serveChanges(registry, member, authenticator);
  serveQueries(registry, member);
}

function serveChanges(registry: ServiceRegistry, member: Member, authenticator: Authenticator): void {
  let inFlightBytes = 0;
  const serve = <Q>(
    method: Method<Q, Done>,
    toChange: (request: Q, caller: Caller) => AuthChange | Promise<AuthChange>,
  ): void => {
    registry.unary(method, async (request, caller) => {
      const change = await toChange(request, caller);
      if (change instanceof Failure) return change;
      const command = AuthRequest.of(change);
      const bytes = ADDING_ACTIONS.has(command.action) ? caller.encoded.length : 0;
      if (bytes > 0 && encode(member.auth.state).length + inFlightBytes + bytes > USERS_MIB_MAX * 2 ** 20)
        return TOO_MANY;
      inFlightBytes += bytes;
      try {
        const done = await member.call(command, { principal: caller.principal, signal: caller.signal });
        if (isRefused(done)) return refusalFailure(done);
        await member.catchUp(); // so that stale reads on this member see the change too
        return currentHeader(member);
      } finally {
        inFlightBytes -= bytes;
      }
    });
  };
  serve(authService.authEnable, () => ({ action: 'enable' }));
  serve(authService.authDisable, () => ({ action: 'disable' }));
  serve(authService.userAdd, (request, caller) =>
    request.options?.noPassword
      ? { action: 'addUser', user: request.name }
      : withPasswordHash('addUser', request, caller, authenticator),
  );
  serve(authService.userChangePassword, (request, caller) =>
    withPasswordHash('setPassword', request, caller, authenticator),
  );
  serve(authService.userDelete, ({ name }) => ({ action: 'deleteUser', user: name }));
  serve(authService.userGrantRole, (request) => ({ action: 'grantRole', ...request }));
  serve(authService.userRevokeRole, (request) => ({ action: 'revokeRole', ...request }));
  serve(authService.roleAdd, ({ name }) => ({ action: 'addRole', role: name }));
  serve(authService.roleDelete, ({ name }) => ({ action: 'deleteRole', role: name }));
  serve(authService.roleGrantPermission, (request) => ({ action: 'grantPermission', ...request }));
  serve(authService.roleRevokePermission, ({ role, ...keys }) => ({
    action: 'revokePermission',
    role,
    permission: Permission.of(keys),
  }));
}

function serveQueries(registry: ServiceRegistry, member: Member): void {
  const { auth } = member;
  // A member without a leader answers from its own copy of the users. A quarantined member's copy may be wrong.
  const serve = <Q, R>(method: Method<Q, R>, answer: UnaryHandler<Q, R>): void => {
    registry.unary(method, (request, caller) => {
      if (isQuarantinedMember(member.status())) throw notExecuted(describeQuarantine(member.name));
      return answer(request, caller);
    });
  };
  serve(authService.authStatus, async (_request, { origin }) => {
    await member.catchUp();
    const { isEnabled: enabled, revision: authRevision } = auth.state;
    const hidesHeader = enabled || origin.lacksCertificate; // anonymous callers must not learn its ids or revision
    return { ...(hidesHeader ? { revision: 0 } : currentHeader(member)), enabled, authRevision };
  });
  serve(authService.userList, () => ({
    ...currentHeader(member),
    users: [...auth.state.users.keys()].sort(),
  }));
  serve(authService.roleList, () => ({
    ...currentHeader(member),
    roles: [...auth.state.roles.keys()].sort(),
  }));
  serve(authService.userGet, async ({ name }, { principal }) => {
    await member.catchUp();
    const refusal = auth.authorize(principal, parsePrincipal(principal).name === name ? 'user' : 'root');
    const roles = auth.state.users.get(name)?.roles;
    return refusal || !roles ? refusalFailure(refusal ?? refuse('userNotFound')) : { ...currentHeader(member), roles };
  });
  serve(authService.roleGet, async ({ name }, { principal }) => {
    await member.catchUp();
    const isOwn = auth.state.users.get(parsePrincipal(principal).name)?.roles.includes(name);
    const refusal = auth.authorize(principal, isOwn ? 'user' : 'root');
    const granted = auth.state.roles.get(name);
    if (refusal || !granted) return refusalFailure(refusal ?? refuse('roleNotFound'));
    const permissions = name === ROOT ? [Permission.of({ type: 'readWrite', end: Uint8Array.of(0) })] : granted;
    return { ...currentHeader(member), permissions };
  });
}

async function withPasswordHash(
  action: 'addUser' | 'setPassword',
  { name, password, hashedPassword }: ChangePasswordRequest,
  { origin, signal }: Caller,
  { passwordScheme }: Authenticator,
): Promise<AuthChange> {
  if (password === '' && hashedPassword !== '') return HASHED;
  if (password.length > PASSWORD_LENGTH_MAX) return TOO_LONG;
  return { action, user: name, hash: await hashPassword(password, origin.address, passwordScheme, signal) };
}

function currentHeader(member: Member): Done {
  const memberStatus = member.status();
  return { ...memberHeader(memberStatus), revision: memberStatus.revision };
}
