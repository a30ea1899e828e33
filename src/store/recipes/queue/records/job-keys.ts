import { exponentialBackoff } from '../../../../kernel/backoff.ts';
import {
  chargedAttempts,
  type JobProgress,
  progressFormat,
  readProgressLeniently,
} from '../../../api/calls/job-record.ts';
import { timeMs } from '../../../api/calls/job-time.ts';
import type { Compare, Operation, PutRequest, TxnRequest } from '../../../api/kv_pb.ts';
import { type JobState, type ParsedStateKey, QueueKeys } from '../../../api/queue-keys.ts';
import { type Bytes, toText } from '../../../client/kv/bytes.ts';
import type { Clock } from '../../../client/kv/clock.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { sortableTimestamp, wallMicros } from '../../names.ts';

export type { JobProgress } from '../../../api/calls/job-record.ts';
export { JobState } from '../../../api/queue-keys.ts';
export { timeMs };

/** A parsed state key, `STATE/OWNER_OR_TIME/ID`. Each unfinished job has exactly one. */
export interface StateKey extends ParsedStateKey {
  readonly key: Bytes;
  readonly progress: JobProgress;
  /** The state key's mod revision. For a job that this worker holds, the revision of the claim. */
  readonly revision: number;
}

/** The keys of a queue or a cron. docs/internals/queue.md describes them. */
export class JobKeys extends QueueKeys {
  /** False for a cron, which has no groups, no totals and no calls by id. */
  readonly isQueue: boolean = this.prefix.startsWith('queue/');

  /** Returns the key that cancels the attempt with this fencing token, or the prefix of all such keys of a worker. */
  cancellation(worker: string, attempt?: { readonly id: string; readonly token: number }): string {
    return `${this.prefix}cancels/${worker}/${attempt === undefined ? '' : `${attempt.token}/${attempt.id}`}`;
  }

  receipt(worker: string, name: number | string): string {
    return `${this.prefix}_receipts/${worker}/${name}`;
  }

  /** Returns the key in which dispatchers record the last completion that they committed for a worker. */
  stepReceipt(worker: string): string {
    return this.receipt(worker, 'steps');
  }

  outage(worker: string): string {
    return `${this.prefix}_outages/${worker}`;
  }

  index(id: string): string {
    return `${this.prefix}_index/${id}`;
  }

  get rateLimit(): string {
    return `${this.prefix}config/permits/`;
  }

  stateKey(state: JobState, ownerOrTime: string, id: string, isInNewerRange: boolean = false): string {
    return `${isInNewerRange ? this.newer : this.prefix}${state}/${ownerOrTime}/${id}`;
  }

  put(state: JobState, ownerOrTime: string, id: string, progress: JobProgress): PutRequest {
    return op.put(this.stateKey(state, ownerOrTime, id, isNewer(progress)), progressFormat.write(progress));
  }

  /**
   * Like `put`, but also records the state key in the index. Use it for every position except a job's first one and an
   * active one.
   */
  putIndexed(state: JobState, time: string, id: string, progress: JobProgress): PutRequest[] {
    return this.withIndex(id, this.put(state, time, id, progress));
  }

  withIndex(id: string, put: PutRequest): PutRequest[] {
    return this.isQueue ? [put, this.putIndex(id, put.key)] : [put];
  }

  /**
   * Returns the put of a job's index key. It stores the state key without the queue's prefix, so that the queue's keys
   * can be copied.
   */
  putIndex(id: string, stateKey: Uint8Array): PutRequest {
    return op.put(this.index(id), stateKey.subarray(this.prefix.length));
  }

  /** Returns the state key that an index key points to. */
  indexed({ value }: KeyValue): string {
    return this.prefix + toText(value);
  }

  /** The range that an idle dispatcher watches. It covers the pause, and the waiting, delayed and blocked jobs. */
  get watchedRange(): { readonly from: string; readonly to: string } {
    return { from: this.paused, to: `${this.newer}waiting0` };
  }

  /** The range that every dispatcher watches. It covers the workers, and `groupsChecked`. */
  get workersRange(): { readonly from: string; readonly to: string } {
    return { from: this.worker(), to: this.newer };
  }

  /** The range of all workers' `cancellation` keys. */
  get cancellationsRange(): { readonly from: string; readonly to: string } {
    return { from: `${this.prefix}cancels/`, to: `${this.prefix}cancels0` };
  }

  /**
   * The range in which a deletion signals that a job or attempt has finished. It covers the bodies and the active jobs.
   */
  get resultRange(): { readonly from: string; readonly to: string } {
    return { from: `${this.prefix}active/`, to: `${this.newer}active0` };
  }

