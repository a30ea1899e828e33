import { repeat } from '../../../runtimes/host/time.ts';
import type { WatchResponse } from '../../api/watch_pb.ts';
import type { RemoteBackend } from '../../client/backends/remote.ts';
import { type ChangeStream, reachedBy, watchAllFrom } from '../uploader/source-store.ts';

/**
 * Interval at which a progress request is repeated, because a lagging member may report an earlier revision than the
 * one needed.
 */
const PROGRESS_RETRY_MS = 250;

/** Watches a Coterie member, whose progress notifications never overtake an event. */
export class CoterieWatch implements ChangeStream {
  readonly #open: () => AsyncIterable<WatchResponse>;
  #sendProgressRequest: () => void = () => {};
  #goal = 0;
  #reached: number;
  /**
   * Whether the watch exists and its reader is waiting for a response. At other times a progress request would return
   * nothing new.
   */
  #isWaiting = false;

  constructor(backend: RemoteBackend, startRevision: number, signal: AbortSignal) {
    this.#reached = startRevision - 1;
    this.#open = () =>
      backend.watch(watchAllFrom(startRevision), signal, (send) => {
        this.#sendProgressRequest = send;
      });
  }

  requestProgress(revision: number): void {
    this.#goal = Math.max(this.#goal, revision);
    this.#askIfBehind();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchResponse> {
    const stopAsking = repeat(PROGRESS_RETRY_MS, () => this.#askIfBehind());
    try {
      for await (const response of this.#open()) {
        this.#isWaiting = false;
        this.#reached = Math.max(this.#reached, reachedBy(response));
        yield response;
        if (response.canceled) return;
        this.#isWaiting = true;
        if (response.created) this.#askIfBehind();
      }
    } finally {
      this.#isWaiting = false;
      stopAsking();
    }
  }

  #askIfBehind(): void {
    if (this.#isWaiting && this.#reached < this.#goal) this.#sendProgressRequest();
  }
}
