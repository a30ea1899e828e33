import type { WatchCreate, WatchRequest } from '../../api/watch_pb.ts';
import type { Watch } from '../../machine/watch/watches.ts';
import type { SequencerReply } from '../../sharding/messages.ts';
import type { ProgressGoal } from '../../sharding/watch/watches.ts';

/** The watch id of a response that concerns no watch, or all watches of the stream. */
export const NO_WATCH = -1n;

/**
 * The part of an etcd watch stream that depends on the keyspace: when a request may be handled, and when progress may
 * be reported. A progress notification at revision R promises that all events up to R have been sent.
 */
export interface WatchEngine {
  /**
   * The revision that watches must reach to answer a pending progress request, or null. The stream passes it to
   * `readWatch`.
   */
  readonly goal: ProgressGoal | null;
  /**
   * Handles a client's request, now or later, but always in the order of arrival.
   * @param isAuthFresh  true if this member has caught up with the leader since the request arrived. Its permissions
   *   are then current, so a denied watch need not be checked again.
   */
  onRequest(request: WatchRequest, isAuthFresh: boolean): void;
  onOpened(id: bigint): void;
  onClosed(id: bigint): void;
  /**
   * A watch with `progressNotify` has had no events for a whole interval, and is due a notification.
   * @param revision  this member's current revision
   */
  onIdle(id: bigint, watch: Watch, revision: number): void;
  /**
   * Called after a watch's events were read up to and including revision `through`. Returns true if the watch must be
   * sent a progress notification in case the read found no events.
   */
  onRead(id: bigint, watch: Watch, through: number): boolean;
  /**
   * Called by the stream's write loop before it reads a watch, and when no watch is left to read. All events read so
   * far have been sent, so the engine may send a progress notification here.
   */
  beforeRead(): void;
}

/** A watch stream, as its engine sees it. */
export interface WatchStreamState {
  /** Open watches by id. */
  readonly watches: ReadonlyMap<bigint, Watch>;
  /**
   * Highest revision that the client has seen on this stream: in events, in the response to a watch creation, or in a
   * single watch's progress notification.
   */
  readonly highestSentRevision: number;
  readonly isClosed: boolean;
  /** Whether a watch is waiting to be read. If so, `beforeRead` will be called again. */
  readonly hasReadyWatches: boolean;
  /** This member's current revision. */
  revision(): number;
  /** Whether this member's copy of the permissions denies the watch. */
  isDenied(request: WatchCreate): boolean;
  /** Waits briefly for this member to apply recent writes, including changes to permissions. */
  catchUp(): Promise<unknown>;
  /**
   * Queues the client's further requests instead of handling them. Returns a resume function, which runs its callback
   * `first` and then handles the queued requests.
   */
  pauseRequests(): (first: () => void) => void;
  /** Passes a request to the stream's current engine, ahead of any queued requests. */
  dispatch(request: WatchRequest, isAuthFresh: boolean): void;
  /** Adds a progress request to the end of the request queue, as if the client had just sent it. */
  requeueProgressRequest(): void;
  /** Opens a watch, or refuses it, and responds to the client. */
  create(request: WatchCreate, position: SequencerReply | null): void;
  cancel(id: bigint): void;
  /** Starts the stream's write loop if it is idle, which leads to a call of `beforeRead`. */
  scheduleWrites(): void;
  /** Makes the write loop read every watch once more. */
  readAll(): void;
  sendProgress(id: bigint, revision: number): void;
  /** Ends the stream with an error. */
  abort(error: unknown): void;
}