  /**
   * The key whose absence means that all groups must be rechecked: some group may have a free slot without a check
   * request.
   */
  get groupsChecked(): string {
    return `${this.prefix}x-checked`;
  }

  /** Returns the kind of a key, such as `body` or `active`, and the job's id if it is a body, an outcome or a state key. */
  identify(key: string): { readonly kind: string; readonly id: string } {
    const [kind = '', ...rest] = key.slice((key.startsWith(this.newer) ? this.newer : this.prefix).length).split('/');
    return { kind, id: rest.slice(kind === 'body' || kind === 'completed' ? 0 : 1).join('/') };
  }

  /** @throws StoredFormatError or SyntaxError, if the key's value is damaged */
  read(kv: KeyValue): StateKey {
    return this.#withProgress(kv, progressFormat.read(kv));
  }

  /** Like `read`, but replaces a damaged value with the error, so that the job can still be run and removed. */
  readLeniently(kv: KeyValue): StateKey {
    return this.#withProgress(kv, readProgressLeniently(kv));
  }

  #withProgress(kv: KeyValue, progress: JobProgress): StateKey {
    const { state, isBlocked, ownerOrTime, id } = this.parse(kv.keyText);
    return { key: kv.key, state, isBlocked, ownerOrTime, id, progress, revision: kv.modRevision };
  }
}

/**
 * Whether a job's state keys are in the second range, `x/`, which release 0.4 added for jobs with a group or a
 * dead-letter queue.
 */
export function isNewer({ group, deadLetter }: JobProgress): boolean {
  return group !== undefined || deadLetter !== undefined;
}

export function isUnchanged({ key, revision }: StateKey): Compare {
  return compare.modRevision(key).equals(revision);
}

/** Like `isUnchanged`, but the compare still succeeds after an active job's progress report has rewritten its key. */
export function hasNotMoved(job: StateKey): Compare {
  return job.state === 'active' ? compare.createRevision(job.key).equals(job.revision) : isUnchanged(job);
}

/** Deletes a job's state key and applies `writes`, unless the key has changed or a condition fails. */
export function move(job: StateKey, writes: readonly Operation[], ...conditions: Compare[]): TxnRequest {
  return op.txn({ compares: [isUnchanged(job), ...conditions], success: [op.delete(job.key), ...writes] });
}

export const PRIORITY_MAX = 9_999_999;

/**
 * Returns the middle part of a waiting job's key. Keys sort by descending priority, then by time: `!9999995_TIME` for
 * priority 5, plain `TIME` for priority 0, and `~0000005_TIME` for priority -5.
 */
export function waitingPosition(micros: number, priority: number = 0): string {
  return `${priority === 0 ? '' : `${rank(priority)}_`}${sortableTimestamp(micros)}`;
}

/** Like `waitingPosition`, but ahead of all jobs of the same priority that have not run or been delayed. */
export function frontPosition(timestamp: string, priority: number = 0): string {
  return `${priority === 0 ? '0' : `${rank(priority)}!`}_${timestamp}`;
}

/** Returns the wall-clock time at which a delayed job is due. A key without a valid time is due at once. */
export function dueMs(keys: JobKeys, { keyText }: KeyValue): number {
  return timeMs(keys.parse(keyText)) || 0;
}

/** Returns the priority that a waiting job's position encodes, which is cheaper than reading the key's value. */
export function priorityAt(position: string): number {
  if (position.startsWith('!')) return PRIORITY_MAX + 1 - (Number.parseInt(position.slice(1), 10) || 0);
  return position.startsWith('~') ? -(Number.parseInt(position.slice(1), 10) || 0) : 0;
}

/** Returns the writes that requeue a claimed job at the front of its priority. */
export function putBack(clock: Clock, keys: JobKeys, id: string, progress: JobProgress): Operation[] {
  const time = sortableTimestamp(progress.addedMicros ?? wallMicros(clock));
  return keys.putIndexed('waiting', frontPosition(time, progress.priority), id, progress);
}

function rank(priority: number): string {
  const digits = String(priority > 0 ? PRIORITY_MAX + 1 - priority : -priority).padStart(7, '0');
  return `${priority > 0 ? '!' : '~'}${digits}`;
}

export const BACKOFF_MS_MAX = 3_600_000;

/** Returns the delay before the next attempt: exponential backoff from `firstMs`. */
export function backoff(firstMs: number, progress: JobProgress, maxMs: number = BACKOFF_MS_MAX): number {
  return exponentialBackoff(firstMs, chargedAttempts(progress) - 1, maxMs);
}
