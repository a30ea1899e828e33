/** Collects the status of every member of a cluster. */
import { diskOf, isQuarantinedMember, stallOf } from '../api/calls/member-warnings.ts';
import type { MemberDisk, Reachability, StalledDisk } from '../api/member-status.ts';
import type { StoreStatus } from '../client/backends/backend.ts';
import { isUnconfirmed } from '../client/backends/login.ts';
import type { ConnectOptions } from '../client/connection.ts';
import { RefusedError, UnavailableError } from '../client/kv/errors.ts';
import { Members } from '../client/members.ts';
import { connect } from '../facade/connect.ts';

export const PROBE_TIMEOUT_MS = 3_000;

export interface MemberReport {
  readonly name: string;
  /** Client address, or the empty string if the member has not advertised one yet. */
  readonly address: string;
  readonly peerAddress: string;
  readonly learner: boolean;
  /** For a successor: the member whose vote it shares. */
  readonly predecessor?: string;
  /** Null if the member is not reachable from here, which does not mean that it is down. */
  readonly status: StoreStatus | null;
  /** Number of revisions by which this member lags behind the most advanced member. */
  readonly lag: number;
  /** Whether the member served a linearizable read. Absent if all members respond, because none is then tried. */
  readonly seesQuorum?: boolean;
}

/**
 * Returns the status of each endpoint that responds in time. Throws if one rejects the request, as for a wrong password.
 * The rejection of a member without a leader counts only if no member has accepted the user.
 * @param isUserAccepted  whether a member has already accepted the user
 */
export async function probe(
  endpoints: readonly string[],
  options: ConnectOptions,
  isUserAccepted = false,
): Promise<Map<string, StoreStatus>> {
  let unconfirmed: unknown = null;
  const fetchStatus = async (at: string): Promise<(readonly [string, StoreStatus])[]> => {
    await using store = connect(at, { ...options, timeoutMs: PROBE_TIMEOUT_MS });
    try {
      return [[at, await store.status()]];
    } catch (error) {
      if (isUnconfirmed(error)) unconfirmed = error;
      else if (error instanceof RefusedError) throw error;
      return [];
    }
  };
  const responses = new Map((await Promise.all(endpoints.map(fetchStatus))).flat());
  if (responses.size === 0 && unconfirmed !== null && !isUserAccepted) throw unconfirmed;
  return responses;
}

/**
 * Returns whether the member serves a linearizable read. That proves a quorum (of the core, in a sharded store), whichever
 * members are reachable from here. A failure proves nothing about the others, because this member may be cut off.
 */
export async function seesQuorum(address: string, status: StoreStatus, options: ConnectOptions): Promise<boolean> {
  const probeOptions = { ...options, timeoutMs: PROBE_TIMEOUT_MS };
  try {
    if (isEtcd(status)) {
      // etcd 3.4 has no linearizable member list.
      await using store = connect(address, probeOptions);
      await store.get('health');
    } else {
      // Unlike a key, the member list needs no shard and no permission.
      await using members = new Members([address], probeOptions);
      await members.list({ linearizable: true });
    }
    return true;
  } catch (error) {
    // etcd gives its status to anyone, and checks the user only after a quorum has confirmed the read.
    return isEtcd(status) && error instanceof RefusedError && ['permissionDenied', 'noUser'].includes(error.code);
  }
}

function isEtcd({ version, etcdVersion }: StoreStatus): boolean {
  return version === undefined && etcdVersion !== undefined;
}

/**
 * Reports on every member known to the most advanced endpoint. Endpoints that belong to another cluster come last.
 * @throws UnavailableError  if no endpoint responds
 */
export async function clusterStatus(endpoints: readonly string[], options: ConnectOptions): Promise<MemberReport[]> {
  const first = await probe(endpoints, options);
  const [newest] = [...first.values()].sort((a, b) => b.chosenSlot - a.chosenSlot);
  if (newest === undefined)
    throw new UnavailableError(`no endpoint responded to the status request (tried ${endpoints.join(', ')})`);
  const remaining = newest.members
    .filter(({ id }) => !first.values().some(({ memberId }) => memberId === id))
    .map(({ clientAddress }) => clientAddress)
    .filter((at) => at !== '' && !endpoints.includes(at));
  const all = new Map([...first, ...(await probe(remaining, options, true))]);
  // Under write load, the members that responded first appear to lag, so query them again.
  const revision = Math.max(...all.values().map((status) => status.revision));
  const behind = [...all].filter(([, status]) => status.revision < revision).map(([at]) => at);
  const responses = [...new Map([...all, ...(await probe(behind, options, true))])];
  const isForeign = ({ clusterId }: StoreStatus): boolean => clusterId !== newest.clusterId && clusterId !== 0n;
  const members = newest.members.map(({ name, clientAddress, peerAddress, learner, predecessor }) => {
    const response = responses.find(([, status]) => status.name === name && !isForeign(status));
    const [address, status] = response ?? [clientAddress, null];
    const lag = status === null ? 0 : Math.max(0, revision - status.revision);
    return { name, address, peerAddress, learner, ...(predecessor && { predecessor }), status, lag };
  });
  const foreign = responses
    .filter(([, status]) => isForeign(status))
    .map(([address, status]) => ({ name: status.name, address, peerAddress: '', learner: false, status, lag: 0 }));
  return [...(await checkQuorum(members, options)), ...foreign];
}

