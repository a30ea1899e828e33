/** Jobs as `Queue.list` and `Queue.get` describe them. */
import type { KeyValue } from '../../kv/key-value.ts';
import type { FoundJob } from './find-job.ts';
import type { JobState, StateKey } from './job-keys.ts';

/** A job as returned by `Queue.list`. */
export interface JobStatus<T> {
  readonly id: string;
  readonly state: JobState;
  readonly value: T;
  /** Number of attempts started so far. */
  readonly attempts: number;
  /** The message of the last error, followed by those of its causes; null if no attempt has failed. */
  readonly error: string | null;
  /** The stack traces of that error and its causes. Missing if it had none. Not enumerable, as on an `Error`, but included in JSON. */
  readonly stack?: string;
  /** Missing for the default priority, 0. */
  readonly priority?: number;
  /** The last value that the latest attempt passed to `job.progress()`. Missing if there is none. */
  readonly progress?: unknown;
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

export function toStatus<T>({ id, state, progress }: StateKey, body: KeyValue): JobStatus<T> {
  const { attempts, error = null, stack, priority, reported } = progress;
  const status = {
    ...{ id, state, value: body.json() as T, attempts, error },
    ...(priority !== undefined && { priority }),
    ...(reported !== undefined && { progress: reported }),
  };
  if (stack === undefined) return status;
  return Object.defineProperties(status, { stack: { value: stack }, toJSON: { value: () => ({ ...status, stack }) } });
}

export function toDetails<T, Result>(id: string, job: FoundJob): JobDetails<T, Result> | null {
  if (job.type === 'queued') return toStatus<T>(job.stateKey, job.body);
  if (job.type !== 'removed') return null;
  if (job.outcome === null) return { id, state: 'completed' };
  const { state, attempts, result, reported } = job.outcome;
  if (state === 'discarded') return null;
  return {
    ...{ id, state, attempts },
    ...(result !== undefined && { result: result as Result }),
    ...(reported !== undefined && { progress: reported }),
  };
}
