import type { WatchCreate, WatchRequest } from '../../api/watch_pb.ts';
import type { Watch } from '../../machine/watch/watches.ts';
import type { Environment } from '../environment.ts';
import { NO_WATCH, type WatchEngine, type WatchStreamState } from './watch-engine.ts';

/** How often a lagging member checks whether it has reached the revisions that its client already knows. */
const LAG_CHECK_INTERVAL_MS = 100;

/**
 * The watch engine of a store that is not sharded. The local replica applies every write, so a watch that is caught up
 * has seen everything up to the member's revision, and progress is known without asking another node.
 */
export class SingleGroupWatchEngine implements WatchEngine {
  readonly goal = null;
  readonly #stream: WatchStreamState;
  readonly #environment: Environment;
  #isProgressRequested = false;
  #cancelLagCheck: () => void = () => {};

  constructor(stream: WatchStreamState, environment: Environment) {
    this.#stream = stream;
    this.#environment = environment;
  }

  onRequest(request: WatchRequest, isAuthFresh: boolean): void {
    const stream = this.#stream;
    switch (request.type) {
      case 'create':
        return isAuthFresh || !stream.isDenied(request)
          ? stream.create(request, null)
          : this.#retryAfterCatchUp(request);
      case 'cancel':
        return stream.cancel(request.watchId);
      case 'progress':
        this.#isProgressRequested = true;
        return stream.scheduleWrites();
      default:
        return request satisfies never;
    }
  }

  /**
   * Retries a denied watch after this member has caught up, because a permission granted through another member may not
   * be applied here yet. Later requests on the stream wait, because clients match responses to requests by their order.
   */
  #retryAfterCatchUp(request: WatchCreate): void {
    const stream = this.#stream;
    const resume = stream.pauseRequests();
    stream
      .catchUp()
      .then(() => resume(() => stream.dispatch(request, true)))
      .catch((error) => stream.abort(error));
  }

  onOpened(): void {}

  onClosed(): void {}

  onIdle(id: bigint, watch: Watch, revision: number): void {
    if (watch.isCaughtUp && watch.nextRevision <= revision + 1) this.#stream.sendProgress(id, revision);
  }

  onRead(): boolean {
    return false;
  }

  beforeRead(): void {
    const stream = this.#stream;
    if (!this.#isProgressRequested || stream.hasReadyWatches) return;
    const watches = [...stream.watches.values()];
    if (watches.some((watch) => !watch.isCaughtUp)) return;
    const revision = stream.revision();
    // The client may have resumed a watch from a member that is ahead of this one. Progress must not go backwards.
    if (watches.some(({ nextRevision }) => nextRevision > revision + 1)) {
      this.#cancelLagCheck();
      this.#cancelLagCheck = this.#environment.setTimer(LAG_CHECK_INTERVAL_MS, () => stream.scheduleWrites());
      return;
    }
    this.#isProgressRequested = false;
    stream.sendProgress(NO_WATCH, revision);
  }

  /** Returns whether a progress request is pending, and forgets that request: the caller must now answer it. */
  takeProgressRequest(): boolean {
    const wasRequested = this.#isProgressRequested;
    this.#isProgressRequested = false;
    return wasRequested;
  }
}
