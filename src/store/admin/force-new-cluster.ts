/**
 * Recovers from a permanent loss of quorum, like etcd's `--force-new-cluster`: one surviving member becomes the only member
 * of a cluster with a new ID. Acknowledged writes that this member had not received are lost.
 *
 * The lost members may have issued higher revisions, so the store jumps and compacts its history, as in the recovery of a
 * sharded store. The jump and the new membership become durable together.
 */
import { join } from 'node:path';
import { assert } from '../../kernel/assert.ts';
import { count, record, text } from '../../kernel/data/schema.ts';
import { IDENTITY_FILE } from '../../runtimes/host/directory/guard.ts';
import { readHintFile } from '../../runtimes/host/directory/hint-file.ts';
import { copyOwner, replaceDurably } from '../../runtimes/host/disk.ts';
import type { MemberStatus } from '../api/member-status.ts';
import type { ConnectOptions } from '../client/connection.ts';
import { Members } from '../client/members.ts';
import { ownerAfterMigration } from '../migrations/index.ts';
import type { RunningMember } from '../server/index.ts';
import { jumpCommands } from '../sharding/disaster-recovery/commands.ts';
import { coreCommandV6 } from '../sharding/formats/requests.ts';
import { encodeEnvelope } from '../sharding/messages.ts';
import { AdminError } from './errors.ts';
import { isListening } from './local-address.ts';
import { RECOVERY_MARGIN, unseenRevision } from './start-revision.ts';

/** Timeout of the check whether another member is still running. A running member responds much sooner. */
const PROBE_TIMEOUT_MS = 2_000;

const JUMP_FILE = 'coterie-forced-cluster.json';
const jumpV1 = record<{ readonly clusterId: string; readonly revision: number }>({
  clusterId: ['clusterId', text],
  revision: ['revision', count],
});

export interface NewCluster extends Pick<MemberStatus, 'name' | 'clusterId'> {
  /**
   * The member's revision before the revision bump. A backup with a higher revision has writes that the member lacks.
   */
  readonly revision: number;
  /** The store's revision after the revision bump. */
  readonly startRevision: number;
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
  // An interrupted run may have stored the new cluster id in only one of the log and the directory's identity.
  const before = await startMember({ ...options, replacesClusterId: true });
  const old = before.status();
  if (old.members.length === 1) throw alreadyAlone(old.name, await finish(before, directory));
  await before.close();
  if (old.groups) {
    throw new AdminError(
      `cannot force a new cluster: the store is sharded, so "${owner.node}" may lack entire shards and parts of transactions. ` +
        "Start the surviving nodes, and run 'coterie recover'",
    );
  }
  await requireOthersStopped(old, connectOptions);
  const startRevision = unseenRevision({ revision: old.revision, takenAt: null }, Date.now(), RECOVERY_MARGIN);
  const firstCommands = jumpCommands(startRevision).map((command) => encodeEnvelope(coreCommandV6, command));
  const member = await startMember({ ...options, forceNewCluster: true, firstCommands });
  const { name, clusterId } = member.status();
  const revision = await finish(member, directory);
  assert(revision !== null, () => `the store must have jumped to revision ${startRevision}`);
  const lost = old.members.map((other) => other.name).filter((other) => other !== name);
  return { name, clusterId, revision, startRevision, lost };
}

/**
 * Returns the member's revision before the bump that started this cluster, or null if there was no bump. The state
 * machine knows that revision only until the next flush, so it is saved to a file first, in case this run is
 * interrupted before printing it.
 */
function keepRevisionBeforeJump(member: RunningMember, directory: string): number | null {
  const file = join(directory, JUMP_FILE);
  const { cluster: clusterId, removed } = member.core.learner.membership;
  const revision = member.core.machine.revisionBeforeJump;
  // `copy` also bumps the revision, but only a forced cluster has removed members.
  if (revision !== null && removed.length > 0) {
    replaceDurably(file, `${JSON.stringify(jumpV1.save({ clusterId, revision }))}\n`);
    copyOwner(join(directory, IDENTITY_FILE), file);
  }
  const saved = readHintFile(file, jumpV1);
  return saved?.clusterId === clusterId ? saved.revision : null;
}

/** Flushes and closes a member that is alone in its cluster. Returns its revision before the bump, if there was one. */
async function finish(member: RunningMember, directory: string): Promise<number | null> {
  try {
    const revision = keepRevisionBeforeJump(member, directory);
    await flushState(member);
    return revision;
  } finally {
    await member.close();
  }
}

function alreadyAlone(name: string, revisionBeforeJump: number | null): AdminError {
  const comparison =
    revisionBeforeJump === null
      ? ''
      : `. If it has not run since this command was interrupted, first compare the backup with revision ${revisionBeforeJump}`;
  return new AdminError(
    `"${name}" is already the only member of its cluster, so there is no need to force a new one: start it as usual${comparison}`,
  );
}

/**
 * Flushes the state and trims the log. Otherwise a joining member would first receive state with the old cluster's id,
 * and reject it.
 */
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
