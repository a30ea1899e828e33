/**
 * Watches etcd, and makes up for two of its faults:
 *
 * - In older releases, a progress notification may overtake events. So none is requested or passed on. They are not needed,
 *   because each of etcd's revisions has events.
 * - They also let a compaction drop the deletions of the revision at which it compacts, although a watch may start or
 *   catch up there. So after etcd has read events from its history, the previous revision must still be readable.
 */
import { WatchResponse } from '../../api/watch_pb.ts';
import type { RemoteBackend } from '../../client/backends/remote.ts';
import { RefusedError } from '../../client/kv/errors.ts';
import { EVERYTHING, range } from '../../machine/requests.ts';
import { reachedBy, watchAllFrom } from '../uploader/source-store.ts';

export async function* watchEtcd(
  backend: RemoteBackend,
  startRevision: number,
  signal: AbortSignal,
): AsyncGenerator<WatchResponse> {
  let nextRevision = startRevision;
  let isContinued = false;
  for await (const response of backend.watch(watchAllFrom(startRevision), signal)) {
    if (response.canceled) return yield response;
    if (response.events.length === 0 && !response.created) continue;
    const mayLackEvents = !isContinued && (nextRevision === startRevision || !isLive(response, nextRevision));
    if (mayLackEvents && (await isCompacted(backend, nextRevision - 1, signal)))
      return yield WatchResponse.of({ canceled: true, compactRevision: nextRevision });
    isContinued = response.fragment;
    nextRevision = Math.max(nextRevision, reachedBy(response) + 1);
    yield response;
  }
}

/** Returns whether etcd sent the expected revision live, as it committed it, and not from its history. */
function isLive({ events, revision }: WatchResponse, expected: number): boolean {
  return revision === expected && events[0]?.kv?.modRevision === expected;
}

async function isCompacted(backend: RemoteBackend, revision: number, signal: AbortSignal): Promise<boolean> {
  if (revision < 1) return false;
  try {
    const response = await backend.call(range(EVERYTHING.key, { revision, countOnly: true }), signal);
    if (response.type === 'refused') throw new RefusedError(response.code, response.message);
    return false;
  } catch (error) {
    if (error instanceof RefusedError && error.code === 'compacted') return true;
    throw error;
  }
}
