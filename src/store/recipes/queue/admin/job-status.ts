/** Jobs as `Queue.list` and `Queue.get` describe them. */

import type { FailedJob, JobHistory } from '../../../api/calls/job-record.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { chosenGroup } from '../records/debounce-keys.ts';
import type { JobState, StateKey } from '../records/job-keys.ts';
import { parseWorkerName } from '../worker/worker-name.ts';
import { dueDate } from './change-delay.ts';
import type { FoundJob } from './find-job.ts';

/**
 * A job as returned by `Queue.list`. `addedAt`, `startedAt`, `finishedAt`, `host` and `pid` are missing if release 0.2
 * or 0.3 last wrote the job.
 */
export interface JobStatus<T> {
  readonly id: string;
  readonly state: JobState;
  readonly value: T;
  /** Number of attempts started so far. */
  readonly attempts: number;
  /** The message of the last error, followed by those of its causes; null if no attempt has failed. */
  readonly error: string | null;
  /** Missing for the default priority, 0. */
  readonly priority?: number;
  /** The last value that the latest attempt passed to `job.progress()`. Missing if there is none. */
  readonly progress?: unknown;
  readonly group?: string;
  /** Set for a job in a dead-letter queue. */
  readonly deadLetterOf?: FailedJob;
  /** The stack traces of the last error and its causes. Missing if it had none. */
  readonly stack?: string;
  readonly addedAt?: Date;
  /**
   * When a delayed job or its retry is due. Also set for a delayed job that is blocked in its group, which may start
   * later. Missing for all other jobs.
   */
  readonly dueAt?: Date;
  /** When the latest attempt started. Missing before the first. */
  readonly startedAt?: Date;
  /** When the latest attempt ended. Missing while it runs, and if its worker died. */
  readonly finishedAt?: Date;
  /** The host name of the worker of the latest attempt. */
  readonly host?: string;
  /** The process id of the worker of the latest attempt. */
  readonly pid?: number;
}

/** A job as returned by `Queue.get`. The value of a completed or cancelled job is no longer stored. */
export type JobDetails<T, Result = unknown> =
  | (JobStatus<T> & { readonly result?: undefined })
  | ({
      readonly id: string;
      readonly state: 'completed' | 'cancelled';
      /** What the handler returned. Missing if that was undefined or could not be stored. */
      readonly result?: Result;
    } & Partial<Omit<JobStatus<undefined>, 'id' | 'state'>>);

export function toStatus<T>(job: StateKey, body: KeyValue): JobStatus<T> {
  const { id, state, ownerOrTime, progress } = job;
  const { attempts, error = null, stack, priority, reported, deadLetterOf } = progress;
  const group = chosenGroup(progress);
  const status = {
    ...{ id, state, value: body.json() as T, attempts, error },
    ...(priority !== undefined && { priority }),
    ...(reported !== undefined && { progress: reported }),
    ...(group !== undefined && { group }),
    ...(deadLetterOf !== undefined && { deadLetterOf }),
  };
  return withHistory(status, state === 'active' ? { ...progress, worker: ownerOrTime } : progress, stack, dueDate(job));
}

export function toDetails<T, Result>(id: string, job: FoundJob): JobDetails<T, Result> | null {
  if (job.type === 'queued') return toStatus<T>(job.stateKey, job.body);
  if (job.type !== 'removed') return null;
  if (job.outcome === null) return { id, state: 'completed' };
  const { state, attempts, result, reported } = job.outcome;
  const group = chosenGroup(job.outcome);
  if (state === 'discarded') return null;
  const details = {
    ...{ id, state, attempts },
    ...(result !== undefined && { result: result as Result }),
    ...(reported !== undefined && { progress: reported }),
    ...(group !== undefined && { group }),
  };
  return withHistory(details, job.outcome, undefined, null);
}

function withHistory<Status extends object>(
  status: Status,
  history: JobHistory,
  stack: string | undefined,
  dueAt: Date | null,
): Status {
  const { addedMicros, startedAtMs, finishedAtMs, worker = '' } = history;
  return {
    ...status,
    ...(stack !== undefined && { stack }),
    ...(addedMicros !== undefined && { addedAt: new Date(addedMicros / 1_000) }),
    ...(dueAt !== null && { dueAt }),
    ...(startedAtMs !== undefined && { startedAt: new Date(startedAtMs) }),
    ...(finishedAtMs !== undefined && { finishedAt: new Date(finishedAtMs) }),
    ...parseWorkerName(worker),
  };
}
