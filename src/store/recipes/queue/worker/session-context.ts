import type { Groups } from '../groups.ts';
import type { CompletionPolicy } from './attempt/attempt-outcome.ts';
import type { ClaimedJob, HeldJob, JobContext } from './attempt/held-job.ts';
import type { Peers } from './claim/peers.ts';
import type { QueueLimiter } from './claim/queue-limiter.ts';
import type { WorkerTurns } from './claim/worker-turns.ts';
import type { TaskSchedule } from './task-schedule.ts';
import type { WorkerWatches } from './worker-watches.ts';

export interface WorkerSettings<T> {
  readonly limiter: QueueLimiter | null;
  readonly completion: CompletionPolicy;
  readonly concurrency: number;
  readonly groupConcurrency: number;
  /** See `respectDedications`. */
  readonly dedicatedTo: string;
  /** The jobs that take up the worker's slots, by id. A handler may outlive the lease under which it began. */
  readonly running: Map<string, HeldJob<T>>;
  /** Aborts when the worker must claim no more jobs. */
  readonly closing: AbortSignal;
}

/** What the parts of a session share. */
export interface SessionContext extends WorkerSettings<unknown>, JobContext {
  /** The worker's name, which is new for each lease. */
  readonly worker: string;
  readonly tasks: TaskSchedule;
  readonly groups: Groups;
  readonly peers: Peers;
  readonly turns: WorkerTurns;
  readonly watches: WorkerWatches;
  /** Returns the running jobs that were claimed under this lease. */
  ownJobs(): HeldJob<unknown>[];
  /** @param sentAtMs  when the claim was sent, or -Infinity if that is unknown */
  start(claimed: ClaimedJob, sentAtMs: number): void;
}
