import type { RangeRequest } from './kv_pb.ts';

/** Whether the request may leave out some keys of its range. */
export function isFiltered(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0 ||
    (request.workerCount ?? 0) > 1
  );
}
