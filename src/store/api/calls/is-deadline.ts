import { CLOCK_ID, isReservedId } from '../deadline.ts';
import { LeaseTimeToLiveRequest, type LeaseTimeToLiveResponse } from '../lease_pb.ts';

/**
 * Returns whether a lease id encodes a TTL deadline. It queries the store only for an id in the reserved range, which
 * an older store may have used for a real lease.
 */
export async function isDeadlineIn(
  id: bigint,
  query: (request: LeaseTimeToLiveRequest) => Promise<LeaseTimeToLiveResponse>,
): Promise<boolean> {
  return isReservedId(id) && (await query(LeaseTimeToLiveRequest.of({ id: CLOCK_ID }))).clock !== null;
}
