/**
 * Puts the application's frames into the stack of an error, at no cost to calls that succeed.
 *
 * An error that is created in a socket's or timer's callback has no frame of the call that it rejects. V8 adds the async
 * functions that await a promise only to a stack that is captured on the way to that promise, and it stops at a promise
 * with more than one reaction. So `rejectForCaller` is needed after each callback and each shared promise.
 */
import { isBrandedError } from '../../../kernel/error-brand.ts';
import { isError } from '../../../kernel/realms.ts';

/**
 * Extra stack frames on top of `Error.stackTraceLimit`, because this package's own frames can use up the default of 10.
 */
const OWN_FRAMES_MAX = 20;

/** Captures the stack of a new error again, deep enough to reach the caller. */
export function withCallerStack<Failure extends Error>(error: Failure): Failure {
  const limit = Error.stackTraceLimit;
  // Unlike an assignment, `Reflect.set` does not throw under `--frozen-intrinsics`.
  if (limit > 0) Reflect.set(Error, 'stackTraceLimit', limit + OWN_FRAMES_MAX);
  Error.captureStackTrace(error, withCallerStack);
  if (limit > 0) Reflect.set(Error, 'stackTraceLimit', limit);
  return error;
}

/**
 * Rejects with a copy of `error` whose stack shows the functions that await the result. It is a copy because one failure
 * may reject many calls. Do not pass what the application's own callbacks throw.
 * @param signal  the caller's signal, whose reason is passed on as it is
 */
export async function rejectForCaller(error: unknown, signal?: AbortSignal): Promise<never> {
  if (!isError(error) || error instanceof DOMException || error === signal?.reason) throw error;
  // Wait two microtasks, so that the caller's promise has subscribed to this one and V8 includes the awaiting functions
  // in the stack.
  await undefined;
  await undefined;
  const { stack: _, ...fields } = Object.getOwnPropertyDescriptors(error);
  // An unexpected error is kept as the `cause`, to preserve the stack of the place where it was thrown.
  const copy = new Error(error.message, isBrandedError(error) ? {} : { cause: error });
  Object.setPrototypeOf(copy, Object.getPrototypeOf(error));
  throw withCallerStack(Object.defineProperties(copy, fields));
}
