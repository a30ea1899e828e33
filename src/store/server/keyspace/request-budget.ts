import { OverloadedError } from '../../api/calls/errors.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { LEASES } from '../../api/shard.ts';
import { isUrgent } from '../../machine/validate.ts';
import type { StoreMap } from '../../sharding/map.ts';
import { leasesOf, shardsForRequest } from '../../sharding/txn/read-write-set.ts';

// The constants below are fractions of the memory budget. Urgent requests may use the whole budget, so that overload
// does not make leases expire.
/** Memory that the requests in flight in the router share. */
const SHARED = 1 / 2;
/** Memory that the requests for one set of groups may use even if the shared memory is full. */
const RESERVED_PER_SET = 1 / 64;
/** Limit on the shared and the reserved memory together. */
const TOTAL = 7 / 8;

/**
 * Limits the memory of the requests in flight in a member's router. A burst of requests for a shard that is slow, or
 * that has just failed, can fill the shared memory, so the requests for other shards have a reserve. Once the router
 * knows that a shard is down, it applies a lower limit; see `sharding/router/blocked-requests.ts`.
 */
export class RequestBudget {
  readonly #bytesMax: number;
  #bytes = 0;
  /**
   * Bytes in use, keyed by the set of groups that the requests need. A cross-shard transaction is thus not charged to
   * the reserve of any single group.
   */
  readonly #bytesBySet = new Map<string, number>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  /**
   * Counts a request against the budget, and returns the function that releases it.
   * @param isExempt  whether the request may exceed the budget, because it comes from the program that holds the store
   * @throws OverloadedError  if the budget is used up
   */
  reserve(request: StoreRequest, bytes: number, map: StoreMap, isExempt = false): () => void {
    const set = groupSetOf(request, map);
    const hasReserve = (this.#bytesBySet.get(set) ?? 0) < RESERVED_PER_SET * this.#bytesMax;
    const ordinaryMax = (hasReserve ? TOTAL : SHARED) * this.#bytesMax;
    const bytesMax = isUrgent(request) ? this.#bytesMax : ordinaryMax;
    if (this.#bytes >= bytesMax && !isExempt) {
      throw new OverloadedError(
        `the requests waiting in this member have reached its limit of ${Math.round(bytesMax / 2 ** 20)} MiB of memory for pending requests; retry later`,
      );
    }
    this.#add(set, bytes);
    return () => this.#add(set, -bytes);
  }

  #add(set: string, bytes: number): void {
    this.#bytes += bytes;
    const total = (this.#bytesBySet.get(set) ?? 0) + bytes;
    if (total === 0) this.#bytesBySet.delete(set);
    else this.#bytesBySet.set(set, total);
  }
}

function groupSetOf(request: StoreRequest, map: StoreMap): string {
  if (map.shards.length === 0) return '';
  let set = leasesOf(request).length > 0 ? `${LEASES.group},` : '';
  for (const { group } of shardsForRequest(map, request)) set += `${group},`;
  return set;
}
