/** Runs a member on this machine: opens a `Host`, with real sockets and a real disk, and connects it to a `RunningMember`. */
import type { NodeId } from '../../../kernel/address.ts';
import { errorMessage, isError } from '../../../kernel/realms.ts';
import { isMember } from '../../../replication/membership.ts';
import { Host } from '../../../runtimes/host/host.ts';
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { type Presence, probeNode } from '../../../runtimes/host/net/find-duplicate.ts';
import { type ClusterNames, clusterLabel, describeCluster } from '../../../runtimes/host/net/handshake.ts';
import { GATEWAY } from '../../machine/process-names.ts';
import { ownerAfterMigration } from '../../migrations/index.ts';
import { isMemberMessage } from '../../sharding/formats/peer-messages.ts';
import { isReplica } from '../../sharding/map.ts';
import { Lifecycle } from '../lifecycle.ts';
import { dataDisk } from '../maintenance/disk-space.ts';
import { IdleTrim } from '../memory/idle-trim.ts';
import { planMemory } from '../memory/plan.ts';
import { realEnvironment } from '../real-environment.ts';
import { checkPeerPort } from '../security.ts';
import { DuplicateMemberError, ForeignClusterError, LostDataError, RemovedError } from './errors.ts';
import { RunningMember } from './member.ts';
import { defineMemberNode, initialVoters } from './node-definition.ts';
import type { MemberOptions } from './options.ts';
import { removalError } from './removal.ts';
import { RemovalFile } from './removal-file.ts';

export type HostedMember = RunningMember<Host>;

/** How long a starting member waits for peers that neither answer nor refuse the connection. */
const PEER_ANSWER_MS_MAX = 2_000;
const POLL_INTERVAL_MS = 10;
/** How long a member with a new address watches its old one, where the original of a copy may be restarting. */
const DUPLICATE_SEARCH_MS = 3_000;
const DUPLICATE_POLL_INTERVAL_MS = 200;

/**
 * Starts a member in this process, without listeners for clients.
 *
 * Members that a disaster recovery has removed can form a quorum among themselves. So a member first dials all its
 * peers, and handles no message from them until they have had the chance to refuse it.
 * @throws the errors of errors.ts, if the member's cluster rejects it
 * @throws the errors of `Host.open`: the directory is foreign, in use, damaged or not writable, or the address is in use
 */
