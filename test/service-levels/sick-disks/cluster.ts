/** A simulated store whose disks can hang or crawl. Sizes are a 64th of the defaults, and times are not scaled. */
import type { NodeId } from '../../../src/kernel/address.ts';
import { encode } from '../../../src/kernel/data/encode.ts';
import { Replica } from '../../../src/replication/replica.ts';
import { NODE_TICK_MS } from '../../../src/runtimes/host/tick.ts';
import type { Machine } from '../../../src/runtimes/sim/machine.ts';
import { LEASES } from '../../../src/store/api/shard.ts';
import type { RunningMember } from '../../../src/store/server/member/member.ts';
import { defineMemberNode } from '../../../src/store/server/member/node-definition.ts';
import { planMemory } from '../../../src/store/server/memory/plan.ts';
import { CORE, replicaName } from '../../../src/store/sharding/map.ts';
import { simulatePings } from '../../support/simulated-pings.ts';
import { SimulatedStore } from '../../support/simulated-store.ts';

const SCALE = 64;
/** A mebibyte, scaled down. */
export const MIB = 2 ** 20 / SCALE;
/** Time for placement and the leader domain to finish moving leaders. */
const SETTLE_MS = 12_000;

/** Added latencies and the throughput, which syncs and flushes share. */
export interface DiskFault {
  readonly syncMs?: number;
  readonly flushMs?: number;
  readonly mibPerSecond?: number;
}

export const FAULTS = {
  disk: { syncMs: Number.POSITIVE_INFINITY, flushMs: Number.POSITIVE_INFINITY },
  log: { syncMs: Number.POSITIVE_INFINITY },
  flush: { flushMs: Number.POSITIVE_INFINITY },
  slow: { syncMs: 50, flushMs: 1_000, mibPerSecond: 2 },
} satisfies Record<string, DiskFault>;

/**
 * Roles that the faulty member can have. A `preferred` leader is in the leader domain, and a `router` leads neither
 * busy group.
 */
export const ROLES = ['leader', 'follower', 'preferred', 'core', 'shard', 'leases', 'router'] as const;
export type Role = (typeof ROLES)[number];

export interface ClusterOptions {
  readonly role: Role;
  readonly seed: number;
  /** Number of members. Default: 5 for a sharded store, and otherwise 3. */
  readonly size?: number;
  /**
   * If false, members get no reports about their peers' disks, so a stalled member never isolates itself, as in 0.9.
   */
  readonly hasRemedy?: boolean;
}

export class SickCluster extends SimulatedStore {
  readonly isSharded: boolean;
  /** The members that have won an election, in order. */
  readonly elected: { readonly member: NodeId; readonly atMs: number }[];
  /** Time at which each member first isolated itself. */
  readonly cutOffAtMs = new Map<NodeId, number>();
  readonly #role: Role;

  static run<R>(options: ClusterOptions, body: (cluster: SickCluster) => Promise<R>): Promise<R> {
    const cluster = new SickCluster(options);
    return cluster.run(async () => {
      if (cluster.isSharded) await cluster.grow({ bounds: ['h', 'p'] });
      else await cluster.untilLeader();
      await cluster.sleep(SETTLE_MS);
      return body(cluster);
    });
  }

  private constructor({ role, seed, size, hasRemedy = true }: ClusterOptions) {
    const isSharded = !['leader', 'follower', 'preferred'].includes(role);
    const elected = [];
    const onStep = (at, effects, atMs) => {
      if (effects.some(({ output }) => output?.type === 'leading')) elected.push({ member: at.split('/')[0], atMs });
    };
    const { core, group } = planMemory();
    const limits = { limits: scaled(core), groupLimits: scaled(group) };
    const network = { fifo: true, bytesPerSecond: 120 * MIB, queueBytesMax: 64 * MIB };
    super({
      simulation: { seed, network, observer: { onStep, onSend: () => {} } },
      initialMembers: [...'abcde'].slice(0, size ?? (isSharded ? 5 : 3)),
      define: (options, joins) =>
        defineMemberNode({ ...options, leaderDomain: role === 'preferred' ? 'c' : undefined }, joins, limits),
      onStart: (member) => {
        if (hasRemedy) simulatePings(this, member);
        this.repeat(member, NODE_TICK_MS, () => {
          if (member.node.isCutOff && !this.cutOffAtMs.has(member.name)) this.cutOffAtMs.set(member.name, this.nowMs);
        });
      },
      pollMs: 50,
      waitMsMax: 120_000,
    });
    this.isSharded = isSharded;
    this.elected = elected;
    this.#role = role;
  }

