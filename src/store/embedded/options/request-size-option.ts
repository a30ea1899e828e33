import { describe } from '../../../kernel/text/describe-value.ts';
import { readRequestBytesMax } from '../../api/request-size.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { type RequestLimits, requestLimitsOf } from '../../machine/validate.ts';

/** Validates the `maxRequestBytes` option of `open()`. */
export function toRequestLimits(given: string | number | undefined): RequestLimits | undefined {
  if (given === undefined) return undefined;
  if (typeof given !== 'string' && !Number.isSafeInteger(given)) {
    throw new InvalidArgumentError(
      `maxRequestBytes must be a size, such as '8MiB', or a whole number of bytes: got ${describe(given)}`,
    );
  }
  return requestLimitsOf(readRequestBytesMax(String(given), 'maxRequestBytes', InvalidArgumentError));
}
