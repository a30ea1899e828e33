/**
 * Converts the stack overflow that a deeply nested value causes in a schema, merge or comparison into an error with a
 * code. There is no fixed depth limit, which would cost every call a scan, and reject values that a simple schema can
 * handle.
 */
import { isNestedTooDeeply, isStackOverflow, OVERFLOWS_STACK } from '../../../kernel/data/nesting.ts';
import { type Bytes, toText } from '../../client/kv/bytes.ts';
import { InvalidValueError } from '../../client/kv/errors.ts';

/** Up to this nesting depth, a stack overflow is a bug in the schema or callback, and is rethrown unchanged. */
const HARMLESS_NESTING_MAX = 100;

/**
 * Maps a stack overflow caused by the deep nesting of `json`, the value of `key`, to an `InvalidValueError`. Returns
 * other errors unchanged.
 */
export function explainOverflow(error: unknown, key: Bytes, json: Bytes): unknown {
  if (!isStackOverflow(error) || !isNestedTooDeeply(asText(json), HARMLESS_NESTING_MAX)) return error;
  return new InvalidValueError(asText(key), [{ message: `the value ${OVERFLOWS_STACK}` }]);
}

function asText(bytes: Bytes): string {
  return typeof bytes === 'string' ? bytes : toText(bytes);
}
