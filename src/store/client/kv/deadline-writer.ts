/** Implements `ttlMs` with deadlines (`api/deadline.ts`), where the store has them. A client's namespaces share one writer. */
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { ttlId } from '../../api/deadline.ts';
import type { Operation } from '../../api/kv_pb.ts';
import type { DeadlineClock } from '../../api/lease_pb.ts';
import { RefusedError } from './errors.ts';
import { withLeases } from './ttl.ts';

export class DeadlineWriter {
  readonly #readClock: () => Promise<DeadlineClock | null>;
  /** Null until the store has been asked. */
  #takesTtls: boolean | null = null;

  constructor(readClock: () => Promise<DeadlineClock | null>) {
    this.#readClock = readClock;
  }

  /** Sends a request that asks for deadlines, or calls `otherwise` if the store gives none. */
  async write<Response>(
    request: Operation,
    signal: AbortSignal | undefined,
    send: (request: Operation) => Promise<Response>,
    otherwise: () => Promise<Response>,
  ): Promise<Response> {
    if (!(this.#takesTtls ?? (await this.#ask(signal)))) return await otherwise();
    try {
      return await send(withLeases(request, ttlId));
    } catch (error) {
      // Another lease of the request may be the one that was not found.
      if (!(error instanceof RefusedError && error.code === 'leaseNotFound') || (await this.#ask(signal))) throw error;
      return await otherwise();
    }
  }

  async #ask(signal: AbortSignal | undefined): Promise<boolean> {
    const clock = await untilAborted(this.#readClock(), signal);
    this.#takesTtls = clock?.takesTtls ?? false;
    return this.#takesTtls;
  }
}
