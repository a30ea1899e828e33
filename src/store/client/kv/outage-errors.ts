/**
 * Records on an error who failed to answer. An error's class does not show that, and a job's handler may use several
 * stores, of which only its queue's can excuse a failed attempt. A store and its namespaces count as one.
 */
import { AnswerGoneError, isUnavailableOrUnknown } from './errors.ts';
import { rootOf } from './scope.ts';

/** A property, unlike an entry in a `WeakMap`, survives the copies that `rejectForCaller` makes. */
const OUTAGE_OF = Symbol('outageOf');

/** Whether the error is that of a call which got no answer, from any store. */
export function isUnanswered(error: unknown): error is Error {
  return isUnavailableOrUnknown(error) || error instanceof AnswerGoneError;
}

/** Marks the error as the effect of an outage of `source`, unless it already has a source. */
export function asOutageOf<Failure extends Error>(source: object, error: Failure): Failure {
  if (!(OUTAGE_OF in error)) Object.defineProperty(error, OUTAGE_OF, { value: rootOf(source) });
  return error;
}

/** Whether `store` did not answer a call, or the renewals of a lease whose event loop kept running. */
export function isOutageOf(store: object, error: unknown): boolean {
  return typeof error === 'object' && error !== null && OUTAGE_OF in error && error[OUTAGE_OF] === rootOf(store);
}
