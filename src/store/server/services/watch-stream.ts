/**
 * One stream of etcd's Watch service, which multiplexes any number of watches.
 *
 * A watch is a position in the store's history, and events are pulled rather than pushed. A single write loop reads the
 * ready watches in round-robin order, and pauses under backpressure, so a slow client loses no events and delays nobody
 * else. Progress notifications go through the same loop, so they never overtake an event.
 *
 * As in etcd, only a malformed message ends the stream. The client may half-close it, and credentials are checked for
 * each watch that is created, so that a refusal leaves the other watches running.
 *
 * When a request may be handled and when progress is known depends on the keyspace, and is decided by a `WatchEngine`.
 */
import { countRefusal } from '../../../runtimes/host/net/refusals.ts';
import { toByteString } from '../../api/byte-string.ts';
import type { StoreRefusal } from '../../api/command_pb.ts';
import { MESSAGES } from '../../api/refusal.ts';
import { isUnbounded } from '../../api/span.ts';
import { status } from '../../api/status-codes.ts';
import { type WatchCreate, type WatchRequest, WatchResponse } from '../../api/watch_pb.ts';
import { UNAUTHENTICATED } from '../../machine/auth/principal.ts';
import { range } from '../../machine/requests.ts';
import type { Watch } from '../../machine/watch/watches.ts';
import type { SequencerReply } from '../../sharding/messages.ts';
import type { Member } from '../api.ts';
import { NO_WATCH, type WatchEngine, type WatchStreamState } from '../keyspace/watch-engine.ts';
import { type Authenticator, countAuthRefusal } from './auth/authenticator.ts';
import type { BidiStream } from './bidi-stream.ts';
import { errorFailure, Failure } from './failure.ts';
import type { HeaderCache } from './header.ts';
import { LargeRevisions } from './large-revisions.ts';

/** Approximate memory of a watch, excluding its keys. */
const WATCH_OVERHEAD_BYTES = 1_024;
/** The write loop yields to the event loop after reading this many watches. */
const READS_PER_TURN = 512;
const TOO_MANY = 'etcdserver: too many requests: this connection has too many watches; cancel some, or watch prefixes';

export type WatchCall = BidiStream<WatchRequest, WatchResponse>;

/** The limit on open watches, shared by all watch streams of one client connection. */
export interface WatchBudget {
  /** Number of further watches that the connection may open. */
  remaining: number;
}

/** What all watch streams of a member share. */
export interface WatchContext {
  readonly member: Member;
  readonly headers: HeaderCache;
  readonly authenticator: Authenticator;
}

export class WatchStream implements WatchStreamState {
  readonly watches: Map<bigint, Watch> = new Map();
  highestSentRevision = 0;
  isClosed = false;
  readonly #call: WatchCall;
  readonly #member: Member;
  readonly #headers: HeaderCache;
  readonly #authenticator: Authenticator;
  readonly #budget: WatchBudget;
  readonly #engine: WatchEngine;
  readonly #large: LargeRevisions;
  /** Responses without events, which wait for the last fragment of a large revision. */
  readonly #postponed: WatchResponse[] = [];
  /** Ids of the watches that have something to read, in the order in which they are read. */
  readonly #ready = new Set<bigint>();
  /** Ids of the watches with `progressNotify` that have had no events since the last interval or their creation. */
  readonly #idle = new Set<bigint>();
  /**
   * The principal that last created a watch. Its open watches survive the token's expiry, but not the loss of its
   * permissions.
   */
  #principal: string = UNAUTHENTICATED;
  #nextId = 0n;
  #isWriting = false;

  constructor(call: WatchCall, { member, headers, authenticator }: WatchContext, budget: WatchBudget) {
    this.#call = call;
    this.#member = member;
    this.#headers = headers;
    this.#authenticator = authenticator;
    this.#budget = budget;
    this.#engine = member.watches.createWatchEngine(this);
    this.#large = new LargeRevisions(call, member, headers);
    call.sendHeaders();
    call.onRequest = (request) => this.dispatch(request, false);
    call.onDrain = () => {
      if (!call.needsDrain) this.#large.onDrain();
      this.scheduleWrites();
    };
  }

  fail(failure: Failure): void {
    this.#end(failure);
  }

  abort(error: unknown): void {
    this.#end(errorFailure(error, true));
  }

