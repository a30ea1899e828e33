/**
 * Gives a code to the stack overflow that a deeply nested value causes in a schema, a merge or a comparison. There is no
 * fixed limit, which would cost every call a scan, and refuse values that a simple schema can handle.
 */
import { isNestedTooDeeply, isStackOverflow, OVERFLOWS_STACK } from '../../../kernel/data/nesting.ts';
import { type Bytes, toText } from '../../client/kv/bytes.ts';
import { InvalidValueError } from '../../client/kv/errors.ts';

/** With at most this many levels, an overflow is a bug of the schema or the function, and is passed on as it is. */
const HARMLESS_NESTING_MAX = 100;

/** Returns the error to throw for one that was caught while `json`, the value of `key`, was processed. */
export function explainOverflow(error: unknown, key: Bytes, json: Bytes): unknown {
  if (!isStackOverflow(error) || !isNestedTooDeeply(asText(json), HARMLESS_NESTING_MAX)) return error;
  return new InvalidValueError(asText(key), [{ message: `the value ${OVERFLOWS_STACK}` }]);
}

function asText(bytes: Bytes): string {
  return typeof bytes === 'string' ? bytes : toText(bytes);
}
