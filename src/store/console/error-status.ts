/** How the console reports an error of the store over HTTP. */
import {
  ConditionFailedError,
  CronError,
  IndexError,
  InvalidArgumentError,
  InvalidValueError,
  RefusedError,
} from '../client/kv/errors.ts';

export const MESSAGE_LENGTH_MAX = 2_000;

/**
 * Returns the HTTP status for an error. A status below 500 means that the request was rejected, and has changed
 * nothing.
 */
export function statusOf(error: unknown): number {
  if (error instanceof RefusedError)
    return error.code === 'permissionDenied' ? 403 : error.code === 'compacted' ? 410 : 400;
  if (error instanceof CronError) return error.code === 'cronNotFound' ? 404 : 409;
  if (error instanceof IndexError || error instanceof ConditionFailedError) return 409;
  return error instanceof InvalidArgumentError || error instanceof InvalidValueError ? 400 : 503;
}
