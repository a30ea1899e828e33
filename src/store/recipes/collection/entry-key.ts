/** Checks the keys that callers pass to a collection. JavaScript would turn any value into a string without complaint. */
import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { type Bytes, toBytes, toKey, toText } from '../../client/kv/bytes.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { warnOnce } from '../../client/kv/warnings.ts';

/** Returns the key as a string. A value that names no particular entry is refused in a write, and else causes a warning. */
export function entryKey(prefix: string, key: unknown, use: 'read' | 'write'): string {
  if (typeof key === 'string') return key;
  const problem = `a key of the collection '${prefix}' must be a string: got ${describe(key)}`;
  let text: string;
  try {
    // Unlike `String(key)`, concatenation prefers `valueOf`. Stored keys depend on that.
    text = (prefix + key).slice(prefix.length);
  } catch (cause) {
    throw new InvalidArgumentError(problem, { cause });
  }
  const isShared = key === undefined || /\[object \w+\]/.test(text);
  const message = `${problem}, which becomes the key "${text}". Pass the entry's id`;
  if (isShared && use === 'write') throw new InvalidArgumentError(message);
  if (isShared || key === null || Number.isNaN(key)) warnOnce('suspiciousKey', `${prefix} ${text}`, message);
  if (Array.isArray(key)) {
    const remedy = 'For several entries, call getMany(keys), or make one call for each. For one key, join its parts';
    warnOnce('suspiciousKey', `${prefix} array`, `${problem}, which becomes the one key "${text}". ${remedy}`);
  }
  return text;
}

/** Returns the bound `name` of a query as a string, or undefined if there is none. */
export function keyBound(prefix: string, name: string, bound: unknown): string | undefined {
  if (bound === undefined || bound === null) return undefined;
  if (Object.prototype.toString.call(bound) !== '[object Date]') return entryKey(prefix, bound, 'read');
  const problem = `"${name}" is compared with the keys of the collection '${prefix}', so it must be a string`;
  const remedy = 'write the time as the keys have it, such as date.toISOString(), or query an index on the field';
  throw new InvalidArgumentError(`${problem}: got a Date, whose text starts with its weekday. Instead, ${remedy}`);
}

/** Returns the store's keys for the argument of `getMany`. */
export function storeKeys(prefix: string, keys: readonly string[]): string[] {
  if (!Array.isArray(keys)) throw new InvalidArgumentError(`keys must be an array of keys: got ${describe(keys)}`);
  return Array.from(keys, (key) => prefix + entryKey(prefix, key, 'read'));
}

/** Returns the store's key of an entry. Only an import has keys that are not text. */
export function joinKey(prefix: string, key: Bytes): Uint8Array {
  return toKey(typeof key === 'string' ? prefix + key : concatBytes([toBytes(prefix, 'a prefix'), key]));
}

export function keyAsText(key: Bytes): string {
  return typeof key === 'string' ? key : toText(key);
}

export function checkPrefix(prefix: string): void {
  if (typeof prefix !== 'string')
    throw new InvalidArgumentError(`a collection's prefix must be a string: got ${describe(prefix)}`);
  if (!/[\p{L}\p{N}]$/u.test(prefix)) return;
  const problem = `the collection '${prefix}' also contains the keys of any longer name, such as '${prefix}Archive'`;
  const remedy = `end its prefix with a separator, as in '${prefix}/', and copy existing entries there`;
  warnOnce('suspiciousKey', prefix, `${problem}: ${remedy}`);
}
