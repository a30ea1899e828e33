import { brandErrors } from '../../../kernel/error-brand.ts';
import type { Blocker } from '../shard.ts';
import { describeBlocker } from './blocker.ts';

/** No member could execute the request in time. The request had no effect, so it is safe to retry. */
export class UnavailableError extends Error {
  override readonly name = 'UnavailableError';
  readonly code = 'unavailable';
  /** The cause alone, without the "not executed" prefix. */
  readonly why: string;
  /** Why a TLS handshake with a member failed, or null if none did. */
  readonly tlsFailure: string | null;

  constructor(
    message?: string,
    options?: ErrorOptions & { readonly why?: string; readonly tlsFailure?: string | null },
  ) {
    super(message, options);
    this.why = options?.why ?? this.message;
    this.tlsFailure = options?.tlsFailure ?? null;
  }
}

export function notExecuted(why: string): UnavailableError {
  return new UnavailableError(`not executed: ${why}`, { why });
}

/** The request was not executed because the store is overloaded. Retry with backoff. */
export class OverloadedError extends UnavailableError {
  constructor(why: string) {
    const advised = `${why}; retry with backoff, send fewer or smaller requests at a time, or allow a longer timeout`;
    super(`not executed: ${advised}`, { why: advised });
  }
}

/** The request was not executed because no leader accepted it before its timeout. */
export class NoLeaderError extends UnavailableError {
  constructor(
    why = 'no leader was reached in time; check that a majority of the members is running and connected, and not overloaded, and allow a burst of calls a longer timeout',
  ) {
    super(`not executed: ${why}`, { why });
  }
}

/** The request was not executed because a group of a sharded store is down. */
export class ShardUnavailableError extends UnavailableError {
  readonly blocker: Blocker;

  constructor(blocker: Blocker) {
    const why = describeBlocker(blocker);
    super(`not executed: ${why}`, { why });
    this.blocker = blocker;
  }
}

/** A write was applied once, at `revision`, but its response is no longer available. Do not retry the write. */
export class AnswerGoneError extends Error {
  override readonly name = 'AnswerGoneError';
  readonly code = 'answerGone';
  readonly revision: number;
  /** The cause alone, without the advice in `message`. */
  readonly why: string;

  constructor(revision: number, why: string) {
    // `status-texts.ts` parses this message up to "do not repeat it", so that part must not change.
    super(
      `executed at revision ${revision}, but its answer is gone: ${why}; do not repeat it, and read the keys if you need their values`,
    );
    this.revision = revision;
    this.why = why;
  }
}

/**
 * A write was sent, but no response arrived. It may have been applied, or may still be. Retry it only if it is
 * conditional or idempotent. Reading the key does not reveal the outcome, because the write can arrive after that read.
 */
export class UnknownOutcomeError extends Error {
  override readonly name = 'UnknownOutcomeError';
  readonly code = 'unknownOutcome';
  /** The cause alone, without the advice in `message`. */
  readonly why: string;

  constructor(why = 'no response arrived', options?: ErrorOptions) {
    const meaning =
      'the write may have been executed, or may still be, so repeat it only if it is conditional or idempotent';
    super(`the outcome is unknown: ${why}; ${meaning}`, options);
    this.why = why;
  }
}

/** A write was sent, and a group of a sharded store that must report its outcome is down. */
export class ShardUnknownOutcomeError extends UnknownOutcomeError {
  readonly blocker: Blocker;

  constructor(blocker: Blocker) {
    super(describeBlocker(blocker));
    this.blocker = blocker;
  }
}

/** A shard has refused a write that is older than its deduplication records; see `sharding/txn/horizon.ts`. */
export class BelowHorizonError extends UnknownOutcomeError {
  /** A fresh request stamp with which the write may be resent, provided that no other router has received the write. */
  readonly routerStamp: number;

  constructor(routerStamp: number) {
    super('the write reached its shard so late that the shard no longer knows whether it has executed it');
    this.routerStamp = routerStamp;
  }
}

/** Whether the store could not be reached, or did not respond in time. An idempotent request may be sent again. */
export function isUnavailableOrUnknown(error: unknown): error is UnavailableError | UnknownOutcomeError {
  return error instanceof UnavailableError || error instanceof UnknownOutcomeError;
}

brandErrors(UnavailableError, AnswerGoneError, UnknownOutcomeError);
