import { readRequestBytesMax } from '../../store/api/request-size.ts';
import { type RequestLimits, requestLimitsOf } from '../../store/machine/validate.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';

export const REQUEST_SIZE_FLAG: Readonly<Record<string, Flag>> = {
  'max-request-bytes': {
    value: 'SIZE',
    help: 'Size limit of a write or transaction, at most 16MiB; set it on every member (default: 1.5MiB)',
  },
};

export function parseRequestLimits(given: Arguments): RequestLimits | undefined {
  const size = given.text('max-request-bytes');
  return size === undefined ? undefined : requestLimitsOf(readRequestBytesMax(size, '--max-request-bytes', UsageError));
}
