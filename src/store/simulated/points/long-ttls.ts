import { describeKey } from '../../api/calls/describe-key.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { requestedTtlMs } from '../../api/deadline.ts';
import { isOfRecipe, writesOf } from '../report/store-keys.ts';

/** Finds the keys that one machine writes with a TTL that outlasts its pauses, as a hand-made lock may have. */
export class LongTtls {
  readonly #ttlsMs = new Map<bigint, number>();

  /** Takes each answered write of the machine, and returns the names of its keys that outlast a pause of `pauseMs`. */
  keysIn(request: StoreRequest, response: StoreResponse, pauseMs: number): string[] {
    if (response.type === 'leaseGrant') this.#ttlsMs.set(response.id, 1_000 * response.ttlSeconds);
    return writesOf(request, response)
      .filter(
        ({ key, lease }) => (this.#ttlsMs.get(lease) ?? requestedTtlMs(lease) ?? 0) >= pauseMs && !isOfRecipe(key),
      )
      .map(({ key }) => describeKey(key));
  }
}
