import type { StoreRequest } from './command_pb.ts';

/**
 * The most compares and operations that a transaction of a sharded store may have below format 12. A replica of 0.10
 * compares locks pairwise in a single step, so a larger transaction would stall it.
 */
export const FORMAT_11_OPERATIONS_MAX = 4_096;

/** Whether a sharded store executes the request only from format 12 on. */
export function isLargeTransaction(request: StoreRequest): boolean {
  return countOperations(request) > FORMAT_11_OPERATIONS_MAX;
}

/** Counts the compares and operations of a transaction, including nested ones. */
function countOperations(request: StoreRequest): number {
  if (request.type !== 'txn') return 0;
  let count = request.compares.length;
  for (const operation of request.success) count += 1 + countOperations(operation);
  for (const operation of request.failure) count += 1 + countOperations(operation);
  return count;
}
