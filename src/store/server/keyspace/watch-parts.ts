import type { AbortSignalLike } from '../../api/calls/abort.ts';
import type { WatchCreate } from '../../api/watch_pb.ts';
import type { WatchPart } from '../../machine/watch/watches.ts';
import type { KeyspaceWatches } from './keyspace.ts';

/**
 * Opens a watch and yields its events as they happen, until the signal aborts or the revisions it needs are compacted. A
 * large revision comes in several parts.
 */
export async function* watchParts(
  keyspace: KeyspaceWatches,
  request: WatchCreate,
  signal: AbortSignalLike,
): AsyncGenerator<WatchPart, void> {
  let ready = Promise.withResolvers<void>();
  const wake = (): void => ready.resolve();
  const position = keyspace.fetchWatchPosition();
  const watch = keyspace.openWatch(request, wake, position === null ? null : await position);
  signal.addEventListener('abort', wake, { once: true });
  try {
    while (!signal.aborted) {
      ready = Promise.withResolvers();
      const part = await keyspace.readWatch(watch);
      yield part;
      if (part.type === 'compacted') return;
      if (watch.isCaughtUp && !signal.aborted) await ready.promise;
    }
  } finally {
    signal.removeEventListener('abort', wake);
    keyspace.closeWatch(watch);
  }
}
