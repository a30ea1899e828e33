/**
 * Finds the first revision of a watch, so that it starts at the call of `watch()`, however late its iteration begins.
 *
 * The call requests the store's revision. But a later write can overtake that request, and the watch would then miss
 * the write. So the watch starts no later than the writes that this client has sent since the call. The response to a
 * lease's revocation does not show whether it deleted a key, so a revocation waits for the request.
 */
import { onAbort } from '../../api/calls/abort.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';
import type { StoreRefusal } from '../../api/command_pb.ts';
import { RangeRequest, TxnRequest } from '../../api/kv_pb.ts';
import type { ResponseTo } from '../../api/response.ts';
import type { Backend, ClientRequest } from '../backends/backend.ts';
import { RefusedError, UnavailableError } from './errors.ts';

type Response = ResponseTo<ClientRequest> | StoreRefusal;

/**
 * Once this many requests for the revision are in flight, further watches that are created together share one request.
 */
const REQUESTS_MAX = 100;

/** Resolves with the first revision of a watch. After a rejection, the next call sends a new request. */
export type WatchStart = (signal: AbortSignal) => Promise<number>;

/**
 * The internal interface for requesting a watch's start revision. Every store has it, but it is not part of the public
 * type.
 */
export interface WatchStarter {
  /** @param key  one of the watched keys, which the user must be allowed to read */
  requestStart(key: Uint8Array): WatchStart;
}

/**
 * Requests a watch's start revision now. Returns a function that gives that start to the first iteration. Each further
 * iteration is a new watch, which starts at the time of that iteration.
 */
export function startsFromNow(store: object, key: Uint8Array): () => WatchStart {
  const starter = store as WatchStarter;
  const unused = [starter.requestStart(key)];
  return () => unused.pop() ?? starter.requestStart(key);
}

/**
 * A node in a linked list of sent writes. The client references only the tail, and a watch retains the earlier nodes
 * until it knows its start revision.
 */
interface SentWrite {
  /** The write's revision, or Infinity if it is not known to have changed a key. A promise until the write has ended. */
  revision: number | Promise<number>;
  next: SentWrite | null;
}

/** Determines the start revisions of watches. A store and all its namespaces share one instance. */
export class WatchStarts {
  #lastWrite: SentWrite = { revision: Number.POSITIVE_INFINITY, next: null };
  /**
   * Sequence number of the latest watch, or null once a write sent after that watch has changed a key. Later writes
   * cannot have a lower revision, so they need no tracking.
   */
  #waitingWatch: number | null = null;
  #watchCount = 0;
  /** The requests for the revision that are in flight. */
  readonly #requests = new Set<Promise<number>>();
  /** A request that is about to be sent, and that further watches can share. */
  #unsent: Promise<number> | null = null;

  /** Whether `onWrite` must be called for a write that is sent now. */
  get needsWrites(): boolean {
    return this.#waitingWatch !== null;
  }

  onWrite(response: Promise<Response>): void {
    const watch = this.#waitingWatch;
    const onEnded = (revision: number): number => {
      if (Number.isFinite(revision) && this.#waitingWatch === watch) this.#waitingWatch = null;
      write.revision = revision;
      return revision;
    };
    const write: SentWrite = {
      revision: response.then(revisionOfChange, () => Number.POSITIVE_INFINITY).then(onEnded),
      next: null,
    };
    this.#lastWrite.next = write;
    this.#lastWrite = write;
  }

  /**
   * Calls `send` once the pending requests for the start revisions of watches have finished. If the store is
   * unavailable, rejects instead: the caller has already waited for one timeout, and `send` would start a second.
   */
  afterRequests<T>(send: () => Promise<T>): Promise<T> {
    if (this.#requests.size === 0) return send();
    const throwIfOutage = (error: unknown): void => {
      if (error instanceof UnavailableError) throw error;
    };
    return Promise.all(Array.from(this.#requests, (request) => request.catch(throwIfOutage))).then(send);
  }

  /**
   * Requests a watch's start revision, without opening a stream. A failure is ignored, and the request is repeated when
   * the iteration starts.
   */
  request(backend: Backend, key: Uint8Array): WatchStart {
    this.#watchCount += 1;
    this.#waitingWatch = this.#watchCount;
    /** The last write before the watch. Null once the start is known. */
    let before: SentWrite | null = this.#lastWrite;
    const ask = async (signal: AbortSignal): Promise<number> => {
      const request =
        this.#requests.size < REQUESTS_MAX ? currentRevision(backend, key, signal) : this.#share(backend, key, signal);
      this.#requests.add(request);
      const next = (await request.finally(() => this.#requests.delete(request))) + 1;
      const first = Math.min(next, await this.#firstRevisionAfter(before));
      before = null;
      return first;
    };
    const abandoned = new AbortController();
    let start: Promise<number | null> = ask(abandoned.signal).catch(() => null);
    return async (signal) => {
      const stopListening = onAbort(signal, () => abandoned.abort());
      const first = (await start.finally(stopListening)) ?? (await ask(signal));
      start = Promise.resolve(first);
      return first;
    };
  }

  #share(backend: Backend, key: Uint8Array, signal: AbortSignal): Promise<number> {
    this.#unsent ??= Promise.resolve().then(() => {
      this.#unsent = null;
      return currentRevision(backend, key, undefined);
    });
    // Retry a rejected shared request alone, because it may have been rejected for another watch's key.
    const askAlone = (error: unknown): Promise<number> =>
      error instanceof RefusedError ? currentRevision(backend, key, signal) : Promise.reject(error);
    return untilAborted(this.#unsent.catch(askAlone), signal);
  }

  /**
   * Returns the lowest revision of the writes sent after `before`. Waits only for the writes that have been sent so
   * far.
   */
  async #firstRevisionAfter(before: SentWrite | null): Promise<number> {
    const last = this.#lastWrite;
    let first = Number.POSITIVE_INFINITY;
    for (let write = before; write?.next && write !== last; write = write.next) {
      const { revision } = write.next;
      first = Math.min(first, typeof revision === 'number' ? revision : await revision);
    }
    return first;
  }
}

function revisionOfChange(response: Response): number {
  return response.type !== 'refused' && hasChangedKey(response) ? response.revision : Number.POSITIVE_INFINITY;
}

/** Whether a write has changed a key. If not, its response carries the revision of an earlier write. */
function hasChangedKey(response: Response): boolean {
  if (response.type === 'txn') return response.responses.some(hasChangedKey);
  return response.type === 'delete' ? response.deleted > 0 : response.type === 'put' || response.type === 'increment';
}

/**
 * Fetches the revision without reading a key, so that a watch gets its start revision even while its shard is down. The
 * read in the failure branch never runs. It triggers the permission check, and makes the transaction linearizable in
 * etcd, which treats an empty transaction as serializable.
 */
export async function currentRevision(
  backend: Backend,
  key: Uint8Array,
  signal: AbortSignal | undefined,
): Promise<number> {
  const response = await backend.call(TxnRequest.of({ failure: [RangeRequest.of({ key, keysOnly: true })] }), signal);
  if (response.type === 'refused') throw new RefusedError(response.code, response.message);
  return response.revision;
}
