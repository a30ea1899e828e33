import type { RangeRequest } from '../../../api/kv_pb.ts';
import { type Change, hasMore, MARKS_BATCHES } from '../../../client/kv/change.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { keysRead } from '../../../client/kv/results.ts';

const RETRY_DELAY_MS = 1_000;

export interface FollowedRange {
  readonly range: { readonly from: string; readonly to: string };
  readonly reads: readonly RangeRequest[];
  /** Called with the results of `reads`: at the start, and again after an error. */
  onRead(pages: readonly (readonly KeyValue[])[], revision: number): void;
  /** Called with the changes of complete revisions, so that the caller's copy always matches a read at `revision`. */
  onChanges(changes: readonly Change[], revision: number): void;
  /** Called when the read or the watch fails. Changes are missed until the next `onRead`. */
  onError(error: unknown): void;
}

/**
 * Reads keys of a range, and then watches it from that revision. Returns a function that stops the watch and all
 * callbacks.
 */
export function followRange(store: KeyValueStore, followed: FollowedRange): () => void {
  const running = new AbortController();
  void run(store, followed, running.signal);
  return () => running.abort();
}

async function run(store: KeyValueStore, followed: FollowedRange, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const error = await follow(store, followed, signal).catch((error: unknown) => error);
    if (signal.aborted) return;
    followed.onError(error);
    await store.clock.wait(RETRY_DELAY_MS, signal).catch(() => {});
  }
}

async function follow(store: KeyValueStore, followed: FollowedRange, signal: AbortSignal): Promise<void> {
  const { revision, results } = await store.commit({ success: followed.reads }, { signal });
  if (signal.aborted) return;
  followed.onRead(results.map(keysRead), revision);
  const batch: Change[] = [];
  const options = { revision: revision + 1, signal, [MARKS_BATCHES]: true };
  for await (const change of store.watch(followed.range, options)) {
    if (signal.aborted) return;
    batch.push(change);
    if (!hasMore(change)) followed.onChanges(batch.splice(0), change.revision);
  }
}
