import { connect } from '../../../src/exports/coterie.ts';
import type { Random } from '../../../src/exports/kernel.ts';
import { formatEndpoint } from '../../../src/runtimes/host/net/endpoint.ts';
import { authService, PermissionType, UserAddRequest } from '../../../src/store/api/auth_pb.ts';
import { clusterService } from '../../../src/store/api/cluster_pb.ts';
import { type Method, message, method, read, write } from '../../../src/store/api/codec.ts';
import { AuthRequest } from '../../../src/store/api/command_pb.ts';
import { Empty } from '../../../src/store/api/header_pb.ts';
import { kvService } from '../../../src/store/api/kv_pb.ts';
import { leaseService } from '../../../src/store/api/lease_pb.ts';
import { AlarmAction, AlarmType, maintenanceService } from '../../../src/store/api/maintenance_pb.ts';
import { shardsService } from '../../../src/store/api/shards_pb.ts';
import { put } from '../../../src/store/machine/requests.ts';
import { LONG_TIMEOUT } from '../../../src/store/server/served.fixture.ts';
import { DEFAULT_SETTINGS } from '../../../src/store/sharding/placement/settings.ts';
import type { DurableCluster } from './cluster.ts';
import {
  DOMAINS,
  INTEGERS,
  JSON_VALUES,
  KEYS,
  MALFORMED_URLS,
  NAMES,
  SIGNED_IDS,
  UNSIGNED_IDS,
  USABLE_NAMES,
} from './values.ts';

export interface Context {
  readonly random: Random;
  readonly cluster: DurableCluster;
  /** Few enough that requests meet the same users and roles again. */
  readonly accountNames: readonly string[];
  /** Calls a random member over gRPC. Resolves with null if the call fails. */
  call<Q, S>(method: Method<Q, S>, request: Q, options?: { timeoutMs?: number; token?: string }): Promise<S | null>;
}

/** Members retry these requests for seconds while they cannot be granted, and the fuzzer does not wait for that. */
const BRIEFLY = { timeoutMs: 300 };
const RUNNING_MEMBERS_MAX = 5;
const PASSWORD = 'secret';

export const REQUESTS: readonly ((context: Context) => Promise<unknown>)[] = [
  addMember,
  addMember,
  changeMember,
  forwardChange,
  changeShards,
  changeShards,
  changeAccounts,
  changeAccounts,
  logIn,
  useLease,
  sendExtremeIntegers,
  useNativeProtocol,
  maintain,
];

async function addMember(context: Context): Promise<void> {
  const { random, cluster, call } = context;
  const peer = await cluster.reserve();
  const isReachable = random.chance(0.8);
  const response = await call(clusterService.memberAdd, {
    peerUrls: isReachable ? [`http://${formatEndpoint(peer)}`] : await someUrls(context),
    name: random.pick(NAMES),
    learner: random.chance(0.3),
    replaces: random.chance(0.2) ? leavingMember(context).id : 0n,
  });
  const name = response?.member?.reserved;
  if (name === undefined || !isReachable || cluster.running.length >= RUNNING_MEMBERS_MAX) return;
  if (random.chance(0.5)) await cluster.join(name, random.pick(DOMAINS), peer);
}

async function changeMember(context: Context): Promise<unknown> {
  const { random, call } = context;
  const { id } = someMember(context);
  const peerUrls = await someUrls(context);
  return random.pick<() => Promise<unknown>>([
    () => call(clusterService.memberUpdate, { id, peerUrls }, BRIEFLY),
    () => call(clusterService.memberPromote, { id }, BRIEFLY),
    () => call(clusterService.memberRemove, { id: leavingMember(context).id }, BRIEFLY),
    () => call(maintenanceService.moveLeader, { target: id }, BRIEFLY),
  ])();
}

/** Bypasses the gRPC service's checks, as a change does that a member of an earlier version forwards. */
async function forwardChange(context: Context): Promise<unknown> {
  const { random, cluster } = context;
  const reserved = await cluster.reserve();
  const peer = random.pick([reserved, null, { ...reserved, port: 65_536 + reserved.port }]);
  const to = { peer, client: '' };
  const change = random.pick([
    { type: 'addLearner', node: random.pick(NAMES), to },
    { type: 'move', node: someMember(context).name, to },
  ] as const);
  return cluster.first.member.changeMembers(change, BRIEFLY);
}

function changeShards(context: Context): Promise<unknown> {
  const { random, call } = context;
  const or = (usual: unknown): unknown => (random.chance(0.1) ? random.pick(JSON_VALUES) : usual);
  const several = <T>(draw: () => T): T[] => Array.from({ length: random.integer(4) }, draw);
  const setting = (): [string, unknown] => {
    const name = random.pick([...Object.keys(DEFAULT_SETTINGS), '__proto__']);
    return [name, or(name === 'bounds' ? several(() => random.pick(KEYS)).sort() : random.pick(INTEGERS))];
  };
  const wish = random.pick<() => object>([
    () => ({ type: 'grow', settings: or(Object.fromEntries(several(setting))) }),
    () => ({ type: 'split', at: or(random.pick(KEYS)) }),
    () => ({ type: 'move', group: or(random.integer(5)), to: or(several(() => someMember(context).name)) }),
    () => ({ type: 'drain', node: or(leavingMember(context).name) }),
    () => ({ type: 'undrain', node: or(someMember(context).name) }),
  ])();
  return call(shardsService.change, { json: JSON.stringify(wish) }, BRIEFLY);
}

