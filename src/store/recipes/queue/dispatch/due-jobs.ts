import { rankOf } from '../../../api/queue-keys.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { keysRead } from '../../../client/kv/results.ts';
import { parseMicros, wallMicros } from '../../names.ts';
import { commitEach, firstKeys } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import { dueMs, frontPosition, type JobKeys, move, type StateKey, waitingPosition } from '../records/job-keys.ts';

/** Moves one page of due jobs from delayed to waiting. Resolves with whether more may be due. */
export async function requeueDueJobs(store: KeyValueStore, keys: JobKeys): Promise<boolean> {
  const nowMs = store.clock.date().getTime();
  const reads = keys.stateRanges('delayed').map((range) => firstKeys(range, LIMITS.pageKeys));
  const { results } = await store.commit({ success: reads });
  let hasMore = false;
  for (const page of results.map(keysRead)) {
    const due = page.filter((kv) => dueMs(keys, kv) <= nowMs).map((kv) => keys.readLeniently(kv));
    const postponed = due.filter(({ progress }) => progress.isPostponed);
    let micros = await lastWaitingMicros(store, keys, new Set(postponed.map(({ progress }) => progress.priority)));
    const moves = due.map((job) => {
      const { isPostponed, ...progress } = job.progress;
      if (isPostponed) micros = Math.max(micros + 1, wallMicros(store.clock));
      const position = isPostponed
        ? waitingPosition(micros, progress.priority)
        : frontPosition(job.ownerOrTime, progress.priority);
      return move(job, keys.putIndexed('waiting', position, job.id, progress));
    });
    await commitEach(store, moves);
    hasMore ||= due.length === LIMITS.pageKeys;
  }
  return hasMore;
}

/**
 * Returns the queue position after which postponed jobs of these priorities must be requeued, or 0 to use the current
 * time.
 *
 * A producer whose clock is ahead gives its jobs positions in the future, and postponed jobs could overtake them again
 * and again. Such positions are ignored while an unstarted job with a past position waits, because that backlog
 * precedes them anyway.
 */
async function lastWaitingMicros(
  store: KeyValueStore,
  keys: JobKeys,
  priorities: ReadonlySet<number | undefined>,
): Promise<number> {
  const lastBetween = async (fromMicros: number, toMicros: number, limit: number): Promise<StateKey[]> => {
    const reads = [...priorities].flatMap((priority) => {
      const [from, to] = [fromMicros, toMicros].map((micros) => waitingPosition(micros, priority));
      return keys.claimable.map(({ prefix }) =>
        firstKeys({ from: prefix + from, to: prefix + to }, limit, { order: 'descend' }),
      );
    });
    return (await commitEach(store, reads)).flatMap(keysRead).map((kv) => keys.readLeniently(kv));
  };
  const nowMicros = wallMicros(store.clock);
  const future = await lastBetween(nowMicros, Number.MAX_SAFE_INTEGER, 1);
  const past = future.length === 0 ? [] : await lastBetween(0, nowMicros, LIMITS.pageKeys);
  if (past.some(({ progress }) => progress.startedAtMs === undefined)) return 0;
  return Math.max(
    0,
    ...future.map(({ ownerOrTime }) => parseMicros(ownerOrTime.slice(rankOf(ownerOrTime).length)) || 0),
  );
}