export async function startMember(options: MemberOptions): Promise<HostedMember> {
  const { name, directory, cluster, sideChannel, recording, peerListeners, clusterToken } = options;
  const voters = initialVoters(options);
  const listen = peerListeners === undefined ? (options.listen ?? cluster?.get(name) ?? null) : null;
  if (listen !== null) await checkPeerPort(options, listen, options.peerAddress ?? cluster?.get(name));
  const owner = directory === null ? null : await ownerAfterMigration(directory);
  const clusterExists = options.joins !== undefined || (owner !== null && owner.clusterId !== '');
  const mayBeCopy = options.instances !== undefined && owner !== null && listen !== null;
  // Null until `Host.open` has returned. The host can invoke its callbacks before that, so they must handle null.
  let member: HostedMember | null = null;
  let idleTrim: IdleTrim | null = null;
  let hasStarted = false;
  // `Peers` reports a removal without knowing what it means for the data.
  const explain = (error: Error): Error =>
    error instanceof RemovedError && member !== null ? removalError(member.core, directory) : error;
  const lifecycle = new Lifecycle(name, (error) => {
    member?.onFailure(explain(error));
    if (hasStarted) options.onFailed?.(explain(error));
  });
  const removal = new RemovalFile(directory, options.onLog);
  // After a restart the log may not yet show that the cluster's id was chosen, although handshakes already use it.
  const clusterId = (): string => member?.core.learner.membership.cluster || owner?.clusterId || options.joins || '';
  let rejected: Promise<void> | null = null;
  /** Stops the member. It is cut off at once, because its owner may take any time to close it. */
  const reject = (error: Error, remember: () => Promise<void> = async () => {}): void => {
    member?.node.isolate();
    rejected ??= remember().then(() => lifecycle.fail(error));
  };
  const foreignPeers = new Set<NodeId>();
  const label = clusterLabel(clusterToken === undefined ? voters : [...voters, `token=${clusterToken}`]);
  const host = await Host.open({
    node: name,
    cluster: label,
    leaves: options.forceNewCluster ?? false,
    directory,
    definition: defineMemberNode(options, clusterExists),
    listen: mayBeCopy ? null : listen,
    tls: options.tls,
    peersOnly: true,
    holdsMessages: true,
    peers: new Map([...(cluster ?? [])].filter(([node]) => node !== name)),
    accepts: (message, to) => (to === sideChannel?.name ? sideChannel.accepts(message) : isMemberMessage(message, to)),
    mayWait: (to, message) => member?.mayDelay(to, message) ?? false,
    queueBytesMax: planMemory(options.memoryBytes).peerQueueBytes,
    onOutput: (process, output) => {
      idleTrim?.onActivity();
      member?.onOutput(process, output);
    },
    onGuest: (to, from, message) => {
      if (to !== sideChannel?.name) idleTrim?.onActivity();
      member?.onExternalMessage(to, from, message);
    },
    onLogWritten: () => idleTrim?.onActivity(),
    onDisconnected: (peer) => member?.onDisconnected(peer),
    onFatal: (error) => lifecycle.fail(error),
    onRefused: ({ verdict, by, reason, door }) => {
      if (verdict === 'lostData') return reject(new LostDataError(name, by, reason, door));
      reject(new RemovedError(name), () => removal.save({ clusterId: clusterId(), by }));
    },
    onForeign: (peer, names, at) => {
      const own = { cluster: label, clusterId: clusterId() };
      if (member === null || !isInWrongCluster(member, options, own, foreignPeers, { peer, names, at })) return;
      reject(new ForeignClusterError(name, describeCluster(own), own.clusterId === '', peer, describeCluster(names)));
    },
    ...(options.joins === undefined ? {} : { clusterId: options.joins }),
    ...(options.clientAddress === undefined ? {} : { door: options.clientAddress }),
    ...(options.keepProcess === undefined ? {} : { keepProcess: options.keepProcess }),
    ...(options.onLog === undefined ? {} : { onLog: options.onLog }),
    ...(options.onClient === undefined ? {} : { onClient: options.onClient }),
    ...(recording !== undefined && {
      recording: {
        ...recording,
        subject: 'store',
        includes: (process) => process === GATEWAY || isReplica(process),
        onFull: () => member?.startRecordingFile(),
      },
    }),
  });
  if (options.isOffline) host.isolate();
  const disk = directory === null ? null : dataDisk(directory, host.activity);
  member = new RunningMember(options, { node: host, lifecycle, environment: realEnvironment, disk });
  idleTrim = new IdleTrim(member, realEnvironment);
  member.subscribe({ onClose: () => idleTrim.close() });
  if (recording !== undefined) member.startRecordingFile();
  if (options.keepProcess !== false) host.keepProcessUntilStopped(); // an idle member may have no timer
  try {
    if (mayBeCopy) {
      await refuseCopy(member, options, { cluster: label, clusterId: clusterId() }, listen);
      await host.listen(listen);
    }
    if (options.instances !== undefined) member.connectPeers();
    for (const { at, tls } of peerListeners ?? []) await host.listen(at, tls);
    if (!options.isOffline) {
      await listenAtStoredAddress(member, options);
      const accepting = await host.contactPeers(PEER_ANSWER_MS_MAX);
      if (rejected === null && (await removal.applies(clusterId(), accepting))) reject(new RemovedError(name));
      if (accepting.size === 0 && hasLoggedRemoval(member)) reject(new RemovedError(name));
      await rejected;
      if (lifecycle.failure === null) host.releaseMessages();
      // `Peers` stops the member unless it soon learns that it was added again.
      while (hasLoggedRemoval(member) && lifecycle.failure === null) await realEnvironment.sleep(POLL_INTERVAL_MS);
      if (lifecycle.failure !== null) throw explain(lifecycle.failure);
    }
  } catch (error) {
    await member.close();
    await rejected;
    throw error;
  }
  hasStarted = true;
  return member;
}

/**
 * A recent copy of a directory passes the check of incarnations, so peers would take it for the restarted member, and
 * two processes would vote under one name. This check must end before the member dials a peer, and before it listens,
 * because its stored address may lead to itself.
 * @throws DuplicateMemberError  if this member answers at its stored address, or seems to be paused there
 */
