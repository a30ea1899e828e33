/**
 * Tags an error with the store that failed to respond. The error's class does not show that. A job's handler may use
 * several stores, and only an outage of its queue's store exempts a failed attempt from the limit. A store and its
 * namespaces count as one.
 */
import { AnswerGoneError, isUnavailableOrUnknown } from './errors.ts';
import { rootOf } from './scope.ts';

/** A property, unlike an entry in a `WeakMap`, survives the copies that `rejectForCaller` makes. */
const OUTAGE_OF = Symbol('outageOf');

/** Whether the error comes from a call that got no response, from any store. */
export function isUnanswered(error: unknown): error is Error {
  return isUnavailableOrUnknown(error) || error instanceof AnswerGoneError;
}

/** Marks the error as the effect of an outage of `source`, unless it already has a source. */
export function asOutageOf<Failure extends Error>(source: object, error: Failure): Failure {
  if (!(OUTAGE_OF in error)) Object.defineProperty(error, OUTAGE_OF, { value: rootOf(source) });
  return error;
}

/**
 * Whether the error is due to an outage of `store`: no response to a call, or to a lease's renewals while the event
 * loop was running.
 */
export function isOutageOf(store: object, error: unknown): boolean {
  return typeof error === 'object' && error !== null && OUTAGE_OF in error && error[OUTAGE_OF] === rootOf(store);
}
