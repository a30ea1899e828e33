import { anything, count, finite, oneOf, optional, record, scalar, text } from '../../../../kernel/data/schema.ts';
import { loadStored } from '../../../../kernel/data/stored.ts';
import type { PutRequest } from '../../../api/kv_pb.ts';
import { type JobState, QueueKeys } from '../../../api/queue-keys.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import { op } from '../../kv/operations.ts';
import { sortableTimestamp } from '../names.ts';

export { timeMs } from '../../../api/calls/job-time.ts';
export { JobState } from '../../../api/queue-keys.ts';

/** A job's retry state and options, stored as the value of its state key. Workers of 0.2 copy the fields they do not know. */
export interface JobProgress {
  /** Number of attempts started since the job was added or manually retried. */
  readonly attempts: number;
  /** The message of the last error. */
  readonly error?: string;
  /** The stack trace of the last error. */
  readonly stack?: string | undefined;
  /** Set if the caller chose the job's id. Such an id is kept for deduplication after the job completes. */
  readonly named?: true;
  /** Absent for the default priority, 0. */
  readonly priority?: number | undefined;
  readonly timeoutMs?: number | undefined;
  /** The producer's `keepResultsMs`, if it has one. */
  readonly keepResultsMs?: number | undefined;
  /** The last value that the handler passed to `job.progress()`. */
  readonly reported?: unknown;
}

/** The stored JSON form of `JobProgress`. */
const progressV1 = record<JobProgress>({
  attempts: ['attempts', count],
  // The message of the error that a handler threw. Any type is accepted, because a handler can set `message` to a
  // non-string.
  error: ['error', scalar('any value', () => true)],
  stack: ['stack', optional(text)],
  named: ['named', optional(oneOf(true))],
  priority: ['priority', optional(finite)],
  timeoutMs: ['timeoutMs', optional(count)],
  keepResultsMs: ['keepResultsMs', optional(count)],
  reported: ['progress', anything],
});

/**
 * A parsed state key, `STATE/OWNER_OR_TIME/ID`. Each unfinished job has exactly one. A worker claims a job by
 * atomically replacing its state key with one under `active/`.
 */
export interface StateKey {
  readonly key: string;
  readonly state: JobState;
  /**
   * For an active job, the name of its worker. For a delayed job, its due time. Otherwise, the time it entered its
   * state, which for a waiting job may follow its priority. See `timeMs`.
   */
  readonly ownerOrTime: string;
  readonly id: string;
  readonly progress: JobProgress;
  /** The state key's mod revision, which is when the job entered this state. */
  readonly revision: number;
}

/**
 * The key layout of a queue, below its prefix:
 *
 *     active/WORKER/ID     state keys: each unfinished job has exactly one of these four
 *     delayed/TIME/ID
 *     failed/TIME/ID
 *     waiting/TIME/ID      or waiting/RANK_TIME/ID for a job with a priority; see `waitingPosition`
 *     body/ID              the job's value; after completion, a blank deduplication record or absent
 *     cancels/WORKER/…     tells a worker that a job it runs was cancelled; attached to the worker's lease
 *     completed/ID         the outcome of a job that has left the queue; it expires
 *     config/permits/…     the permits of the rate limit that workers have used
 *     control/paused       exists while the queue is paused
 *     workers/WORKER       attached to the worker's lease; holds the id of the job it is dedicated to, if any
 *
 * Workers of 0.2 take every unknown key from `delayed/` to `workers/` for a job, so new keys must sort outside that range.
 */
export class JobKeys extends QueueKeys {
  /** Returns the key that cancels the attempt with this fencing token, or the prefix of all such keys of a worker. */
  cancellation(worker: string, attempt?: { readonly id: string; readonly token: number }): string {
    return `${this.prefix}cancels/${worker}/${attempt === undefined ? '' : `${attempt.token}/${attempt.id}`}`;
  }

  get rateLimit(): string {
    return `${this.prefix}config/permits/`;
  }

  stateKey(state: JobState, ownerOrTime: string, id: string): string {
    return `${this.prefix}${state}/${ownerOrTime}/${id}`;
  }

  put(state: JobState, ownerOrTime: string, id: string, progress: JobProgress): PutRequest {
    return op.put(this.stateKey(state, ownerOrTime, id), JSON.stringify(progressV1.save(progress)));
  }

  /** Puts a job among the waiting jobs of its priority, as if it had been added at `micros`. */
  putWaiting(micros: number, id: string, progress: JobProgress): PutRequest {
    return this.put('waiting', waitingPosition(micros, progress.priority), id, progress);
  }

  /** Selects the waiting jobs whose priority is higher than `priority`. */
  waitingAbove(priority: number): { readonly from: string; readonly to: string } {
    const { prefix } = this.stateKeys('waiting');
    return { from: prefix, to: prefix + (priority === 0 ? '0' : rankOf(priority)) };
  }

  /** Selects the waiting jobs that come after this state key. */
  waitingAfter(key: string): { readonly from: string; readonly to: string } {
    return { from: `${key}\0`, to: `${this.prefix}waiting0` };
  }

  /** Returns the id in a state key. It is cheaper than `parse`. */
  idIn(key: string): string {
    return key.slice(key.indexOf('/', key.indexOf('/', this.prefix.length) + 1) + 1);
  }

  /** The range that an idle worker watches. It covers `control/`, `delayed/`, `failed/`, `waiting/` and `workers/`. */
  get watchedRange(): { readonly from: string; readonly to: string } {
    return { from: this.paused, to: `${this.prefix}workers0` };
  }

  /** The range that shows how jobs end. It covers `active/`, `body/`, `completed/` and `failed/`. */
  get resultRange(): { readonly from: string; readonly to: string } {
    return { from: this.stateKeys('active').prefix, to: `${this.prefix}failed0` };
  }

  /** Returns the first part of a key below the prefix, and the job's id if it is a body, an outcome or a state key. */
  identify(key: string): { readonly kind: string; readonly id: string } {
    const [kind = '', ...rest] = key.slice(this.prefix.length).split('/');
    return { kind, id: rest.slice(kind === 'body' || kind === 'completed' ? 0 : 1).join('/') };
  }

  read(kv: KeyValue): StateKey {
    const key = kv.keyText;
    const { state, ownerOrTime, id } = this.parse(key);
    const progress = loadStored(progressV1, `job state key ${JSON.stringify(key)}`, kv.json());
    return { key, state, ownerOrTime, id, progress, revision: kv.modRevision };
  }
}

export const PRIORITY_MAX = 9_999_999;

/**
 * Returns the middle part of a waiting job's key. Keys sort by descending priority, then by time: `!9999995_TIME` for
 * priority 5, plain `TIME` for priority 0, and `~0000005_TIME` for priority -5.
 */
export function waitingPosition(micros: number, priority: number = 0): string {
  return rankOf(priority) + sortableTimestamp(micros);
}

export function rankOf(priority: number = 0): string {
  if (priority === 0) return '';
  const digits = String(priority > 0 ? PRIORITY_MAX + 1 - priority : -priority).padStart(7, '0');
  return `${priority > 0 ? '!' : '~'}${digits}_`;
}

const BACKOFF_MS_MAX = 3_600_000;

/** Returns the delay before the next attempt: exponential backoff from `firstMs`, capped at one hour. */
export function backoff(firstMs: number, { attempts }: JobProgress): number {
  return Math.min(firstMs * 2 ** (attempts - 1), BACKOFF_MS_MAX);
}
