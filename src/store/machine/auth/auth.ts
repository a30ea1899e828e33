import { decodeRow, encodeStored } from '../../../kernel/data/stored.ts';
import type { Storage } from '../../../kernel/storage/storage.ts';
import type { Moment } from '../../../replication/state-machine.ts';
import type { AuthRequest, StoreErrorCode, StoreRefusal, StoreRequest } from '../../api/command_pb.ts';
import { isReservedId } from '../../api/deadline.ts';
import { refuse } from '../../api/refusal.ts';
import { includes, type Span } from '../../api/span.ts';
import type { Leases } from '../lease/leases.ts';
import type { Versions } from '../mvcc/versions.ts';
import type { Change } from '../txn/transaction.ts';
import { type LeaseCheck, mergePermissions, permits, type Rights } from './permissions.ts';
import { parsePrincipal, TRUSTED, toPrincipal, UNAUTHENTICATED } from './principal.ts';
import { Tokens } from './tokens.ts';
import { applyAuthChange, noUsers, ROOT, type Users, usersRowV6 } from './users.ts';

/** Key of the row that holds the users and roles. */
export const USERS_ROW = 'mauth';
const WRITERS_MAX = 100_000;

/** What a principal must satisfy: be any user, have the root role, or have the permissions for a request. */
export type Requirement = 'user' | 'root' | StoreRequest;

export interface LeaseCondition {
  readonly lease: bigint | 'all';
  readonly within: readonly Span[];
}

interface LeasedState {
  readonly versions: Versions;
  readonly leases: Leases;
}

/**
 * Authorization. Users, roles and tokens are replicated state, so every replica makes the same decision about a
 * command.
 */
export class Auth {
  state: Users = noUsers();
  readonly tokens: Tokens = new Tokens();
  /** Cache of merged permissions, by principal. */
  private readonly rights: Map<string, Rights | 'root'> = new Map();
  /**
   * For each lease, the last principal found to have write access to all keys attached to it. Without this cache, each
   * put with a lease would check every attached key.
   */
  private readonly writers: Map<bigint, string> = new Map();

  /**
   * Returns null if the principal meets the requirement, or else the error.
   * @param store  if omitted, only the keys named in the request are checked, and not the keys attached to its leases
   */
  authorize(principal: string, requirement: Requirement, store?: LeasedState): StoreRefusal | null {
    if (!this.state.isEnabled || principal === TRUSTED) return null;
    const rights = this.rights.get(principal) ?? this.findRights(principal);
    if (rights === 'root') return null;
    if (typeof rights === 'string') return refuse(rights);
    if (requirement === 'user') return null;
    const leased = store === undefined ? () => true : this.leaseCheck(principal, rights, store);
    return requirement !== 'root' && permits(rights, requirement, leased) ? null : refuse('permissionDenied');
  }

  /**
   * Returns the permission checks on leases that `authorize` skips when it is called without `store`. Each names a
   * lease, and the key ranges within which all of that lease's keys must lie.
   */
  leaseConditions(principal: string, request: StoreRequest): LeaseCondition[] {
    if (!this.state.isEnabled || principal === TRUSTED) return [];
    const rights = this.rights.get(principal) ?? this.findRights(principal);
    if (typeof rights === 'string') return [];
    const conditions = new Map<bigint | 'all', LeaseCondition>();
    permits(rights, request, (lease, use) => conditions.set(lease, { lease, within: rights[use] }).has(lease));
    return [...conditions.values()];
  }

  execute(request: AuthRequest, at: Moment, storage: Storage): StoreRefusal | null {
    if (request.action === 'logIn') return this.logIn(request, at, storage);
    if (request.action === 'renewToken') return this.renewToken(request, at, storage);
    const refusal = applyAuthChange(this.state, request);
    if (refusal !== null) return refuse(refusal);
    this.state.revision += 1;
    if (request.action === 'disable') this.tokens.revokeAll(storage);
    storage.set(USERS_ROW, encodeStored(usersRowV6, this.state));
    this.clearCaches();
    return null;
  }

  /** Replaces all users and roles with those of a backup, and invalidates every token and login. */
  replaceUsers(restored: Users, storage: Storage): void {
    const offset = this.state.revision; // so that no restored password stamp equals that of an existing login
    const users = new Map([...restored.users].map(([name, user]) => [name, { ...user, stamp: user.stamp + offset }]));
    this.state = { ...restored, users, revision: restored.revision + offset };
    this.tokens.revokeAll(storage);
    storage.set(USERS_ROW, encodeStored(usersRowV6, this.state));
    this.clearCaches();
  }

  onChanges(changes: readonly Change[], principal: string): void {
    if (this.writers.size === 0) return;
    for (const { kv } of changes) if (this.writers.get(kv.lease) !== principal) this.writers.delete(kv.lease);
  }

  reload(storage: Storage): void {
    const saved = storage.get(USERS_ROW);
    this.state = saved === undefined ? noUsers() : decodeRow(usersRowV6, USERS_ROW, Uint8Array.from(saved));
    this.tokens.reload(storage);
    this.clearCaches();
  }

  /**
   * Issues an auth token. The member that received the login has already verified the password. `stamp` is the auth
   * revision at which that password was set, and detects a password change since the verification.
   */
  private logIn({ user, stamp, hash, ttlMs }: AuthRequest, at: Moment, storage: Storage): StoreRefusal | null {
    if (!this.state.isEnabled) return refuse('authOff');
    if (at.principal !== TRUSTED || this.state.users.get(user)?.stamp !== stamp) return refuse('wrongPassword');
    this.tokens.grant(hash, toPrincipal(user, stamp), at.timeMs + ttlMs, storage);
    return null;
  }

  private renewToken({ hash, ttlMs }: AuthRequest, at: Moment, storage: Storage): StoreRefusal | null {
    if (at.principal !== TRUSTED) return refuse('permissionDenied');
    this.tokens.renew(hash, at.timeMs + ttlMs, storage);
    return null;
  }

  private findRights(principal: string): Rights | 'root' | StoreErrorCode {
    if (principal === UNAUTHENTICATED) return 'noUser';
    const { name, stamp } = parsePrincipal(principal);
    const user = this.state.users.get(name);
    if (stamp !== 0 && stamp !== user?.stamp) return 'invalidToken';
    if (user === undefined) return 'permissionDenied';
    const permissions = user.roles.flatMap((role) => this.state.roles.get(role) ?? []);
    const rights = user.roles.includes(ROOT) ? 'root' : mergePermissions(permissions);
    this.rights.set(principal, rights);
    return rights;
  }

  private leaseCheck(principal: string, rights: Rights, { versions, leases }: LeasedState): LeaseCheck {
    const may: LeaseCheck = (lease, use) => {
      if (lease === 'all') return leases.list(0).every((id) => may(id, use));
      // Nobody can renew or revoke a deadline (a per-key TTL), so attaching a key to it gives no power over its other
      // keys.
      if (use === 'write' && leases.deadlines.isEnabled && isReservedId(lease)) return true;
      if (use === 'write' && this.writers.get(lease) === principal) return true;
      for (const [, key] of versions.leasedKeys(lease))
        if (!rights[use].some((span) => includes(span, key))) return false;
      if (this.writers.size >= WRITERS_MAX) this.writers.clear();
      if (use === 'write') this.writers.set(lease, principal);
      return true;
    };
    return may;
  }

  private clearCaches(): void {
    this.rights.clear();
    this.writers.clear();
  }
}
