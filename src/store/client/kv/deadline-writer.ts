/**
 * Implements `ttlMs` with deadlines (`api/deadline.ts`) where the store has them. A client's namespaces share one
 * writer.
 *
 *   1. The first write queries whether the store supports TTLs, unless the backend knows. Concurrent writes share
 *      the query.
 *   2. If it does, a write is one request. If that is rejected with `leaseNotFound`, the writer queries again: either
 *      the store is being sharded, or another lease of the request has expired or was revoked.
 *   3. Otherwise a write uses shared leases, which work in every store. The writer periodically queries again in the
 *      background, because the store's format may be upgraded.
 *
 * A proxy may block the query. The writes that wait for it then use shared leases, and the next write queries again.
 *
 * When the result changes, new writes wait for those in flight, because `key-write-order.ts` relies on their order.
 */
import { OverloadedError } from '../../api/calls/errors.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { ttlId } from '../../api/deadline.ts';
import type { Operation } from '../../api/kv_pb.ts';
import type { DeadlineClock } from '../../api/lease_pb.ts';
import type { Backend } from '../backends/backend.ts';
import { rejectForCaller } from './caller-stack.ts';
import { RefusedError } from './errors.ts';
import { withLeases } from './ttl.ts';

const RECHECK_MS = 10_000;

/** The two ways to send a request that has puts with `ttlMs`. */
export interface TtlWrite<Response> {
  readonly request: Operation;
  readonly signal: AbortSignal | undefined;
  send(request: Operation): Promise<Response>;
  sendWithSharedLeases(): Promise<Response>;
}

type WriterBackend = Pick<Backend, 'clock' | 'takesTtls' | 'grpcTimeoutMs'>;

export class DeadlineWriter {
  readonly #backend: WriterBackend;
  readonly #readClock: () => Promise<DeadlineClock | null>;
  /** Whether the store supports TTL deadlines. Undefined until the first query has succeeded. */
  #takesTtls: boolean | undefined;
  #askedAtMs = 0;
  /** The query for TTL support that new writes wait for, as long as the result is unknown. */
  #firstQuery: Promise<unknown> | null = null;
  /** Resolves when the writes that began before TTL support changed have finished. New writes wait for it. */
  #drained: PromiseWithResolvers<void> | null = null;
  #writesInProgress = 0;

  constructor(backend: WriterBackend, readClock: () => Promise<DeadlineClock | null>) {
    this.#backend = backend;
    this.#readClock = readClock;
  }

  write<Response>(write: TtlWrite<Response>): Promise<Response> {
    if (write.signal?.aborted) return Promise.reject(write.signal.reason);
    this.#takesTtls ??= this.#backend.takesTtls;
    if (this.#takesTtls === undefined && this.#firstQuery === null) {
      this.#firstQuery = this.#ask();
      const release = (): void => {
        this.#firstQuery = null;
      };
      this.#firstQuery.then(release, release);
    }
    return this.#sendInTurn(write);
  }

  /**
   * Sends a write after any pending query or drain. A promise's callbacks run consecutively, so no later write
   * overtakes the waiting ones.
   */
  #sendInTurn<Response>(write: TtlWrite<Response>): Promise<Response> {
    const barrier = this.#firstQuery ?? this.#drained?.promise;
    if (barrier === undefined) return this.#send(write);
    const response = barrier.then(
      () => this.#sendInTurn(write),
      (error: unknown) => rejectForCaller(error, write.signal),
    );
    return untilAborted(response, write.signal);
  }

  async #send<Response>(write: TtlWrite<Response>): Promise<Response> {
    this.#writesInProgress += 1;
    try {
      if (this.#takesTtls) {
        try {
          return await write.send(withLeases(write.request, ttlId));
        } catch (error) {
          if (!(error instanceof RefusedError && error.code === 'leaseNotFound')) throw error;
          if (this.#takesTtls && (await untilAborted(this.#ask(), write.signal))) throw error;
        }
      }
      this.#recheckIfDue();
      return await write.sendWithSharedLeases();
    } finally {
      this.#writesInProgress -= 1;
      if (this.#writesInProgress === 0) this.#drained?.resolve();
    }
  }

  #recheckIfDue(): void {
    if (this.#backend.takesTtls === false || this.#backend.clock.now() - this.#askedAtMs < RECHECK_MS) return;
    this.#ask().catch(() => {}); // shared leases work meanwhile
  }

  /**
   * Queries whether the store supports TTL deadlines. The query is a read, so its errors correctly report the waiting
   * writes as not executed.
   */
  async #ask(): Promise<boolean> {
    const startMs = this.#backend.clock.now();
    this.#askedAtMs = startMs;
    let takesTtls: boolean;
    try {
      takesTtls = (await this.#readClock())?.takesTtls ?? false;
    } catch (error) {
      if (this.#mayBeBlocked(error, startMs)) return false;
      throw error;
    }
    if (takesTtls !== this.#takesTtls && this.#writesInProgress > 0) this.#drain();
    this.#takesTtls = takesTtls;
    return takesTtls;
  }

  /**
   * Whether a proxy may have blocked the query, which fails it at once. After a timeout or an overload, falling back to
   * a lease grant would only delay the same error.
   */
  #mayBeBlocked(error: unknown, startMs: number): boolean {
    const { clock, grpcTimeoutMs } = this.#backend;
    if (grpcTimeoutMs === undefined || error instanceof OverloadedError) return false;
    return clock.now() - startMs < grpcTimeoutMs / 2;
  }

  #drain(): void {
    if (this.#drained !== null) return;
    this.#drained = Promise.withResolvers();
    void this.#drained.promise.then(() => {
      this.#drained = null;
    });
  }
}
