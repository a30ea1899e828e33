/** The workloads of bench/jobs.ts, whose parts bench/job-cost.ts uses too. */
import { setTimeout as delay } from 'node:timers/promises';
import { numbersBelow } from '../../test/support/values.ts';
import type { BenchQueue, Feature, Handler, WorkerClient } from './systems.ts';

export interface Workload {
  readonly name: string;
  /** A system without this feature is left out. */
  readonly needs?: Feature;
  readonly measuresLatency?: true;
  /** How long the system keeps completed jobs and history. Default: nothing expires or is compacted during the run. */
  readonly keepSeconds?: number;
  /** Resolves with the part that is measured. */
  prepare(queue: BenchQueue, size: { readonly scale: number; readonly isQuick: boolean }): Promise<Run>;
}

export type Run = () => Promise<{ readonly jobs: number; readonly latenciesMs?: readonly number[] }>;

interface DrainOptions {
  readonly groups?: number;
  /** The value of every job. Default: its number. */
  readonly value?: string;
  readonly handler?: Handler;
}

const QUIET_JOBS = 100;
const QUIET_PAUSE_MS = 25;
const WORKER_START_MS = 1_000;
/** Longer than an outcome with a TTL of one second lives, so that outcomes expire throughout the measurement. */
const STEADY_WARM_UP_MS = 4_200;
const STEADY_MS = 4_000;
const STEADY_BACKLOG = 500;

export const WORKLOADS: readonly Workload[] = [
  { name: 'Working, 10 workers with concurrency 10', prepare: draining(20_000, 10, 10) },
  { name: 'Working, 1 worker with concurrency 100', prepare: draining(20_000, 1, 100) },
  { name: 'Working, one job at a time', prepare: draining(2_000, 1, 1) },
  { name: 'Adding, one job at a time', prepare: adding(2_000, 1) },
  { name: 'Adding, 100 jobs at once', prepare: adding(20_000, 100) },
  {
    name: '100 groups, 10 workers with concurrency 10',
    needs: 'groups',
    prepare: draining(2_000, 10, 10, { groups: 100 }),
  },
  { name: 'Quiet queue, 50 workers on one client', measuresLatency: true, prepare: quiet(50, 'shared') },
  { name: 'Quiet queue, 50 workers on 50 clients', needs: 'clients', measuresLatency: true, prepare: quiet(50, 'own') },
  { name: 'Steady state: adding, working, expiry and compaction', keepSeconds: 1, prepare: steady(100) },
];

function adding(count: number, producers: number): Workload['prepare'] {
  return async (queue, { scale }) => {
    const jobs = Math.ceil(count * scale);
    const rest = numbersBelow(jobs).values();
    await queue.add(-1); // opens the connection
    const produce = async (): Promise<void> => {
      for (const value of rest) await queue.add(value);
    };
    return () => Promise.all(Array.from({ length: producers }, produce)).then(() => ({ jobs }));
  };
}

export function draining(
  count: number,
  workers: number,
  concurrency: number,
  { groups, value, handler }: DrainOptions = {},
): Workload['prepare'] {
  return async (queue, { scale }) => {
    const jobs = Math.ceil(count * scale);
    await queue.addMany(
      numbersBelow(jobs).map((job) => value ?? job),
      groups,
    );
    return () => startWorkers(queue, workers, concurrency, 'own', handler)(jobs).then(() => ({ jobs }));
  };
}

/** Adds each job when all workers are idle again. The run can be repeated. */
export function quiet(workers: number, client: WorkerClient, count: number = QUIET_JOBS): Workload['prepare'] {
  return async (queue, { isQuick }) => {
    const jobs = isQuick ? 1 : count;
    const completed = startWorkers(queue, workers, 1, client);
    await Promise.all([queue.add(0), completed(1)]);
    if (!isQuick) await delay(WORKER_START_MS);
    let added = 1;
    return async () => {
      const latenciesMs: number[] = [];
      for (let job = 1; job <= jobs; job += 1) {
        const startMs = performance.now();
        added += 1;
        await Promise.all([queue.add(job), completed(added)]);
        latenciesMs.push(performance.now() - startMs);
        await delay(QUIET_PAUSE_MS);
      }
      return { jobs, latenciesMs };
    };
  };
}

/** Adds jobs in batches, as fast as one worker completes them. */
function steady(concurrency: number): Workload['prepare'] {
  return async (queue, { isQuick }) => {
    const completed = startWorkers(queue, 1, concurrency);
    const batch = numbersBelow(concurrency);
    let added = 0;
    const runFor = async (durationMs: number): ReturnType<Run> => {
      const [before, endMs] = [added, performance.now() + (isQuick ? 0 : durationMs)];
      do {
        await queue.addMany(batch);
        added += batch.length;
        await completed(added - STEADY_BACKLOG);
      } while (performance.now() < endMs);
      await completed(added);
      return { jobs: added - before };
    };
    await runFor(STEADY_WARM_UP_MS);
    return () => runFor(STEADY_MS);
  };
}

/** Returns a function, for one caller at a time, that waits until a total number of completions is stored. */
function startWorkers(
  queue: BenchQueue,
  workers: number,
  concurrency: number,
  client: WorkerClient = 'own',
  handler?: Handler,
): (total: number) => Promise<void> {
  let completed = 0;
  let awaited = { total: 0, resolve: (): void => {} };
  const onCompleted = (): void => {
    completed += 1;
    if (completed === awaited.total) awaited.resolve();
  };
  for (let started = 0; started < workers; started += 1) queue.work(concurrency, client, onCompleted, handler);
  return (total) =>
    new Promise((resolve) => {
      if (completed >= total) resolve();
      else awaited = { total, resolve };
    });
}
