import { onAbort } from '../../api/calls/abort.ts';
import type { StoreRefusal, StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { STAMP_AGE_MS_MAX } from '../../api/deduplication-ttl.ts';
import { txn } from '../../machine/requests.ts';
import { isLeaseQuery, isStaleRead } from '../../machine/validate.ts';
import type { Clock } from '../kv/clock.ts';

/** Returns the store's current revision. It reads no key, and so needs no shard and no permission. */
const READ_REVISION = txn([], []);
/** When a shared read times out, the writes with this much time left wait for another. The others fail with it. */
const RETRY_MS_MIN = 250;

/** A moment by both clocks. The monotonic one may stand still while the machine is suspended, and the other may be set. */
interface Instant {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** A write that waits for a recent stamp. */
interface Waiter {
  readonly deadlineMs: number;
  readonly resolve: (refusal: StoreRefusal | null) => void;
  readonly reject: (error: unknown) => void;
  readonly stopListening: (() => void) | undefined;
}

type Read = (request: StoreRequest, deadlineMs: number) => Promise<StoreResponse>;

/**
 * Supplies the stamps of a native client's writes to a sharded store; see `sharding/txn/horizon.ts`. A stamp is the
 * revision of a recent response, so only a client that is new, or was idle or suspended, needs a read to get one.
 */
export class RequestStamps {
  readonly #clock: Clock;
  readonly #read: Read;
  /** The revision of a response, and when its request was sent. Null before the first response. */
  #known: { readonly revision: number; readonly sentAt: Instant } | null = null;
  readonly #waiters = new Set<Waiter>();
  #isRefreshing = false;

  constructor(clock: Clock, read: Read) {
    this.#clock = clock;
    this.#read = read;
  }

  get current(): number | undefined {
    return this.#known?.revision;
  }

  /** Also true during a refresh, so that a write does not overtake those that wait for it. */
  get needsRefresh(): boolean {
    return this.#isRefreshing || !this.#isRecent();
  }

  now(): Instant {
    return { monotonicMs: this.#clock.now(), wallMs: this.#clock.date().getTime() };
  }

  /** A member answers stale reads and lease queries with whichever revision it knows, which may be old. */
  onResponse(request: StoreRequest, response: StoreResponse, sentAt: Instant): void {
    if (response.type === 'refused' || isStaleRead(request) || isLeaseQuery(request)) return;
    this.#known = { revision: response.revision, sentAt };
  }

  /**
   * Resolves with null once there is a recent stamp, or with the refusal of the read that was to get one. Concurrent
   * writes share that read, and resume in the order of their calls.
   */
  refresh(deadlineMs: number, signal: AbortSignal | undefined): Promise<StoreRefusal | null> {
    signal?.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<StoreRefusal | null>();
    const stopListening = signal && onAbort(signal, () => this.#remove(waiter).reject(signal.reason));
    const waiter: Waiter = { deadlineMs, resolve, reject, stopListening };
    this.#waiters.add(waiter);
    if (!this.#isRefreshing) void this.#serveWaiters();
    return promise;
  }

  async #serveWaiters(): Promise<void> {
    this.#isRefreshing = true;
    for (let [first] = this.#waiters; first !== undefined; [first] = this.#waiters) {
      if (this.#isRecent()) {
        for (const waiter of this.#waiters) this.#remove(waiter).resolve(null);
        await Promise.resolve(); // those writes go on before a new one can
      } else await this.#readRevision(first.deadlineMs);
    }
    this.#isRefreshing = false;
  }

  async #readRevision(deadlineMs: number): Promise<void> {
    const sentAt = this.now();
    try {
      const response = await this.#read(READ_REVISION, deadlineMs);
      this.onResponse(READ_REVISION, response, sentAt);
      if (response.type === 'refused') for (const waiter of this.#waiters) this.#remove(waiter).resolve(response);
    } catch (error) {
      const nowMs = this.#clock.now();
      for (const waiter of this.#waiters)
        if (nowMs < deadlineMs || waiter.deadlineMs - nowMs < RETRY_MS_MIN) this.#remove(waiter).reject(error);
    }
  }

  #remove(waiter: Waiter): Waiter {
    this.#waiters.delete(waiter);
    waiter.stopListening?.();
    return waiter;
  }

  #isRecent(): boolean {
    if (this.#known === null) return false;
    const [now, { sentAt }] = [this.now(), this.#known];
    return Math.max(now.monotonicMs - sentAt.monotonicMs, Math.abs(now.wallMs - sentAt.wallMs)) <= STAMP_AGE_MS_MAX;
  }
}
