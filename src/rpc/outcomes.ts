import { errorMessage, isError } from '../kernel/realms.ts';
import type * as protocol from '../protocols/request-reply/protocol.ts';
import {
  type CallError,
  DeadlineError,
  NoAnswerError,
  NotExecutedError,
  OverloadedError,
  ReceivedRejection,
  RejectedError,
  ServerFailureError,
  SessionLostError,
  UnknownOutcomeError,
  UnreachableError,
} from './errors.ts';

type NotDone = Exclude<protocol.Result, { readonly type: 'done' }>;

/** Whether a handler threw because its signal was aborted. */
export function isAbort(error: unknown, { aborted, reason }: AbortSignal): boolean {
  if (!aborted) return false;
  return error === reason || (isError(error) && (error.name === 'AbortError' || error.cause === reason));
}

/**
 * Converts a handler's error to the result for the caller. A handler that stopped because its signal aborted counts as
 * interrupted, not failed.
 */
export function errorToResult(error: unknown, signal: AbortSignal): NotDone {
  if (error instanceof SessionLostError) return { type: 'sessionExpired' };
  const message = errorMessage(error);
  if (isAbort(error, signal)) return { type: 'interrupted', message: `the execution was stopped: ${message}` };
  if (error instanceof NoAnswerError) return { type: 'interrupted', message };
  if (error instanceof NotExecutedError) return { type: 'unavailable', message };
  const isOwnRejection = error instanceof RejectedError && !(error instanceof ReceivedRejection);
  return { type: isOwnRejection ? 'rejected' : 'failed', message };
}

/** For error messages: how many times a call with an unknown outcome may have been executed, by semantics. */
export const EXECUTION_COUNTS: { readonly [Semantics in protocol.Semantics]: string } = {
  maybe: 'once, not at all, or several times if the network duplicated it',
  atLeastOnce: 'any number of times, or not at all',
  atMostOnce: 'once or not at all',
  exactlyOnce: 'once or not at all',
};

/** The details of a call that error messages need. */
export interface SentCall {
  readonly method: string;
  readonly semantics: protocol.Semantics;
  /** The server's address, as `host:port`. */
  readonly server: string;
}

/** Converts the outcome of an unsuccessful call to the error that the caller gets. */
export function outcomeToError(call: SentCall, outcome: protocol.Outcome): CallError {
  const { method, semantics, server } = call;
  switch (outcome.type) {
    case 'answered':
      return resultToError(call, outcome.result, outcome.final);
    case 'unreachable': {
      const why = `no server answers at ${server}; check that it is running`;
      return new UnreachableError(`${method} was not executed: ${why}`, false, { why });
    }
    case 'unknownOutcome': {
      const { why, told } = outcome;
      const last = told === null ? '' : `; the server's last error was: ${told}`;
      const options = { cause: told ?? undefined };
      if (why === 'deadline') {
        const message = `${method} timed out: it may have been executed, or may still be${last}`;
        return new DeadlineError(message, true, options);
      }
      const reason = why === 'serverRestarted' ? 'the server restarted' : `${method} was never answered`;
      return new UnknownOutcomeError(
        `${reason}: the call may have been executed ${EXECUTION_COUNTS[semantics]}${last}`,
        true,
        options,
      );
    }
    default:
      return outcome satisfies never;
  }
}

export function resultToError({ method, semantics }: SentCall, result: protocol.Result, final: boolean): CallError {
  const notExecuted = final
    ? `${method} was not executed`
    : `${method} was not executed, unless a retry or duplicate of the request was`;
  switch (result.type) {
    case 'rejected':
      return new ReceivedRejection(result.message, { mayHaveBeenExecuted: !final });
    case 'failed':
      return new ServerFailureError(`the server's handler for ${method} failed: ${result.message}`, true);
    case 'unavailable':
      return new UnreachableError(`${notExecuted}: ${result.message}`, !final, { why: result.message });
    case 'overloaded': {
      const { retryAfterMs } = result;
      const why = `the server is overloaded; try again in ${retryAfterMs} ms`;
      return new OverloadedError(`${notExecuted}: ${why}`, !final, retryAfterMs, why);
    }
    case 'interrupted':
      return new UnknownOutcomeError(`it is unknown whether ${method} was executed: ${result.message}`, true);
    case 'sessionExpired':
      return new UnknownOutcomeError(
        `the session of ${method} expired: the call may have been executed ${EXECUTION_COUNTS[semantics]}`,
        true,
        {
          cause: new SessionLostError(),
        },
      );
    case 'done':
      throw new Error(`${method} succeeded, so its result cannot be converted to an error`);
    default:
      return result satisfies never;
  }
}
