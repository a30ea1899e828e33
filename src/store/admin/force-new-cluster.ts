/**
 * Recovers from a permanent loss of quorum, like etcd's `--force-new-cluster`: one surviving member becomes the only member
 * of a cluster with a new ID. Acknowledged writes that this member had not received are lost.
 */
import type { MemberStatus } from '../api/member-status.ts';
import type { ConnectOptions } from '../client/connection.ts';
import { Members } from '../client/members.ts';
import { ownerAfterMigration } from '../migrations/index.ts';
import type { RunningMember } from '../server/index.ts';
import { AdminError } from './errors.ts';
import { isListening } from './local-address.ts';

/** Timeout of the check whether another member is still running. A running member responds much sooner. */
const PROBE_TIMEOUT_MS = 2_000;

export interface NewCluster extends Pick<MemberStatus, 'name' | 'clusterId' | 'revision'> {
  /** Names of the old cluster's other members, which cannot rejoin. */
  readonly lost: readonly string[];
}

/** Thrown when a TLS error makes it impossible to tell whether another member is still running. */
export class TlsProbeError extends AdminError {}

/**
 * @param directory  data directory of the surviving member, which must be stopped
 * @param connectOptions  used to verify that no other member is running
 */
export async function forceNewCluster(directory: string, connectOptions: ConnectOptions): Promise<NewCluster> {
  const owner = await ownerAfterMigration(directory);
  if (owner === null || owner.clusterId === '')
    throw new AdminError(`"${directory}" is not the data directory of a cluster member`);
  // Imported lazily, so that other membership operations do not load the storage engine.
  const { startMember } = await import('../server/index.ts');
  const options = { name: owner.node, directory, cluster: null, kind: { type: 'offline' } } as const;
  const before = await startMember(options);
  const old = before.status();
  await before.close();
  if (old.members.length === 1)
    throw new AdminError(
      `"${owner.node}" is already the only member of its cluster, so there is no need to force a new one: start it as usual`,
    );
  if (old.groups) {
    throw new AdminError(
      `cannot force a new cluster: the store is sharded, so "${owner.node}" may lack entire shards and parts of transactions. ` +
        "Start the surviving nodes, and run 'coterie recover'",
    );
  }
  await requireOthersStopped(old, connectOptions);
  const member = await startMember({ ...options, forceNewCluster: true });
  const { name, clusterId, revision } = member.status();
  await flushState(member).finally(() => member.close());
  return { name, clusterId, revision, lost: old.members.map((other) => other.name).filter((other) => other !== name) };
}

/** Without a flush, a joiner would first receive state of the old cluster, and refuse its id. */
async function flushState(member: RunningMember): Promise<void> {
  const { learner } = member.core;
  const { chosen } = learner;
  while (learner.lowWater < chosen) {
    if (member.lifecycle.failure !== null) throw member.lifecycle.failure;
    await member.trim();
  }
}

/**
 * Throws if another member of the old cluster is still running. Such a member may have writes that the surviving member
 * lacks, and would keep the old cluster alive beside the new one.
 */
async function requireOthersStopped(
  { name, clusterId, members }: MemberStatus,
  options: ConnectOptions,
): Promise<void> {
  const others = members.filter((member) => member.name !== name);
  const checks = others.map(async ({ name: other, clientAddress, peerAddress }) => {
    await using client = new Members([clientAddress || peerAddress], { ...options, timeoutMs: PROBE_TIMEOUT_MS });
    const listed = clientAddress === '' ? null : await client.list().catch(() => null);
    const failure = client.tlsFailure ?? client.proxyFailure;
    if (listed === null && failure !== null) {
      const message = `cannot determine whether "${other}" is still running at ${clientAddress}: ${failure}`;
      throw client.tlsFailure === null ? new AdminError(message) : new TlsProbeError(message);
    }
    // Fall back to the peer port: the member may not have advertised a client address, or may require authentication.
    if (listed === null ? !(await isListening(peerAddress)) : listed.clusterId !== clusterId) return;
    throw new AdminError(
      `"${other}" of the same cluster is still running at ${listed === null ? peerAddress : clientAddress}. ` +
        'If a quorum survives, start this member and replace the lost ones. Otherwise, stop all other members first',
    );
  });
  await Promise.all(checks);
}