  #end(failure?: Failure): void {
    if (this.isClosed) return;
    this.close();
    this.#call.end(failure);
  }

  /** Closes all watches, without sending anything. */
  close(): void {
    this.isClosed = true;
    for (const id of this.watches.keys()) this.#remove(id);
    this.#large.close();
  }

  get hasReadyWatches(): boolean {
    return this.#ready.size > 0;
  }

  revision(): number {
    return this.#member.status().revision;
  }

  // ------------------------------------------------------------------------------------------------------ requests

  dispatch(request: WatchRequest, isAuthFresh: boolean): void {
    if (this.isClosed) return;
    if (request.type === 'progress' && !this.#isUser()) return;
    try {
      this.#engine.onRequest(request.type === 'create' ? withOwnKeys(request) : request, isAuthFresh);
    } catch (error) {
      this.abort(error);
    }
  }

  pauseRequests(): (first: () => void) => void {
    return this.#call.postpone();
  }

  requeueProgressRequest(): void {
    this.#call.inject({ type: 'progress' });
  }

  catchUp(): Promise<boolean> {
    return this.#member.catchUp();
  }

  create(request: WatchCreate, position: SequencerReply | null): void {
    const revision = position?.position ?? this.revision();
    const principal = this.#authenticator.authenticate(this.#call);
    const refusal = this.#authorize(principal, request);
    const cancelReason =
      refusal === null ? this.#validate(request) : describeRefusal(countAuthRefusal('grpc', refusal));
    if (cancelReason !== null) {
      const response = { watchId: NO_WATCH, created: true, canceled: true, cancelReason };
      // Anonymous callers must not learn the header's ids or revision.
      return this.#isUser() ? this.#write({ ...response, revision }) : this.#send(WatchResponse.of(response));
    }
    this.#principal = principal;
    const id = request.watchId === 0n ? this.#allocateId() : request.watchId;
    const wake = (): void => {
      this.#ready.add(id);
      this.scheduleWrites();
    };
    const watch = this.#member.watches.openWatch(request, wake, position);
    this.#engine.onOpened(id);
    this.highestSentRevision = Math.max(this.highestSentRevision, revision);
    this.watches.set(id, watch);
    // As in etcd, send the first notification within one interval. A proxy may close an idle stream before the second
    // interval.
    if (request.progressNotify) this.#idle.add(id);
    this.#budget.remaining -= 1;
    this.#call.hold(watchBytes(request));
    this.#write({ watchId: id, revision, created: true });
    if (!watch.isCaughtUp) wake();
  }

  cancel(id: bigint): void {
    if (this.#remove(id)) this.#write({ watchId: id, revision: this.revision(), canceled: true });
  }

  isDenied(request: WatchCreate): boolean {
    return this.#authorize(this.#authenticator.authenticate(this.#call), request) !== null;
  }

  /** Returns null if the principal may read the watched keys. */
  #authorize(principal: string, { key, end }: WatchCreate): StoreRefusal | null {
    const need = this.#member.auth.state.isEnabled ? range(key, { end }) : 'user'; // saves building the request
    return this.#authenticator.authorize(principal, this.#call.origin, need);
  }

  /** Whether the caller is a user now, or was one when it created a watch and has not been deleted since. */
  #isUser(): boolean {
    const isUser = (principal: string): boolean => this.#authenticator.isUser(principal, this.#call.origin);
    return isUser(this.#authenticator.authenticate(this.#call)) || isUser(this.#principal);
  }

  /** Returns why the watch cannot be created, or null if it can. */
  #validate({ key, end, watchId, startRevision }: WatchCreate): string | null {
    if (startRevision < 0) return MESSAGES.compacted;
    if (this.#budget.remaining === 0) {
      countRefusal('grpc', 'tooManyWatches');
      return TOO_MANY;
    }
    if (watchId !== 0n && this.watches.has(watchId)) return 'mvcc: duplicate watch ID provided on the WatchStream';
    const isEmpty = end.length > 0 && !isUnbounded(end) && toByteString(key) >= toByteString(end);
    return isEmpty ? 'mvcc: watcher range is empty' : null;
  }

  /** Ids are not reused, because events of a cancelled watch may still be in flight. */
  #allocateId(): bigint {
    while (this.watches.has(this.#nextId)) this.#nextId += 1n;
    this.#nextId += 1n;
    return this.#nextId - 1n;
  }

  /** Returns false if there is no such watch. */
  #remove(id: bigint): boolean {
    const watch = this.watches.get(id);
    if (watch === undefined) return false;
    this.#member.watches.closeWatch(watch);
    this.watches.delete(id);
    this.#ready.delete(id);
    this.#idle.delete(id);
    if (this.#large.fragmenting === id) this.scheduleWrites();
    this.#large.drop(id);
    this.#engine.onClosed(id);
    this.#budget.remaining += 1;
    this.#call.hold(-watchBytes(watch.request));
    return true;
  }

  // ----------------------------------------------------------------------------------------------------- responses

  /**
   * Asks for a progress notification for each `progressNotify` watch that has had no events since the previous call.
   * Called periodically.
   */
  notifyIdleWatches(): void {
    const revision = this.revision();
    for (const [id, watch] of this.watches) {
      if (!watch.request.progressNotify) continue;
      if (this.#idle.has(id)) this.#engine.onIdle(id, watch, revision);
      this.#idle.add(id);
    }
  }

  sendProgress(id: bigint, revision: number): void {
    this.#write({ watchId: id, revision });
  }

  readAll(): void {
    for (const id of this.watches.keys()) this.#ready.add(id);
    this.scheduleWrites();
  }

  scheduleWrites(): void {
    if (this.#isWriting || this.isClosed) return;
    this.#isWriting = true;
    this.#writeLoop().catch((error) => this.abort(error));
  }

  async #writeLoop(): Promise<void> {
    // A watch is woken in the middle of the replica applying a write. Wait until the replica has finished before
    // reading the watch.
    await this.#member.environment.afterStep();
    try {
      for (let reads = 1; !this.isClosed; reads += 1) {
        if (this.#call.needsDrain) return; // `onDrain` restarts the loop
        const { fragmenting } = this.#large;
        if (fragmenting === null) this.#engine.beforeRead();
        const [id] = fragmenting === null ? this.#ready : [fragmenting];
        if (id === undefined || !this.#ready.delete(id)) return;
        await this.#readAndSend(id);
        if (reads % READS_PER_TURN === 0) await this.#member.environment.yieldToEventLoop();
      }
    } finally {
      this.#isWriting = false;
    }
  }

  async #readAndSend(id: bigint): Promise<void> {
    const watch = this.watches.get(id);
    if (watch === undefined || !this.#large.reserve(id, watch)) return;
    const { goal } = this.#engine;
    const mustGoOn = goal !== null && this.#large.fragmenting === id;
    const part = await this.#member.watches.readWatch(watch, mustGoOn ? { ...goal, isLimit: false } : goal);
    if (this.watches.get(id) !== watch) return; // the watch was cancelled during the read
    // The permission may have been revoked since the watch was created.
    const refusal = this.#authorize(this.#principal, watch.request);
    if (refusal !== null) {
      this.#remove(id);
      const cancelReason = describeRefusal(refusal);
      return this.#write({ watchId: id, revision: this.revision(), canceled: true, cancelReason });
    }
    if (part.type === 'compacted') {
      this.#remove(id);
      return this.#write({ watchId: id, canceled: true, compactRevision: part.compactRevision });
    }
    if (!watch.isCaughtUp) this.#ready.add(id);
    const isProgressDue = this.#engine.onRead(id, watch, part.through);
    const outcome = this.#large.onPart(id, watch, part);
    if (outcome === 'tooLarge') return this.#cancelAsTooLarge(id, part.events[0]?.kv?.modRevision);
    if (outcome === 'unfinished') return;
    const hasEvents = outcome === 'sent' || part.events.length > 0;
    if (!hasEvents && !isProgressDue) return;
    this.highestSentRevision = Math.max(this.highestSentRevision, part.through);
    if (!hasEvents) return this.sendProgress(id, part.through);
    this.#idle.delete(id);
    if (outcome === 'sent') return this.#sendPostponed();
    this.#write({ watchId: id, revision: part.through, events: part.events });
  }

  #cancelAsTooLarge(id: bigint, revision: number | undefined): void {
    const cancelReason =
      `coterie: the events of revision ${revision} are larger than ${Math.round(this.#large.bytesMax / 2 ** 20)} MiB, the most that this member's ` +
      'memory limit allows in one response: watch with fragments or without previous values, ' +
      'start after that revision, or raise --memory';
    this.#member.onLog?.(`cancelled a watch (${cancelReason})`, { level: 'warn', event: 'watchTooLarge', revision });
    // etcd's Go client discards the reason of a cancellation, but reports this status, and does not retry it.
    if (this.watches.size === 1 && this.#call.headers.get('user-agent')?.includes('grpc-go'))
      return this.#end(new Failure(status.FAILED_PRECONDITION, cancelReason));
    this.#remove(id);
    this.#write({ watchId: id, revision: this.revision(), canceled: true, cancelReason });
  }

  #write(response: Partial<WatchResponse>): void {
    this.#send(this.#headers.withHeader(WatchResponse.of(response)));
  }

  #send(response: WatchResponse): void {
    if (this.#large.fragmenting !== null) {
      this.#postponed.push(response);
      return this.#call.hold(WATCH_OVERHEAD_BYTES);
    }
    this.#sendPostponed();
    this.#call.write(response);
  }

  #sendPostponed(): void {
    if (this.#postponed.length === 0) return;
    this.#call.hold(-WATCH_OVERHEAD_BYTES * this.#postponed.length);
    for (const response of this.#postponed.splice(0)) this.#call.write(response);
  }
}

/** Formats an auth error as gRPC for Go does, which is the form that etcd's clients parse in a cancel reason. */
function describeRefusal({ code, message }: StoreRefusal): string {
  const name = code === 'invalidToken' ? 'Unauthenticated' : code === 'noUser' ? 'InvalidArgument' : 'PermissionDenied';
  return `rpc error: code = ${name} desc = ${message}`;
}

/** Keys count twice, because a watch keeps them both as bytes and as strings. */
function watchBytes({ key, end }: WatchCreate): number {
  return WATCH_OVERHEAD_BYTES + 2 * (key.length + end.length);
}

/**
 * Returns the request with copies of its key and range end. The originals are views into the received message, and
 * would keep that whole buffer alive for the life of the watch. An empty key means the smallest key.
 */
function withOwnKeys(request: WatchCreate): WatchCreate {
  return {
    ...request,
    key: new Uint8Array(request.key.length > 0 ? request.key : [0]),
    end: new Uint8Array(request.end),
  };
}
