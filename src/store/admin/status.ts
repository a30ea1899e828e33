/** Collects the status of every member of a cluster. */
import type { StoreStatus } from '../client/backends/backend.ts';
import { isUnconfirmed } from '../client/backends/login.ts';
import type { ConnectOptions } from '../client/connection.ts';
import { RefusedError, UnavailableError } from '../client/kv/errors.ts';
import { Members } from '../client/members.ts';
import { connect } from '../facade/connect.ts';
import { isEtcd, type MemberReport, reportedName, stateOf } from '../health/cluster-view.ts';

export const PROBE_TIMEOUT_MS = 3_000;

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
      // Unlike reading a key, listing the members needs no shard and no permission.
      await using members = new Members([address], probeOptions);
      await members.list({ linearizable: true });
    }
    return true;
  } catch (error) {
    // etcd gives its status to anyone, and checks the user only after a quorum has confirmed the read.
    return isEtcd(status) && error instanceof RefusedError && ['permissionDenied', 'noUser'].includes(error.code);
  }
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
  const members = newest.members.map((member): MemberReport => {
    const { clientAddress, peerAddress, learner, predecessor } = member;
    const name = reportedName(member.name, member.id);
    const response = responses.find(([, status]) => status.name === name && !isForeign(status));
    const [address, status] = response ?? [clientAddress, null];
    const lag = status === null ? 0 : Math.max(0, revision - status.revision);
    const state = status === null ? 'silent' : stateOf(status);
    return { name, address, peerAddress, learner, ...(predecessor && { predecessor }), state, status, lag };
  });
  const foreign = responses
    .filter(([, status]) => isForeign(status))
    .map(([address, status]) => ({
      name: status.name,
      address,
      peerAddress: '',
      learner: false,
      state: stateOf(status),
      status,
      lag: 0,
    }));
  return [...(await checkQuorum(members, options)), ...foreign];
}

/**
 * Sets `seesQuorum` on each report if any member did not respond. A healthy store skips these reads, which would wake
 * an idle group.
 */
async function checkQuorum(members: MemberReport[], options: ConnectOptions): Promise<MemberReport[]> {
  if (members.every(({ status }) => status !== null)) return members;
  const check = async (member: MemberReport): Promise<MemberReport> =>
    member.status === null
      ? member
      : { ...member, seesQuorum: await seesQuorum(member.address, member.status, options) };
  return Promise.all(members.map(check));
}
