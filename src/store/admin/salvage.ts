/**
 * Reads the keys out of the data directory of one stopped member, without a quorum, into a new single-member store.
 *
 * The member's last votes may be acknowledged writes, although it never learned that they were chosen. So its replicas
 * execute all their votes, as in a disaster recovery. That happens in a temporary copy, and the original stays as it is.
 */
import { randomUUID } from 'node:crypto';
import { cp, mkdir, readdir, rm } from 'node:fs/promises';
import { basename, join, relative, sep } from 'node:path';
import { assert } from '../../kernel/assert.ts';
import { DirectoryLock } from '../../runtimes/host/directory/lock.ts';
import { isLockFile } from '../../runtimes/host/directory/lock-claim.ts';
import { ALL_KEYS, type GroupId, owns, type Shard } from '../api/shard.ts';
import type { Versions } from '../machine/mvcc/versions.ts';
import { ownerAfterMigration } from '../migrations/index.ts';
import { restore } from '../server/maintenance/restore.ts';
import { type RestoreRecord, stateOf } from '../server/maintenance/restore-source.ts';
import { type HostedMember, startMember } from '../server/member/start-member.ts';
import type { ForceQuorum } from '../sharding/disaster-recovery/force-quorum.ts';
import { replicaName } from '../sharding/map.ts';
import { GroupReplica } from '../sharding/shard/replica.ts';
import { AdminError } from './errors.ts';
import { unseenRevision } from './start-revision.ts';

export interface Salvaged {
  readonly keys: number;
  /** Revision of the member's latest write. */
  readonly revision: number;
  /** The shards of which the member has no complete replica. Their keys are missing. */
  readonly missingShards: readonly GroupId[];
}

/** The keys of one replica. */
interface Part {
  readonly shard: Shard;
  readonly versions: Versions;
  readonly revision: number;
}

const TEMPORARY_COPY = 'salvage-incomplete';
const POLL_INTERVAL_MS = 10;

export async function salvage(directory: string, target: string): Promise<Salvaged> {
  const owner = await ownerAfterMigration(directory);
  if (owner === null || owner.clusterId === '')
    throw new AdminError(`"${directory}" is not the data directory of a cluster member`);
  const found = await readdir(target).catch(() => []);
  if (found.some((name) => name !== TEMPORARY_COPY && name !== 'lost+found'))
    throw new AdminError(`"${target}" is not empty: name a new directory for the salvaged keys`);
  if (relative(directory, target).split(sep)[0] !== '..')
    throw new AdminError(`"${target}" must be outside the member's directory, "${directory}"`);
  const copy = join(target, TEMPORARY_COPY);
  try {
    await copyStopped(directory, copy);
    const options = { name: owner.node, directory: copy, cluster: null, isOffline: true, forceNewCluster: true };
    const member = await startMember(options);
    return await writeKeys(member, target).finally(() => member.close());
  } finally {
    await rm(copy, { recursive: true, force: true });
  }
}

async function copyStopped(directory: string, copy: string): Promise<void> {
  const lock = await DirectoryLock.take(directory);
  try {
    await rm(copy, { recursive: true, force: true });
    await mkdir(copy, { recursive: true, mode: 0o700 });
    await cp(directory, copy, { recursive: true, dereference: true, filter: (path) => !isLockFile(basename(path)) });
  } finally {
    await lock.release();
  }
}

async function writeKeys(member: HostedMember, target: string): Promise<Salvaged> {
  const { shards } = member.core.machine.state.map;
  const parts = await executeVotes(member);
  let keys = 0;
  async function* records(): AsyncGenerator<RestoreRecord> {
    for (const [index, { shard, versions, revision }] of parts.entries()) {
      // A replica that has missed a split or merge still has keys that a newer one owns.
      const newer = parts.slice(0, index);
      for (const version of versions.index.within(ALL_KEYS, revision)) {
        if (!owns(shard, version.key) || newer.some((part) => owns(part.shard, version.key))) continue;
        yield { type: 'key', kv: { ...versions.read(version), lease: 0n }, sub: keys };
        keys += 1;
      }
    }
  }
  const revision = parts[0]?.revision ?? 0;
  await restore(stateOf({ id: randomUUID(), records }), {
    members: new Map([['a', null]]),
    directories: new Map([['a', target]]),
    revision: unseenRevision({ revision, takenAt: null }, Date.now()),
    allowsOtherFiles: true,
  });
  const missing = shards.filter(({ group }) => !parts.some(({ shard }) => shard.group === group));
  return { keys, revision, missingShards: missing.map(({ group }) => group) };
}

/** Returns the keys of all complete replicas, newest first. The core has executed its votes when it started. */
async function executeVotes({ node, core, name, environment }: HostedMember): Promise<Part[]> {
  const groups = node.processes
    .map((process) => node.inspect(process))
    .filter((process) => process instanceof GroupReplica)
    .filter(({ agent, catchUp, learner }) => !agent.isRemoved && catchUp.receiving === null && learner.chosen > 0);
  const highest = Math.max(core.machine.state.revisionLimit, ...groups.map(({ machine }) => machine.state.revision));
  const revision = unseenRevision({ revision: highest, takenAt: null }, Date.now());
  const mapVersion = core.machine.state.map.version + 1;
  const parts = [partOf(core.machine)];
  for (const { acceptor, machine } of groups) {
    const { group } = machine.shard;
    const round = acceptor.promised.round + 1;
    const force = { group, round, lastSlot: 0, revision, mapVersion, survivors: [name] };
    node.deliver<ForceQuorum>(replicaName(group), { type: 'forceQuorum', ...force });
    await environment.yieldToEventLoop();
    while (node.queuedEvents > 0) await environment.sleep(POLL_INTERVAL_MS);
    assert(acceptor.promised.round >= round, `the replica of group ${group} has not executed its votes`);
    if (machine.splitState.phase !== 'loading') parts.push(partOf(machine));
  }
  return parts.sort((one, other) => other.revision - one.revision);
}

function partOf({ splitState, versions }: { splitState: { shard: Shard }; versions: Versions }): Part {
  return { shard: splitState.shard, versions, revision: versions.written };
}
