import { CLOCK_ID, isReservedId } from '../deadline.ts';
import { LeaseTimeToLiveRequest, type LeaseTimeToLiveResponse } from '../lease_pb.ts';

/** Returns whether an id is a deadline. It asks the store only about a reserved id, which may be a lease in an older store. */
export async function isDeadlineIn(
  id: bigint,
  query: (request: LeaseTimeToLiveRequest) => Promise<LeaseTimeToLiveResponse>,
): Promise<boolean> {
  return isReservedId(id) && (await query(LeaseTimeToLiveRequest.of({ id: CLOCK_ID }))).clock !== null;
}
