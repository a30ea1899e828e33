/**
 * Chooses between the single-group and the sharded keyspace, and carries work in flight across the switch.
 *
 * The switch happens when the local core replica applies the command that hands its keys to the groups. Other members
 * may apply it earlier or later. Work that began before the switch continues as follows:
 *
 * - A request that the core refuses as `moved` was not executed, and is sent to the groups.
 * - A large response whose rows the core has deleted is built from the groups, which inherit the core's history.
 * - An open watch keeps its position, and its next read goes to the groups.
 * - An unanswered progress request of a watch stream is passed to the sharded engine.
 */

import type { Outcome } from '../../../replication/state-machine.ts';
import type { AbortSignalLike } from '../../api/calls/abort.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import type { Blocker, GroupId } from '../../api/shard.ts';
import type { WatchCreate, WatchRequest } from '../../api/watch_pb.ts';
import type { PinnedState } from '../../backup/file/pinned-state.ts';
import type { GatewayMessage } from '../../machine/node.ts';
import type { StoreResult } from '../../machine/outcome.ts';
import { advance, type Watch, type WatchPart } from '../../machine/watch/watches.ts';
import type { SequencerReply } from '../../sharding/messages.ts';
import type { Overview } from '../../sharding/placement/messages.ts';
import type { Job } from '../../sharding/router/jobs.ts';
import type { ProgressGoal } from '../../sharding/watch/watches.ts';
import type { CallOptions } from '../api.ts';
import { clusterFormat } from './cluster-format.ts';
import type { Dispatcher } from './dispatcher.ts';
import type {
  CompactionPolicy,
  CorePin,
  EncodedRequest,
  Execution,
  Keyspace,
  KeyspaceTotals,
  MemberContext,
  ReadHold,
} from './keyspace.ts';
import { ShardedKeyspace } from './sharded.ts';
import type { ShardedMemory } from './sharded-responses.ts';
import { SingleGroupKeyspace } from './single-group.ts';
import type { SingleGroupWatchEngine } from './single-group-watch-engine.ts';
import type { TimeSlicer } from './time-slicer.ts';
import type { WatchEngine, WatchStreamState } from './watch-engine.ts';

export class SwitchingKeyspace implements Keyspace {
  readonly sharded: ShardedKeyspace;
  readonly responseSlicer: TimeSlicer;
  readonly #singleGroup: SingleGroupKeyspace;
  readonly #context: MemberContext;

  constructor(context: MemberContext, dispatcher: Dispatcher, responseSlicer: TimeSlicer, memory: ShardedMemory) {
    this.#context = context;
    this.responseSlicer = responseSlicer;
    this.#singleGroup = new SingleGroupKeyspace(context, dispatcher, responseSlicer);
    this.sharded = new ShardedKeyspace(context, dispatcher, responseSlicer, memory);
  }

  get isSharded(): boolean {
    return this.#context.core.machine.isSharded;
  }

  get clusterFormat(): number {
    return clusterFormat(this.#context.core.learner.membership);
  }

  get #current(): Keyspace {
    return this.isSharded ? this.sharded : this.#singleGroup;
  }

  execute(request: StoreRequest, message: GatewayMessage, options: CallOptions): Promise<Execution> {
    if (this.isSharded) return this.sharded.execute(request, message, options);
    return this.#singleGroup
      .execute(request, message, options)
      .then((result) =>
        result.type === 'refused' && result.code === 'moved' ? this.sharded.execute(request, message, options) : result,
      );
  }

  async buildResponse(request: StoreRequest, outcome: Outcome, options: CallOptions): Promise<StoreResult> {
    const keyspace = this.#current;
    const result = await keyspace.buildResponse(request, outcome, options);
    const hasMoved = result.type === 'answerGone' && keyspace !== this.#current;
    return hasMoved ? this.sharded.buildResponse(request, outcome, options) : result;
  }

