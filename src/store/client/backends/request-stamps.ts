import { untilAborted } from '../../api/calls/until-aborted.ts';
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
  /** The read in flight, which concurrent writes share. */
  #refreshing: { readonly response: Promise<StoreResponse>; readonly deadlineMs: number } | null = null;

  constructor(clock: Clock, read: Read) {
    this.#clock = clock;
    this.#read = read;
  }

  get current(): number | undefined {
    return this.#known?.revision;
  }

  /** Also true during a refresh, so that a write does not overtake those that wait for it. */
  get needsRefresh(): boolean {
    if (this.#known === null || this.#refreshing !== null) return true;
    const [now, { sentAt }] = [this.now(), this.#known];
    return Math.max(now.monotonicMs - sentAt.monotonicMs, Math.abs(now.wallMs - sentAt.wallMs)) > STAMP_AGE_MS_MAX;
  }

  now(): Instant {
    return { monotonicMs: this.#clock.now(), wallMs: this.#clock.date().getTime() };
  }

  /** A member answers stale reads and lease queries with whichever revision it knows, which may be old. */
  onResponse(request: StoreRequest, response: StoreResponse, sentAt: Instant): void {
    if (response.type === 'refused' || isStaleRead(request) || isLeaseQuery(request)) return;
    if (this.#known === null || sentAt.monotonicMs >= this.#known.sentAt.monotonicMs)
      this.#known = { revision: response.revision, sentAt };
  }

  /** Resolves with null once there is a recent stamp, or with the refusal of the read that was to get one. */
  async refresh(deadlineMs: number, signal: AbortSignal | undefined): Promise<StoreRefusal | null> {
    while (this.needsRefresh) {
      signal?.throwIfAborted();
      this.#refreshing ??= { response: this.#readRevision(deadlineMs), deadlineMs };
      const shared = this.#refreshing;
      try {
        const response = await untilAborted(shared.response, signal);
        if (response.type === 'refused') return response;
      } catch (error) {
        const nowMs = this.#clock.now();
        if (signal?.aborted || nowMs < shared.deadlineMs || deadlineMs - nowMs < RETRY_MS_MIN) throw error;
      }
    }
    return null;
  }

  async #readRevision(deadlineMs: number): Promise<StoreResponse> {
    const sentAt = this.now();
    const response = await this.#read(READ_REVISION, deadlineMs).finally(() => (this.#refreshing = null));
    this.onResponse(READ_REVISION, response, sentAt);
    return response;
  }
}