async function refuseCopy(
  { core, name }: HostedMember,
  { peerAddress, tls, instances }: MemberOptions,
  names: ClusterNames,
  listen: Endpoint,
): Promise<void> {
  const { addresses } = core.learner.membership;
  const stored = addresses.get(name)?.peer ?? null;
  if (stored === null || addresses.size === 1) return;
  const address = formatEndpoint(stored);
  if (address === formatEndpoint(listen)) return; // a second process cannot listen there
  const hasMoved = address !== formatEndpoint(peerAddress ?? listen);
  const deadlineMs = realEnvironment.now() + (hasMoved ? DUPLICATE_SEARCH_MS : 0);
  const probe = (node: NodeId, at: Endpoint): Promise<Presence> => probeNode(at, node, names, tls?.credentials ?? null);
  let presence = await probe(name, stored);
  while (presence !== 'running' && realEnvironment.now() < deadlineMs) {
    await realEnvironment.sleep(DUPLICATE_POLL_INTERVAL_MS);
    presence = await probe(name, stored);
  }
  if (presence === 'running') throw new DuplicateMemberError(name, address);
  if (presence === 'absent' || !hasMoved) return;
  // A proxy without a backend can be silent too. So also require a member that runs outside the given instances.
  const given = Array.from(instances?.values() ?? [], formatEndpoint);
  for (const [other, { peer }] of addresses) {
    if (other === name || peer === null || given.includes(formatEndpoint(peer))) continue;
    if ((await probe(other, peer)) === 'running') throw new DuplicateMemberError(name, address, other);
  }
}

function hasLoggedRemoval({ core, name }: HostedMember): boolean {
  return core.learner.membership.removed.includes(name) && !core.isLeader;
}

/**
 * A cluster member that was given no peer address listens at the one in the replicated membership. A server that is the
 * last member does so if it can, because former members stop only once it has refused them.
 */
async function listenAtStoredAddress({ node: host, core, name }: HostedMember, options: MemberOptions): Promise<void> {
  const { addresses, removed } = core.learner.membership;
  const stored = addresses.get(name)?.peer ?? null;
  const isAlone = addresses.size === 1;
  const hasFormerPeers = removed.length > 0 && options.clientAddress !== undefined;
  if (host.endpoint !== null || stored === null || (isAlone && !hasFormerPeers)) return;
  try {
    await checkPeerPort(options, stored);
    await host.listen(stored);
  } catch (error) {
    if (isError(error)) {
      error.message += ". That is this member's address in its cluster: to change it, start it with --peer HOST:PORT";
    }
    if (!isAlone) throw error;
    const warning = `cannot refuse former members that return, or accept new ones: ${errorMessage(error)}`;
    return options.onLog?.(warning, { level: 'warn', event: 'notListening' });
  }
  options.onLog?.(`listening for peers at ${formatEndpoint(stored)}, this member's address in the cluster`, {
    level: 'info',
    event: 'listening',
  });
}

/** A peer whose handshake showed that it belongs to another cluster. */
interface ForeignPeer {
  readonly peer: NodeId;
  readonly names: ClusterNames;
  readonly at: Endpoint;
}

/**
 * Decides whether this member must stop, after finding a node of another cluster at an address in `--cluster`. Clients
 * are given all of those addresses and must not see two different stores, so one side has to stop. This member stops if
 * it has no cluster id yet, or if a majority of its voters turn out to belong to another cluster. Otherwise the peer
 * has to stop.
 * @param own  this member's cluster. After a crash, its id may be known although the membership does not show it yet
 * @param foreignPeers  the peers found so far to belong to another cluster; updated by this call
 */
function isInWrongCluster(
  { node: host, core }: HostedMember,
  { cluster, instances }: MemberOptions,
  own: ClusterNames,
  foreignPeers: Set<NodeId>,
  { peer, names, at }: ForeignPeer,
): boolean {
  const { membership } = core.learner;
  // A peer without a cluster id is still starting. A later handshake will show which cluster it belongs to.
  if (names.clusterId === '' || !isMember(membership, peer)) return false;
  // Only addresses in --cluster matter here. If this handshake used another address (one set by a member update), it
  // says nothing about the node at the --cluster address.
  if (formatEndpoint(cluster?.get(peer) ?? at) !== formatEndpoint(at)) return false;
  if (instances !== undefined && !Array.from(instances.values(), formatEndpoint).includes(formatEndpoint(at)))
    return false;
  for (const node of foreignPeers) if (host.isConnected(node)) foreignPeers.delete(node);
  foreignPeers.add(peer);
  const foreignVoters = membership.voters.filter((node) => foreignPeers.has(node));
  return own.clusterId === '' || 2 * foreignVoters.length > membership.voters.length;
}
