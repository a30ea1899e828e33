/**
 * Who may call a method while authentication is enabled:
 *
 * - `anybody`: no credentials are needed.
 * - `perRequest`: anybody may open the stream, and its handler authorizes each request.
 * - `user`: any authenticated user. Permissions on keys and leases are checked when the request executes.
 * - `root`: users with the root role. Without a leader, a member decides from its own copy, so that it can still be
 *   backed up.
 * - `confirmedRoot`: like `root`, but the member must first catch up with the leader, because the method changes the
 *   cluster.
 */
export type AccessRule = 'anybody' | 'perRequest' | 'user' | 'root' | 'confirmedRoot';

const BY_SERVICE: Readonly<Record<string, Partial<Record<AccessRule, string>>>> = {
  '/etcdserverpb.KV/': { user: 'Range RangeStream Put DeleteRange Txn', root: 'Compact' },
  '/etcdserverpb.Watch/': { perRequest: 'Watch' },
  '/etcdserverpb.Lease/': { user: 'LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases' },
  '/v3lockpb.Lock/': { user: 'Lock Unlock' },
  '/v3electionpb.Election/': { user: 'Campaign Proclaim Leader Observe Resign' },
  '/etcdserverpb.Cluster/': { user: 'MemberList', confirmedRoot: 'MemberAdd MemberRemove MemberUpdate MemberPromote' },
  // Alarm is open to users because health checks list alarms. Its handler requires root to change one.
  '/etcdserverpb.Maintenance/': { user: 'Status Alarm', root: 'Defragment Hash HashKV Snapshot MoveLeader Downgrade' },
  '/etcdserverpb.Auth/': {
    anybody: 'Authenticate AuthStatus',
    user: 'UserGet RoleGet', // the handlers limit non-root users to their own account and roles
    root: 'UserList RoleList',
    confirmedRoot:
      'AuthEnable AuthDisable UserAdd UserDelete UserChangePassword UserGrantRole UserRevokeRole ' +
      'RoleAdd RoleDelete RoleGrantPermission RoleRevokePermission',
  },
  '/grpc.health.v1.Health/': { anybody: 'Check Watch' },
  '/coterie.Native/': { user: 'Tell Increment NumericTxn' },
  '/coterie.Shards/': { root: 'Show Recover', confirmedRoot: 'Change Restore' },
  '/coterie.Purge/': { root: 'Poll', confirmedRoot: 'Start' },
  '/coterie.Format/': { confirmedRoot: 'Raise' },
  'native ': { anybody: 'logIn', user: 'open execute read echo cancel' },
  // Datagrams are not encrypted, so request-reply accepts no passwords or tokens: all its callers are anonymous.
  'coterie.KeyValue/': { anybody: 'Ping', user: 'Get Put Remove CompareAndSet Increment Wipe Status' },
  'coterie.Naming/': { user: 'Lookup', root: 'Register Unregister' },
  '': { user: 'openSession' },
};

/** The access rule of every method, for all protocols. */
export const RULES: ReadonlyMap<string, AccessRule> = new Map(
  Object.entries(BY_SERVICE).flatMap(([service, rules]) =>
    (['anybody', 'perRequest', 'user', 'root', 'confirmedRoot'] as const).flatMap((rule) =>
      (rules[rule]?.split(' ') ?? []).map((method) => [service + method, rule] as const),
    ),
  ),
);

/**
 * Returns a method's access rule. A method missing from `RULES` gets the strictest rule; a test checks that no method
 * is missing.
 */
export function accessRule(method: string): AccessRule {
  return RULES.get(method) ?? 'confirmedRoot';
}
