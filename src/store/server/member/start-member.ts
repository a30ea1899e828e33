/** Runs a member on this machine: opens a `Host`, with real sockets and a real disk, and connects it to a `RunningMember`. */
import type { NodeId } from '../../../kernel/address.ts';
import { FIRST_FORMAT } from '../../../kernel/format-gates.ts';
import { errorMessage, isError } from '../../../kernel/realms.ts';
import { isMember } from '../../../replication/membership.ts';
import { LOST_DATA_REMEDY } from '../../../runtimes/host/directory/known-peers.ts';
import { Host } from '../../../runtimes/host/host.ts';
import type { Refusal } from '../../../runtimes/host/net/connection.ts';
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { type ClusterNames, clusterLabel, describeCluster } from '../../../runtimes/host/net/handshake.ts';
import { GATEWAY } from '../../machine/process-names.ts';
import { ownerAfterMigration } from '../../migrations/index.ts';
import { isMemberMessage } from '../../sharding/formats/peer-messages.ts';
import { isReplica } from '../../sharding/map.ts';
import { Lifecycle } from '../lifecycle.ts';
import { dataDisk } from '../maintenance/disk-space.ts';
import { ForeignClusterError, LostDataError, RemovedError, removalError } from '../membership/admission/errors.ts';
import { DUPLICATE, LOST_DATA, REMOVED, RefusalFile } from '../membership/admission/refusal-file.ts';
import { IdleTrim } from '../memory/idle-trim.ts';
import { planMemory } from '../memory/plan.ts';
import { realEnvironment } from '../real-environment.ts';
import { checkPeerPort } from '../security.ts';
import { RunningMember } from './member.ts';
import { defineMemberNode, initialVoters } from './node-definition.ts';
import type { MemberOptions } from './options.ts';
import { configuredAddresses, refuseCopy } from './refuse-copy.ts';

export type HostedMember = RunningMember<Host>;

/** How long a starting member waits for peers that neither answer nor refuse the connection. */
const PEER_ANSWER_MS_MAX = 2_000;
const POLL_INTERVAL_MS = 10;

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
  const configured = configuredAddresses(options);
  const mayBeCopy = configured !== null && owner !== null && listen !== null;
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
    isLocked: options.isLocked,
    definition: defineMemberNode(options, clusterExists),
    listen: mayBeCopy ? null : listen,
    tls: options.tls,
    peersOnly: true,
    holdsMessages: true,
    configuredAddresses: configured,
    peers: new Map(mayBeCopy ? [] : [...(cluster ?? [])].filter(([node]) => node !== name)),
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
    onRefused: (refusal) => {
      const { verdict, by, reason, door } = refusal;
      const error = verdict === 'lostData' ? new LostDataError(name, by, reason, door) : new RemovedError(name);
      reject(error, () => rememberRefusal(refusal, clusterId(), options));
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
  member = new RunningMember(options, {
    node: host,
    lifecycle,
    environment: realEnvironment,
    disk,
    holdsPeers: mayBeCopy,
  });
  idleTrim = new IdleTrim(member, realEnvironment);
  member.subscribe({ onClose: () => idleTrim.close() });
  if (recording !== undefined) member.startRecordingFile();
  if (options.keepProcess !== false) host.keepProcessUntilStopped(); // an idle member may have no timer
  try {
    if (mayBeCopy) {
      const names = { cluster: label, clusterId: clusterId() };
      await refuseCopy({ options, configured, listen, names, membership: member.core.learner.membership });
      await host.listen(listen);
      member.connectPeers();
    }
    for (const { at, tls } of peerListeners ?? []) await host.listen(at, tls);
    if (!options.isOffline) {
      await listenAtStoredAddress(member, options);
      const accepting = await host.contactPeers(PEER_ANSWER_MS_MAX);
      const earlier = rejected === null ? await findEarlierRefusal(host, accepting, clusterId(), options) : null;
      if (earlier !== null) reject(earlier);
      if (accepting.size === 0 && hasLoggedRemoval(member)) reject(new RemovedError(name));
      await rejected;
      if (lifecycle.failure === null) host.releaseMessages();
      // `Peers` stops the member unless it soon learns that it was added again.
      while (hasLoggedRemoval(member) && lifecycle.failure === null) await realEnvironment.sleep(POLL_INTERVAL_MS);
      if (lifecycle.failure !== null) throw explain(lifecycle.failure);
      // A copy that has taken its original's place is the member from now on.
      if (accepting.size > 0) await new RefusalFile(DUPLICATE, options).delete();
    }
  } catch (error) {
    await member.close();
    await rejected;
    throw error;
  }
  hasStarted = true;
  return member;
}

/** Stores a peer's refusal for later starts. */
async function rememberRefusal({ verdict, by }: Refusal, clusterId: string, options: MemberOptions): Promise<void> {
  if (verdict === 'lostData') await new RefusalFile(LOST_DATA, options).save({ clusterId, by });
  else if (clusterId !== '') await new RefusalFile(REMOVED, options).save({ clusterId, by });
}

/**
 * Returns the error for a refusal at an earlier start, or null. Only the peer that refused can lift it, by accepting the
 * member again: any other peer may itself be removed, or may never have seen the lost data.
 */
async function findEarlierRefusal(
  host: Host,
  accepting: ReadonlySet<NodeId>,
  clusterId: string,
  options: MemberOptions,
): Promise<Error | null> {
  const removal = await new RefusalFile(REMOVED, options).load(clusterId, ({ by }) => accepting.has(by));
  if (removal !== null) return new RemovedError(options.name);
  const isCleared = (by: NodeId): boolean => accepting.has(by) && host.formatOf(by) >= FIRST_FORMAT.confirmedHandshakes;
  const file = new RefusalFile(LOST_DATA, options);
  const loss = await file.load(clusterId, ({ by }) => isCleared(by));
  if (loss === null) return null;
  return new LostDataError(options.name, loss.by, `it has lost data: ${LOST_DATA_REMEDY}`, '', file.path);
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
