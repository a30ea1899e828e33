/**
 * Reads the keys out of the data directory of one stopped member, without a quorum, into a new single-member store.
 *
 * The member's last votes may be acknowledged writes, although it never learned that they were chosen. So its replicas
 * execute all their votes, as in a disaster recovery. That happens in a temporary copy, and the original stays as it is.
 */
import { randomUUID } from 'node:crypto';
import { cp, mkdir, readdir, rm } from 'node:fs/promises';
import { basename, join, relative, sep } from 'node:path';
import { assert } from '../../../../kernel/assert.ts';
import { DamagedStateError } from '../../../../replication/catch-up/row-repair.ts';
import { DirectoryLock } from '../../../../runtimes/host/directory/lock.ts';
import { isLockFile } from '../../../../runtimes/host/directory/lock-claim.ts';
import { NodeStartError } from '../../../../runtimes/host/node-start-error.ts';
import { AdminError } from '../../../admin/errors.ts';
import { unseenRevision } from '../../../admin/start-revision.ts';
import { fromByteString } from '../../../api/byte-string.ts';
import { until } from '../../../api/calls/retry.ts';
import { ALL_KEYS, type GroupId, owns, type Shard } from '../../../api/shard.ts';
import type { Versions } from '../../../machine/mvcc/versions.ts';
import { ownerAfterMigration } from '../../../migrations/index.ts';
import { type HostedMember, startMember } from '../../../server/member/start-member.ts';
import type { CoreReplica } from '../../../sharding/core/replica.ts';
import type { ForceQuorum } from '../../../sharding/disaster-recovery/force-quorum.ts';
import { replicaName } from '../../../sharding/map.ts';
import { GroupReplica } from '../../../sharding/shard/replica.ts';
import { type RestoreRecord, stateOf } from '../../file/restore-source.ts';
import { restore } from '../restore-directory.ts';
import { dropDamagedRows, reloadShardingState } from './salvage-damaged.ts';

export interface Salvaged {
  readonly keys: number;
  /** Revision of the member's latest write. */
  readonly revision: number;
  /** The shards of which the member has no complete replica. Their keys are missing. */
  readonly missingShards: readonly GroupId[];
  /**
   * Present if rows are damaged: the keys that may be outdated, deleted or missing in the new store. These are all keys
   * of a replica if it cannot tell which key a lost row held, or which keys it owns.
   */
  readonly uncertainKeys?: readonly Uint8Array[];
}

/** The keys of one replica. */
interface Part {
  /**
   * The replica's shard, or null if damage has made its bounds unknown. It then supplies only keys that no other
   * replica owns.
   */
  readonly shard: Shard | null;
  readonly versions: Versions;
  readonly revision: number;
  /** Keys that may be outdated, deleted or missing, or null if the replica is not damaged. */
  readonly uncertain: ReadonlySet<string> | null;
}

const TEMPORARY_COPY = 'salvage-incomplete';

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
  const start = async (forceNewCluster: boolean): Promise<HostedMember> => {
    await copyStopped(directory, copy);
    return startMember({
      name: owner.node,
      directory: copy,
      cluster: null,
      kind: { type: 'offline' },
      forceNewCluster,
    });
  };
  try {
    const member = await start(true).catch((error: unknown) => {
      if (error instanceof NodeStartError && error.cause instanceof DamagedStateError) return start(false);
      throw error;
    });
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
  const parts = await executeVotes(member);
  const { shards } = member.core.machine.state.map;
  let keys = 0;
  // A replica that has missed a split or merge still has keys that a newer one owns.
  const ownerOf = (key: string): Part | undefined =>
    parts.find(({ shard }) => shard !== null && owns(shard, key)) ??
    parts.find(({ shard, versions }) => shard === null && versions.index.oldest(key) !== undefined);
  async function* records(): AsyncGenerator<RestoreRecord> {
    for (const part of parts) {
      const { versions, revision } = part;
      for (const version of versions.index.within(ALL_KEYS, revision)) {
        if (ownerOf(version.key) !== part) continue;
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
  const missing = shards.filter(({ group }) => !parts.some(({ shard }) => shard?.group === group));
  const uncertain = parts.flatMap((part) =>
    [...(part.uncertain ?? [])].filter((key) => part.shard === null || ownerOf(key) === part),
  );
  const isDamaged = parts.some((part) => part.uncertain !== null);
  return {
    keys,
    revision,
    missingShards: missing.map(({ group }) => group),
    ...(isDamaged && { uncertainKeys: [...new Set(uncertain)].sort().map(fromByteString) }),
  };
}

/** Returns the keys of all complete or damaged replicas, newest first. The core has executed its votes at its start. */
async function executeVotes({ node, core, name, environment }: HostedMember): Promise<Part[]> {
  const groups = node.processes
    .map((process) => node.inspect(process))
    .filter((process) => process instanceof GroupReplica)
    .filter(
      ({ agent, catchUp, learner }) =>
        !agent.isRemoved && (catchUp.receiving === null || catchUp.damage !== null) && learner.chosen > 0,
    );
  // A store that was never sharded has no sharding state.
  const isCoreKnown = core.catchUp.damage === null || (reloadShardingState(core) ?? groups.length === 0);
  const parts = [partOf(core, isCoreKnown, [])];
  const highest = Math.max(core.machine.state.revisionLimit, ...groups.map(({ machine }) => machine.state.revision));
  const revision = unseenRevision({ revision: highest, takenAt: null }, Date.now());
  const mapVersion = core.machine.state.map.version + 1;
  for (const replica of groups) {
    const { acceptor, catchUp, machine } = replica;
    const { group } = machine.shard;
    const round = acceptor.promised.round + 1;
    const force = { group, round, lastSlot: 0, revision, mapVersion, survivors: [name] };
    node.deliver<ForceQuorum>(replicaName(group), { type: 'forceQuorum', ...force });
    await environment.yieldToEventLoop();
    await until(environment, () => node.queuedEvents === 0);
    const isIntact = catchUp.damage === null;
    assert(!isIntact || acceptor.promised.round >= round, `the replica of group ${group} has not executed its votes`);
    const isKnown = isIntact || reloadShardingState(replica) === true;
    if (!isKnown || machine.splitState.phase !== 'loading')
      parts.push(partOf(replica, isKnown, core.machine.state.map.shards));
  }
  return parts.sort((one, other) => other.revision - one.revision);
}

/** Returns a replica's keys and bounds. If its own sharding state is unknown, the bounds come from `shards`. */
function partOf(replica: CoreReplica | GroupReplica, isKnown: boolean, shards: readonly Shard[]): Part {
  const { splitState, versions } = replica.machine;
  const uncertain = dropDamagedRows(replica, isKnown);
  const shard = isKnown ? splitState.shard : (shards.find(({ group }) => group === splitState.shard.group) ?? null);
  return { shard, versions, revision: versions.written, uncertain };
}