  get nowMs(): number {
    return this.simulation.nowMs;
  }

  /** All members, starting with the one that currently has the chosen role. */
  get byRole(): RunningMember[] {
    const chosen = this.#findRole();
    return [chosen, ...this.members.filter((member) => member !== chosen)];
  }

  #findRole(): RunningMember {
    const leaderOf = (group: number) =>
      this.members.find(({ node }) => node.runs(replicaName(group)) && node.inspect(replicaName(group)).isLeader);
    const busy = this.isSharded ? this.map.shards[0].group : CORE;
    const leaders = [leaderOf(busy), this.leader];
    if (this.#role === 'shard') return leaderOf(busy);
    if (this.#role === 'leases') return leaderOf(LEASES.group);
    if (this.#role !== 'follower' && this.#role !== 'router') return this.leader;
    return this.members.find((member) => member.node.runs(replicaName(busy)) && !leaders.includes(member));
  }

  clockOf({ name }: RunningMember) {
    return this.running.get(name).incarnation.clock;
  }

  /** Crashes a member, as in a power failure. */
  crash({ name }: RunningMember): void {
    this.simulation.crash(name);
    this.running.delete(name);
  }

  /** Injects a disk fault into a member, and returns the function that removes it. */
  sicken(member: RunningMember, { syncMs = 0, flushMs = 0, mibPerSecond }: DiskFault): () => void {
    const { simulation } = this;
    const { disk } = this.#machineOf(member);
    const { append, sync, flush } = disk;
    const waiting = new Set<() => void>();
    let [queuedBytes, busyUntilMs, flushedAtMs] = [0, 0, 0];
    const endOfWrite = (bytes: number): number => {
      busyUntilMs = Math.max(this.nowMs, busyUntilMs) + (mibPerSecond ? (1_000 * bytes) / MIB / mibPerSecond : 0);
      return busyUntilMs;
    };
    const startAt = (atMs: number, start: () => void): void => {
      waiting.add(start);
      if (Number.isFinite(atMs)) simulation.at(atMs, () => waiting.delete(start) && start());
    };
    disk.append = (process, record) => {
      queuedBytes += encode(record).length;
      return append.call(disk, process, record);
    };
    // Disk operations take effect at once, and only their completion is delayed. That is enough, because no faulty
    // member ever crashes.
    disk.sync = (done) => {
      const endMs = endOfWrite(queuedBytes) + syncMs;
      queuedBytes = 0;
      sync.call(disk, (upTo) => report(endMs, () => done(upTo)));
    };
    disk.flush = (process, done) => {
      const endMs = Math.max(flushedAtMs, endOfWrite(disk.storage(process).dirtyBytes()) + flushMs);
      flushedAtMs = endMs;
      flush.call(disk, process, () => report(endMs, done));
    };
    const report = (atMs: number, done: () => void) =>
      disk.sync === sync ? done() : startAt(Math.max(this.nowMs, atMs), done);
    return () => {
      Object.assign(disk, { append, sync, flush });
      for (const done of waiting) if (waiting.delete(done)) done();
    };
  }

  /** Returns the sizes of the buffers in which a member holds data that waits for its disk. */
  buffersOf(member: RunningMember): { logMib: number; unsyncedRecords: number; heldMessages: number } {
    const { node } = this.#machineOf(member);
    const bytes = replicasOf(member).map(({ acceptor, learner }) =>
      Math.max(acceptor.log.bytes, learner.bytesSinceFlush),
    );
    return {
      logMib: Math.round(bytes.reduce((sum, each) => sum + each, 0) / MIB),
      unsyncedRecords: Math.max(0, node.logPositions.written - node.logPositions.durable),
      heldMessages: node.holders.reduce((sum, { held }) => sum + held.length, 0),
    };
  }

  #machineOf({ name }: RunningMember): Machine {
    return this.machines.get(name);
  }
}

export function replicasOf({ node }: RunningMember): Replica[] {
  return node.processes.map((name) => node.inspect(name)).filter((process) => process instanceof Replica);
}

function scaled({ flushBytes, retainedBytes, queueBytesMax }) {
  return {
    flushBytes: flushBytes / SCALE,
    retainedBytes: retainedBytes / SCALE,
    queueBytesMax: queueBytesMax / SCALE,
    pageBytesMax: MIB,
    batchBytesMax: MIB,
    pipelineBytesMax: 4 * MIB,
  };
}
