/** Moves jobs to the front of the queue: those of dead workers, and delayed ones that are due. */
import type { Operation } from '../../../../api/kv_pb.ts';
import { successor } from '../../../../api/span.ts';
import { type Bytes, prefixEnd, toKey } from '../../../kv/bytes.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { compare, op } from '../../../kv/operations.ts';
import { keysRead } from '../../../kv/results.ts';
import { sortableTimestamp, wallMicros } from '../../names.ts';
import { commitEach, firstKeys } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import { frontPosition, type JobKeys, move, type StateKey, timeMs } from '../records/job-keys.ts';
import type { JobProgress } from '../records/job-record.ts';

/** After this many stalls in a row, a job runs alone. */
export const STALLS_BEFORE_ISOLATION = 2;
/** Further stalls always count, so that a job which is never alone cannot crash workers forever. */
const UNCHARGED_STALLS_MAX = 10;

/** Returns the writes that put a job that was claimed ahead of the jobs that were not. */
export function putBack(store: KeyValueStore, keys: JobKeys, id: string, progress: JobProgress): Operation[] {
  const time = sortableTimestamp(progress.addedMicros ?? wallMicros(store.clock));
  return keys.putIndexed('waiting', frontPosition(time, progress.priority), id, progress);
}

/** Moves a page of due jobs. Resolves with whether more may be due. */
export async function requeueDueJobs(store: KeyValueStore, keys: JobKeys): Promise<boolean> {
  const nowMs = store.clock.date().getTime();
  const reads = keys.stateRanges('delayed').map((range) => firstKeys(range, LIMITS.pageKeys));
  const { results } = await store.commit({ success: reads });
  let hasMore = false;
  for (const page of results.map(keysRead)) {
    const due = page.filter((kv) => dueMs(keys, kv) <= nowMs).map((kv) => keys.readLeniently(kv));
    const moves = due.map((job) => {
      const position = frontPosition(job.ownerOrTime, job.progress.priority);
      return move(job, keys.putIndexed('waiting', position, job.id, job.progress));
    });
    await commitEach(store, moves);
    hasMore ||= due.length === LIMITS.pageKeys;
  }
  return hasMore;
}

/** Returns the wall-clock time at which a delayed job is due. A key without a valid time is due at once. */
export function dueMs(keys: JobKeys, { keyText }: KeyValue): number {
  return timeMs(keys.parse(keyText)) || 0;
}

/** Moves a page of the jobs of a dead worker. Resolves with false if there was none. */
export async function requeueStalledJobs(store: KeyValueStore, keys: JobKeys): Promise<boolean> {
  const worker = await findDeadWorker(store, keys);
  if (worker === null) return false;
  // One job is never left behind, because the next call would take it for its worker's only job.
  const limit = LIMITS.pageKeys + 2;
  const isDead = compare.version(keys.worker(worker)).equals(0);
  const reads = keys.stateRanges('active', worker).map((range) => firstKeys(range, limit));
  const found = (await store.commit({ compares: [isDead], success: reads })).results.flatMap(keysRead);
  const jobs = (found.length < limit ? found : found.slice(0, limit - 2)).map((kv) => keys.readLeniently(kv));
  const moves = jobs.map((job) => move(job, putBack(store, keys, job.id, afterStall(job, found.length === 1)), isDead));
  await commitEach(store, moves);
  return true;
}

function afterStall({ progress, ownerOrTime: worker }: StateKey, wasAlone: boolean): JobProgress {
  const { stalls = 0, uncharged = 0 } = progress;
  // The reported progress may have nearly filled a request, and the move is larger. The next claim would drop it anyway.
  const stalled = { ...progress, worker, stalls: stalls + 1, reported: undefined };
  if (!wasAlone) return stalls < UNCHARGED_STALLS_MAX ? { ...stalled, uncharged: uncharged + 1 } : stalled;
  // A job that also crashes in isolation has caused its earlier crashes too.
  return stalls >= STALLS_BEFORE_ISOLATION ? { ...stalled, uncharged: undefined } : stalled;
}

/** Returns the name of a worker that has active jobs but no key. It reads at most a page of each live worker's jobs. */
async function findDeadWorker(store: KeyValueStore, keys: JobKeys): Promise<string | null> {
  for (const { prefix } of keys.stateRanges('active')) {
    for (let from: Bytes | null = prefix; from !== null; ) {
      const page = firstKeys({ from, to: prefixEnd(toKey(prefix)) }, LIMITS.pageKeys, { keysOnly: true });
      const { results } = await store.commit({
        success: [page, op.get({ prefix: keys.worker() }, { keysOnly: true })],
      });
      const [active = [], workers = []] = results.map(keysRead);
      const alive = new Set(workers.map(({ keyText }) => keyText));
      const jobs = active.map(({ keyText }) => keys.parse(keyText));
      const stalled = jobs.find(({ ownerOrTime, id }) => id !== '' && !alive.has(keys.worker(ownerOrTime)));
      if (stalled !== undefined) return stalled.ownerOrTime;
      const [lastKey, lastJob] = [active[LIMITS.pageKeys - 1], jobs.at(-1)];
      if (lastKey === undefined || lastJob === undefined) from = null;
      else from = lastJob.id === '' ? successor(lastKey.key) : prefixEnd(toKey(`${prefix}${lastJob.ownerOrTime}/`));
    }
  }
  return null;
}
