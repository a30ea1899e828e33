/**
 * The keyspace is where a member finds keys and leases. It has two implementations:
 *
 * - `SingleGroupKeyspace`: one Paxos group, the core, holds everything, and every member has a full copy.
 * - `ShardedKeyspace`: keys and leases live in other groups and are reached through the member's router. The core keeps
 *   users, alarms, the shard map and the sequencer.
 *
 * A store starts as a single group and may become sharded while it serves, never the other way. `SwitchingKeyspace` is
 * the one place that chooses between the two.
 */
import type { View } from '../../../kernel/storage/storage.ts';
import type { Outcome } from '../../../replication/state-machine.ts';
import type { AbortSignalLike } from '../../api/calls/abort.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import type { RangeRequest, TxnRequest } from '../../api/kv_pb.ts';
import type { Blocker, GroupId } from '../../api/shard.ts';
import type { WatchCreate } from '../../api/watch_pb.ts';
import type { PinnedState } from '../../backup/file/pinned-state.ts';
import type { StoreStats } from '../../machine/machine.ts';
import type { GatewayMessage } from '../../machine/node.ts';
import type { StoreResult, Unfinished } from '../../machine/outcome.ts';
import type { Watch, WatchPart } from '../../machine/watch/watches.ts';
import type { CoreReplica } from '../../sharding/core/replica.ts';
import type { SequencerReply } from '../../sharding/messages.ts';
import type { Overview } from '../../sharding/placement/messages.ts';
import type { Job } from '../../sharding/router/jobs.ts';
import type { ProgressGoal } from '../../sharding/watch/watches.ts';
import type { CallOptions } from '../api.ts';
import type { Environment } from '../environment.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { MemberNode } from '../node.ts';
import type { TimeSlicer } from './time-slicer.ts';
import type { WatchEngine, WatchStreamState } from './watch-engine.ts';

export interface Keyspace extends KeyspaceRequests, KeyspaceWatches, KeyspaceStats, KeyspaceMaintenance {}

/** The dependencies shared by the keyspace and the other parts of a member. */
export interface MemberContext {
  readonly node: MemberNode;
  /** This member's replica of the core group. */
  readonly core: CoreReplica;
  readonly lifecycle: Lifecycle;
  readonly environment: Environment;
}

/**
 * The result of executing a request: its response or, if the response is large, an `Unfinished` summary from which
 * `buildResponse` builds it.
 */
export type Execution = StoreResult | Unfinished;

/** A request for the router, with its encoding. */
export type EncodedRequest = Pick<
  Job & { readonly type: 'request' },
  'request' | 'principal' | 'requestId' | 'clientTimeoutMs' | 'client'
> & {
  readonly encoded: Uint8Array;
};

/** A compaction hold, which keeps the store readable at one revision until it is disposed. */
export interface ReadHold extends Disposable {
  /**
   * Executes a validated and authorized read. All ranges without an explicit revision are read at the same revision.
   */
  read(request: RangeRequest | TxnRequest, options: CallOptions): Promise<StoreResult>;
}

export interface KeyspaceRequests {
  /**
   * Executes a valid request on keys or leases.
   * @param message  the same request, converted to a message for the gateway process, which submits it to the core
   *   group
   */
  execute(request: StoreRequest, message: GatewayMessage, options: CallOptions): Promise<Execution>;
  /**
   * Builds the large response to an executed request by reading history. Returns `answerGone` if that history has been
   * compacted.
   * @param outcome  the few numbers, such as the revision, that the replica returned in place of the full response
   */
  buildResponse(request: StoreRequest, outcome: Outcome, options: CallOptions): Promise<StoreResult>;
  /**
   * Places a compaction hold at a revision that includes everything this member has applied. Costs a flush, or one
   * command in every group.
   * @param pin  flushes and pins the core replica's storage
   * @throws UnavailableError  if a group is down, or there are too many holds
   */
  holdForReads(pin: () => Promise<CorePin>): Promise<ReadHold>;
  /** Waits until this member reflects every write that was acknowledged, by any member, before the call. */
  catchUp(options: CallOptions): Promise<void>;
  /**
   * Runs a job on this member's router, the process that coordinates work across shards. An unsharded store has a
   * router too, because the admin request that turns sharding on is itself a job.
   */
  runJob<Reply>(job: Job, options?: CallOptions): Promise<Reply>;
  /** Whether a native client's read goes to `route` rather than to the core replica. */
  isRouted(read: StoreRequest): boolean;
  /**
   * Executes a native client's valid request through the router.
   * @param onBlocked  called if the request was sent to a group that is now down, and goes on waiting for it
   */
  route(routed: EncodedRequest, signal: AbortSignalLike, onBlocked: (blocker: Blocker) => void): Promise<Execution>;
}

