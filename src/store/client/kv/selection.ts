import { isBytes } from '../../../kernel/realms.ts';
import type { KeyRange } from '../../api/span.ts';
import { NO_BYTES } from '../../api/wire.ts';
import { type Bytes, describe, NO_BOUND, prefixEnd, toBytes, toKey } from './bytes.ts';
import { InvalidArgumentError } from './errors.ts';
import { unknownNames } from './unknown-options.ts';
import { warnOnce } from './warnings.ts';

/**
 * A set of keys: one key, all keys with a prefix, or the range `from <= key < to`. The empty prefix selects every key.
 * Without `to`, the range has no upper bound.
 */
export type Selection =
  | { readonly key: Bytes }
  | { readonly prefix: Bytes }
  | { readonly from: Bytes; readonly to?: Bytes };

/** Converts a selection to a key range in etcd's encoding. A string or a byte array selects one key. */
export function toKeyRange(selection: Selection | Bytes): KeyRange {
  if (typeof selection === 'string' || isBytes(selection)) return oneKey(selection);
  if (typeof selection === 'object' && selection !== null) {
    if ('key' in selection) {
      // Callers may pass a `KeyValue` or a `Change`, which has many fields besides `key`. So warn about ignored fields
      // only if `prefix` or `from` is present, which suggests that the caller meant a range.
      if ('prefix' in selection || 'from' in selection) warnOfIgnoredFields(selection, ['key']);
      return oneKey(selection.key);
    }
    if ('prefix' in selection) {
      warnOfIgnoredFields(selection, ['prefix']);
      return prefixRange(toBytes(selection.prefix, 'a prefix'));
    }
    if ('from' in selection) {
      warnOfIgnoredFields(selection, ['from', 'to']);
      return boundedRange(selection.from, selection.to);
    }
  }
  throw new InvalidArgumentError(
    `keys must be a string, a Uint8Array, { key }, { prefix } or { from, to }: got ${describe(selection)}`,
  );
}

/**
 * Rejects a delete of `{ from, end }` or another misspelling of `to`. Ignoring the field would delete every key after
 * the intended bound.
 */
export function refuseMisnamedBound(selection: Selection | Bytes): void {
  if (typeof selection !== 'object' || selection === null || 'key' in selection || 'prefix' in selection) return;
  if (!('from' in selection) || selection.to !== undefined) return;
  const [name] = unknownNames(selection, { from: true, to: true });
  if (name === undefined) return;
  throw new InvalidArgumentError(
    `delete would ignore "${name}" and remove every key from "from" on: name the upper bound "to", or leave "${name}" out`,
  );
}

function warnOfIgnoredFields(selection: object, used: readonly string[]): void {
  for (const name of Object.keys(selection)) {
    if (used.includes(name)) continue;
    const advice = 'keys are selected by { key }, { prefix } or { from, to }, and options go in the next argument';
    warnOnce('unknownOption', `selection ${name}`, `the selection { ${used.join(', ')} } ignores "${name}": ${advice}`);
  }
}

function oneKey(key: Bytes): KeyRange {
  return { key: toKey(key), end: NO_BYTES };
}

function prefixRange(prefix: Uint8Array): KeyRange {
  return prefix.length === 0 ? { key: NO_BOUND, end: NO_BOUND } : { key: prefix, end: prefixEnd(prefix) };
}

function boundedRange(from: Bytes, to: Bytes | undefined): KeyRange {
  const first = toBytes(from, '"from"');
  const end = to === undefined ? NO_BOUND : toKey(to, '"to"');
  if (to !== undefined && end.length === 1 && end[0] === 0) {
    throw new InvalidArgumentError(
      '"to" must not be a single zero byte, which selects no keys: omit "to" for a range with no upper bound',
    );
  }
  return { key: first.length === 0 ? NO_BOUND : first, end };
}
