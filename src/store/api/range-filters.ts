import type { RangeRequest } from './kv_pb.ts';

/** Whether the request may leave out some keys of its range. */
export function isFiltered(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0 ||
    workerCountOf(request) > 1
  );
}

/** Returns the number of workers among which the request divides a queue's jobs. Below 2, it leaves out no job. */
export function workerCountOf({ workerCount, namespaceWorkerCount }: RangeRequest): number {
  return namespaceWorkerCount ?? workerCount ?? 0;
}
