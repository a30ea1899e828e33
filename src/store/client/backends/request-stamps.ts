import { onAbort } from '../../api/calls/abort.ts';
import type { StoreRefusal, StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { STAMP_AGE_MS_MAX } from '../../api/deduplication-ttl.ts';
import { txn } from '../../machine/requests.ts';
import { isLeaseQuery, isStaleRead } from '../../machine/validate.ts';
import type { Clock } from '../kv/clock.ts';

/**
 * An empty transaction, which returns the store's current revision. It reads no key, and so needs no shard and no
 * permission.
 */
const READ_REVISION = txn([], []);
/**
 * When a shared read times out, writes with at least this much timeout left wait for another read. The other writes
 * fail.
 */
const RETRY_MS_MIN = 250;

/**
 * A time on both clocks. The monotonic clock may stand still while the machine is suspended, and the wall clock may
 * jump.
 */
interface Instant {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** A write that waits for a recent stamp, a revision that dates the request. */
interface Waiter {
  readonly deadlineMs: number;
  readonly resolve: (refusal: StoreRefusal | null) => void;
  readonly reject: (error: unknown) => void;
  readonly stopListening: (() => void) | undefined;
}

type Read = (request: StoreRequest, deadlineMs: number) => Promise<StoreResponse>;

/**
 * Supplies the stamps that date a native client's writes to a sharded store, for deduplication; see
 * `sharding/txn/horizon.ts`. A stamp is the revision of a recent response, so only a client that is new, or was idle or
 * suspended, needs a read to get one.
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

  /**
   * Whether a write must wait for a fresh stamp. Also true during a refresh, so that a new write does not overtake the
   * waiting ones.
   */
  get needsRefresh(): boolean {
    return this.#isRefreshing || !this.#isRecent();
  }

  now(): Instant {
    return { monotonicMs: this.#clock.now(), wallMs: this.#clock.date().getTime() };
  }

  /**
   * Takes a new stamp from a response. Stale reads and lease queries are ignored, because their revision may be old.
   */
  onResponse(request: StoreRequest, response: StoreResponse, sentAt: Instant): void {
    if (response.type === 'refused' || isStaleRead(request) || isLeaseQuery(request)) return;
    this.#known = { revision: response.revision, sentAt };
  }

  /**
   * Resolves with null once there is a recent stamp, or with a refusal if the read for the stamp is rejected.
   * Concurrent writes share that read, and resume in call order.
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
        await Promise.resolve(); // lets the resumed writes proceed before any new write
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
