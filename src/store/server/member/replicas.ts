import type { NodeId } from '../../../kernel/address.ts';
import type { PaxosMessage } from '../../../replication/messages.ts';
import { Replica } from '../../../replication/replica.ts';
import { until } from '../../api/calls/retry.ts';
import type { MemberStatus } from '../../api/member-status.ts';
import { spanOf } from '../../api/span.ts';
import { NO_BYTES } from '../../api/wire.ts';
import type { StoreMachine } from '../../machine/machine.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { CORE, REPLICA_MANAGER, ROUTER, replicaName, shardsForSpan } from '../../sharding/map.ts';
import { Router } from '../../sharding/router/router.ts';
import { findStore, GroupMachine } from '../../sharding/shard/machine.ts';
import type { MemberContext } from '../keyspace/keyspace.ts';

/**
 * How long to wait for a leadership transfer. The election is fast, but the new leader may first have to wait up to a
 * second for the old leader's lease to expire.
 */
const TRANSFER_TIMEOUT_MS = 1_500;
/**
 * At shutdown, a replica with less unflushed log than this is not flushed: replaying that log at the next start is
 * faster.
 */
const FLUSH_BYTES_MIN = 256 * 1024;
/**
 * The lower flush threshold at shutdown for a member that replayed at least this much log at start-up. Otherwise a
 * short program that runs repeatedly would replay all its earlier runs each time.
 */
const FLUSH_AFTER_REPLAY_BYTES_MIN = 16 * 1024;
/**
 * How long to wait for the replicas to flush their state to storage. Giving up is safe, because the state can be
 * rebuilt from the log.
 */
const FLUSH_TIMEOUT_MS = 3_000;

export function groupOf({ learner: { machine } }: Replica): number {
  return machine instanceof GroupMachine ? machine.shard.group : CORE;
}

/** Operations on all Paxos replicas of a member: the core's, and those of the groups that it currently hosts. */
export class Replicas {
  readonly #context: MemberContext;
  readonly #shutdownFlushBytesMin: number;
  #trimmed: Promise<void> | null = null;

  /** The node must have just started. */
  constructor(context: MemberContext) {
    this.#context = context;
    const { acceptor, learner } = context.core;
    // A command can write more than its own size, and the last slots of the log are executed only after the election.
    const replayBytes = Math.max(learner.bytesSinceFlush, acceptor.log.bytesAbove(learner.lowWater));
    this.#shutdownFlushBytesMin =
      replayBytes >= FLUSH_AFTER_REPLAY_BYTES_MIN ? FLUSH_AFTER_REPLAY_BYTES_MIN : FLUSH_BYTES_MIN;
  }

