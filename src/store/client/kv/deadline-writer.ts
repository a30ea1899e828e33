/**
 * Implements `ttlMs` with deadlines (`api/deadline.ts`) where the store has them. A client's namespaces share one writer.
 *
 *   1. The first write asks the store whether it takes TTLs, unless the backend knows. Concurrent writes share the query.
 *   2. If it does, a write is one request. If that is refused with `leaseNotFound`, the writer asks again: either the
 *      store is moving to shards, or another lease of the request has ended.
 *   3. Otherwise a write uses shared leases, which work in every store. The writer asks again in the background from
 *      time to time, because the store's format may rise.
 *
 * When the answer changes, new writes wait for those in progress, so that they do not overtake them.
 */
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { ttlId } from '../../api/deadline.ts';
import type { Operation } from '../../api/kv_pb.ts';
import type { DeadlineClock } from '../../api/lease_pb.ts';
import type { Backend } from '../backends/backend.ts';
import { rejectForCaller } from './caller-stack.ts';
import { RefusedError } from './errors.ts';
import { withLeases } from './ttl.ts';

const RECHECK_MS = 60_000;

/** The two ways to send a request that has puts with `ttlMs`. */
export interface TtlWrite<Response> {
  readonly request: Operation;
  readonly signal: AbortSignal | undefined;
  send(request: Operation): Promise<Response>;
  sendWithSharedLeases(): Promise<Response>;
}

export class DeadlineWriter {
  readonly #backend: Pick<Backend, 'clock' | 'takesTtls'>;
  readonly #readClock: () => Promise<DeadlineClock | null>;
  /** Undefined until it is known. */
  #takesTtls: boolean | undefined;
  #askedAtMs = 0;
  /** New writes wait for this: the first query, or the writes that began before the answer changed. */
  #barrier: Promise<unknown> | null = null;
  #writesInProgress = 0;
  #onIdle: (() => void) | null = null;

  constructor(backend: Pick<Backend, 'clock' | 'takesTtls'>, readClock: () => Promise<DeadlineClock | null>) {
    this.#backend = backend;
    this.#readClock = readClock;
  }

  write<Response>(write: TtlWrite<Response>): Promise<Response> {
    const { signal } = write;
    this.#takesTtls ??= this.#backend.takesTtls;
    if (this.#barrier === null && this.#takesTtls !== undefined) return this.#send(write);
    if (signal?.aborted) return Promise.reject(signal.reason);
    const barrier = this.#barrier ?? this.#holdWritesUntil(this.#ask());
    // The callbacks of one promise run in a row, so no later write comes between those that have waited.
    const response = barrier.then(
      () => this.write(write),
      (error: unknown) => rejectForCaller(error, signal),
    );
    return untilAborted(response, signal);
  }

  async #send<Response>(write: TtlWrite<Response>): Promise<Response> {
    this.#writesInProgress += 1;
    try {
      if (this.#takesTtls) {
        try {
          return await write.send(withLeases(write.request, ttlId));
        } catch (error) {
          if (!(error instanceof RefusedError && error.code === 'leaseNotFound')) throw error;
          if (this.#takesTtls) await untilAborted(this.#ask(), write.signal);
          if (this.#takesTtls) throw error;
        }
      }
      this.#recheckIfDue();
      return await write.sendWithSharedLeases();
    } finally {
      this.#writesInProgress -= 1;
      if (this.#writesInProgress === 0) this.#onIdle?.();
    }
  }

  #recheckIfDue(): void {
    if (this.#backend.takesTtls === false || this.#backend.clock.now() - this.#askedAtMs < RECHECK_MS) return;
    this.#ask().catch(() => {}); // shared leases work meanwhile
  }

  /** The query is a read, so its errors say truly that the writes which wait for it were not executed. */
  async #ask(): Promise<void> {
    this.#askedAtMs = this.#backend.clock.now();
    const takesTtls = (await this.#readClock())?.takesTtls ?? false;
    if (takesTtls !== this.#takesTtls && this.#writesInProgress > 0 && this.#onIdle === null)
      void this.#holdWritesUntil(this.#idle());
    this.#takesTtls = takesTtls;
  }

  async #idle(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
    this.#onIdle = null;
  }

  #holdWritesUntil(barrier: Promise<void>): Promise<void> {
    const release = (): void => {
      if (this.#barrier === barrier) this.#barrier = null;
    };
    barrier.then(release, release);
    this.#barrier = barrier;
    return barrier;
  }
}
