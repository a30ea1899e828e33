import type { RangeRequest } from './kv_pb.ts';

/** Whether the range request has a filter that may exclude keys. */
export function isFiltered(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0 ||
    workerCountOf(request) > 1
  );
}

/** Returns the number of workers among which the request partitions a queue's jobs. A value below 2 filters nothing. */
export function workerCountOf({ workerCount, namespaceWorkerCount }: RangeRequest): number {
  return namespaceWorkerCount ?? workerCount ?? 0;
}
