/** Classifies the errors that a worker gets from the store. */
import type { StoreErrorCode } from '../../../api/command_pb.ts';
import {
  AnswerGoneError,
  ClosedError,
  LeaseLostError,
  RefusedError,
  UnknownOutcomeError,
} from '../../../client/kv/errors.ts';
import { StoppedError } from '../../../client/kv/stopped.ts';
import { isTransient } from '../../retry.ts';

/** How long to wait after an error that may pass at any moment, and after any other. */
const RETRY_DELAY_MS = { transient: 100, lasting: 1_000 };

/** The refusals that last until the program or its user's roles are changed. */
const FATAL: ReadonlySet<StoreErrorCode> = new Set([
  'authOff',
  'noUser',
  'wrongPassword',
  'permissionDenied',
  'userNotFound',
  'leaseTtlTooLarge',
]);

/** Whether the error stops the worker. It survives all others. */
export function isFatal(error: unknown): boolean {
  if (error instanceof RefusedError) return FATAL.has(error.code);
  return error instanceof ClosedError || error instanceof StoppedError;
}

export function retryDelayMs(error: unknown): number {
  return RETRY_DELAY_MS[isTransient(error) ? 'transient' : 'lasting'];
}

/** The store can reject a request with `leaseNotFound` before the client has noticed that its lease expired. */
export function isLeaseGone(error: unknown): boolean {
  return error instanceof LeaseLostError || (error instanceof RefusedError && error.code === 'leaseNotFound');
}

export function isOutcomeUnknown(error: unknown): boolean {
  return error instanceof UnknownOutcomeError || error instanceof AnswerGoneError;
}

export function isStoreFull(error: unknown): boolean {
  return error instanceof RefusedError && error.code === 'noSpace';
}

/** Whether the program called `store.close()`, which is no failure. A store that stopped after a failure sets `cause`. */
export function isClosedByCaller(error: unknown): boolean {
  return error instanceof ClosedError && error.cause === undefined;
}