  get #all(): (readonly [name: string, replica: Replica])[] {
    const { node } = this.#context;
    return node.processes.flatMap((name) => {
      const process = node.inspect(name);
      return process instanceof Replica ? [[name, process] as const] : [];
    });
  }

  /** All replicas on this member. The core replica is first, because the node creates it at boot. */
  get all(): Replica[] {
    return this.#all.map(([, replica]) => replica);
  }

  /** Size of the log entries whose effects have not been flushed to storage yet. */
  get unflushedBytes(): number {
    return this.#all.reduce((sum, [, { acceptor, learner }]) => sum + acceptor.log.bytesAbove(learner.lowWater), 0);
  }

  get logBytes(): number {
    return this.#all.reduce((sum, [, { acceptor }]) => sum + acceptor.log.bytes, 0);
  }

  /** The stores of the replicas that can be read: a replica that is receiving its state from a peer is left out. */
  get stores(): StoreMachine<unknown>[] {
    if (this.#context.lifecycle.failure !== null || this.#context.lifecycle.isClosing) return [];
    const complete = this.#all.filter(([, { catchUp, learner }]) => catchUp.receiving === null && !learner.adopting);
    return complete.flatMap(([, { learner }]) => findStore(learner.machine) ?? []);
  }

  get damaged(): NonNullable<MemberStatus['damagedReplicas']> {
    if (this.#context.lifecycle.failure !== null || this.#context.lifecycle.isClosing) return [];
    return this.#all
      .filter(([, { catchUp, repair }]) => catchUp.damage !== null || repair.pending.size > 0)
      .map(([, replica]) => ({ group: groupOf(replica), isServing: replica.catchUp.receiving === null }));
  }

  /** Whether any replica is still deleting compacted history. */
  get isSweeping(): boolean {
    return this.#all.some(([, { learner }]) => findStore(learner.machine)?.compaction.isSweeping);
  }

  /**
   * Returns the leader of a key's shard according to the local replica, or else to the router, which learns of a new
   * leader only through requests.
   */
  shardLeaderOf(key: Uint8Array): NodeId | null {
    const { node, core, lifecycle } = this.#context;
    if (lifecycle.failure !== null || lifecycle.isClosing) return null;
    const [shard] = shardsForSpan(core.machine.state.map, spanOf({ key, end: NO_BYTES }));
    if (shard === undefined) return null;
    const name = replicaName(shard.group);
    const source = node.inspect(node.runs(name) ? name : ROUTER);
    if (source instanceof Router) return source.links.links.get(shard.group)?.leader ?? null;
    return source instanceof Replica ? source.election.leader : null;
  }

  /**
   * Sends a message to every Paxos replica on this member: directly to the core's, and through the replica manager to
   * those of the shards.
   */
  broadcast(message: PaxosMessage & { readonly type: 'room' | 'trim' | 'abdicate' }): void {
    const { node, core } = this.#context;
    if (core.machine.state.map.version > 0) node.deliver(REPLICA_MANAGER, message);
    node.deliver(REPLICA, message);
  }

  /**
   * Transfers leadership. With `transferee`, only the core group is transferred, to that member, which then
   * ignores the leader domain for a while. Without it, this member is about to close, and every group that it leads is
   * transferred to its most up-to-date follower.
   */
  async transferLeadership(transferee?: NodeId): Promise<void> {
    const { node, core } = this.#context;
    const replicas = transferee === undefined ? this.all : [core];
    const leaders = replicas.filter(({ isLeader, learner }) => isLeader && learner.membership.voters.length > 1);
    if (transferee !== undefined) node.deliver(REPLICA, { type: 'abdicate', heir: transferee });
    // With a leader domain, followers must also know that their member closes, or they would accept leadership.
    else if (leaders.length > 0 || core.preference.leaderDomain !== undefined) this.broadcast({ type: 'abdicate' });
    if (transferee === node.node) return;
    const hasNewLeader = ({ election }: Replica): boolean => election.leader !== null && election.leader !== node.node;
    await this.#waitFor(() => leaders.every(hasNewLeader), TRANSFER_TIMEOUT_MS);
  }

  /** Flushes each replica with at least `bytesMin` of unflushed log, so that the next start need not replay it. */
  async flush(bytesMin: number = this.#shutdownFlushBytesMin): Promise<void> {
    const { node } = this.#context;
    const targets = this.#all.flatMap(([name, { learner }]) =>
      learner.bytesSinceFlush < bytesMin ? [] : [{ name, learner, chosen: learner.chosen }],
    );
    await this.#waitFor(() => {
      const remaining = targets.filter(({ name, learner, chosen }) => learner.lowWater < chosen && node.runs(name));
      for (const { name } of remaining) node.deliver(name, { type: 'settle' });
      return remaining.length === 0;
    }, FLUSH_TIMEOUT_MS);
  }

  /** Starts a flush of each replica that has executed anything since its last one, without waiting for it. */
  startFlushes(): void {
    const unflushed = this.#all.filter(([, { learner }]) => learner.lowWater < learner.chosen && !learner.flushing);
    for (const [name] of unflushed) this.#context.node.deliver(name, { type: 'settle' });
  }

  /** Makes each replica flush, and drop its caches and most of its log. Concurrent calls share one run. */
  trim(): Promise<void> {
    this.#trimmed ??= this.#trim().finally(() => {
      this.#trimmed = null;
    });
    return this.#trimmed;
  }

  async #trim(): Promise<void> {
    const { environment, lifecycle } = this.#context;
    if (lifecycle.isClosing || lifecycle.failure !== null) return;
    this.broadcast({ type: 'trim' });
    await environment.yieldToEventLoop();
    const isDone = (): boolean => this.#all.every(([, { learner }]) => learner.flushesToTrim === 0);
    await this.#waitFor(() => lifecycle.isClosing || isDone(), FLUSH_TIMEOUT_MS);
  }

  #waitFor(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    const { environment, lifecycle } = this.#context;
    return until(environment, condition, { timeoutMs, isCancelled: () => lifecycle.failure !== null });
  }
}
