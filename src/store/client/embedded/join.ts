import { type Endpoint, formatEndpoint, parseEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { MemberListResponse } from '../../api/cluster_pb.ts';
import { ownerAfterMigration } from '../../migrations/index.ts';
import { describeMember, RejectedError } from '../backends/remote.ts';
import type { ConnectOptions } from '../connect.ts';
import { localClock } from '../kv/clock.ts';
import { hasNameOrId, Members } from '../members.ts';

export interface JoinOptions {
  /** Client addresses of existing members. */
  readonly through: readonly string[];
  /** TLS options and credentials for those members. */
  readonly access: ConnectOptions;
  readonly directory: string;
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

const POLL_INTERVAL_MS = 100;
const POLL_RETRIES = 20;

/** Adds this machine to a cluster, and returns what its member needs to start. If the directory has a member's data, nothing is added. */
export async function join(options: JoinOptions): Promise<Joined> {
  const { through, directory, peer } = options;
  const owner = await ownerAfterMigration(directory);
  await using members = new Members(through, options.access);
  try {
    const before = await listWithPeerAddresses(members, through);
    const name = owner?.node ?? (await addSelf(options, members, before));
    // A cluster that has just been founded may get its id only with its first membership change.
    const after = await pollMemberList(members, ({ clusterId = 0n }) => clusterId !== 0n);
    if (after === null)
      throw new RejectedError(`the cluster at ${through.join(', ')} is still starting and has no id yet: try again`);
    const peers = after.members.map(describeMember).flatMap((member) => {
      const endpoint = parseEndpoint(member.peerAddress);
      return endpoint === null ? [] : [[member.name, endpoint] as const];
    });
    return { name, clusterId: (after.clusterId ?? 0n).toString(16), cluster: new Map([...peers, [name, peer]]) };
  } catch (error) {
    // If the directory already belongs to a member, ignore the failure. That member has its peers' addresses on disk,
    // so it can start even if the members in `through` are down.
    if (owner === null || owner.clusterId === '') throw error;
    return { name: owner.node, clusterId: owner.clusterId, cluster: new Map([[owner.node, peer]]) };
  }
}

/** Returns the member list once at least one member has advertised a peer address. */
async function listWithPeerAddresses(members: Members, through: readonly string[]): Promise<MemberListResponse> {
  const list = await pollMemberList(members, (polled) =>
    polled.members.some((member) => describeMember(member).peerAddress !== ''),
  );
  if (list !== null) return list;
  const remedy = 'restart it with --peer HOST:PORT, using an address that this machine can reach';
  throw new RejectedError(`the member at ${through.join(', ')} does not listen for peers: ${remedy}`);
}

/**
 * Polls the member list until `isComplete` accepts it, because a member that has just started may return an incomplete
 * list. Returns null after two seconds.
 */
async function pollMemberList(
  members: Members,
  isComplete: (list: MemberListResponse) => boolean,
): Promise<MemberListResponse | null> {
  for (let retries = POLL_RETRIES; ; retries -= 1) {
    const list = await members.list();
    if (isComplete(list)) return list;
    if (retries === 0) return null;
    await localClock.wait(POLL_INTERVAL_MS);
  }
}

/** Adds the new member, replacing any member at the same address, and returns its name. */
async function addSelf(
  { name, peer, replaces, isSuccessor = false, instance = '', isReserved, onLost }: JoinOptions,
  members: Members,
  list: MemberListResponse,
): Promise<string> {
  const address = formatEndpoint(peer);
  const atAddress = list.members
    .map(describeMember)
    .filter((member) => member.peerAddress === address && !hasNameOrId(member, replaces));
  // Find a member that was added but has never started, and so has no client address. Take the last match, because a
  // voter that it is replacing at the same address is listed before it.
  const reserved = atAddress.findLast(({ clientAddress }) => clientAddress === '');
  if (isReserved && reserved !== undefined) return reserved.name;
  let replaced = replaces;
  for (const { id, name: lost, learner } of atAddress) {
    onLost(lost);
    if (learner)
      await members.change('memberRemove', id); // only voters are replaced; a learner is simply removed
    else replaced = lost;
  }
  const added = await members.add(address, name, replaced, {
    instance,
    isSuccessor: isSuccessor && replaced === replaces,
  });
  return describeMember(added.member).name;
}