async function changeAccounts({ random, accountNames, call }: Context): Promise<void> {
  const [user, role] = [random.pick(accountNames), random.pick(accountNames)];
  const keys = { key: someKey(random), end: someKey(random) };
  const permission = random.chance(0.9) ? { type: random.pick(PermissionType), ...keys } : null;
  const steps: (() => Promise<unknown>)[] = [
    () => call(authService.userAdd, UserAddRequest.of({ name: user, options: { noPassword: true } })),
    () => call(authService.roleAdd, { name: role }),
    () => call(authService.roleGrantPermission, { role, permission }),
    () => call(authService.userGrantRole, { user, role }),
    () => call(authService.roleGet, { name: role }),
    random.pick<() => Promise<unknown>>([
      () => call(authService.userRevokeRole, { user, role }),
      () => call(authService.roleRevokePermission, { role, ...keys }),
      () => call(authService.roleDelete, { name: role }),
      () => call(authService.userDelete, { name: user }),
    ]),
  ];
  for (const step of steps) if (random.chance(0.7)) await step();
}

/** Enables authentication, writes as some user, and disables it again. */
async function logIn({ random, cluster, accountNames, call }: Context): Promise<void> {
  const asMember = (request: Partial<AuthRequest>) => cluster.first.member.call(AuthRequest.of(request), LONG_TIMEOUT);
  const name = random.pick(accountNames);
  await asMember({ action: 'addUser', user: name });
  await call(authService.userChangePassword, { name, password: PASSWORD, hashedPassword: '' });
  await asMember({ action: 'addUser', user: 'root' });
  await asMember({ action: 'grantRole', user: 'root', role: 'root' });
  await asMember({ action: 'enable' });
  const token = (await call(authService.authenticate, { name, password: PASSWORD }))?.token ?? '';
  await call(kvService.put, put(someKey(random), someKey(random)), { token });
  await asMember({ action: 'disable' });
}

async function useLease({ random, call }: Context): Promise<void> {
  const id = random.pick(SIGNED_IDS);
  await call(leaseService.leaseGrant, { type: 'leaseGrant', id, ttlSeconds: random.pick(INTEGERS) });
  await call(kvService.put, put(someKey(random), someKey(random), { lease: id }));
  await call(leaseService.leaseTimeToLive, { type: 'leaseTimeToLive', id, keys: true });
  await call(leaseService.leaseLeases, { type: 'leases' });
  const grantedAt = random.chance(0.5) ? 0 : random.pick(INTEGERS);
  if (random.chance(0.4)) await call(leaseService.leaseRevoke, { type: 'leaseRevoke', id, grantedAt });
}

/** Our codecs write no revision or TTL beyond 2^53, but other clients can. These requests begin with two integers. */
function sendExtremeIntegers({ random, call }: Context): Promise<unknown> {
  const request = message(
    () => ({ first: read.int64(1), second: read.int64(2) }),
    ({ first, second }) => {
      write.int64(2, second);
      write.int64(1, first);
    },
  );
  const { path } = random.pick([kvService.compact, leaseService.leaseGrant, maintenanceService.hashKV]);
  return call(
    method(path, request, Empty),
    { first: random.pick(SIGNED_IDS), second: random.pick(SIGNED_IDS) },
    BRIEFLY,
  );
}

async function useNativeProtocol({ random, cluster }: Context): Promise<void> {
  await using store = connect(cluster.first.address, { timeoutMs: 2_000 });
  await Promise.allSettled([
    store.put(random.pick(USABLE_NAMES), 'value'),
    store.compact(random.pick(INTEGERS)),
    store.lease(random.pick(INTEGERS), { keepAlive: false }),
  ]);
}

function maintain(context: Context): Promise<unknown> {
  const { random, cluster, call } = context;
  const revision = random.chance(0.3) ? cluster.first.member.status().revision : random.pick(INTEGERS);
  const alarm = { action: random.pick(AlarmAction), alarm: random.pick(AlarmType), member: someMember(context).id };
  return random.pick<() => Promise<unknown>>([
    () => call(maintenanceService.alarm, alarm),
    () => call(maintenanceService.alarm, { ...alarm, action: 'activate', alarm: 'noSpace' }),
    () => call(kvService.compact, { type: 'compact', revision, physical: random.chance(0.5) }, BRIEFLY),
    () => call(maintenanceService.hashKV, { revision }),
    () => call(maintenanceService.defragment, {}),
  ])();
}

/** Draws a member of the cluster, or now and then a name and an id that no member has. */
function someMember({ random, cluster }: Context): { readonly name: string; readonly id: bigint } {
  if (random.chance(0.2)) return { name: random.pick(NAMES), id: random.pick(UNSIGNED_IDS) };
  return random.pick(cluster.first.member.status().members);
}

/** Draws a member to remove, replace or drain. One member always stays, so that there is one to check. */
function leavingMember(context: Context): { readonly name: string; readonly id: bigint } {
  const { cluster } = context;
  const drawn = someMember(context);
  if (drawn.name === cluster.first.member.name) return { name: 'nobody', id: 1n };
  cluster.mayLeave.add(drawn.name);
  return drawn;
}

/** Each URL is malformed, or a loopback port on which this process listens. */
async function someUrls({ random, cluster }: Context): Promise<string[]> {
  const reserved = formatEndpoint(await cluster.reserve());
  return random.pick([
    [],
    [random.pick(MALFORMED_URLS)],
    [reserved],
    [`https://${reserved}`],
    [reserved, reserved],
    [`[::ffff:127.0.0.1]:${reserved.split(':')[1]}`],
    [random.pick(cluster.running).address],
    [random.pick(cluster.first.member.status().members).peerAddress],
  ]);
}

function someKey(random: Random): Uint8Array {
  return Buffer.from(random.pick(KEYS), 'latin1');
}
