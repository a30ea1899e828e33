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

/** The length to which an error is cut if the store refuses the whole. */
const SHORT_ERROR_LENGTH = 200;

export type AttemptOutcome =
  | { readonly type: 'completed'; readonly result: unknown }
  | Failed
  | Excused
  /** The worker itself got no answers from the store. */
  | { readonly type: 'cutOff' }
  /** The handler called `release`. */
  | { readonly type: 'released' }
  /** The handler called `retryAfter`. */
  | { readonly type: 'postponed'; readonly delayMs: number }
  /** The worker is closing, and undoes the claim. */
  | { readonly type: 'handedBack' }
  /** The job has no value, so what is left of it is deleted. */
  | { readonly type: 'dropped' };

/** The only outcome that uses up an attempt. */
interface Failed {
  readonly type: 'failed';
  readonly failure: JobFailure;
  readonly isFinal: boolean;
  /** Set if the cause is an outage that has lasted too long to excuse the failure. */
  readonly outage: OutageStreak | undefined;
}

/** The handler failed because the store did not answer it. */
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
  /** Replaces that maximum for a job that has failed. Infinity if the job is retried, and its last attempt is not known. */
  attemptsAfter?(job: FailedAttempt): number;
  /** @param body  the job's value as stored, in JSON */
  done(job: StateKey, body: string, result: unknown): Operation[];
  /** The same as `done`, for a dispatcher to write. Without it, the worker writes every completion itself. */
  toCompletion?(job: StateKey, result: unknown): Completion;
  /**
   * @param isFinal  whether the job must not be retried
   * @param isMinimal  whether to leave out large writes, because the store has refused them
   */
  failed(job: StateKey, body: string, failure: JobFailure, isFinal: boolean, isMinimal: boolean): Operation[];
}

/** See `HeldJob`. */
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

/** An attempt that is over, with all that is to be stored about it. */
export interface EndedAttempt {
  readonly job: StateKey;
  readonly body: string;
  readonly outcome: AttemptOutcome;
  /** See `shrink`. */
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
 * Returns what to store instead after the store has refused an attempt's writes as too large, or null if nothing more can
 * be left out. The `short` form lacks the progress, the result and most of the error, and `minimal` also the dead letter.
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
