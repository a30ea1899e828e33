import type { AbortSignalLike } from '../../api/calls/abort.ts';
import type { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import { toWatchResponse, type WatchPart } from '../../machine/watch/watches.ts';
import type { KeyspaceWatches } from './keyspace.ts';

/** A revision that the reader of a watch wants it to reach, even if it has no events up to there. */
export class WatchGoal {
  revision = 0;
  onRaised: () => void = () => {};

  /** @param revision  a revision that the store has already assigned */
  raise(revision: number): void {
    this.revision = Math.max(this.revision, revision);
    this.onRaised();
  }
}

/** Returns a goal that moves to the store's current revision at each call of the function that `onOpen` receives. */
function goalOnRequest(keyspace: KeyspaceWatches, onOpen: (requestProgress: () => void) => void): WatchGoal {
  const goal = new WatchGoal();
  const raise = async (): Promise<void> => goal.raise((await keyspace.fetchWatchPosition())?.position ?? 0);
  // If the current revision cannot be fetched, the watch reports the revision that it has reached.
  onOpen(() => void raise().catch(() => goal.raise(0)));
  return goal;
}

/** Like `watchParts`, but yields the responses that a client backend returns. */
export async function* watchResponses(
  keyspace: KeyspaceWatches,
  request: WatchCreate,
  signal: AbortSignalLike,
  onOpen?: (requestProgress: () => void) => void,
): AsyncGenerator<WatchResponse, void> {
  const goal = onOpen && goalOnRequest(keyspace, onOpen);
  for await (const part of watchParts(keyspace, request, signal, goal)) yield toWatchResponse(part);
}

/**
 * Opens a watch and yields its events as they happen, until the signal aborts or the revisions it needs are compacted. A
 * large revision comes in several parts.
 */
export async function* watchParts(
  keyspace: KeyspaceWatches,
  request: WatchCreate,
  signal: AbortSignalLike,
  goal?: WatchGoal,
): AsyncGenerator<WatchPart, void> {
  let ready = Promise.withResolvers<void>();
  const wake = (): void => ready.resolve();
  const position = keyspace.fetchWatchPosition();
  const watch = keyspace.openWatch(request, wake, position === null ? null : await position);
  signal.addEventListener('abort', wake, { once: true });
  if (goal !== undefined) goal.onRaised = wake;
  try {
    while (!signal.aborted) {
      ready = Promise.withResolvers();
      const isBehind = goal !== undefined && goal.revision >= watch.nextRevision;
      const part = await keyspace.readWatch(watch, isBehind ? { revision: goal.revision, isLimit: false } : null);
      yield part;
      if (part.type === 'compacted') return;
      if (watch.isCaughtUp && !signal.aborted) await ready.promise;
    }
  } finally {
    signal.removeEventListener('abort', wake);
    keyspace.closeWatch(watch);
  }
}
