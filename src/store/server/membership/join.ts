/** Adds a new member to a running cluster, for `serve --join` and `open()`. It is etcd's `member add`, run by the newcomer. */
import { type Endpoint, formatEndpoint, parseEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { retry } from '../../api/calls/retry.ts';
import { hasNameOrId } from '../../api/member-status.ts';
import type { ClusterClient, JoinRuntime, MemberList, StoredMember } from './cluster-client.ts';

export interface JoinRequest {
  /** Client addresses of existing members. */
  readonly through: readonly string[];
  /** The name to request, or empty to let the cluster choose. A name that is or was in use gets a numeric suffix. */
  readonly name: string;
  /** The peer address that the new member will advertise. */
  readonly peer: Endpoint;
  /** Name or id of the member to replace, or null to add a member. */
  readonly replaces: string | null;
  /** Whether the new member shares the vote of `replaces` until one of the two stops. Default: false. */
  readonly isSuccessor?: boolean;
  /** The instance of a service that will run the member. Default: none. */
  readonly instance?: string;
  /**
   * Whether to start as the member that `member add` has already registered at the `peer` address, if that member has
   * never run, instead of adding a new member.
   */
  readonly isReserved: boolean;
  /**
   * Called for each existing member that has the same peer address as the new one. Such a member is assumed to have
   * lost its data, and is replaced unless the callback throws.
   */
  readonly onLost: (member: string) => void;
}

export interface Joined {
  readonly name: string;
  readonly clusterId: string;
  /** Peer addresses by member name. */
  readonly cluster: ReadonlyMap<string, Endpoint>;
}

/** A member that has just started may return an incomplete member list, so the list is read again for two seconds. */
const LIST_RETRIES = { intervalMs: 100, attemptsMax: 21, isRetryable: (error: unknown) => error instanceof JoinError };

/** The cluster cannot take a new member in its present state. */
export class JoinError extends Error {}

/** Returns what the new member needs to start. If the directory has the data of `stored`, nothing is added. */
export async function joinCluster(
  request: JoinRequest,
  stored: StoredMember | null,
  runtime: JoinRuntime,
): Promise<Joined> {
  const { through, peer } = request;
  await using client = runtime.connect(through);
  try {
    const before = await retry(runtime.clock, () => listWithPeerAddresses(client, through), LIST_RETRIES);
    if (stored === null) await requireRecentCluster(through, runtime);
    const name = stored?.node ?? (await addSelf(request, client, before));
    const after = await retry(runtime.clock, () => listWithClusterId(client, through), LIST_RETRIES);
    return { name, clusterId: after.clusterId.toString(16), cluster: peerAddressesIn(after).set(name, peer) };
  } catch (error) {
    // If the directory already belongs to a member, ignore the failure. That member has its peers' addresses on disk,
    // so it can start even if the members in `through` are down.
    if (stored === null || stored.clusterId === '') throw error;
    return { name: stored.node, clusterId: stored.clusterId, cluster: new Map([[stored.node, peer]]) };
  }
}

export function peerAddressesIn({ members }: MemberList): Map<string, Endpoint> {
  const addresses = new Map<string, Endpoint>();
  for (const { name, peerAddress } of members) {
    const endpoint = parseEndpoint(peerAddress);
    if (endpoint !== null) addresses.set(name, endpoint);
  }
  return addresses;
}

/** @throws JoinError unless at least one member has advertised a peer address */
async function listWithPeerAddresses(client: ClusterClient, through: readonly string[]): Promise<MemberList> {
  const list = await client.list();
  if (list.members.some((member) => member.peerAddress !== '')) return list;
  const remedy = 'restart it with --peer HOST:PORT, using an address that this machine can reach';
  throw new JoinError(`the member at ${through.join(', ')} does not listen for peers: ${remedy}`);
}

/**
 * Checks that the cluster is recent enough to join. The handshake cannot do that, because a joining member has no
 * membership that would show whether members of 0.5 may remain.
 * @throws JoinError
 */
async function requireRecentCluster(through: readonly string[], runtime: JoinRuntime): Promise<void> {
  const outdated = (await runtime.findOutdated?.(through)) ?? null;
  if (outdated !== null) throw new JoinError(`cannot join through ${through.join(', ')}: ${outdated}`);
}

/**
 * Lists the members, and throws if the cluster has no id. A newly bootstrapped cluster may get its id only with its
 * first membership change.
 */
async function listWithClusterId(client: ClusterClient, through: readonly string[]): Promise<MemberList> {
  const list = await client.list();
  if (list.clusterId !== 0n) return list;
  throw new JoinError(`the cluster at ${through.join(', ')} is still starting and has no id yet: try again`);
}

/** Adds the new member, replacing any member at the same address, and returns its name. */
async function addSelf(
  { name, peer, replaces, isSuccessor = false, instance = '', isReserved, onLost }: JoinRequest,
  client: ClusterClient,
  list: MemberList,
): Promise<string> {
  const address = formatEndpoint(peer);
  const atAddress = list.members.filter((member) => member.peerAddress === address && !hasNameOrId(member, replaces));
  // Find a member that was added but has never started, and so has no client address. Take the last match, because a
  // voter that it is replacing at the same address is listed before it.
  const reserved = atAddress.findLast(({ clientAddress }) => clientAddress === '');
  if (isReserved && reserved !== undefined) return reserved.name;
  let replaced = replaces;
  for (const { id, name: lost, learner } of atAddress) {
    onLost(lost);
    if (learner)
      await client.remove(id); // only voters are replaced; a learner is simply removed
    else replaced = lost;
  }
  return client.add(address, name, replaced, {
    instance,
    isSuccessor: isSuccessor && replaced === replaces,
  });
}
