/** Moves jobs back to the queue: those of dead workers, and delayed ones that are due. */
import type { Operation } from '../../../../api/kv_pb.ts';
import { rankOf } from '../../../../api/queue-keys.ts';
import { successor } from '../../../../api/span.ts';
import { type Bytes, prefixEnd, toKey } from '../../../kv/bytes.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { compare, op } from '../../../kv/operations.ts';
import { keysRead } from '../../../kv/results.ts';
import { parseMicros, sortableTimestamp, wallMicros } from '../../names.ts';
import { commitEach, firstKeys } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import { frontPosition, type JobKeys, move, type StateKey, timeMs, waitingPosition } from '../records/job-keys.ts';
import { hasCrashedForGood, type JobProgress } from '../records/job-record.ts';
import { OutageReports } from './outages.ts';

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
 * Returns the position behind which postponed jobs of these priorities must go, or 0 if the wall clock's will do. Jobs
 * from a clock that was ahead lie in the future. They count only if no other new job waits, because a backlog holds them up.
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

/** Returns the wall-clock time at which a delayed job is due. A key without a valid time is due at once. */
export function dueMs(keys: JobKeys, { keyText }: KeyValue): number {
  return timeMs(keys.parse(keyText)) || 0;
}

/**
 * Moves a page of the jobs of a dead worker. Resolves with false if there was none.
 * @param isAfterOutage  whether the caller has just had an outage, and so assumes the same of a worker without a report
 */
export async function requeueStalledJobs(
  store: KeyValueStore,
  keys: JobKeys,
  attemptsMax: number,
  isAfterOutage: boolean,
): Promise<boolean> {
  const worker = await findDeadWorker(store, keys);
  if (worker === null) return false;
  // One job is never left behind, because the next call would take it for its worker's only job.
  const limit = LIMITS.pageKeys + 2;
  const isDead = compare.version(keys.worker(worker)).equals(0);
  const reads = keys.stateRanges('active', worker).map((range) => firstKeys(range, limit));
  const found = (await store.commit({ compares: [isDead], success: reads })).results.flatMap(keysRead);
  const jobs = (found.length < limit ? found : found.slice(0, limit - 2)).map((kv) => keys.readLeniently(kv));
  const reports = new OutageReports(store, keys);
  const moves: Operation[] = [];
  for (const job of jobs) {
    // The reported progress may have nearly filled a request, and the move is larger. The next claim would drop it anyway.
    const { graceMs, ...before } = { ...(await reports.review(job.id, job.progress)), worker, reported: undefined };
    const isOutage = await reports.covers(worker, job.id);
    const progress =
      (isOutage ?? isAfterOutage) ? withoutCharge(before) : afterStall(before, worker, found.length === 1);
    // A failure cannot be withdrawn, so it waits for the worker's report.
    const writes =
      isOutage === null && graceMs !== undefined && hasCrashedForGood(progress, attemptsMax)
        ? keys.putIndexed('delayed', sortableTimestamp(wallMicros(store.clock) + 1_000 * graceMs), job.id, progress)
        : putBack(store, keys, job.id, progress);
    moves.push(move(job, writes, isDead));
  }
  // The batch may be split, so the last two move together.
  await commitEach(store, [...moves.slice(0, -2), op.txn({ success: moves.slice(-2) })]);
  return true;
}

/** Does not count the latest attempt against the limit. */
export function withoutCharge(progress: JobProgress): JobProgress {
  return { ...progress, uncharged: (progress.uncharged ?? 0) + 1 };
}

function afterStall(progress: JobProgress, worker: string, wasAlone: boolean): JobProgress {
  const { stalls = 0, uncharged = 0 } = progress;
  // A job that also crashes in isolation has caused its earlier crashes too.
  const isCulprit = wasAlone && stalls >= STALLS_BEFORE_ISOLATION;
  const charged = isCulprit ? 1 + Math.min(uncharged, stalls) : Number(wasAlone || stalls >= UNCHARGED_STALLS_MAX);
  return { ...progress, stalls: stalls + 1, uncharged: uncharged + 1 - charged, lastStall: { worker, charged } };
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
