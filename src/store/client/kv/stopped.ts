import { ClosedError, UnavailableError } from './errors.ts';

/** The member in this process stopped after a fatal error. The request was not executed, and no retry can succeed. */
export class StoppedError extends UnavailableError {
  override readonly cause: Error;

  constructor(cause: Error) {
    const why = `the member in this process has stopped: ${cause.message}`;
    super(`not executed: ${why}; close the store and open it again`, { why });
    this.cause = cause;
  }
}

/**
 * Returns the error that ends a watch when the member in this process has stopped. There is no other member to fail
 * over to.
 */
export function watchStopped(cause: Error): ClosedError {
  return new ClosedError(`the store has stopped: ${cause.message}; close it and open it again`, { cause });
}