  async catchUp(options: CallOptions): Promise<void> {
    const keyspace = this.#current;
    await keyspace.catchUp(options);
    if (keyspace !== this.#current) await this.sharded.syncRevision(options);
  }

  readWatch(watch: Watch, goal: ProgressGoal | null = null): Promise<WatchPart> {
    if (this.isSharded || watch.buffer !== null) return this.#current.readWatch(watch, goal);
    return this.#readUnsyncedWatch(watch);
  }

  /**
   * Reads a lagging watch from the core's storage. The read takes several time slices, and the store may become sharded
   * between two of them.
   */
  async #readUnsyncedWatch(watch: Watch): Promise<WatchPart> {
    const part = await this.#singleGroup.readWatch(watch);
    if (!this.isSharded) return part;
    watch.buffer = null;
    // The store became sharded during the read, and the core then deletes its rows. A `compacted` result may be due
    // only to that, so return no events; the next read goes to the shards.
    return part.type === 'compacted' ? advance(watch, 0, []) : part;
  }

  createWatchEngine(stream: WatchStreamState): WatchEngine {
    const singleGroup = this.#singleGroup.createWatchEngine(stream);
    const sharded = this.sharded.createWatchEngine(stream);
    return new SwitchingWatchEngine(stream, singleGroup, () => (this.isSharded ? sharded : singleGroup));
  }

  // The remaining methods only delegate: they have no work in flight to move when the store becomes sharded.

  runJob<Reply>(job: Job, options: CallOptions = {}): Promise<Reply> {
    return this.#current.runJob(job, options);
  }

  holdForReads(pin: () => Promise<CorePin>): Promise<ReadHold> {
    return this.#current.holdForReads(pin);
  }

  isRouted(read: StoreRequest): boolean {
    return this.#current.isRouted(read);
  }

  route(routed: EncodedRequest, signal: AbortSignalLike, onBlocked: (blocker: Blocker) => void): Promise<Execution> {
    return this.#current.route(routed, signal, onBlocked);
  }

  fetchWatchPosition(): Promise<SequencerReply> | null {
    return this.#current.fetchWatchPosition();
  }

  openWatch(request: WatchCreate, wake: () => void, position: SequencerReply | null = null): Watch {
    return this.#current.openWatch(request, wake, position);
  }

  closeWatch(watch: Watch): void {
    this.#current.closeWatch(watch);
  }

  get overview(): Overview | null {
    return this.#current.overview;
  }

  get leaderless(): ReadonlySet<GroupId> {
    return this.#current.leaderless;
  }

  get bytes(): number {
    return this.#current.bytes;
  }

  get leases(): number {
    return this.#current.leases;
  }

  stats(): KeyspaceTotals {
    return this.#current.stats();
  }

  refresh(): Promise<void> {
    return this.#current.refresh();
  }

  snapshot(pin: CorePin): Promise<PinnedState> {
    return this.#current.snapshot(pin);
  }

  findCompactionRevision(policy: CompactionPolicy): Promise<number | null> {
    return this.#current.findCompactionRevision(policy);
  }

  waitForFreedSpace(isEnough: () => boolean): Promise<void> {
    return this.#current.waitForFreedSpace(isEnough);
  }

  waitForSweepStart(): Promise<void> {
    return this.#current.waitForSweepStart();
  }

  waitForSweepReport(): Promise<void> {
    return this.#current.waitForSweepReport();
  }
}

/**
 * Keeps a watch stream open when the store becomes sharded. Open watches are held by the stream and not by its engine,
 * so only a pending progress request has to move to the sharded engine.
 */
class SwitchingWatchEngine implements WatchEngine {
  readonly #stream: WatchStreamState;
  readonly #singleGroup: SingleGroupWatchEngine;
  readonly #current: () => WatchEngine;

  constructor(stream: WatchStreamState, singleGroup: SingleGroupWatchEngine, current: () => WatchEngine) {
    this.#stream = stream;
    this.#singleGroup = singleGroup;
    this.#current = current;
  }

  get goal(): ProgressGoal | null {
    return this.#current().goal;
  }

  onRequest(request: WatchRequest, isAuthFresh: boolean): void {
    this.#current().onRequest(request, isAuthFresh);
  }

  onOpened(id: bigint): void {
    this.#current().onOpened(id);
  }

  onClosed(id: bigint): void {
    this.#current().onClosed(id);
  }

  onIdle(id: bigint, watch: Watch, revision: number): void {
    this.#current().onIdle(id, watch, revision);
  }

  onRead(id: bigint, watch: Watch, through: number): boolean {
    return this.#current().onRead(id, watch, through);
  }

  beforeRead(): void {
    const engine = this.#current();
    engine.beforeRead();
    if (engine !== this.#singleGroup && this.#singleGroup.takeProgressRequest()) this.#stream.requeueProgressRequest();
  }
}
