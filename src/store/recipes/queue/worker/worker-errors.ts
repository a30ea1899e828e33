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

/** Retry delay after a transient error, and after any other error. */
const RETRY_DELAY_MS = { transient: 100, lasting: 1_000 };

/** Error codes that persist until the program or its user's roles are changed. */
const FATAL: ReadonlySet<StoreErrorCode> = new Set([
  'authOff',
  'noUser',
  'wrongPassword',
  'permissionDenied',
  'userNotFound',
  'leaseTtlTooLarge',
]);

/** Whether the error stops the worker. The worker keeps running after all other errors. */
export function isFatal(error: unknown): boolean {
  if (error instanceof RefusedError) return FATAL.has(error.code);
  return error instanceof ClosedError || error instanceof StoppedError;
}

export function retryDelayMs(error: unknown): number {
  return RETRY_DELAY_MS[isTransient(error) ? 'transient' : 'lasting'];
}

/**
 * Whether an error means that the lease has expired. The store can return `leaseNotFound` before the client has noticed
 * the expiry.
 */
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
