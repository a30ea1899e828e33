import { describeKey } from '../../api/calls/describe-key.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { requestedTtlMs } from '../../api/deadline.ts';
import { isOfRecipe, writesOf } from '../report/store-keys.ts';

/**
 * Finds the keys that one machine writes with a TTL longer than its injected pauses, such as the key of a hand-written
 * lock.
 */
export class LongTtls {
  readonly #ttlsMs = new Map<bigint, number>();

  /**
   * Call it with each write of the machine that got a response. Returns the names of the written keys whose TTL is at
   * least `pauseMs`, except the keys of recipes.
   */
  keysIn(request: StoreRequest, response: StoreResponse, pauseMs: number): string[] {
    if (response.type === 'leaseGrant') this.#ttlsMs.set(response.id, 1_000 * response.ttlSeconds);
    return writesOf(request, response)
      .filter(
        ({ key, lease }) => (this.#ttlsMs.get(lease) ?? requestedTtlMs(lease) ?? 0) >= pauseMs && !isOfRecipe(key),
      )
      .map(({ key }) => describeKey(key));
  }
}
