/** The ways in which a worker ends an attempt, and what each writes besides deleting the claim. */
import { errorMessage } from '../../../../../kernel/realms.ts';
import {
  type JobProgress,
  type OutageStreak,
  withAllAttempts,
  withoutCharge,
} from '../../../../api/calls/job-record.ts';
import type { Completion } from '../../../../api/calls/queue-messages.ts';
import type { Operation } from '../../../../api/kv_pb.ts';
import type { KeyValueStore } from '../../../../client/kv/key-value-store.ts';
import { op } from '../../../../client/kv/operations.ts';
import { requeueMicros, sortableTimestamp, wallMicros } from '../../../names.ts';
import { leaveGroup } from '../../records/groups.ts';
import { firstPosition } from '../../records/job-body.ts';
import { type JobKeys, putBack, type StateKey, waitingPosition } from '../../records/job-keys.ts';
import { UnstorableResult } from '../../records/job-outcomes.ts';
import type { JobFailure } from '../job-failure.ts';
import type { Ending } from './ending-request.ts';

/** Length to which an error message is truncated if the store rejects the full write as too large. */
const SHORT_ERROR_LENGTH = 200;

export type AttemptOutcome =
  | { readonly type: 'completed'; readonly result: unknown }
  | Failed
  | Excused
  /** The worker itself could not reach the store. */
  | { readonly type: 'cutOff' }
  /** The handler called `release`. */
  | { readonly type: 'released' }
  /** The handler called `retryAfter`. */
  | { readonly type: 'postponed'; readonly delayMs: number }
  /** The worker is closing, and returns the job to the queue without counting the attempt. */
  | { readonly type: 'handedBack' }
  /** The job's body is missing, so its remaining keys are deleted. */
  | { readonly type: 'dropped' };

/** The attempt failed. This is the only outcome that counts against the job's attempt limit. */
interface Failed {
  readonly type: 'failed';
  readonly failure: JobFailure;
  readonly isFinal: boolean;
  /** Set if the cause is a store outage that has lasted so long that failures count against the attempt limit again. */
  readonly outage: OutageStreak | undefined;
}

/** The handler failed because the store was unavailable. The attempt does not count against the limit. */
interface Excused {
  readonly type: 'excused';
  readonly failure: JobFailure;
  readonly outage: OutageStreak;
  readonly delayMs: number;
}

/**
 * Decides what to write when a job's handler succeeds or fails. The writes commit in the transaction that deletes the
 * job's `active/` key. Queues and crons each have their own implementation.
 */
export interface CompletionPolicy {
  /** The worker's maximum number of attempts per job, if it has one. See `attemptsMaxOf`. */
  readonly attempts: number | undefined;
  /**
   * Overrides `attempts` for a job that has failed. Returns infinity if the job is retried, and its last attempt is not
   * yet known.
   */
  attemptsAfter?(job: FailedAttempt): number;
  /**
   * Returns the writes that complete a job.
   * @param body  the job's value as stored, in JSON
   */
  done(job: StateKey, body: string, result: unknown): Operation[];
  /**
   * Like `done`, but returns a completion for a dispatcher to write. If absent, the worker writes every completion
   * itself.
   */
  toCompletion?(job: StateKey, result: unknown): Completion;
  /**
   * Returns the writes that record a failed attempt.
   * @param isFinal  whether the job must not be retried
   * @param isMinimal  whether to leave out large writes, because the store has rejected them
   */
  failed(job: StateKey, body: string, failure: JobFailure, isFinal: boolean, isMinimal: boolean): Operation[];
}

/** The fields of a `HeldJob` that decide whether a failed job is retried. */
export interface FailedAttempt {
  readonly id: string;
  readonly token: number;
  readonly value: unknown;
  readonly chargedAttempt: number;
  readonly hasCrashedForGood: boolean;
}

export interface OutcomeContext {
  readonly store: KeyValueStore;
  readonly keys: JobKeys;
  readonly completion: CompletionPolicy;
}

/** A finished attempt, with the data to store about it. */
export interface EndedAttempt {
  readonly job: StateKey;
  readonly body: string;
  readonly outcome: AttemptOutcome;
  /** How much detail to store. Reduced by `shrink` when the store rejects the writes as too large. */
  readonly size: 'full' | 'short' | 'minimal';
}

export function writesOf({ store: { clock }, keys, completion }: OutcomeContext, attempt: EndedAttempt): Operation[] {
  const { job, body, outcome, size } = attempt;
  const { id, progress } = job;
  const delay = (delayMs: number, next: JobProgress): Operation[] =>
    keys.putIndexed('delayed', sortableTimestamp(wallMicros(clock) + 1_000 * delayMs), id, next);
  switch (outcome.type) {
    case 'completed':
      return completion.done(job, body, outcome.result);
    case 'failed': {
      const { failure, isFinal, outage } = outcome;
      return completion.failed(
        { ...job, progress: { ...progress, outage } },
        body,
        failure,
        isFinal,
        size === 'minimal',
      );
    }
    case 'excused':
      return delay(outcome.delayMs, { ...withoutCharge(progress), ...outcome.failure, outage: outcome.outage });
    case 'cutOff':
      return putBack(clock, keys, id, withoutCharge(progress));
    case 'released': {
      const firstMicros = firstPosition(id, { valueText: body })?.micros ?? 0;
      const position = waitingPosition(requeueMicros(clock, firstMicros), progress.priority);
      return keys.putIndexed('waiting', position, id, withAllAttempts(progress));
    }
    case 'postponed':
      return delay(outcome.delayMs, {
        ...progress,
        attempts: progress.attempts - 1,
        isPostponed: true,
        outage: undefined,
      });
    case 'handedBack':
      return putBack(clock, keys, id, { ...progress, attempts: progress.attempts - 1 });
    case 'dropped':
      return [op.delete(keys.index(id)), ...leaveGroup(keys, job)];
  }
}

export function totalOf(outcome: AttemptOutcome): Ending['total'] {
  if (outcome.type === 'completed') return 'completed';
  return outcome.type === 'failed' && outcome.isFinal ? 'failed' : null;
}

/**
 * Returns a smaller version of an attempt whose writes the store rejected as too large, or null if nothing more can be
 * omitted. The `short` form omits the progress, the result and most of the error, and `minimal` also the dead letter.
 */
export function shrink(attempt: EndedAttempt, refusal: unknown): EndedAttempt | null {
  const { job, body, outcome, size } = attempt;
  if (size !== 'full') return size === 'short' && outcome.type === 'failed' ? { ...attempt, size: 'minimal' } : null;
  const short = { job: { ...job, progress: { ...job.progress, reported: undefined } }, body, size: 'short' } as const;
  if ('failure' in outcome) {
    const failure = { error: outcome.failure.error.slice(0, SHORT_ERROR_LENGTH), stack: undefined };
    return { ...short, outcome: { ...outcome, failure } };
  }
  if (outcome.type === 'completed' && outcome.result !== undefined)
    return { ...short, outcome: { ...outcome, result: new UnstorableResult(errorMessage(refusal)) } };
  return job.progress.reported === undefined ? null : { ...short, outcome };
}