/** Sets `seesQuorum` if a member is silent. A healthy store is spared the reads, which would wake an idle group. */
async function checkQuorum(members: MemberReport[], options: ConnectOptions): Promise<MemberReport[]> {
  if (members.every(({ status }) => status !== null)) return members;
  const check = async (member: MemberReport): Promise<MemberReport> =>
    member.status === null
      ? member
      : { ...member, seesQuorum: await seesQuorum(member.address, member.status, options) };
  return Promise.all(members.map(check));
}

export function isServing({ status }: MemberReport): boolean {
  return status !== null && !isQuarantinedMember(status);
}

/** Whether a majority of the voters serve, and are reachable from here. */
export function majorityResponds(members: readonly MemberReport[]): boolean {
  return votersBeyondQuorum(members, isServing) >= 0;
}

/** Returns the members that respond, and report this reachability of `member`. */
export function witnesses(
  member: MemberReport,
  reachability: Reachability,
  members: readonly MemberReport[],
): MemberReport[] {
  return members.filter(({ status }) =>
    status?.members.some((other) => other.name === member.name && other.reachability === reachability),
  );
}

/**
 * Whether a silent member is down for the cluster, and not just from here: a majority responds, and no member reaches it.
 * etcd does not report whom it reaches.
 */
export function isDown(member: MemberReport, members: readonly MemberReport[]): boolean {
  if (member.status !== null || !majorityResponds(members)) return false;
  return !members.some(({ status }) => status && isEtcd(status)) && !isReachedByPeers(member, members);
}

function isReachedByPeers(member: MemberReport, members: readonly MemberReport[]): boolean {
  const isQuarantined = members.some(({ status }) => status && isQuarantinedMember(status, member.name));
  return !isQuarantined && witnesses(member, 'reachable', members).length > 0;
}

/** Returns how many more voters may fail without losing the quorum. A silent voter counts if other members reach it. */
export function failuresTolerated(members: readonly MemberReport[]): number {
  return votersBeyondQuorum(members, (voter) =>
    voter.status === null ? isReachedByPeers(voter, members) : isServing(voter),
  );
}

function votersBeyondQuorum(members: readonly MemberReport[], counts: (voter: MemberReport) => boolean): number {
  const voters = members.filter(({ learner }) => !learner);
  return voters.filter(counts).length - (Math.floor(voters.length / 2) + 1);
}

/** Like `failuresTolerated`, for writes: a voter whose disk is low on space or stalled is no spare. */
export function spareVoters(members: readonly MemberReport[]): number {
  const voters = members.filter(({ learner }) => !learner).map(({ name }) => name);
  const impaired = new Set([...lowDisks(members), ...stalledDisks(members)].map(({ member }) => member));
  return failuresTolerated(members) - voters.filter((voter) => impaired.has(voter)).length;
}

/** Returns the stalled disks. A member's own report is the latest, and its peers speak for one that is out of reach. */
export function stalledDisks(members: readonly MemberReport[]): StalledDisk[] {
  return members.flatMap(({ name, status }) => {
    const reporters = status === null ? members.flatMap((peer) => peer.status ?? []) : [status];
    return reporters.flatMap((reporter) => stallOf(reporter, name) ?? []).slice(0, 1);
  });
}

/** Returns the disks that are low on space, of the members that serve. */
export function lowDisks(members: readonly MemberReport[]): MemberDisk[] {
  const disks = members.filter(isServing).flatMap((member) => findDisk(member, members) ?? []);
  return disks.filter(({ isLow }) => isLow);
}

/** Prefers the member's own report. The leader may know that a member of an older release is low on space. */
export function findDisk(member: MemberReport, members: readonly MemberReport[]): MemberDisk | undefined {
  if (member.status === null) return undefined;
  const { clusterId, name } = member.status;
  const reporters = [member, ...members].flatMap(({ status }) => (status?.clusterId === clusterId ? status : []));
  const disks = reporters.flatMap((status) => diskOf(status, name) ?? []);
  return disks.find(({ freeBytes, isLow }) => freeBytes !== null || isLow) ?? disks[0];
}

export function isSharded(members: readonly MemberReport[]): boolean {
  return members.some(({ status }) => status?.groups);
}