export type JobRunner = Pick<KeyspaceRequests, 'runJob'>;

export interface KeyspaceWatches {
  /** The time slicer whose memory budget large watch responses share with large reads. */
  readonly responseSlicer: TimeSlicer;
  /**
   * Fetches a sharded store's current revision, to pass to `openWatch`. An unsharded store needs no fetch and returns
   * null instead of a promise. After null, call `openWatch` without an `await` in between, because the store could
   * become sharded meanwhile.
   */
  fetchWatchPosition(): Promise<SequencerReply> | null;
  /**
   * Opens a watch, which lasts until `closeWatch`.
   * @param wake  called when the watch has something to read
   * @param position  the store's current revision, from a `fetchWatchPosition` call made after the client requested the
   *   watch
   */
  openWatch(request: WatchCreate, wake: () => void, position?: SequencerReply | null): Watch;
  /**
   * Reads the next events. Call it repeatedly, one read at a time, until `watch.isCaughtUp`.
   * @param goal  a revision that the watch should reach even if it has no events up to there. In a sharded store, a
   *   watch without events advances only when it is given a goal.
   * @throws UnavailableError  if the member has stopped or is far behind: resume the watch on another member
   */
  readWatch(watch: Watch, goal?: ProgressGoal | null): Promise<WatchPart>;
  closeWatch(watch: Watch): void;
  /** Creates the engine that orders the requests and progress notifications of one etcd watch stream. */
  createWatchEngine(stream: WatchStreamState): WatchEngine;
}

export type KeyspaceTotals = Pick<StoreStats, 'revision' | 'compactRevision' | 'keys' | 'bytes'>;

/** Statistics of the whole store. A sharded store returns cached values until `refresh` is called. */
export interface KeyspaceStats {
  /** State of all groups, or null if the store is not sharded or nothing has been fetched yet. */
  readonly overview: Overview | null;
  /** Groups that had no leader at the last refresh. */
  readonly leaderless: ReadonlySet<GroupId>;
  /** Size of all keys, values and history. Cheap enough to read for every write. */
  readonly bytes: number;
  /** Number of leases. */
  readonly leases: number;
  stats(): KeyspaceTotals;
  /** Updates the cached values. Waits less than a second, and never rejects. */
  refresh(): Promise<void>;
}

export interface KeyspaceMaintenance {
  /**
   * Returns a snapshot of the whole store, given `pin`, a snapshot of the core replica's storage. Takes ownership of
   * `pin` and releases it, so the caller must not.
   */
  snapshot(pin: CorePin): Promise<PinnedState>;
  /** Returns the revision that the policy would compact at now, or null if no compaction is due. */
  findCompactionRevision(policy: CompactionPolicy): Promise<number | null>;
  /**
   * Waits a limited time for a recent compaction to reduce the store's size (`bytes`). Returns as soon as `isEnough`
   * returns true.
   */
  waitForFreedSpace(isEnough: () => boolean): Promise<void>;
  /** Waits until this member's replicas have begun to delete the history that the last compaction discarded. */
  waitForSweepStart(): Promise<void>;
  /** Waits briefly until the size statistics reflect the rows that this member's replicas have deleted. */
  waitForSweepReport(): Promise<void>;
}

/** A read-only snapshot of the core replica's storage. */
export interface CorePin {
  /** The replicated time of the snapshot's last slot. */
  readonly timeMs: number;
  /** @throws UnavailableError  if the snapshot has expired or the member has stopped */
  readonly view: () => View;
  readonly release: () => void;
}

export type RevisionRange = Pick<StoreStats, 'revision' | 'compactRevision'>;

/**
 * Decides when to compact. `check` and `checkByCount` both return the revision to compact at, or null if no compaction
 * is due.
 */
export interface CompactionPolicy {
  check(nowMs: number, range: RevisionRange): number | null;
  /** Whether a sharded store must use `checkByCount` now. */
  needsCount(range: RevisionRange): boolean;
  /**
   * Keeps a number of revisions in a sharded store. Its revision numbers have gaps, so subtracting them does not count
   * revisions. It keeps a few more seconds of history than `check`.
   * @param written  how many revisions have been written since `range.shardedAt`; the count must include every
   *   revision up to `range.revision`
   */
  checkByCount(nowMs: number, written: number, range: RevisionRange & { readonly shardedAt: number }): number | null;
}
