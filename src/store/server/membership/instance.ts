/**
 * Opens and closes the member of an instance, which is one running copy of a service. It takes the steps that etcd
 * leaves to an operator. The instance keeps its name, `c`, and each empty directory gets a new member: `c.2`, `c.3`.
 *
 *   1. Resume the stored member, found a cluster, or join one (identity.ts).
 *   2. To join, find the instance's previous member (predecessors.ts), and add the new one as a learner (join.ts).
 *   3. Start the member. It may be refused as a copy, as removed or foreign, or for lost data (admission/admit.ts).
 *   4. Wait until a deploy may stop the next host (readiness.ts).
 *   5. On close, wait until this member may stop (handover.ts, may-stop.ts).
 *
 * The leader completes the change by itself (`replication/membership/reconfiguration.ts`, `sharding/core/successors.ts`):
 *
 *   previous member  change        the leader
 *   none             join          promotes the learner once it has caught up
 *   stopped          join          does the same, and then removes the previous member
 *   running          addSuccessor  does both once the previous member closes, or has been silent for three seconds
 *
 * A sharded store first moves the previous member's replicas. See also docs/internals/server.md#membership.
 */
import { formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { RunningMember } from '../member/member.ts';
import type { MemberOptions } from '../member/options.ts';
import type { JoinRuntime, StoredMember } from './cluster-client.ts';
import { describeExtraMembers, describeMissingMembers, describeMoves } from './differences.ts';
import { handOver } from './handover.ts';
import { type Identity, joinOrFound, storedIdentity } from './identity.ts';
import type { InstanceSettings } from './instance-settings.ts';
import { OtherInstances, requireOneCluster, unreachableIn } from './other-instances.ts';
import { waitUntilReady } from './readiness.ts';
import { recordInstance } from './record-instance.ts';
import { resumeJoin } from './resume-join.ts';

export interface Instance extends InstanceSettings {
  /** Null if the instance's directory has no data. */
  readonly stored: StoredMember | null;
  /** Receives each difference between `cluster` and the membership. */
  readonly onDifference: (message: string) => void;
  /** Called if a close gives up while a quorum may need the member. */
  readonly onUnfinishedHandover: () => void;
  /** Called if the member stops by itself. */
  readonly onFailed: (error: Error) => void;
}

export interface InstanceServer {
  readonly member: RunningMember;
  close(): Promise<void>;
}

export interface InstanceRuntime<Server extends InstanceServer> extends JoinRuntime {
  /** Listens on the member's port, so that the other instances can see that this one is up and has no data. */
  servePlaceholder(): Promise<{ close(): Promise<void> }>;
  /** Starts a member on the instance's directory, and its listeners. */
  startServer(options: Omit<MemberOptions, 'directory'>): Promise<Server>;
}

/**
 * Resolves only once the member has joined, so that a rolling deploy can then stop the next host. Until then, the
 * member's readiness probes fail.
 */
export async function openInstance<Server extends InstanceServer>(
  instance: Instance,
  runtime: InstanceRuntime<Server>,
): Promise<Server> {
  await using others = new OtherInstances(instance, runtime);
  const identity = await findIdentity(instance, others, runtime);
  const { server, failed } = await startAs(identity, instance, runtime);
  try {
    await Promise.race([failed, completeJoin(server.member, identity, instance, others)]);
  } catch (error) {
    await server.close();
    throw error;
  }
  server.member.isOpening = false;
  return { ...server, close: () => closeInstance(server, instance) };
}

async function findIdentity(
  instance: Instance,
  others: OtherInstances,
  runtime: InstanceRuntime<InstanceServer>,
): Promise<Identity> {
  if (instance.stored !== null) return storedIdentity(instance.stored, instance);
  const placeholder = await runtime.servePlaceholder();
  try {
    return await joinOrFound(instance, others, runtime);
  } finally {
    await placeholder.close();
  }
}

/** Starts the member. `failed` rejects if it stops by itself. */
async function startAs<Server extends InstanceServer>(
  identity: Identity,
  instance: Instance,
  runtime: InstanceRuntime<Server>,
): Promise<{ readonly server: Server; readonly failed: Promise<never> }> {
  const failed = Promise.withResolvers<never>();
  failed.promise.catch(() => {}); // a failure after start-up is reported through `onFailed` alone
  const server = await runtime.startServer({
    ...identity.options,
    kind: { type: 'instance', instances: instance.cluster },
    peerAddress: instance.advertised,
    clientAddress: formatEndpoint(instance.advertised),
    onFailed: (error) => {
      failed.reject(error);
      instance.onFailed(error);
    },
  });
  void recordInstance(server.member, instance.name);
  return { server, failed: failed.promise };
}

/** Waits until the member is ready, and compares its cluster with the instances in `cluster`. */
async function completeJoin(
  member: RunningMember,
  identity: Identity,
  instance: Instance,
  others: OtherInstances,
): Promise<void> {
  const { name, cluster, advertised, onDifference } = instance;
  // These are reported first, because a wrong address can keep the member from becoming ready.
  const moves = identity.isNew ? [] : describeMoves(member.status().members, cluster);
  for (const move of moves) onDifference(move);

  void resumeJoin(member, others);
  await waitUntilReady(member, { ...instance, ...identity });

  // If two instances hold data from different clusters, the one that starts last detects it here.
  const reports = await others.fetchClusterIds();
  requireOneCluster([...reports, [name, member.status().clusterId]]);

  await member.catchUp(); // an outdated membership would give wrong advice
  member.lifecycle.throwIfStopped();
  const { members } = member.status();
  const differences = [
    ...describeMoves(members, cluster).filter((move) => !moves.includes(move)),
    ...describeExtraMembers(members, cluster, formatEndpoint(advertised)),
    ...describeMissingMembers(members, cluster, unreachableIn(reports)),
  ];
  for (const difference of differences) onDifference(difference);
}

async function closeInstance(server: InstanceServer, instance: Instance): Promise<void> {
  try {
    if (!(await handOver(server.member))) instance.onUnfinishedHandover();
  } finally {
    await server.close();
  }
}
