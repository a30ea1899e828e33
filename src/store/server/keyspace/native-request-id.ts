import type { RequestId } from '../../sharding/messages.ts';
import type { RoutedRequest } from '../api.ts';

/** Returns the id under which the shards deduplicate a native client's request. */
export function nativeRequestId({ session, sequence, acknowledged, stamp }: RoutedRequest): RequestId {
  const client = String(session);
  return stamp === undefined ? { client, sequence, acknowledged } : { client, sequence, acknowledged, stamp };
}
