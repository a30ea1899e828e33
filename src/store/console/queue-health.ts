/** Works out whether a queue's jobs are being run, and which of its problems need an operator. */
import { type QueueStatus, readQueueStatus } from '../api/calls/queue-stats.ts';
import { keysRead } from '../client/kv/results.ts';
import type { Namespace } from '../facade/store.ts';
import { reader } from '../recipes/listing.ts';
import { keyPrefix } from '../recipes/names.ts';
import { firstKeys } from '../recipes/queue/batches.ts';
import { JobKeys } from '../recipes/queue/records/job-keys.ts';
import { url } from './html.ts';

const WORKERS_READ_MAX = 100;

/** A queue is `unknown` if it has worker keys, but none that a lease keeps alive, as after a copy. */
export type QueueState = 'paused' | 'no worker' | 'unknown' | 'running' | 'waiting' | 'idle';

export interface QueueHealth extends QueueStatus {
  readonly state: QueueState;
  /** The names of the first live workers. */
  readonly workerNames: readonly string[];
  /** Number of due jobs that no live worker can claim. It is 1 if all of them are delayed jobs that have become due. */
  readonly unserved: number;
}

export interface QueueProblem {
  readonly kind: 'failed' | 'noWorker';
  /** The problem's text, which follows the queue's name: "has 117 failed jobs". */
  readonly text: string;
  /** The page that shows the jobs. */
  readonly href: string;
}

/** Resolves with null if there is no such queue. */
export async function readQueueHealth(store: Namespace, name: string): Promise<QueueHealth | null> {
  const nowMs = (): number => store.clock.date().getTime();
  const status = await readQueueStatus(reader(store, {}), name, nowMs);
  if (status === null) return null;
  const keys = new JobKeys(keyPrefix('queue', name));
  const { results } = await store.commit({ success: [firstKeys({ prefix: keys.worker() }, WORKERS_READ_MAX)] });
  const registered = keysRead(results[0]);
  const workerNames = registered
    .filter(({ lease }) => lease !== 0n)
    .map(({ keyText }) => keyText.slice(keys.worker().length));
  const { waiting, active } = status.counts;
  const workers = status.workers - (registered.length - workerNames.length);

  const unserved = workers > 0 ? 0 : waiting + active || Number(status.oldestDueMs !== null);

  let state: QueueState = waiting > 0 ? 'waiting' : 'idle';
  if (active > 0) state = 'running';
  if (workers <= 0) state = 'no worker';
  if (workerNames.length === 0 && registered.length > 0) state = 'unknown';
  if (status.isPaused) state = 'paused';
  return { ...status, workers: Math.max(0, workers), state, workerNames, unserved };
}

export function queueProblems({ name, counts, unserved }: QueueHealth): QueueProblem[] {
  const problems: QueueProblem[] = [];
  if (unserved > 0) {
    const state = (['waiting', 'active'] as const).find((each) => counts[each] > 0) ?? 'delayed';
    const backlog =
      state === 'delayed' ? 'delayed jobs that are due' : countJobs(counts.waiting + counts.active, 'unfinished');
    const text = `has ${backlog} and no worker`;
    problems.push({ kind: 'noWorker', text, href: url('queue', { name, state }) });
  }
  if (counts.failed > 0) {
    const text = `has ${countJobs(counts.failed, 'failed')}`;
    problems.push({ kind: 'failed', text, href: url('queue', { name, state: 'failed' }) });
  }
  return problems;
}

export function countJobs(count: number, adjective = ''): string {
  return [count.toLocaleString('en'), adjective, count === 1 ? 'job' : 'jobs'].filter(Boolean).join(' ');
}
